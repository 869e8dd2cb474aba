// One function on one serving loop: the version that serves, what is tried beside it, and what
// stands behind both.
//
//     canary, for its share ─► fails ─► what serves ─► fails ─► the version before
//     shadow, for its share: asked after the answer has left, compared, forgotten
//
// Breakers for each version keep one that fails from being waited for: its sender's first, then
// everybody's (FairBreaker.swift). A version is called broken, which is this node's vote against it
// (TrialBaseline.swift), only over a request that what stands behind it could answer: what fails
// there as well is a bad request.
//
// No other version answers in place of a function that can suppress (`FunctionVersion.isPinned`).

import EventLoop
import FunctionHost
import FunctionKit
import Suppression

/// One version on one loop, and how it has been doing.
final class ServedVersion {
    let guest: Guest
    private var breaker = FairBreaker()
    private var ruleBreakers: RuleBreakers = RuleBreakers()
    /// Whose request it has just failed, until it is known what others make of that.
    private var accuser: Sender?
    /// Why the latest call of `answer` had no result.
    private(set) var failure: CallFailure?

    init?(_ version: FunctionVersion?, _ budget: InstanceBudget?) {
        guard let guest = version?.guest() else { return nil }
        guest.budget = budget
        self.guest = guest
    }

    /// Whether that was the version's own fault, which a timeout on a busy machine need not be.
    var hasCrashed: Bool { ![nil, .deadline, .unavailable, .breakerOpen].contains(failure) }

    /// Whether it is called although its breaker is open.
    ///
    /// Anybody can make a function with `proof: function` throw, and must not stop the opt-outs of
    /// others that way. Only timeouts, which hold up the worker thread, keep it from being called.
    private var ignoresBreaker: Bool {
        guest.version.grants.callerTenant != nil && guest.version.tally.lastFailure != .deadline
    }

    /// Asks it, unless it has failed this sender too often of late; counts what came of it.
    func answer<Answer>(
        _ sender: Sender,
        _ body: (Guest) throws(CallFailure) -> Answer
    ) -> Answer? {
        let tally = guest.version.tally
        let started = Clock.kernelNanoseconds()
        (accuser, failure) = (nil, nil)
        guard breaker.permits(sender.number, now: started) || ignoresBreaker else {
            failure = .breakerOpen
            tally.failed(.breakerOpen)
            guest.version.debugLog?.noteOpenBreaker()
            return nil
        }
        do throws(CallFailure) {
            let answer = try body(guest)
            let now = Clock.kernelNanoseconds()
            tally.answered(nanoseconds: now - started, to: sender.number)
            breaker.succeeded(sender.number, now: now)
            return answer
        } catch {
            failure = error
            tally.failed(error)
            breaker.failed(sender.number, now: Clock.kernelNanoseconds())
            // A node without room for an instance says nothing about the version.
            if error != .unavailable { accuser = sender }
            return nil
        }
    }

    /// Calls it as a shadow; a timeout counts only if it repeats, as a busy machine causes some.
    func answerAsShadow<Answer>(
        _ sender: Sender,
        _ body: (Guest) throws(CallFailure) -> Answer
    ) -> Answer? {
        answer(sender) { guest throws(CallFailure) in
            do throws(CallFailure) {
                return try body(guest)
            } catch {
                guard error == .deadline else { throw error }
                return try body(guest)
            }
        }
    }

    /// Decides a batch as the active check; a failure leaves only its own item unanswered.
    func decide(_ call: inout CheckCall, _ sender: Sender, tenant: TenantID, nowMillis: UInt64) {
        let version: FunctionVersion = guest.version
        guard let streamClass = call.firstClass(governedBy: version) else {
            return call.skip(version)
        }
        let key: RuleBreakers.Key = .init(sender: sender.number, streamClass: streamClass)
        let started: UInt64 = Clock.kernelNanoseconds()
        guard ruleBreakers.permits(key, now: started) else {
            version.tally.failed(.breakerOpen)
            version.debugLog?.noteOpenBreaker()
            return call.skip(version)
        }
        do throws(CallFailure) {
            try call.ask(guest, tenant: tenant, nowMillis: nowMillis)
            let nanos: UInt64 = Clock.kernelNanoseconds() - started
            version.tally.answered(nanoseconds: nanos, to: sender.number)
            ruleBreakers.succeeded(key)
        } catch {
            version.tally.failed(error)
            // A call is stopped after about twice its deadline.
            var wasted: UInt64 =
                error == .deadline ? UInt64(version.spec.deadlineMillis) * 2_000_000 : 0
            if call.count == 1 {
                call.skip(version)
            } else {
                let (nanos, works): (UInt64, Bool) = call.askSeparately(guest, tenant: tenant)
                if works { return ruleBreakers.succeeded(key) }
                wasted += nanos
            }
            ruleBreakers.failed(key, wastedNanos: wasted, now: Clock.kernelNanoseconds())
        }
    }

    /// The request that it has just failed was a good one: what stands behind it has answered it,
    /// or nothing stands there.
    func blame() {
        guard let sender = accuser?.number else { return }
        accuser = nil
        let tally = guest.version.tally
        let isOnlyOne = !tally.answersOthers(than: sender)
        if breaker.condemns(sender, isOnlyOne: isOnlyOne, now: Clock.kernelNanoseconds()) {
            tally.opened()
        }
    }
}

/// Whom a version on trial meets: the same people on every loop of every node, others at the next
/// trial, and with a larger share all that the smaller one met.
struct TrialShare {
    private let salt: UInt64
    private let percent: UInt64

