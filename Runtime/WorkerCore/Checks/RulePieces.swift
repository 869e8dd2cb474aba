// Batches for which a tenant's rules need more than one time slice.
//
// The records are read for the whole batch at once. The rules are then asked about one piece in
// each turn, so that a slow rule delays other tenants by one piece and not by the batch. No verdict
// is available before the last piece, and the age of the allows is then checked (AllowAge.swift).

import Cluster
import EventLoop
import NodeCatalog
import NodeShared
import Servers
import Suppression
import Wire

/// What the rules are asked about a batch, and what they have said so far.
struct RulePieces {
    var run: CheckRun
    let queries: [Query?]
    let addresses: CheckedAddresses
    var context: SenderContext?
    /// The position of the first query in the sender's request.
    var position: Int = 0
    var decisions: [Decision]
    var findings: RuleFindings = RuleFindings()
    var doneCount: Int = 0
}

/// A batch of an HTTP request whose rules have not all been asked.
package final class PausedBatch {
    var pieces: RulePieces
    /// By the records alone.
    let verdicts: [(Verdict, isValid: Bool)]
    let hashed: HashedAddresses
    let stalenessNanos: UInt64?
    let asked: Instant

    init(
        _ pieces: RulePieces,
        _ verdicts: [(Verdict, isValid: Bool)],
        _ hashed: HashedAddresses,
        stalenessNanos: UInt64?,
        asked: Instant
    ) {
        self.pieces = pieces
        self.verdicts = verdicts
        self.hashed = hashed
        self.stalenessNanos = stalenessNanos
        self.asked = asked
    }
}

/// The same for a run of RESP commands.
private final class PausedRun: Job {
    let exchange: Exchange
    var isWaiting: Bool = false
    var lastTurn: UInt64 = 0
    var tenant: TenantID { pieces.run.tenant }
    var run: PreparedChecks = PreparedChecks()
    private var pieces: RulePieces
    private let principal: UInt64
    private var age: AllowAge
    private let asked: Instant
    private let checks: CheckService

    init(
        _ exchange: Exchange,
        _ pieces: RulePieces,
        principal: UInt64,
        asked: Instant,
        checks: CheckService
    ) {
        self.exchange = exchange
        self.pieces = pieces
        self.principal = principal
        self.asked = asked
        self.checks = checks
        age = AllowAge(of: pieces.run.tenant, on: checks.worker)
        age.noteLookup(on: checks.worker)
    }

    func step(on worker: WorkerContext) -> Bool {
        guard worker.resp?.awaits(exchange) == true else { return true }
        guard let (_, owner) = checks.sender(principal, of: run, exchange) else { return true }
        guard checks.advance(&pieces) else { return false }
        var decisions: [Decision] = pieces.decisions
        if age.isTooOld(on: worker) {
            for at in decisions.indices where decisions[at] == .allow {
                decisions[at] = age.renewed(pieces.queries[at], on: worker).decision
            }
            worker.functions.findings.groupCounted(decisions)
        }
        run.decisions = decisions
        if checks.waitsForCaps(&run, of: owner, exchange) { return true }
        _ = worker.resp?.complete(exchange) { self.checks.answer(&self.run, self.asked, into: &$0) }
        swap(&run, &checks.spareRun)
        return true
    }
}

extension CheckService {
    /// Asks the rules about the next piece of a batch; the result is `.pauses` until the last one.
    func resume(_ batch: PausedBatch, into verdicts: inout [(Verdict, isValid: Bool)]) -> Judged {
        guard advance(&batch.pieces) else { return .pauses(batch) }
        let (first, decisions): (Int, [Decision]) = (verdicts.count, batch.pieces.decisions)
        verdicts += batch.verdicts
        for at in decisions.indices { follow(decisions[at], at: at, &verdicts[first + at].0) }
        recordTime(of: decisions.count, since: batch.asked)
        return .all(stalenessNanos: batch.stalenessNanos, batch.hashed)
    }

    /// Takes over a run that was looked up, if it has more than one piece, and replies to it later.
    func pauses(
        _ run: inout PreparedChecks,
        _ exchange: Exchange,
        by key: KnownKey,
        now: Instant
    ) -> Bool {
        let rules: TenantFunctions = functions.of(key.tenant)
        guard !rules.rules.isEmpty, run.checks.count > rules.pieceCount else { return false }
        // Dropping the runs of closed connections here bounds the queue by the open ones.
        for other in pausedRuns.jobs.keys where worker.resp?.awaits(other) != true {
            pausedRuns[other] = nil
        }
        let pieces: RulePieces = RulePieces(
            run: CheckRun(allowsOf: key, now: now),
            queries: run.checks,
            addresses: run.addresses,
            decisions: run.decisions
        )
        let paused: PausedRun = PausedRun(
            exchange,
            pieces,
            principal: key.principal,
            asked: now,
            checks: self
        )
        swap(&paused.run, &run)
        swap(&run, &spareRun)
        pausedRuns[exchange] = paused
        return true
    }

    /// Asks about one piece; true after the last, when `functions` has the findings of all pieces.
    fileprivate func advance(_ all: inout RulePieces) -> Bool {
        let rules: TenantFunctions = functions.of(all.run.tenant)
        all.run.nowMillis = worker.now().wallMillis
        let end: Int = min(all.doneCount + rules.pieceCount, all.queries.count)
        let piece: Range<Int> = all.doneCount..<end
        var decisions: [Decision] = Array(all.decisions[piece])
        functions.findings.begin()
        apply(
            rules,
            all.run,
            Array(all.queries[piece]),
            all.addresses.piece(piece),
            context: all.context,
            from: all.position + piece.lowerBound,
            &decisions
        )
        all.decisions.replaceSubrange(piece, with: decisions)
        all.findings.take(&functions.findings, about: piece, of: all.queries.count)
        all.doneCount = end
        guard end == all.queries.count else { return false }
        functions.findings = all.findings
        return true
    }
}

extension CheckRun {
    /// A run of RESP checks, whose rules are asked only about what the records allow.
    init(allowsOf key: KnownKey, now: Instant) {
        self.init(
            tenant: key.tenant,
            sender: Sender(key: key),
            nowMillis: now.wallMillis,
            allowsOnly: true
        )
    }
}
