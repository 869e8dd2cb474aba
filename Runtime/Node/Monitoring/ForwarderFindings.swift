// Turns the reports of forwarders to email providers into findings for `quell doctor` and alerts.

import Cluster
import NodeCatalog
import Suppression

extension Catalog {
    func forwarderFindings(nowMillis: UInt64) -> [HealthFinding] {
        var found: [HealthFinding] = []
        for tenant in forwardingTenants {
            let all: [ProviderForwarder] = forwarders(of: tenant.id)
            let running: [ProviderForwarder] = all.filter {
                !status(of: $0, tenant.id).isStopped(nowMillis: nowMillis)
            }
            let byID: [UInt32: [ProviderForwarder]] = Dictionary(grouping: running, by: \.id)
            for forwarder in all {
                // After a change of scope, the earlier announcement only explains echoes.
                let same: [ProviderForwarder] = byID[forwarder.id] ?? []
                guard forwarder.id == 0 || same.isEmpty || same.contains(forwarder) else {
                    continue
                }
                found += findings(about: forwarder, of: tenant, nowMillis: nowMillis)
            }
        }
        return found
    }

    private func findings(
        about forwarder: ProviderForwarder,
        of tenant: KnownTenant,
        nowMillis: UInt64
    ) -> [HealthFinding] {
        let report: ForwarderStatus = status(of: forwarder, tenant.id)
        let name: String = String(decoding: tenant.name, as: UTF8.self)
        let words = tenant.words(of: forwarder.scope)
        let stream: String = String(decoding: words?.stream ?? [], as: UTF8.self)
        let topic: String = String(decoding: words?.topic ?? [], as: UTF8.self)
        let subject: String =
            "the \(forwarder.service) forwarder \(forwarder.id) of \(name) (\(stream)/\(topic))"
        var found: [HealthFinding] = []
        func add(_ kind: HealthFinding.Kind, _ cause: String, _ problem: String, _ next: String) {
            found.append(HealthFinding(kind, cause, "\(subject) \(problem)", next: next))
        }
        if report.isStopped(nowMillis: nowMillis) {
            let next: String =
                "start it, or run `quell tenant forwarders \(name) --remove \(forwarder.id)`"
            add(.warning, "forwarder_stopped", "has not reported for over 10 minutes", next)
            return found
        }
        let readLog: String = "read its log, as with `journalctl -u 'quell-forward@*'`"
        if report.isLagging {
            add(.warning, "forwarder_lagging", "is over 10 minutes behind the feed", readLog)
        }
        if report.undeliveredCount > 0 {
            let next: String =
                "read its log and STATE.undelivered; correct the cause, or acknowledge them with "
                + "`quell forward --state STATE --confirm ID`"
            let problem: String =
                "cannot deliver the opt-outs of \(report.undeliveredCount) of the recipients"
            add(.warning, "forwarder_undelivered", problem, next)
        }
        if report.isOverdue {
            add(.warning, "forwarder_overdue", "does not complete its repair rounds", readLog)
        }
        if report.conflictsCount > 0 {
            let next: String = "delete them at the provider, or run `quell import STATE.conflicts`"
            let problem: String =
                "cannot delete \(report.conflictsCount) of the provider's entries, which stop mail "
                + "that Quell allows"
            add(.warning, "forwarder_conflicts", problem, next)
        }
        if report.waitingCount > 0 {
            let next: String = "review STATE.plan; run `quell forward --state STATE --confirm ID`"
            let problem: String = "needs confirmation for \(report.waitingCount) changes"
            add(.bad, "forwarder_plan", problem, next)
        }
        return found
    }
}