    /// - Parameter digest: of the version, in hexadecimal digits.
    init(_ digest: String, percent: Int) {
        salt = UInt64(digest.prefix(16), radix: 16) ?? 0
        self.percent = UInt64(clamping: percent)
    }

    /// Whether somebody is in the share.
    ///
    /// - Parameter subject: 64 bits of the recipient's digest, or a hash of the request where there
    ///   is no recipient. They are mixed once more, so that two trials do not meet the
    ///   same people.
    func contains(_ subject: UInt64) -> Bool {
        SplitMix.mixed(subject ^ salt) % 100 < percent
    }
}

/// A version on trial, on one loop.
struct ServedTrial {
    let version: ServedVersion
    let isCanary: Bool
    let share: TrialShare
}

/// One function on one loop.
final class ServedFunction {
    let state: FunctionState
    let serving: ServedVersion?
    let trial: ServedTrial?
    /// Whether nothing is deployed or on trial. What is built in adds nothing to the marks' word.
    var isBuiltIn: Bool { serving == nil && trial == nil }
    /// Whether any version could be asked: one that serves, is tried, or served before.
    let hasVersion: Bool
    /// Whether the version that serves, or the one on trial, has this under `sees`.
    let seesAddresses: Bool
    let seesNames: Bool
    /// Made when it is needed first.
    private var before: ServedVersion?
    /// Bounds the instances of a tenant's function.
    private let budget: InstanceBudget?

    /// Keeps the instances of versions that stay, whatever they were before.
    init(_ state: FunctionState, replacing old: ServedFunction?, budget: InstanceBudget? = nil) {
        self.budget = budget
        self.state = state
        let known = [old?.serving, old?.trial?.version, old?.before].compactMap { $0 }
        func served(_ version: FunctionVersion?) -> ServedVersion? {
            known.first { $0.guest.version === version } ?? ServedVersion(version, budget)
        }
        serving = served(state.version)
        trial = state.trial.flatMap { trial in
            guard state.admitsCallers(of: trial.version) else { return nil }
            return served(trial.version).map {
                ServedTrial(
                    version: $0,
                    isCanary: trial.isCanary,
                    share: TrialShare(trial.version.digest, percent: trial.percent)
                )
            }
        }
        hasVersion = serving != nil || trial != nil || state.lastGood != nil
        let asked: [Grants] = [state.version, state.trial?.version].compactMap { $0?.grants }
        seesAddresses = asked.contains(where: \.seesAddress)
        seesNames = asked.contains(where: \.seesNames)
    }

    /// Whether the active version, or a canary that serves this recipient, has its own forms.
    func hasForms(for subject: UInt64) -> Bool {
        state.version?.grants.hasForms == true
            || canary(for: subject)?.guest.version.grants.hasForms == true
    }

    /// Whether a version should serve that this node has not, or that this loop has no room for.
    var isLacking: Bool { state.isMissing || state.version != nil && serving == nil }

    /// The version that served before, where the function's policy falls back on it.
    private var lastGood: ServedVersion? {
        guard let version = state.lastGood, state.version?.failure != .closed else { return nil }
        guard state.admitsCallers(of: version) else { return nil }
        if let before { return before }
        before = ServedVersion(version, budget)
        return before
    }

    /// The answer of the version that serves, else of the one before; nil when neither has one.
    func answer<Answer>(
        _ sender: Sender,
        _ body: (Guest) throws(CallFailure) -> Answer
    ) -> Answer? {
        if let answer = serving?.answer(sender, body) { return answer }
        guard state.version?.isPinned != true, let before = lastGood else {
            serving?.blame()
            return nil
        }
        guard let answer = before.answer(sender, body) else { return nil }
        serving?.blame()
        return answer
    }

    /// The same, the canary asked first where this one's request is in its share.
    func answer<Answer>(
        _ sender: Sender,
        canary: ServedVersion?,
        _ body: (Guest) throws(CallFailure) -> Answer
    ) -> Answer? {
        if let answer = canary?.answer(sender, body) { return answer }
        let answer = answer(sender, body)
        // Without a version that serves, the built-in answers whatever is asked.
        if answer != nil || serving == nil { canary?.blame() }
        if let version = canary?.guest.version, version.isPinned {
            // The active version was called only to tell a broken canary from a bad request.
            version.tally.postponed(1)
            return nil
        }
        if answer == nil, let active = state.version, active.isPinned { active.tally.postponed(1) }
        return answer
    }

    /// The canary, if it is this one's to answer.
    func canary(for subject: UInt64) -> ServedVersion? {
        guard let trial, trial.isCanary, trial.share.contains(subject) else { return nil }
        return trial.version
    }

    /// The shadow, if this one's request is asked of it as well.
    func shadow(for subject: @autoclosure () -> UInt64) -> ServedVersion? {
        guard let trial, !trial.isCanary,
            state.trial?.percent == 100 || trial.share.contains(subject())
        else { return nil }
        return trial.version
    }

    /// The version of this digest; what serves for nil.
    func version(_ digest: String?) -> ServedVersion? {
        guard let digest, let trial, trial.version.guest.version.digest == digest else {
            return serving
        }
        return trial.version
    }
}

extension FunctionState {
    /// Whether another version may get the active version's requests.
    ///
    /// The active version decides whether the node verifies a caller, and for which tenant.
    fileprivate func admitsCallers(of other: FunctionVersion) -> Bool {
        other.grants.callerTenant == version?.grants.callerTenant
    }
}
