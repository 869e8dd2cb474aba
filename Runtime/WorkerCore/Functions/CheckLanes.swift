// A run of checks for one rule, sorted by who is asked: what serves, and what is on trial.
//
//     no trial    main: all
//     canary      main: the others              side: its share; where it fails, what serves
//     shadow      main: all                     side: its share once more, asked later
//
// Each lane is a batch of at most 512 items and one call. Where no version serves, the built-in
// decides item by item, and no main lane is filled. A check can only tighten (DESIGN 9): the words
// of a guest about what the host denies are counted and ignored, and a message on which the active
// version fails is postponed.

import CheckFunction
import Cluster
import FunctionHost
import FunctionKit
import Suppression

/// Looks up the names of a stream and topic.
typealias ScopeNames = (Scope) -> (stream: [UInt8], topic: [UInt8])?

/// Items for one call, and where their answers go.
private struct CheckLane {
    var call = CheckCall()
    /// Places of the decisions.
    var indices: [Int] = []

    mutating func begin() {
        guard !indices.isEmpty else { return }
        call.begin()
        indices.removeAll(keepingCapacity: true)
    }

    mutating func append(_ item: CheckItem, _ index: Int) {
        call.append(item)
        indices.append(index)
    }

    /// The same where a version has `sees`.
    mutating func append(
        _ item: CheckItem,
        _ index: Int,
        _ addresses: CheckedAddresses,
        _ names: ScopeNames,
        _ context: CheckContext?
    ) {
        addresses.with(index) { call.append(item, address: $0, names: names) }
        if let context { call.attach(context) }
        indices.append(index)
    }
}

/// Whose run it is, and when.
struct CheckRun {
    let tenant: TenantID
    let sender: Sender
    var nowMillis: UInt64
    /// Pass over what the records do not allow; else a guest that would allow it is counted.
    var allowsOnly: Bool = false
    /// Leave out the rules that depend on the sender's tag or attributes.
    var isRecheck: Bool = false

    /// When a message is checked again that a rule could not decide.
    var retryMillis: UInt64 { nowMillis + Limits.checkRetryMillis }
}

/// The lanes of one loop, kept from run to run for their room.
struct CheckLanes {
    private var main = CheckLane()
    private var side = CheckLane()
    /// What serves has said of each item of the shadow's share.
    private var words: [RuleDecision] = []
    /// For each item of the shadow's share, its place in the main lane.
    private var places: [Int] = []
    /// Makes the seeds of all calls on this worker thread.
    var seeds: SplitMix = SplitMix(seed: .random(in: .min ... .max))

    /// Asks one rule about a run.
    ///
    /// - Parameters:
    ///   - context: looks up the context of the query at a place.
    ///   - decisions: tightened.
    ///   - findings: those of the rules before it, to which its own are added.
    ///   - comparisons: receive what a shadow is to be asked.
    mutating func run(
        _ rule: ServedRule,
        _ run: CheckRun,
        _ queries: [Query?],
        _ addresses: CheckedAddresses,
        names: ScopeNames,
        context: (Int) -> CheckContext,
        _ decisions: inout [Decision],
        _ findings: inout RuleFindings,
        _ comparisons: inout Comparisons
    ) {
        let checking: ServedFunction = rule.function
        let isDetailed: Bool = checking.seesAddresses || checking.seesNames || rule.seesContext
        let skipsTrial: Bool = run.isRecheck && rule.trialDependsOnSender
        begin()
        for index in queries.indices {
            guard let query = queries[index],
                decisions[index] == .allow || findings.isPostponed(index)
                    || !run.allowsOnly && findings.cause(index) == 0
            else { continue }
            let context: CheckContext? = rule.seesContext ? context(index) : nil
            let item = CheckItem(query)
            let isTried = !skipsTrial && checking.trial?.share.contains(item.recipient.low) == true
            if isTried, isDetailed { side.append(item, index, addresses, names, context) }
            if isTried, !isDetailed { side.append(item, index) }
            if !isTried || checking.trial?.isCanary == false {
                if checking.serving == nil {
                    let word = Check.decide(item, nowMillis: run.nowMillis)
                    decisions[index] = tightened(decisions[index], by: word)
                    if isTried { words.append(.init(outcome: word == .allow ? .allow : .deny)) }
                } else {
                    if isTried { places.append(main.indices.count) }
                    if isDetailed {
                        main.append(item, index, addresses, names, context)
                    } else {
                        main.append(item, index)
                    }
                }
            }
            guard main.call.isFull || side.call.isFull else { continue }
            settle(rule, run, queries, &decisions, &findings, &comparisons)
        }
        settle(rule, run, queries, &decisions, &findings, &comparisons)
    }

    private mutating func begin() {
        main.begin()
        side.begin()
        if !words.isEmpty { words.removeAll(keepingCapacity: true) }
        if !places.isEmpty { places.removeAll(keepingCapacity: true) }
    }

