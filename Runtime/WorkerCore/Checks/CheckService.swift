// Decides whether mail may be sent, for every listener of one worker thread.
//
//     records (view, or cache) ──► the tenant's rules ──► frequency caps ──► response
//
// The records give the verdict. The rules can only make it stricter, and `apply` is the one place
// that asks them. The three entry points differ in shape only: one query without
// allocations, a batch with reasons, and a run of RESP commands without reasons.

import Cluster
package import EventLoop
import FunctionHost
import FunctionKit
package import NodeCatalog
import NodeConfig
package import NodeShared
package import Suppression
import Wire

/// The checks of one worker thread.
package final class CheckService {
    let worker: WorkerContext
    let jobs: JobQueue
    /// Runs of RESP checks whose rules take several turns (RulePieces.swift).
    package let pausedRuns: JobQueue
    let functions: LoopFunctions
    let cache: LoopCache?
    /// The queue of the thread that counts messages for frequency caps.
    package let state: StateDoor
    let loop: Loop
    /// Checks that wait for that thread.
    var counting = Counting()
    /// The buffers of a RESP run that has waited on a cache node, for the next one.
    var spareRun: PreparedChecks = PreparedChecks()
    package var plain: PlainChecks
    /// Reused buffers for a single query.
    private var single: (queries: [Query?], decisions: [Decision]) = ([nil], [.deny])
    /// The addresses of the queries that `verdict` or `judge` asks about.
    private var seen: CheckedAddresses = CheckedAddresses()
    private var hasher: BatchHasher = BatchHasher()

    package init(worker: WorkerContext, jobs: JobQueue, state: StateDoor, loop: Loop) {
        self.worker = worker
        self.jobs = jobs
        pausedRuns = JobQueue(worker: worker)
        functions = worker.functions
        cache = worker.cache
        self.state = state
        self.loop = loop
        plain = PlainChecks(node: worker.config.name)
    }

    /// The verdict about one message, by the records or by a cached verdict; allocates nothing.
    ///
    /// The query must be about the address that `worker.recipient` has read last.
    func verdict(
        _ query: Query,
        _ cached: Verdict?,
        tag: [UInt8]? = nil,
        by sender: Sender,
        now: Instant
    ) -> Verdict {
        var verdict: Verdict = cached ?? worker.view.verdict(query, now: now)
        let tenant: TenantID = query.person.tenant
        guard let rules = functions.beginCheck(tenant) else { return verdict }
        single.queries[0] = query
        single.decisions[0] = verdict.decision
        seen.truncate(to: 0)
        if rules.seesAddresses { seen.append(worker.scratch) }
        let run = CheckRun(tenant: tenant, sender: sender, nowMillis: now.wallMillis)
        var context: SenderContext?
        if let tag {
            context = SenderContext()
            context?.tag = tag
        }
        apply(rules, run, single.queries, seen, context: context, &single.decisions)
        follow(single.decisions[0], at: 0, &verdict)
        return verdict
    }

    /// What came of judging some addresses.
    package enum Judged {
        /// All have their verdicts; how stale the proof was, in nanoseconds, nil without one, and
        /// what was asked.
        case all(stalenessNanos: UInt64?, HashedAddresses)
        /// None has: a cache node asks for some of them, and they must be judged again then.
        case asks(HashedAddresses)
        /// None has: the rules need several turns, each with `resume`. Only with `mayPause`.
        case pauses(PausedBatch)
        /// None has: a slow disk has given only the records of so many first addresses, which are
        /// in memory now. Only with `mayStop`.
        case reads(count: Int)
    }

    /// Judges some addresses against one `now`.
    ///
    /// Some of the allows may be counted ones: then nothing is answered before `count`. A cache
    /// node has nobody to count with, so it does not know.
    package func judge(
        _ addresses: AddressList,
        readings: [OtherReading] = [],
        hashed kept: HashedAddresses? = nil,
        context: SenderContext = SenderContext(),
        needsTimes: Bool = true,
        needsProviders: Bool = false,
        mayPause: Bool = false,
        mayStop: Bool = false,
        _ scope: Scope,
        _ streamClass: StreamClass,
        _ tenant: KnownTenant,
        _ sender: Sender,
        _ caller: Caller,
        into verdicts: inout [(Verdict, isValid: Bool)]
    ) -> Judged {
        // Read after the request's last byte: this is the `now` that the lease is held against.
        let asked = worker.now()
        let first = verdicts.count
        let place: KnownTenant.Place = (scope, streamClass)
        let hashed: HashedAddresses
        let rules: TenantFunctions? = functions.beginCheck(tenant.id)
        let willPause: Bool = mayPause && addresses.count > rules?.pieceCount ?? .max
        // A rule that sees addresses can be deployed during a pause.
        let keepsAddresses: Bool = willPause || rules?.seesAddresses == true
        if let kept, kept.tenant === tenant, !keepsAddresses {
            hashed = kept
            seen.truncate(to: 0)
        } else {
            hashed = hasher.hash(
                addresses,
                of: tenant,
                at: place,
                needsProviders: needsProviders,
                keepsAddresses: keepsAddresses,
                in: &seen
            )
        }
        let queries: [Query?] = hashed.queries
        if let cache {
            guard let found = cache.begin(caller, judging: queries, wantsReasons: true, now: asked)
            else { return .asks(hashed) }
            for at in queries.indices { verdicts.append((found[at], queries[at] != nil)) }
        } else {
            let count: Int = worker.view.appendVerdicts(
                of: queries,
                now: asked,
                needsTimes: needsTimes,
                mayStop: mayStop,
                to: &verdicts
            )
            guard count == queries.count else {
                verdicts.removeSubrange(first...)
                return .reads(count: count)
            }
        }
        for (position, text) in readings where addresses.ranges.indices.contains(position) {
            let at: Int = first + position - addresses.ranges.startIndex
            guard verdicts[at].0.decision == .allow,
                let other = worker.query(text.span, tenant, at: place)
            else { continue }
            verdicts[at].0 =
                cache?.verdict(other, now: asked) ?? worker.view.verdict(other, now: asked)
        }
        if let cache, cache.asks(for: caller) {
            verdicts.removeSubrange(first...)
            return .asks(hashed)
        }
        let stalenessNanos: UInt64? =
            if let cache { cache.stalenessNanos(now: asked) } else {
                worker.view.stalenessNanos(now: asked)
            }
        if let rules {
            var decisions: [Decision] = verdicts[first...].map(\.0.decision)
            var run = CheckRun(tenant: tenant.id, sender: sender, nowMillis: asked.wallMillis)
            run.isRecheck = context.isRecheck
            let position: Int = addresses.ranges.startIndex
            if willPause {
                let pieces: RulePieces = RulePieces(
                    run: run,
                    queries: queries,
                    addresses: seen,
                    context: context,
                    position: position,
                    decisions: decisions
                )
                let own: [(Verdict, isValid: Bool)] = Array(verdicts[first...])
                verdicts.removeSubrange(first...)
                return .pauses(
                    PausedBatch(pieces, own, hashed, stalenessNanos: stalenessNanos, asked: asked)
                )
            }
            apply(rules, run, queries, seen, context: context, from: position, &decisions)
            for at in decisions.indices { follow(decisions[at], at: at, &verdicts[first + at].0) }
        }
        recordTime(of: addresses.count, since: asked)
        return .all(stalenessNanos: stalenessNanos, hashed)
    }

    /// Adds checks that were decided together to the metric of the time per check.
    func recordTime(of count: Int, since asked: Instant) {
        let spent: UInt64 = Clock.bootNanoseconds() - asked.bootNanos
        let times: UInt64 = UInt64(max(count, 1))
        worker.metrics.checkAnswer.record(nanoseconds: spent / times, times: times)
    }

    /// Decides a run of RESP checks by the records.
    ///
    /// - Returns: false if a cache node must wait for some, or with `mayStop` if the disk is slow.
    func lookUp(
        _ run: inout PreparedChecks,
        for caller: Caller,
        now: Instant,
        mayStop: Bool = false
    ) -> Bool {
        guard let cache else {
            return worker.view.decide(run.checks, now: now, mayStop: mayStop, into: &run.decisions)
                == run.checks.count
        }
        guard let found = cache.begin(caller, judging: run.checks, wantsReasons: false, now: now)
        else { return false }
        run.decisions = found.decisions
        return !cache.asks(for: caller)
    }

    /// Asks the rules about the allows of a run that was looked up.
    func tighten(_ run: inout PreparedChecks, by key: KnownKey, now: Instant) {
        guard let rules = functions.beginCheck(key.tenant) else { return }
        apply(rules, CheckRun(allowsOf: key, now: now), run.checks, run.addresses, &run.decisions)
    }

    /// Replies to a run that is decided.
    func answer(
        _ run: inout PreparedChecks,
        _ asked: Instant,
        into replies: inout RESPReplies
    ) {
        worker.log(run, functions.findings)
        let counts = run.answer(functions.postponed, into: &replies)
        recordTime(of: Int(counts.total), since: asked)
        worker.metrics.count(counts)
    }

    /// Judges again whoever has waited for a holder.
    package func goOnChecking() {
        guard let cache else { return }
        cache.resumeMisses()
        for (caller, request) in cache.takeReady() {
            if let request = request as? any Waiting {
                if !request.goOn(self) { cache.wait(request) }
            } else if let job = jobs[caller.exchange] {
                job.isWaiting = false
            } else {
                cache.forget(caller)
            }
        }
    }

    /// Combines the records' decisions with those of the tenant's rules.
    ///
    /// `first` is the position of the first query in the sender's request. A cache node cannot
    /// count messages, so an allow under a frequency cap is `unknown` there.
    func apply(
        _ rules: TenantFunctions,
        _ run: CheckRun,
        _ queries: [Query?],
        _ addresses: CheckedAddresses,
        context: SenderContext? = nil,
        from first: Int = 0,
        _ decisions: inout [Decision]
    ) {
        // The time of a few messages is mostly the fixed cost of a call.
        let slice: TimeSlice? =
            queries.count < Limits.smallestPieceCount ? nil : TimeSlice(worker.clock)
        defer { if let slice { rules.resizePieces(to: slice.fitting(after: queries.count)) } }
        var name: [UInt8]?
        functions.tighten(
            by: rules.rules,
            run,
            queries,
            addresses,
            names: { worker.catalog.tenant(run.tenant)?.words(of: $0) },
            context: { index in
                if name == nil { name = worker.catalog.tenant(run.tenant)?.name }
                return CheckContext(
                    tenant: name ?? [],
                    tag: context?.tag ?? [],
                    attributes: context?.attributes(at: first + index) ?? CheckAttributes()
                )
            },
            &decisions
        )
        guard cache != nil else { return }
        for allow in functions.takeCounted() {
            functions.findings.doubt(allow.index, cause: allow.reasons.number(.cap), &decisions)
        }
    }

    /// Replaces a verdict that a rule has changed.
    func follow(_ decision: Decision, at index: Int, _ verdict: inout Verdict) {
        guard decision != verdict.decision else { return }
        verdict = functions.findings.verdict(decision, at: index)
    }
}
