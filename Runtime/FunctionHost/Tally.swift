// What is known about a version while it serves: numbers that any loop bumps and anybody reads, and
// the last lines that it logged.

import Glibc
import Synchronization

/// What became of one of the events that a request to /f/NAME/ reported.
public enum EventOutcome: Int, CaseIterable, Sendable {
    /// Somebody is suppressed for it.
    case staged
    /// It asks for nothing.
    case ignored
    /// The function did not understand it, or it names nobody.
    case unread
    /// Amazon SNS signed it with a certificate that is not stored, so the function did not run.
    case unverified
    /// Its stream or topic is unknown, so it was stored for a wider scope.
    case widened
    /// It reports an active suppression that a forwarder copies to the provider.
    case echo
    /// It was taken for an echo, but may be a stop that Quell does not have.
    case skipped
    /// The node refused its request, which counts once however many events it has.
    case refused
    /// The function asked for a suppression, but the status of its response did not permit it.
    case discarded
    /// Its scope was inferred, so it stopped marketing mail instead of its transactional stream.
    case inferred
    /// It names a purged tenant, so the node dropped it.
    case purged

    /// The label of the metric.
    public var word: String {
        switch self {
        case .staged: "staged"
        case .ignored: "ignored"
        case .unread: "unread"
        case .unverified: "unverified"
        case .widened: "widened"
        case .echo: "echo"
        case .skipped: "skipped"
        case .refused: "refused"
        case .discarded: "discarded"
        case .inferred: "inferred"
        case .purged: "purged"
        }
    }
}

/// Counts of one version, all loops together.
public final class Tally: Sendable {
    private let begun = Atomic<UInt64>(0)
    private let failed = InlineArray<8, Atomic<UInt64>> { _ in Atomic<UInt64>(0) }
    private let overruledCount = Atomic<UInt64>(0)
    private let postponedCount: Atomic<UInt64> = Atomic<UInt64>(0)
    private let serverErrorsCount: Atomic<UInt64> = Atomic<UInt64>(0)
    private let unavailableCount: Atomic<UInt64> = Atomic<UInt64>(0)
    private let openings = Atomic<UInt64>(0)
    private let comparedCount = Atomic<UInt64>(0)
    private let differingCount = Atomic<UInt64>(0)
    private let loosenedCount = Atomic<UInt64>(0)
    private let nanos = Atomic<UInt64>(0)
    private let events = InlineArray<11, Atomic<UInt64>> { _ in Atomic<UInt64>(0) }
    /// By `DenialReason`: three of Quell's, 32 declared ones and 16 missing attributes.
    private let denials = InlineArray<51, Atomic<UInt64>> { _ in Atomic<UInt64>(0) }
    private let ambiguousNanos: Atomic<UInt64> = Atomic<UInt64>(0)
    private let last = Atomic<UInt8>(.max)
    /// Who was answered first; 0 for nobody.
    private let firstSender = Atomic<UInt64>(0)
    private let hasMoreSenders = Atomic<Bool>(false)

    package let overload: OverloadTally = OverloadTally()

    init() {}

    /// Counts an answered call and how long it took.
    ///
    /// - Parameter sender: whose it was, as `answersOthers` is asked about; not 0.
    public func answered(nanoseconds: UInt64, to sender: UInt64) {
        begun.wrappingAdd(1, ordering: .relaxed)
        nanos.wrappingAdd(nanoseconds, ordering: .relaxed)
        guard !hasMoreSenders.load(ordering: .relaxed),
            firstSender.load(ordering: .relaxed) != sender
        else { return }
        let first = firstSender.compareExchange(
            expected: 0,
            desired: sender,
            ordering: .relaxed
        ).original
        if first != 0, first != sender { hasMoreSenders.store(true, ordering: .relaxed) }
    }

    /// Whether anybody but this sender was ever answered, on any loop.
    public func answersOthers(than sender: UInt64) -> Bool {
        if hasMoreSenders.load(ordering: .relaxed) { return true }
        let first = firstSender.load(ordering: .relaxed)
        return first != 0 && first != sender
    }

    /// Counts a call that had to be answered otherwise.
    public func failed(_ failure: CallFailure) {
        begun.wrappingAdd(1, ordering: .relaxed)
        failed[Int(failure.rawValue)].wrappingAdd(1, ordering: .relaxed)
        // Why it is not asked says less than why it failed.
        if failure != .breakerOpen { last.store(failure.rawValue, ordering: .relaxed) }
    }

    /// Counts a response if its status is 5xx.
    package func responded(status: UInt16) {
        guard status >= 500 else { return }
        if status == 503 {
            unavailableCount.wrappingAdd(1, ordering: .relaxed)
        } else {
            serverErrorsCount.wrappingAdd(1, ordering: .relaxed)
        }
    }

    /// The responses with status 503, and with any other 5xx.
    package var serverErrors: (unavailable: UInt64, others: UInt64) {
        (unavailableCount.load(ordering: .relaxed), serverErrorsCount.load(ordering: .relaxed))
    }

    /// Counts allows about messages that the host does not allow.
    public func overruled(_ times: Int) {
        if times > 0 { overruledCount.wrappingAdd(UInt64(times), ordering: .relaxed) }
    }

    /// Counts messages and opt-out requests that their callers must repeat after a failure.
    public func postponed(_ times: Int) {
        postponedCount.wrappingAdd(UInt64(times), ordering: .relaxed)
    }

    /// Counts messages that a rule has denied or postponed.
    public func denied(_ times: Int, for reason: DenialReason) {
        if times > 0 { denials[reason.index].wrappingAdd(UInt64(times), ordering: .relaxed) }
    }

    /// Those messages, for the reason at this place in `RuleTerms.reasonNames`.
    public func denials(at index: Int) -> UInt64 { denials[index].load(ordering: .relaxed) }

