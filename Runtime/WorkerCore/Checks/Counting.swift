// Checks that a function allows only as often as it says: `atMost(3)`.
//
//     check ─► function: at most 3 ─┐ one message a turn     state thread ─► yes or no for each
//     check ─► function: at most 3 ─┴───────────────────────►      │
//     their answers, a turn later ◄────────────────────────────────┘
//
// Only that thread knows what was allowed on this node a moment ago. So the answers of a turn wait
// for it together, and the loop serves others meanwhile. No answer in time, no room to ask, no
// thread: each is a no for now. What is still allowed then is asked about again: nobody may be
// written to on the strength of marks and a lease that are older than the answer. A loop without
// such a function is asked one thing a run: whether any waits.

import Address
package import Cluster
import EventLoop
import FunctionHost
import FunctionKit
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Suppression
import Wire

/// An allow that counts.
package struct CountedAllow {
    /// Its place in the run.
    package var index: Int
    /// How many there may be.
    let most: Int
    /// Minutes for which each counts.
    let minutes: Int
    /// The rule whose cap it is.
    let reasons: RuleReasons
}

/// A run of RESP checks, kept until it can be answered.
final class KeptChecks {
    var run: PreparedChecks
    var findings: RuleFindings

    init(_ run: consuming PreparedChecks, _ findings: RuleFindings) {
        self.run = run
        self.findings = findings
    }
}

/// Checks of one caller, and what they wait for.
struct CountedChecks {
    /// Where the answer goes.
    enum Answer {
        /// /v1/check or /v1/prepare.
        case http(Exchange, CheckReply, [(Verdict, isValid: Bool)])
        /// One message of another listener.
        case single(SinglePreparation, [(Verdict, isValid: Bool)])
        /// A piece of a long one; its verdicts begin here.
        case job(CheckJob, first: Int)
        /// A run of commands.
        case resp(Exchange, KeptChecks)
        /// A mail server's question.
        case mail(Exchange, LoggedCheck, [(Verdict, isValid: Bool)])
    }

    let answer: Answer
    /// All of the run.
    let queries: [Query?]
    /// One for each question; those of one message are next to each other.
    let allows: [CountedAllow]
}

/// What one loop has asked.
struct Counting {
    fileprivate struct Turn {
        let deadline: Deadline
        let checks: [CountedChecks]
    }

    /// Of this turn, not yet asked.
    fileprivate var takes: [StateTake] = []
    fileprivate var checks: [CountedChecks] = []
    fileprivate var turns: [UInt64: Turn] = [:]
    fileprivate var lastNumber: UInt64 = 0
    /// What came of turns, until the whole mailbox has been read.
    fileprivate var said: [(number: UInt64, verdicts: [StateVerdict])] = []
}

extension CheckService {
    /// Lets a run wait for the word on its counted allows, of which there are some.
    ///
    /// `message` names it where it is asked about again; nil: each question counts. A preview
    /// gets the same answers and counts nothing.
    func count(
        _ allows: [CountedAllow],
        of queries: [Query?],
        _ tenant: KnownTenant,
        message: [UInt8]?,
        isPreview: Bool = false,
        _ answer: CountedChecks.Answer
    ) {
        let item = message.map { tenant.digester.item($0.span) }
        var asked: [CountedAllow] = []
        for allow in allows {
            guard let query = queries[allow.index] else { continue }
            var take: StateTake = StateTake(
                store: StateStoreID(
                    tenant: tenant.id,
                    rule: allow.reasons.rule,
                    minutes: allow.minutes
                ),
                key: query.person.recipient,
                item: item,
                most: allow.most
            )
            take.isPreview = isPreview
            take.joinsPrevious = asked.last?.index == allow.index
            counting.takes.append(take)
            asked.append(allow)
        }
        counting.checks.append(CountedChecks(answer: answer, queries: queries, allows: asked))
    }

    /// Takes over a run whose rules named frequency caps, and replies when they are counted.
    func waitsForCaps(
        _ run: inout PreparedChecks,
        of tenant: KnownTenant,
        _ exchange: Exchange
    ) -> Bool {
        guard !functions.counted.isEmpty else { return false }
        let kept: KeptChecks = KeptChecks(PreparedChecks(), functions.findings)
        swap(&kept.run, &run)
        let allows: [CountedAllow] = functions.takeCounted()
        // The protocol has no room for a message's name.
        count(allows, of: kept.run.checks, tenant, message: nil, .resp(exchange, kept))
        return true
    }

