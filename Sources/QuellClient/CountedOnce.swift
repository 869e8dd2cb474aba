// Keeps a check from counting twice when several nodes receive it.
//
// A frequency cap counts a recipient once for each message ID, so all attempts share an ID. A
// campaign counts every request with `tag`, so only one attempt at a time has it. The others send
// `uncounted_tag`, which only the rules see.

internal import Client
internal import Foundation
internal import Synchronization

/// A random message ID, or nil if two addresses may be one person, whom a cap must count twice.
func sharedMessageID(for addresses: [String]) -> String? {
    guard addresses.count > 1 else { return UUID().uuidString }
    var seen: Set<String> = []
    for address in addresses where address.utf8.contains(UInt8(ascii: "@")) {
        guard hasPlainSpelling(address), seen.insert(address.lowercased()).inserted else {
            return nil
        }
    }
    return UUID().uuidString
}

/// Whether the address differs from the node's spelling of it at most in case.
private func hasPlainSpelling(_ address: String) -> Bool {
    address.utf8.last != UInt8(ascii: ".")
        && address.utf8.allSatisfy { (byte: UInt8) -> Bool in
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: true
            default: "@._%+'=-".utf8.contains(byte)
            }
        }
}

/// The right to send `tag`, which goes to the first attempt that connects.
final class TagClaim: Sendable {
    private let isTaken: Atomic<Bool> = Atomic(false)

    /// Connects, and tells `request` whether to send `tag`.
    func attempt<Value>(
        on client: QuellClient,
        _ request: (Bool) throws(ClientError) -> Value
    ) throws(ClientError) -> (value: Value, wasCounted: Bool) {
        try client.connect()
        let counts: Bool = !isTaken.exchange(true, ordering: .relaxed)
        do throws(ClientError) {
            return (try request(counts), counts)
        } catch {
            if counts, TagClaim.countedNothing(error) { isTaken.store(false, ordering: .relaxed) }
            throw error
        }
    }

    /// A gateway can return 500, 502 or 504 for a request that a node has counted.
    private static func countedNothing(_ error: ClientError) -> Bool {
        switch error {
        case .notPermitted: true
        case .refused(let status, _, _): status < 500 || status == 503
        case .invalidAddress, .unreachable, .malformedAnswer: false
        }
    }
}
