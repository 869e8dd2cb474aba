// What the node loop makes of a reported hard bounce (Docs/decisions/0024).
//
//     the address is known to be dead     hard bounce, without a domain: no undo will name it
//     its probation has just ended        hard bounce
//     its domain's breaker is open        soft bounce, which ends by itself
//     otherwise                           hard bounce; put on probation if the breaker opens soon

import Cluster
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression
import Token
import Wire
import WorkerCore

/// Treats the hard bounces of a domain as temporary while that domain reports too many.
final class BounceProbation {
    private unowned let node: NodeLoop
    private(set) var bounces: BounceBreaker
    /// The domains on probation that the log has named.
    private var namedDomains: Set<DomainTag> = []

    init(on node: NodeLoop) {
        self.node = node
        bounces = BounceBreaker(mostCount: node.config.massBouncesCount, own: node.identity.nodeID)
    }

    /// Changes how many bounces put a domain on probation.
    func setThreshold(_ count: Int) { bounces.mostCount = count }

    /// A write as it is minted: unchanged where it reports no hard bounce.
    func judgedBounce(_ drafts: [Draft], actor: UInt64) -> (drafts: [Draft], actor: UInt64) {
        guard actor != 0, case .suppress(let key, let source, _, _)? = drafts.last,
            key.reason == .hardBounce, source.isReport
        else { return (drafts, actor) }
        if isKnownDead(key) { return (drafts, 0) }
        guard bounces.isOpen(DomainTag(raw: actor)), !hadProbation(key) else {
            return (drafts, actor)
        }
        return (drafts.dropLast() + [probation(of: key, source)], actor)
    }

    /// Whether something else than this day's reports says so.
    ///
    /// The new dot may take the place of an older one, and whoever lifted it would lift both.
    private func isKnownDead(_ key: MarkKey) -> Bool {
        guard !node.view.memory().hasSuppressedRecently(key),
            !node.core.hasUnshown(key, besides: { $0.domain != nil })
        else { return true }
        do {
            return try node.view.mark(key)?.isKnownDead(atMillis: node.now().wallMillis) ?? true
        } catch {
            return true
        }
    }

    private func hadProbation(_ key: MarkKey) -> Bool {
        do {
            return try node.view.mark(key.probation)?.isProbationOver(
                atMillis: node.now().wallMillis
            ) ?? true
        } catch { return true }
    }

    private func probation(of key: MarkKey, _ source: Source) -> Draft {
        let end = Reason.softBounce.end(nowSeconds: node.now().wallMillis / 1_000)
        return .stated(key.probation, source: source, expiresSeconds: end)
    }

    /// Counts a change that is shown, if it is such a report.
    func countBounce(_ change: Change) {
        guard case .suppress(let key, let said) = change.body, let domain = said.domain
        else { return }
        let bounce = ReportedBounce(
            key: key,
            domain: domain,
            node: said.dot.origin.node,
            millis: said.time.wallMillis
        )
        bounces.saw(bounce, nowMillis: node.now().wallMillis)
    }

    /// Says once which domain is on probation: only a node that takes a report sees its name.
    func nameProbation(of domain: DomainTag, _ name: String) {
        guard bounces.isOpen(domain), namedDomains.insert(domain).inserted else { return }
        let from = Timestamp.text(millis: node.now().wallMillis - Limits.bounceWindowMillis)
        node.log.warning(
            "hard bounces of a domain are on probation",
            [
                "domain": name, "people": "\(node.config.massBouncesCount) in ten minutes",
                "help": "quell undo --reason hard_bounce --domain \(name) --from \(from) --to TIME",
            ]
        )
    }

    /// Puts on probation what was written for good before its breaker opened.
    func tick() {
        guard node.admission.refusal(of: [], isOptOut: true) == nil else { return }
        let due = bounces.ticked(nowMillis: node.now().wallMillis)
        node.metrics.probations.set(bounces.openCount)
        if !namedDomains.isEmpty { namedDomains = namedDomains.filter { bounces.isOpen($0) } }
        guard !due.isEmpty else { return }
        for (domain, some) in Dictionary(grouping: due, by: \.domain) {
            do {
                let drafts = try some.flatMap { try softened($0.key) }
                if drafts.isEmpty { continue }
                node.request(
                    drafts,
                    policy: .strict,
                    waiter: .nobody,
                    standing: node.standing(of: drafts),
                    actor: domain.raw
                )
            } catch { node.log.warning("hard bounces could not be put on probation", error) }
        }
    }

    /// The soft bounce comes first, so that no marketing is allowed between the two.
    private func softened(_ key: MarkKey) throws -> [Draft] {
        guard let said = try node.view.mark(key)?.suppressions, let first = said.first,
            !isKnownDead(key), !hadProbation(key),
            let ring = node.catalog.tenant(key.person.tenant)?.ring
        else { return [] }
        let evidence = try ring.sealEvidence(Array(#"{"method":"probation"}"#.utf8), of: key)
        return [
            probation(of: key, first.source),
            .consent(key, covers: said.map(\.dot), evidence: evidence),
        ]
    }
}
