// A batch of checks, through a guest: 32 bytes an item in, a byte an item out.
//
// The buffers are kept from call to call, since a RESP run asks up to 512 questions at a time and
// nothing on that path allocates.
//
// One batch may go to several versions: a canary, the active one, a shadow. Addresses and names
// are therefore kept beside the items, and added to the request only for a version that sees them.
// Likewise, a version is called only for the stream classes that it governs, and allows the others.
// Nor is it called for a message without an attribute that it requires, which is not allowed.

public import FunctionKit
import Glibc

/// Questions for one call, and their answers.
public struct CheckCall: Sendable {
    private var request = Abi.emptyCheckHeader
    private var response: [UInt8] = []
    private var details: CheckDetailsBuffer = CheckDetailsBuffer()
    /// The version that was asked may count what it allows.
    public private(set) var mayCount = false
    /// The items that the function has failed to decide; their decision is `deny`.
    public private(set) var unanswered: [Int] = []
    /// Items so far.
    public private(set) var count = 0

    /// What its author is told of a function that counts and has nothing to count in.
    public static let withoutState =
        "a frequency cap denies every check unless function.yaml has `state: {lifetime: 24h}`"

    /// What its author is told of a function that denies with a reason that it has not declared.
    public static let undeclaredReason: String =
        "it denies with a reason that is not listed under `reasons` in function.yaml"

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

