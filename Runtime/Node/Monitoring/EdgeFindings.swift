// The findings about a node's overdue rules and slow transfers, about other nodes' releases, and
// about a cache node's outbox and upstream nodes.

import Cluster
import EventLoop
import Foundation
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression

extension NodeLoop {
    /// This node's own findings of these kinds.
    var edgeFindings: [HealthFinding] {
        overdueRules.map(overdueFinding) + olderCaches + olderReleases
            + (holders.map { outboxFindings($0) + upstream($0) } ?? []) + transfers
    }

    /// The notes about writes that do not arrive, and about a function that arrives slowly.
    private var transfers: [HealthFinding] {
        let name: String = config.name
        var found: [HealthFinding] = []
        if progress.isNotAdvancing {
            let problem: String = "\(name) is behind its peers, and has not advanced for 30 seconds"
            let next: String = "check its line, its disk and its log; `quell status` shows its lag"
            found.append(finding(.note, "not_advancing", problem, next: next))
        }
        if let (notice, receivedBytes) = deploys.machine.slowFetch {
            let problem: String =
                "\(name) has received \(receivedBytes / 1_000) of \(notice.bytes / 1_000) kB of "
                + "version \(hexText(notice.digest.bytes).prefix(12)) of \(notice.name)"
            let next: String = "wait, or check its line if this figure does not rise"
            found.append(finding(.note, "function_arriving", problem, next: next))
        }
        return found
    }

    /// Cache nodes are no members, so only this finding tells `upgrade finalize` about them.
    private var olderCaches: [HealthFinding] {
        [peers.server, peers.siteServer].flatMap { $0?.links ?? [] }.compactMap { link in
            guard !link.peer.holdsAll, link.protocolVersion < config.release.format else {
                return nil
            }
            let name: String = String(decoding: link.peer.name, as: UTF8.self)
            let problem: String = "cache node \(name) runs an earlier release"
            let next: String = "upgrade it before `quell upgrade finalize`"
            return HealthFinding(.advice, "older_cache", node: name, problem, next: next)
        }
    }

    /// Without this, a node that cannot connect during an upgrade would look like a lost one.
    private var olderReleases: [HealthFinding] {
        let places: [String] = peers.refused.keys.sorted()
        guard catalog.finalizedFormat < Format.oldestLive, !places.isEmpty else { return [] }
        let problem: String =
            "\(config.name) cannot connect to nodes that are not finalized on 0.9.0, such as "
            + places[0]
        return [finding(.bad, "older_release", problem, next: DialFailures.wayBack)]
    }

    private func finding(
        _ kind: HealthFinding.Kind,
        _ cause: String,
        _ problem: String,
        next: String
    ) -> HealthFinding {
        HealthFinding(kind, cause, node: config.name, problem, next: next)
    }

    private func overdueFinding(_ rule: String) -> HealthFinding {
        finding(
            .bad,
            "rule_overdue",
            "\(config.name) has not loaded the active version of \(rule), and postpones its mail",
            next: "check the disk and the log of \(config.name), and see `quell fn status \(rule)`"
        )
    }

    private func outboxFindings(_ holders: CacheUpstream) -> [HealthFinding] {
        let name: String = config.name
        var found: [HealthFinding] = []
        let figures = holders.outboxFigures
        if figures.ageSeconds > Limits.oldOutboxSeconds {
            let problem: String =
                "\(name) has opt-outs that have not been durable for over a minute"
            let next: String = "reconnect it to the voters, and keep its data directory until then"
            found.append(finding(.warning, "outbox", problem, next: next))
        }
        if let error: StorageError = holders.outbox.failure?.error, figures.count > 0 {
            let problem: String = "\(name) cannot write its outbox (\(error))"
            let next: String = "repair its disk, and do not stop it before the outbox is empty"
            found.append(finding(.bad, "outbox_disk", problem, next: next))
        }
        if let path: String = holders.outbox.setAsidePath {
            let problem: String =
                "\(name) set aside an outbox that is damaged or another cluster's, so its "
                + "opt-outs may be lost"
            let next: String =
                "if it is another cluster's, copy \(path) to a cache node there as outbox.mdb; "
                + "then delete it"
            found.append(finding(.warning, "outbox_set_aside", problem, next: next))
        }
        return found
    }

    private func upstream(_ holders: CacheUpstream) -> [HealthFinding] {
        let name: String = config.name
        let links: [PeerLinkState] = holders.server?.links ?? []
        var found: [HealthFinding] = []
        if let since: UInt64 = holders.aloneSinceNanos, links.count == 1,
            Clock.bootNanoseconds() > since + Limits.loneUpstreamNanos,
            let voters: VoterSet = catalog.voters, voters.slots.count > 1,
            voters.slot(of: links[0].peer.node) != nil
        {
            let voter: String = String(decoding: links[0].peer.name, as: UTF8.self)
            let problem: String = "\(name) reaches only \(voter), so it stops if that voter fails"
            let next: String = "list more nodes in its `join`, and allow TCP from \(name) to them"
            found.append(finding(.warning, "fragile_edge", problem, next: next))
        }
        if let nanos: UInt64 = links.compactMap(\.roundTripNanos).min(),
            nanos > Limits.farUpstreamNanos
        {
            let millis: UInt64 = (nanos / 1_000_000 + 25) / 50 * 50
            let problem: String =
                "\(name) is about \(millis) ms from its nearest upstream node, and a check that "
                + "takes over 500 ms returns unknown"
            found.append(finding(.note, "far_edge", problem, next: "run a replica at that site"))
        }
        return found
    }
}
