// A batch of checks, through a guest: 32 bytes an item in, a byte an item out.
//
// The buffers are kept from call to call, since a RESP run asks up to 512 questions at a time and
// nothing on that path allocates.
//
// One batch may go to several versions: a canary, the active one, a shadow. Addresses and names
// are therefore kept beside the items, and added to the request only for a version that sees them.

public import FunctionKit

/// Questions for one call, and their answers.
public struct CheckCall: Sendable {
    private var request = Abi.emptyCheckHeader
    private var response: [UInt8] = []
    private var details: CheckDetailsBuffer = CheckDetailsBuffer()
    /// The version that was asked may count what it allows.
    public private(set) var mayCount = false
    /// Items so far.
    public private(set) var count = 0

    /// What its author is told of a function that counts and has nothing to count in.
    public static let withoutState =
        "a frequency cap denies every check unless function.yaml has `state: {lifetime: 24h}`"

    /// No questions yet.
    public init() {}

    /// Whether no further item fits.
    public var isFull: Bool { count == FunctionKit.Limits.checkBatchCount }

    /// Starts anew.
    public mutating func begin() {
        guard count > 0 else { return }
        count = 0
        request.removeLast(request.count - Abi.requestHeaderBytes)
        details.begin()
    }

    /// Adds one item; the caller asks `isFull` first.
    public mutating func append(_ item: CheckItem) {
        request.append(atMost: 32) { out in
            out.put(littleEndian: item.scope.stream.raw)
            out.put(littleEndian: item.scope.topic.raw)
            out.put(littleEndian: item.recipient.high)
            out.put(littleEndian: item.recipient.low)
            out.put(littleEndian: UInt64(item.streamClass.rawValue))
        }
        count += 1
    }

    /// Adds one item with what a version may see of it; use one form for all items of a batch.
    ///
    /// - Parameters:
    ///   - address: canonical; empty if no version sees addresses.
    ///   - names: looks up the item's stream and topic; `*` as the topic means none.
    public mutating func append(
        _ item: CheckItem,
        address: Span<UInt8>,
        names: (Scope) -> (stream: [UInt8], topic: [UInt8])?
    ) {
        append(item)
        details.append(item.scope, address: address, names: names)
    }

    /// The request for a version with these grants; nil if the batch needs more than one call.
    public mutating func encoded(for grants: Grants, nowMillis: UInt64) -> [UInt8]? {
        Abi.writeCheckHeader(count: count, nowMillis: nowMillis, into: &request)
        guard grants.seesFlags != 0 else { return request }
        let most: Int = FunctionKit.Limits.requestBytes
        let end: Int = details.encode(request, from: 0, grants.seesFlags, mostBytes: most)
        return end == count ? details.request : nil
    }

    /// Asks about all items.
    ///
    /// - Parameter nowMillis: wall clock, milliseconds since 1970.
    /// - Throws: whatever went wrong; none of the answers counts then.
    public mutating func ask(
        _ guest: Guest,
        tenant: TenantID,
        nowMillis: UInt64
    ) throws(CallFailure) {
        Abi.writeCheckHeader(count: count, nowMillis: nowMillis, into: &request)
        let isolation = guest.version.spec.isolation
        do throws(CallFailure) {
            let flags: UInt8 = guest.version.grants.seesFlags
            if flags == 0 {
                try guest.call(request, isolation, tenant: tenant.raw, into: &response)
            } else {
                try askInParts(guest, flags, tenant: tenant)
            }
            guard CheckCall.isWhole(response, count: count) else { throw .badResponse }
            mayCount = guest.version.spec.stateMinutes > 0
        } catch {
            guest.note(error, "\(count) checks at once", at: nowMillis)
            throw error
        }
    }

    /// Asks a version that sees more, in as many calls as its request buffer needs.
    private mutating func askInParts(
        _ guest: Guest,
        _ flags: UInt8,
        tenant: TenantID
    ) throws(CallFailure) {
        let isolation: Isolation = guest.version.spec.isolation
        var (words, times): ([UInt8], [UInt8]) = ([], [])
        var first: Int = 0
        while first < count {
            let end = details.encode(request, from: first, flags, mostBytes: guest.requestBytesMost)
            guard end > first else { throw .unavailable }
            try guest.call(details.request, isolation, tenant: tenant.raw, into: &response)
            if end - first == count { return }
            guard CheckCall.isWhole(response, count: end - first) else { throw .badResponse }
            // "Not before" without a time is a plain denial.
            let isTimed: Bool = response.count > end - first
            words += response.prefix(end - first).map { $0 == Abi.later && !isTimed ? 2 : $0 }
            times += response.dropFirst(end - first)
            first = end
        }
        response = words + times
    }

    /// Whether an answer has a word for each item and, behind them, the times of those with one.
    static func isWhole(_ response: [UInt8], count: Int) -> Bool {
        if response.count == count { return true }
        let later = response.prefix(count).count { $0 == Abi.later }
        return response.count == count + 4 * later
    }

    /// When the function wants to be asked about an item again, in milliseconds since 1970; nil
    /// where it did not say.
    public func notBefore(_ index: Int) -> UInt64? {
        guard response[index] == Abi.later, response.count > count else { return nil }
        let place = count + 4 * response.prefix(index).count { $0 == Abi.later }
        return (0..<4).reduce(0) { $0 | UInt64(response[place + $1]) << UInt64(8 * $1) } * 1_000
    }

    /// The function's word about an item, once `ask` has returned.
    public func decision(_ index: Int) -> Decision {
        mayCount && most(index) != nil ? .allow : Abi.decision(of: response[index])
    }

    /// How many messages like this one may be allowed; nil where it does not matter.
    public func most(_ index: Int) -> Int? { Abi.most(of: response[index]) }

    /// The whole request, for tests.
    var encoded: [UInt8] { request }
}