    /// Counts a loop's word that the version is broken.
    public func opened() { openings.wrappingAdd(1, ordering: .relaxed) }

    /// Counts answers of a shadow beside those that were given.
    ///
    /// - Parameters:
    ///   - times: answers compared.
    ///   - differing: of them others.
    ///   - loosened: of them allows where the given one denies.
    public func compared(_ times: Int, differing: Int, loosened: Int) {
        comparedCount.wrappingAdd(UInt64(times), ordering: .relaxed)
        if differing > 0 { differingCount.wrappingAdd(UInt64(differing), ordering: .relaxed) }
        if loosened > 0 { loosenedCount.wrappingAdd(UInt64(loosened), ordering: .relaxed) }
    }

    /// Counts reported events.
    public func add(_ times: Int, to outcome: EventOutcome) {
        if times > 0 { events[outcome.rawValue].wrappingAdd(UInt64(times), ordering: .relaxed) }
    }

    /// Reported events of which this became.
    public func events(_ outcome: EventOutcome) -> UInt64 {
        events[outcome.rawValue].load(ordering: .relaxed)
    }

    /// The boot time of the last signed request whose tenant was in doubt; 0 if there was none.
    package var lastAmbiguousNanos: UInt64 {
        get { ambiguousNanos.load(ordering: .relaxed) }
        set { ambiguousNanos.store(newValue, ordering: .relaxed) }
    }

    /// Calls, failed ones too.
    public var calls: UInt64 { begun.load(ordering: .relaxed) }
    /// Seconds that answered calls took in all.
    public var seconds: Double { Double(nanos.load(ordering: .relaxed)) / 1_000_000_000 }
    /// Allows that the host did not follow.
    public var overruled: UInt64 { overruledCount.load(ordering: .relaxed) }
    /// Messages and opt-out requests that failures have postponed.
    public var postponedTotal: UInt64 { postponedCount.load(ordering: .relaxed) }
    /// How often a loop has called it broken.
    public var openedCount: UInt64 { openings.load(ordering: .relaxed) }
    /// Answers compared with those that were given.
    public var comparedTotal: UInt64 { comparedCount.load(ordering: .relaxed) }
    /// Of them others.
    public var differing: UInt64 { differingCount.load(ordering: .relaxed) }
    /// Of them allows where the given one denies.
    public var loosened: UInt64 { loosenedCount.load(ordering: .relaxed) }
    /// Calls that were made and failed.
    public var failedCount: UInt64 {
        CallFailure.allCases.reduce(0) { $1 == .breakerOpen ? $0 : $0 + failures($1) }
    }
    /// Calls that failed in this way.
    public func failures(_ failure: CallFailure) -> UInt64 {
        failed[Int(failure.rawValue)].load(ordering: .relaxed)
    }

    /// How the latest failed call failed; nil while none has.
    public var lastFailure: CallFailure? { CallFailure(rawValue: last.load(ordering: .relaxed)) }
}

/// A line that a version logged.
public struct LogLine: Sendable {
    /// Its weight and its words.
    public let text: String
    /// When, in milliseconds since 1970.
    public let atMillis: UInt64
    /// Counts the lines of this version since the node began.
    public let number: UInt64
}

/// The last lines that a version logged, all loops together.
public final class LogRing: Sendable {
    private struct Content {
        var lines: [LogLine] = []
        var count: UInt64 = 0

        mutating func add(_ text: String) {
            var time = timespec()
            // Cannot fail for this clock.
            _ = unsafe clock_gettime(CLOCK_REALTIME, &time)
            count += 1
            let millis = UInt64(time.tv_sec) * 1_000 + UInt64(time.tv_nsec) / 1_000_000
            if lines.count == Limits.logLinesCount { lines.removeFirst() }
            lines.append(LogLine(text: text, atMillis: millis, number: count))
        }
    }

    private let kept = Mutex(Content())

    init() {}

    /// Keeps a line; control characters are shown, not written, and it is cut to its bound.
    func append(_ level: Int32, _ bytes: some Collection<UInt8>, most: Int = Limits.logLineBytes) {
        let words = ["debug", "note", "warning", "error"]
        let word = words.indices.contains(Int(level)) ? words[Int(level)] : "\(level)"
        let line = "\(word) \(LogRing.shown(bytes.prefix(most)))"
        kept.withLock { $0.add(line) }
    }

    func append(_ exception: ScriptException) {
        let text: String = LogRing.shown(exception.withMessage.utf8.prefix(Limits.noteBytes))
        kept.withLock { $0.add("uncaught " + text) }
    }

    /// Says that a breaker has kept a call from the version, once for consecutive calls.
    package func noteOpenBreaker() {
        let line: String =
            "host skipped a call, because repeated failures have opened a circuit breaker; save a "
            + "change, or wait up to a minute"
        kept.withLock { if $0.lines.last?.text != line { $0.add(line) } }
    }

    /// Keeps a line of the host's own, for whoever looks after the function; once, however often it
    /// is said, so that strangers cannot push out the function's lines with it.
    public func note(_ text: String) {
        let line = "host \(LogRing.shown(text.utf8.prefix(Limits.noteBytes)))"
        kept.withLock { content in
            if !content.lines.contains(where: { $0.text == line }) { content.add(line) }
        }
    }

    /// The text with its control characters escaped.
    package static func shown(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: bytes, as: UTF8.self).unicodeScalars.map { scalar in
            scalar.value < 0x20 || (0x7f..<0xa0).contains(scalar.value)
                ? scalar.escaped(asASCII: true) : "\(scalar)"
        }.joined()
    }

    /// Oldest first.
    public var lines: [LogLine] { kept.withLock { $0.lines } }
}
