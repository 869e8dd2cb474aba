// One breaker for each sender and one for everybody: what somebody sends can close the door to them
// and to nobody else.
//
//     a call fails ─► its sender's breaker ── open: this sender is refused
//                 └─► everybody's, once a minute a sender ── open: whoever is new here is refused
//
// So three requests that make a function trap cost their sender five seconds, however many follow,
// and it takes three senders in a row to close the door to those of whom nothing is known. Whoever
// was answered well goes on being asked for as long as that lasts.
//
// Whether a version is *broken*, and should be taken back, is a second question: `condemns`.

/// The breakers of one version of one function on one loop.
///
/// Senders are numbers that the caller makes: of an API key, of a person, of an address.
public struct FairBreaker: Sendable {
    private struct Sender {
        var breaker = Breaker()
        /// When it failed last.
        var failedNanos: UInt64
        /// When its failure counted for everybody last.
        var countedNanos: UInt64
    }

    private var everybody = Breaker()
    /// Who has failed of late; few, or nobody.
    private var failing: [UInt64: Sender] = [:]
    /// Who was answered well, each in the one place that its number gives it.
    private var regulars: [UInt64] = []

    /// All doors are open.
    public init() {}

    /// Whether a sender may be asked for now.
    public mutating func permits(_ sender: UInt64, now: UInt64) -> Bool {
        if !failing.isEmpty, failing[sender]?.breaker.permits(now: now) == false { return false }
        return everybody.permits(now: now) || isRegular(sender)
    }

    /// A call of this sender had an answer.
    public mutating func succeeded(_ sender: UInt64, now: UInt64) {
        everybody.succeeded(now: now)
        if regulars.isEmpty {
            regulars = [UInt64](repeating: 0, count: Limits.breakerRegularsCount)
        }
        regulars[place(sender)] = sender
        guard !failing.isEmpty, failing[sender] != nil else { return }
        failing[sender]?.breaker.succeeded(now: now)
        // A trial that went well is the end of it.
        if failing[sender]?.breaker == Breaker() { failing[sender] = nil }
    }

    /// A call of this sender had none.
    public mutating func failed(_ sender: UInt64, now: UInt64) {
        if isRegular(sender) { regulars[place(sender)] = 0 }
        let known = failing[sender]
        if known == nil, failing.count >= Limits.breakerSendersCount { forgetOldest() }
        let isCounted = known.map { now < $0.countedNanos + Limits.breakerLongestNanos } ?? false
        if !isCounted { everybody.failed(now: now) }
        var entry = known ?? Sender(failedNanos: now, countedNanos: now)
        entry.breaker.failed(now: now)
        entry.failedNanos = now
        if !isCounted { entry.countedNanos = now }
        failing[sender] = entry
    }

    /// Whether what this sender has just seen says that the version is broken, and not the request.
    ///
    /// - Parameters:
    ///   - sender: whom it has just failed.
    ///   - isOnlyOne: nobody else was ever answered well by this version.
    ///   - now: a breaker that opened once stays open until its sender comes back, perhaps never;
    ///     it speaks for as long as one can refuse somebody.
    /// - Returns: true when everybody's breaker is open, when two senders' are, or when this one's
    ///   is and nobody speaks for the version.
    public func condemns(_ sender: UInt64, isOnlyOne: Bool, now: UInt64) -> Bool {
        if everybody.isOpen { return true }
        guard failing[sender]?.breaker.isOpen == true else { return false }
        let open = failing.values.count {
            $0.breaker.isOpen && now <= $0.failedNanos + Limits.breakerLongestNanos
        }
        return isOnlyOne || open > 1
    }

    private func place(_ sender: UInt64) -> Int {
        Int(sender % UInt64(Limits.breakerRegularsCount))
    }

    private func isRegular(_ sender: UInt64) -> Bool {
        !regulars.isEmpty && regulars[place(sender)] == sender
    }

    private mutating func forgetOldest() {
        guard let oldest = failing.min(by: { $0.value.failedNanos < $1.value.failedNanos })
        else { return }
        failing[oldest.key] = nil
    }
}