    private mutating func settle(
        _ rule: ServedRule,
        _ run: CheckRun,
        _ queries: [Query?],
        _ decisions: inout [Decision],
        _ findings: inout RuleFindings,
        _ comparisons: inout Comparisons
    ) {
        let checking: ServedFunction = rule.function
        let seed: UInt64 = seeds.next()
        main.call.setSeed(seed)
        if !side.indices.isEmpty { side.call.setSeed(seed) }
        if let serving = checking.serving, !main.indices.isEmpty,
            Self.serve(&main, serving, rule.reasons, run, &decisions, &findings)
        {
            for place in places {
                words.append(main.call.decision(place, of: serving.guest.version))
            }
        }
        if let trial = checking.trial, !side.indices.isEmpty {
            if !trial.isCanary {
                compare(checking, run, &comparisons)
            } else if Self.isAnswered(&side, trial.version, run) {
                Self.follow(side, trial.version, rule.trialReasons, run, &decisions, &findings)
            } else if let serving = checking.serving {
                _ = Self.serve(&side, serving, rule.reasons, run, &decisions, &findings)
            } else {
                for index in side.indices {
                    guard let query = queries[index] else { continue }
                    let word = Check.decide(CheckItem(query), nowMillis: run.nowMillis)
                    decisions[index] = tightened(decisions[index], by: word)
                }
            }
        }
        begin()
    }

    /// Lets what serves decide; false if it has failed on some message.
    ///
    /// Static, as the next two: a method would get a copy of both lanes, and so of their buffers.
    private static func serve(
        _ lane: inout CheckLane,
        _ serving: ServedVersion,
        _ reasons: RuleReasons,
        _ run: CheckRun,
        _ decisions: inout [Decision],
        _ findings: inout RuleFindings
    ) -> Bool {
        serving.decide(&lane.call, run.sender, tenant: run.tenant, nowMillis: run.nowMillis)
        follow(lane, serving, reasons, run, &decisions, &findings)
        return lane.call.unanswered.isEmpty
    }

    private static func isAnswered(
        _ lane: inout CheckLane,
        _ version: ServedVersion,
        _ run: CheckRun
    ) -> Bool {
        guard lane.call.firstClass(governedBy: version.guest.version) != nil else {
            // Without a call, the canary's breaker has no success to count.
            lane.call.skip(version.guest.version)
            return true
        }
        let answer: Void? = version.answer(run.sender) { guest throws(CallFailure) in
            try lane.call.ask(guest, tenant: run.tenant, nowMillis: run.nowMillis)
        }
        // Digests, ids and valid addresses: a version has to answer any such question.
        if answer == nil { version.blame() }
        return answer != nil
    }

    /// Takes over a version's words, and counts those that the host does not follow.
    private static func follow(
        _ lane: borrowing CheckLane,
        _ served: ServedVersion,
        _ reasons: RuleReasons,
        _ run: CheckRun,
        _ decisions: inout [Decision],
        _ findings: inout RuleFindings
    ) {
        let version: FunctionVersion = served.guest.version
        var (overruled, unnamed, failures): (Int, Int, Int) = (0, 0, 0)
        var lastReason: DenialReason = .unnamed
        for place in lane.indices.indices {
            let index: Int = lane.indices[place]
            if lane.call.decision(place) == .allow {
                if decisions[index] != .allow, findings.cause(index) == 0 { overruled += 1 }
                guard lane.call.mayCount, decisions[index] == .allow,
                    let most = lane.call.most(place)
                else { continue }
                let minutes: Int = version.spec.stateMinutes
                findings.counted.append(
                    CountedAllow(index: index, most: most, minutes: minutes, reasons: reasons)
                )
                continue
            }
            let hasFailed: Bool =
                failures < lane.call.unanswered.count && lane.call.unanswered[failures] == place
            if hasFailed { failures += 1 }
            // After a failure, nobody said no to the person: the message can wait.
            let (reason, millis): (DenialReason, UInt64?) =
                hasFailed ? (.failed, run.retryMillis) : denial(at: place, lane, version, run)
            guard findings.deny(index, until: millis, cause: reasons.number(reason), &decisions)
            else { continue }
            if hasFailed { version.tally.postponed(1) }
            if reason != lastReason, let name = version.grants.terms.attribute(missingFor: reason) {
                version.log.note("it postpones messages that lack the attribute \(name)")
                lastReason = reason
            }
            if reason == .unnamed { unnamed += 1 } else { version.tally.denied(1, for: reason) }
        }
        version.tally.overruled(overruled)
        version.tally.denied(unnamed, for: .unnamed)
    }

    /// Why a version does not allow a message, and until when.
    private static func denial(
        at place: Int,
        _ lane: borrowing CheckLane,
        _ version: FunctionVersion,
        _ run: CheckRun
    ) -> (DenialReason, UInt64?) {
        if let missing = lane.call.missingAttribute(place, version) {
            return (missing, run.retryMillis)
        }
        if lane.call.most(place) != nil {
            version.log.note(CheckCall.withoutState)
            return (.failed, run.retryMillis)
        }
        guard let code = lane.call.reasonCode(place) else {
            return (.unnamed, lane.call.notBefore(place))
        }
        let declared: DenialReason? = version.grants.terms.reason(code: code)
        if declared == nil { version.log.note(CheckCall.undeclaredReason) }
        return (declared ?? .unnamed, nil)
    }

    /// Leaves the shadow's share for later; without an answer there is nothing to compare it with.
    private mutating func compare(
        _ function: ServedFunction,
        _ run: CheckRun,
        _ comparisons: inout Comparisons
    ) {
        guard words.count == side.indices.count else {
            return comparisons.count(for: function) { $0.activeFailed += UInt64(side.call.count) }
        }
        let question = Comparison.checks(
            side.call,
            words,
            tenant: run.tenant,
            nowMillis: run.nowMillis
        )
        // Its room has gone with it.
        if comparisons.append(function, run.sender, question) { side.call = CheckCall() }
    }
}

extension CheckItem {
    /// What a query asks.
    init(_ query: Query) {
        self.init(
            scope: Scope(stream: query.stream, topic: query.topic),
            recipient: query.person.recipient,
            streamClass: query.streamClass
        )
    }
}
