// Lets only one of several concurrent requests make a change that must not be made twice.
//
// A request takes these steps (Docs/decisions/0047):
//
//     write a claim ──► a majority has it ──► get a newer lease ──► look at the other claims
//
// Of two requests, the one whose claim was acknowledged later sees the other claim. A request
// makes its change only if it sees no rival. Otherwise the higher ID withdraws its claim, and
// the lower one waits for that. This is the one-bit mutual exclusion of Burns and Lamport.

public import Suppression

/// One request's announcement that it is about to make a change.
public protocol Claim: Equatable, Sendable {
    /// Random.
    var id: UInt64 { get }
    /// The node that serves the request.
    var node: NodeID { get }
    /// When the claim was made, in milliseconds since 1970.
    var millis: UInt64 { get }
    /// Whether only one of the two requests may make its change.
    func conflicts(with other: Self) -> Bool
}

/// What a request does after it has seen the other claims.
public enum ClaimStep<Rival: Claim>: Equatable, Sendable {
    /// No other request can make a conflicting change now.
    case proceed
    /// The rival has yet to withdraw, to finish, or to be known as abandoned.
    case wait(for: Rival)
    /// The rival goes first.
    case withdraw(for: Rival)
}

extension Claim {
    /// Nanoseconds after its claim within which a request may proceed: its two waits take 4.5 s.
    public static var validNanos: UInt64 { 10_000_000_000 }
    /// The age at which a claim's request has ended, even if the clocks differ by 50 s.
    public static var abandonedMillis: UInt64 { 60_000 }

    /// Decides how this claim's request continues.
    ///
    /// - Parameters:
    ///   - claims: all that were not withdrawn, read under a lease newer than this claim.
    ///   - nowMillis: the wall clock.
    ///   - hasAllWrites: whether that node cannot hold a change that this node has yet to see.
    /// - Returns: the next step.
    public func step(
        among claims: [Self],
        nowMillis: UInt64,
        hasAllWrites: (NodeID) -> Bool
    ) -> ClaimStep<Self> {
        var step: ClaimStep<Self> = .proceed
        for rival in claims where conflicts(with: rival) {
            let isRunning: Bool = nowMillis < rival.millis + Self.abandonedMillis
            if isRunning, rival.id < id { return .withdraw(for: rival) }
            if isRunning || !hasAllWrites(rival.node) { step = .wait(for: rival) }
        }
        return step
    }
}