    /// Asks all of a turn at once.
    package func askCounts() {
        guard !counting.checks.isEmpty else { return }
        counting.lastNumber += 1
        let number = counting.lastNumber
        let deadline = Deadline(after: NodeShared.Limits.countNanos, from: worker.clock.now)
        counting.turns[number] = Counting.Turn(deadline: deadline, checks: counting.checks)
        let takes = counting.takes
        counting.checks = []
        counting.takes = []
        if !state.post(.take(loop: worker.index, number: number, takes)) {
            refuseCounts(number)
        }
    }

    /// Takes the answers over.
    package func counted(_ number: UInt64, _ verdicts: [StateVerdict]) {
        counting.said.append((number, verdicts))
    }

    /// The same without any, in the next turn: marks may wait in the mailbox.
    private func refuseCounts(_ number: UInt64) {
        counted(number, [])
        loop.again()
    }

    /// Answers whoever waited, once the mailbox has been read.
    package func answerCounted() {
        guard !counting.said.isEmpty else { return }
        let said = counting.said
        counting.said = []
        for (number, verdicts) in said { answer(number, verdicts) }
    }

    /// A question without an answer is refused.
    private func answer(_ number: UInt64, _ verdicts: [StateVerdict]) {
        guard let turn = counting.turns.removeValue(forKey: number) else { return }
        // Senders drop what is denied without a time, which is right for a spent cap alone.
        let retryMillis: UInt64 = worker.now().wallMillis + Limits.checkRetryMillis
        var at = 0
        for checks in turn.checks {
            var refused: [(place: Int, Verdict)] = []
            for allow in checks.allows {
                let word = at < verdicts.count ? verdicts[at] : nil
                at += 1
                guard word?.isYes != true else { continue }
                if let (place, earlier) = refused.last, place == allow.index {
                    guard word == .spent, earlier.notBeforeMillis != nil else { continue }
                    refused.removeLast()
                }
                let verdict: Verdict = Verdict(
                    decision: .deny,
                    notBeforeMillis: word == .spent ? nil : retryMillis,
                    ruleCause: allow.reasons.number(.cap)
                )
                refused.append((allow.index, verdict))
                allow.reasons.tally?.denied(1, for: .cap)
            }
            settle(checks, refused)
        }
    }

    /// Refuses what nobody has answered in time.
    package func refuseUncounted(now: RunningTime) {
        for (number, turn) in counting.turns where turn.deadline.hasPassed(at: now) {
            state.abandon(loop: worker.index, through: number)
            refuseCounts(number)
        }
    }

    private func settle(_ checks: CountedChecks, _ refused: [(place: Int, Verdict)]) {
        let now = worker.now()
        switch checks.answer {
        case .http(let exchange, var reply, var verdicts):
            for (place, verdict) in refused { verdicts[place].0 = verdict }
            worker.view.confirm(checks.queries, now: now, &verdicts[...])
            let staleness = worker.view.stalenessNanos(now: now)
            tally(verdicts[...])
            worker.completeHTTP(exchange) {
                reply.write(verdicts, staleness, on: worker, into: &$0)
            }
        case .single(let request, var verdicts):
            for (place, verdict) in refused { verdicts[place].0 = verdict }
            worker.view.confirm(checks.queries, now: now, &verdicts[...])
            request.finish(verdicts, self)
        case .job(let job, let first):
            job.settle {
                for (place, verdict) in refused { $0[first + place].0 = verdict }
                worker.view.confirm(checks.queries, now: now, &$0[first...])
                tally($0[first...])
            }
            loop.again()
        case .resp(let exchange, let kept):
            for (place, verdict) in refused {
                _ = kept.findings.deny(
                    place,
                    until: verdict.notBeforeMillis,
                    cause: verdict.ruleCause,
                    &kept.run.decisions
                )
            }
            worker.view.confirm(checks.queries, now: now, &kept.run.decisions)
            worker.log(kept.run, kept.findings)
            var counts = DecisionCounts()
            _ = worker.resp?.complete(exchange) {
                counts = kept.run.answer(kept.findings.postponed, into: &$0)
            }
            worker.metrics.count(counts)
        case .mail(let exchange, let logged, var verdicts):
            for (place, verdict) in refused { verdicts[place].0 = verdict }
            worker.view.confirm(checks.queries, now: now, &verdicts[...])
            tally(verdicts[...])
            worker.log(verdicts, of: logged) { checks.queries[$0] }
            let word = MailWord(verdicts[0].0, isValid: verdicts[0].isValid, functions.causes)
            worker.mail[.policy]?.complete(exchange, word)
        }
    }

    /// Counts what is answered.
    func tally(_ verdicts: ArraySlice<(Verdict, isValid: Bool)>) {
        var counts = DecisionCounts()
        for (verdict, _) in verdicts { counts.add(verdict.decision) }
        worker.metrics.count(counts)
    }
}
