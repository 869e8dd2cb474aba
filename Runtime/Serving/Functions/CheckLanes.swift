// A run of checks, sorted by who is asked: what serves, and what is on trial.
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
        _ names: ScopeNames
    ) {
        addresses.with(index) { call.append(item, address: $0, names: names) }
        indices.append(index)
    }
}

/// Whose run it is, and when.
private struct CheckRun {
    let tenant: TenantID
    let sender: Sender
    let nowMillis: UInt64
}

/// The lanes of one loop, kept from run to run for their room.
struct CheckLanes {
    private var main = CheckLane()
    private var side = CheckLane()
    /// What serves has said of each item of the shadow's share.
    private var words: [Decision] = []
    /// For each item of the shadow's share, its place in the main lane.
    private var places: [Int] = []

    /// Asks about a run.
    ///
    /// - Parameters:
    ///   - allowsOnly: pass over what is not allowed anyway; else a guest that would allow it is
    ///     counted.
    ///   - decisions: tightened.
    ///   - counted: receives the allows that a function allows only so often.
    ///   - postponed: receives when to ask again, where a guest that withholds says so.
    ///   - comparisons: receive what a shadow is to be asked.
    mutating func run(
        _ checking: ServedFunction,
        _ queries: [Query?],
        _ addresses: CheckedAddresses,
        _ tenant: TenantID,
        by sender: Sender,
        now: Instant,
        allowsOnly: Bool,
        names: ScopeNames,
        _ decisions: inout [Decision],
        _ counted: inout [CountedAllow],
        _ postponed: inout [Int: UInt64],
        _ comparisons: inout Comparisons
    ) {
        let run = CheckRun(tenant: tenant, sender: sender, nowMillis: now.wallMillis)
        let isDetailed: Bool = checking.seesAddresses || checking.seesNames
        begin()
        for index in queries.indices {
            guard let query = queries[index], !allowsOnly || decisions[index] == .allow
            else { continue }
            let item = CheckItem(query)
            let isTried = checking.trial?.share.contains(item.recipient.low) ?? false
            if isTried, isDetailed { side.append(item, index, addresses, names) }
            if isTried, !isDetailed { side.append(item, index) }
            if !isTried || checking.trial?.isCanary == false {
                if checking.serving == nil {
                    let word = Check.decide(item, nowMillis: run.nowMillis)
                    decisions[index] = tightened(decisions[index], by: word)
                    if isTried { words.append(word) }
                } else {
                    if isTried { places.append(main.indices.count) }
                    if isDetailed {
                        main.append(item, index, addresses, names)
                    } else {
                        main.append(item, index)
                    }
                }
            }
            guard main.call.isFull || side.call.isFull else { continue }
            settle(checking, run, queries, &decisions, &counted, &postponed, &comparisons)
        }
        settle(checking, run, queries, &decisions, &counted, &postponed, &comparisons)
    }

    private mutating func begin() {
        main.begin()
        side.begin()
        if !words.isEmpty { words.removeAll(keepingCapacity: true) }
        if !places.isEmpty { places.removeAll(keepingCapacity: true) }
    }

    private mutating func settle(
        _ checking: ServedFunction,
        _ run: CheckRun,
        _ queries: [Query?],
        _ decisions: inout [Decision],
        _ counted: inout [CountedAllow],
        _ postponed: inout [Int: UInt64],
        _ comparisons: inout Comparisons
    ) {
        if let serving = checking.serving, !main.indices.isEmpty,
            Self.serve(&main, serving, run, &decisions, &counted, &postponed)
        {
            for place in places { words.append(main.call.decision(place)) }
        }
        if let trial = checking.trial, !side.indices.isEmpty {
            if !trial.isCanary {
                compare(trial.version, run, &comparisons)
            } else if Self.isAnswered(&side, trial.version, run) {
                Self.follow(side, trial.version, run, &decisions, &counted, &postponed)
            } else if let serving = checking.serving {
                _ = Self.serve(&side, serving, run, &decisions, &counted, &postponed)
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
        _ run: CheckRun,
        _ decisions: inout [Decision],
        _ counted: inout [CountedAllow],
        _ postponed: inout [Int: UInt64]
    ) -> Bool {
        serving.decide(&lane.call, run.sender, tenant: run.tenant, nowMillis: run.nowMillis)
        for place in lane.call.unanswered where decisions[lane.indices[place]] == .allow {
            // Nobody said no to the person: the message can wait until somebody answers.
            postponed[lane.indices[place]] = run.nowMillis + Limits.checkRetryMillis
            serving.guest.version.tally.postponed(1)
        }
        follow(lane, serving, run, &decisions, &counted, &postponed)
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
        _ version: ServedVersion,
        _ run: CheckRun,
        _ decisions: inout [Decision],
        _ counted: inout [CountedAllow],
        _ postponed: inout [Int: UInt64]
    ) {
        var overruled = 0
        var isUncounted = false
        for place in lane.indices.indices {
            let index = lane.indices[place]
            let said = lane.call.decision(place)
            if said == .allow, decisions[index] != .allow { overruled += 1 }
            if said == .deny, decisions[index] == .allow, lane.call.most(place) != nil {
                // The function's fault, not the person's word: the message waits.
                isUncounted = true
                postponed[index] = run.nowMillis + Limits.checkRetryMillis
            }
            if decisions[index] == .allow, let millis = lane.call.notBefore(place) {
                postponed[index] = millis
            }
            decisions[index] = tightened(decisions[index], by: said)
        }
        version.guest.version.tally.overruled(overruled)
        if isUncounted { version.guest.version.log.note(CheckCall.withoutState) }
        guard lane.call.mayCount else { return }
        let minutes = version.guest.version.spec.stateMinutes
        for place in lane.indices.indices where decisions[lane.indices[place]] == .allow {
            guard let most = lane.call.most(place) else { continue }
            let allow = CountedAllow(index: lane.indices[place], most: most, minutes: minutes)
            counted.append(allow)
        }
    }

    /// Leaves the shadow's share for later; without an answer there is nothing to compare it with.
    private mutating func compare(
        _ shadow: ServedVersion,
        _ run: CheckRun,
        _ comparisons: inout Comparisons
    ) {
        guard words.count == side.indices.count else { return }
        let question = Comparison.checks(
            side.call,
            words,
            tenant: run.tenant,
            nowMillis: run.nowMillis
        )
        // Its room has gone with it.
        if comparisons.append(shadow, run.sender, question) { side.call = CheckCall() }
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