    /// Sets the seed of the function's random numbers, which is at offset 32 of the request.
    package mutating func setSeed(_ seed: UInt64) {
        var header: MutableSpan<UInt8> = request.mutableSpan
        for at in 0..<8 { header[32 + at] = UInt8(truncatingIfNeeded: seed >> UInt64(8 * at)) }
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

    /// Gives the item that was added last, with its address and names, the sender's context.
    public mutating func attach(_ context: CheckContext) { details.attach(context) }

    /// The request for a version with these grants; nil if the batch needs more than one call.
    public mutating func encoded(for grants: Grants, nowMillis: UInt64) -> [UInt8]? {
        Abi.writeCheckHeader(count: count, nowMillis: nowMillis, into: &request)
        guard grants.seesFlags != 0 else { return request }
        let most: Int = FunctionKit.Limits.requestBytes
        let end: Int = details.encode(request, 0..<count, grants.seesFlags, mostBytes: most)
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
        if !unanswered.isEmpty { unanswered = [] }
        mayCount = guest.version.spec.stateMinutes > 0
        let version: FunctionVersion = guest.version
        do throws(CallFailure) {
            var answers: CheckAnswers = CheckAnswers()
            while answers.count < count {
                let first: Int = answers.count
                var end: Int = version.isAskedAboutAll ? count : first
                while end < count, isAsked(end, version) { end += 1 }
                guard end > first else {
                    answers.append(version.grants.governs(streamClass(first)) ? .deny : .allow)
                    continue
                }
                let answered: Int = try call(guest, about: first..<end, tenant: tenant)
                if answered == count { return }
                answers.append(response, count: answered)
            }
            response = answers.encoded
        } catch {
            guest.note(error, "\(count) checks at once", at: nowMillis)
            throw error
        }
    }

    /// After `ask` has failed, calls the function once for each item.
    ///
    /// A failed call costs a new instance or a whole deadline, and a good one microseconds. This is
    /// therefore cheaper than halving the batch, which fails nine times for one bad item.
    ///
    /// - Returns: the processor time that it took, and whether the function works: it has decided
    ///   an item, and there was time for all of them.
    public mutating func askSeparately(
        _ guest: Guest,
        tenant: TenantID
    ) -> (nanos: UInt64, works: Bool) {
        let started: UInt64 = nanosecondsNow(CLOCK_THREAD_CPUTIME_ID)
        var answers: CheckAnswers = CheckAnswers()
        var (nanos, works): (UInt64, Bool) = (0, false)
        for index in 0..<count {
            guard isAsked(index, guest.version) else {
                answers.append(guest.version.grants.governs(streamClass(index)) ? .deny : .allow)
                continue
            }
            guard nanos < Limits.separateChecksNanos else {
                guest.version.log.note("a failed batch took too long; its rest was postponed")
                works = false
                break
            }
            do throws(CallFailure) {
                _ = try call(guest, about: index..<index + 1, tenant: tenant)
                answers.append(response, count: 1)
                works = true
            } catch {
                answers.append(.deny)
                unanswered.append(index)
            }
            nanos = nanosecondsNow(CLOCK_THREAD_CPUTIME_ID) - started
        }
        skip(after: answers, guest.version)
        return (nanos, works)
    }

    /// Leaves all items that a version would be asked about unanswered, without calling it.
    public mutating func skip(_ version: FunctionVersion) {
        unanswered = []
        skip(after: CheckAnswers(), version)
    }

    private mutating func skip(after known: CheckAnswers, _ version: FunctionVersion) {
        var answers: CheckAnswers = known
        for index in known.count..<count {
            answers.append(version.grants.governs(streamClass(index)) ? .deny : .allow)
            if isAsked(index, version) { unanswered.append(index) }
        }
        response = answers.encoded
    }

    /// The class of the first item that a version is asked about; nil if there is none.
    public func firstClass(governedBy version: FunctionVersion) -> StreamClass? {
        (0..<count).first { version.isAskedAboutAll || isAsked($0, version) }.map(streamClass)
    }

    private func isAsked(_ index: Int, _ version: FunctionVersion) -> Bool {
        version.grants.governs(streamClass(index)) && missingAttribute(index, version) == nil
    }

    /// The reason if an item lacks an attribute that a version requires.
    public func missingAttribute(_ index: Int, _ version: FunctionVersion) -> DenialReason? {
        guard !version.grants.terms.requires.isEmpty else { return nil }
        return version.grants.terms.missing(in: details.context(of: index).attributes)
    }

    /// The class of an item's stream.
    package func streamClass(_ index: Int) -> StreamClass {
        let byte: UInt8 = request[Abi.requestHeaderBytes + index * Abi.checkItemBytes + 24]
        return byte == StreamClass.transactional.rawValue ? .transactional : .marketing
    }

    /// One call about as many of these items as fit into a request; returns their number.
    private mutating func call(
        _ guest: Guest,
        about range: Range<Int>,
        tenant: TenantID
    ) throws(CallFailure) -> Int {
        let isolation: Isolation = guest.version.spec.isolation
        let (flags, most): (UInt8, Int) = (guest.version.grants.seesFlags, guest.requestBytesMost)
        var taken: Int = count
        do throws(CallFailure) {
            if flags == 0, range.count == count, request.count <= most {
                try guest.call(request, isolation, tenant: tenant.raw, into: &response)
            } else {
                taken = details.encode(request, range, flags, mostBytes: most) - range.lowerBound
                guard taken > 0 else { throw .unavailable }
                try guest.call(details.request, isolation, tenant: tenant.raw, into: &response)
            }
            guard CheckCall.isWhole(response, count: taken) else { throw .badResponse }
            return taken
        } catch {
            if taken == 1, guest.keepsFaults { log(error, about: range.lowerBound, guest) }
            throw error
        }
    }

    private func log(_ failure: CallFailure, about index: Int, _ guest: Guest) {
        let bytes: [UInt8] = request
        guard let item = try? Abi.decodeCheckItem(bytes.span, index) else { return }
        let hash: String = hexText(item.recipient.high) + hexText(item.recipient.low)
        guest.version.log.note("failed for recipient \(hash): \(guest.words(for: failure))")
    }

    /// The request of the first call that `ask` would make, and the number of items in it.
    mutating func firstRequest(to guest: Guest, nowMillis: UInt64) -> (bytes: [UInt8], count: Int) {
        Abi.writeCheckHeader(count: count, nowMillis: nowMillis, into: &request)
        let flags: UInt8 = guest.version.grants.seesFlags
        let end: Int = details.encode(request, 0..<count, flags, mostBytes: guest.requestBytesMost)
        return (details.request, end)
    }

    /// Whether an answer has a word for each item and, behind them, their times and reasons.
    static func isWhole(_ response: [UInt8], count: Int) -> Bool {
        if response.count == count { return true }
        return response.count == count + 4 * response.prefix(count).count(where: Abi.hasNumber)
    }

    /// When the function wants to be asked about an item again, in milliseconds since 1970; nil
    /// where it did not say.
    public func notBefore(_ index: Int) -> UInt64? {
        response[index] == Abi.later ? number(index).map { UInt64($0) * 1_000 } : nil
    }

    /// The code of the reason for which the function denies an item; nil if it gave none.
    public func reasonCode(_ index: Int) -> UInt32? {
        response[index] == Abi.deniedWithReason ? number(index) : nil
    }

    private func number(_ index: Int) -> UInt32? { CheckCall.number(index, in: response, count) }

    /// The time or the reason's code of an item that has one, in a whole response.
    static func number(_ index: Int, in response: [UInt8], _ count: Int) -> UInt32? {
        guard response.count > count else { return nil }
        let place: Int = count + 4 * response.prefix(index).count(where: Abi.hasNumber)
        return (0..<4).reduce(0) { $0 | UInt32(response[place + $1]) << UInt32(8 * $1) }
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

extension FunctionVersion {
    /// Whether neither a message's class nor its attributes keep it from being called.
    fileprivate var isAskedAboutAll: Bool {
        grants.onlyClass == nil && grants.terms.requires.isEmpty
    }
}

/// Joins the responses of several calls into one.
private struct CheckAnswers {
    private var words: [UInt8] = []
    private var times: [UInt8] = []

    var count: Int { words.count }
    var encoded: [UInt8] { words + times }

    mutating func append(_ permission: Permission) {
        words.append(Abi.byte(permission: permission))
    }

    mutating func append(_ response: [UInt8], count: Int) {
        // "Not before" without a time is a plain denial.
        let isTimed: Bool = response.count > count
        words += response.prefix(count).map { Abi.hasNumber($0) && !isTimed ? 2 : $0 }
        times += response.dropFirst(count)
    }
}
