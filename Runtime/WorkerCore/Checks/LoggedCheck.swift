// Chooses and describes the final verdicts that go into the decision log.

import Address
import Cluster
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Suppression
import Wire

/// What the decision log says about a check besides its verdicts.
struct LoggedCheck {
    /// The sender's message ID.
    var message: [UInt8]?
    /// The HTTP request, if it is one.
    var exchange: Exchange?
}

extension Verdict {
    /// False for an allow, and for a denial that the recipient's history explains.
    var isLogged: Bool { ruleCause != 0 || decision == .unknown }
}

extension WorkerContext {
    /// Logs the final verdicts of one request, if the decision log is on.
    ///
    /// `query` returns the check at a position, and is called only for verdicts that get a line.
    func log(_ verdicts: [(Verdict, isValid: Bool)], of check: LoggedCheck, query: (Int) -> Query?)
    {
        guard let log = decisionLog, verdicts.contains(where: \.0.isLogged) else { return }
        let ageNanos: UInt64 = lease.stalenessNanos(now: now().bootNanos) ?? .max
        let isOutage: Bool = ageNanos > config.stalenessBoundNanos || unready(readiness) != nil
        var (lines, unknownCount): ([UInt8], Int) = ([], 0)
        var last: (verdict: Verdict, scope: Scope, template: DecisionLog.Template)?
        for (position, (verdict, _)) in verdicts.enumerated() where verdict.isLogged {
            if isOutage, verdict.decision == .unknown {
                unknownCount += 1
            } else if let asked = query(position) {
                let scope: Scope = Scope(stream: asked.stream, topic: asked.topic)
                if last?.verdict != verdict || last?.scope != scope {
                    let tenant: KnownTenant? = catalog.tenant(asked.person.tenant)
                    last = (verdict, scope, log.template(fields(verdict, scope, tenant, check)))
                }
                last?.template.appendLine(about: asked.person.recipient, to: &lines)
            }
        }
        if unknownCount > 0 { log.countInOutage(unknownCount) }
        if !lines.isEmpty { log.write(lines) }
    }

    /// The same for a run of RESP checks, with what its rules have found.
    func log(_ run: borrowing PreparedChecks, _ findings: RuleFindings) {
        guard decisionLog != nil else { return }
        let verdicts: [(Verdict, isValid: Bool)] = run.decisions.enumerated().map {
            (findings.verdict($1, at: $0), true)
        }
        let queries: [Query?] = run.checks
        log(verdicts, of: LoggedCheck()) { queries[$0] }
    }

    private func fields(
        _ verdict: Verdict,
        _ scope: Scope,
        _ tenant: KnownTenant?,
        _ check: LoggedCheck
    ) -> DecisionLog.Fields {
        func text(_ bytes: [UInt8]?) -> String? {
            bytes.map { String(decoding: $0, as: UTF8.self) }
        }
        let names: (stream: [UInt8], topic: [UInt8])? = tenant?.words(of: scope)
        let cause: RuleCause? = functions.causes[verdict.ruleCause]
        let message: UInt64? = check.message.flatMap { tenant?.digester.item($0.span) }
        return [
            ("tenant", text(tenant?.name)), ("stream", text(names?.stream)),
            ("topic", text(names?.topic)), ("decision", verdict.decision.name),
            ("not_before", verdict.notBeforeMillis.map { Timestamp.text(millis: $0) }),
            ("reason", cause?.reason), ("rule", cause?.rule), ("rule.version", cause?.version),
            ("request.id", check.exchange.flatMap { http?.requestID(of: $0) }),
            ("message.hash", message.map { hexText($0) }),
        ]
    }
}
