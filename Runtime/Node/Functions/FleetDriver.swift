// Writes this node's report about its functions, and exchanges reports with members (Fleet.swift).

import AdminAPI
import Cluster
import FunctionHost
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression

/// Runs the exchange on the node loop.
final class FleetDriver {
    /// The errors of an active version or a canary, and until when they count as recent.
    private struct Errors {
        let count: UInt64
        let recent: Deadline
    }

    private unowned let node: NodeLoop
    private(set) var fleet: Fleet = Fleet()
    let shadows: ShadowDriver
    /// The revision that each connected member has received.
    private var sent: [PeerLinkID: UInt64] = [:]
    private var reportedRuntime: FunctionRuntime?
    private var errors: [String: Errors] = [:]

    init(on node: NodeLoop) {
        self.node = node
        shadows = ShadowDriver(on: node)
    }

    private var server: PeerServer? { node.holders?.server ?? node.peers.server }

    /// The ID under which peers know this node.
    var ownID: NodeID { server?.identity.node ?? node.identity.nodeID }

    func received(_ update: FleetUpdate, over link: PeerLinkID) {
        fleet.received(update, over: link.raw, now: node.now().running)
    }

    /// Once in each round of notices.
    func round(over links: [PeerLinkState]) {
        fleet.ticked(links: Set(links.map(\.id.raw)), now: node.now().running)
        let before: [PeerLinkID: UInt64] = sent
        sent = [:]
        for link in links where link.peer.holdsAll && !link.peer.isHandingOver {
            sent[link.id] = before[link.id] ?? 0
        }
        refresh()
        send()
    }

    /// Once a tick, because a deploy waits to hear that each node has switched.
    func tick() {
        if reportedRuntime !== node.deploys.runtime { refresh() }
        send()
    }

    /// Tells the upstream nodes that this cache node's absence will be no loss.
    func announceStop() {
        shadows.report(as: ownID)
        guard node.config.isCache else { return }
        round(over: server?.links ?? [])
        guard let report = fleet.entries[ownID]?.report else { return }
        fleet.received(FleetUpdate(.stopped, report), over: 0, now: node.now().running)
        send()
    }

    /// Renews this node's report, and passes the counts of canaries and shadows to the rollout.
    func refresh() {
        // First, so that no member hears that this node runs a shadow before it has its counts.
        shadows.report(as: ownID)
        let tried: [Activation] = node.catalog.activations.map(\.activation)
            .filter { $0.trial != nil }
        let last: NodeReport? = fleet.entries[ownID]?.report
        var report: NodeReport = ownReport()
        report.sequence = last?.sequence ?? 0
        // During a watched canary, an unchanged report proves that the node still reports.
        if report != last
            || tried.contains(where: { $0.trial(in: report.region)?.isWatched == true })
        {
            report.sequence += 1
            fleet.received(FleetUpdate(.own, report), over: 0, now: node.now().running)
        }
        for name in tried.map(\.name) {
            node.deploys.step(
                .counted(name: name, fleet.entries.compactMapValues { $0.report.functions[name] })
            )
        }
    }

    private func ownReport() -> NodeReport {
        let (runtime, now): (FunctionRuntime, RunningTime) = (
            node.deploys.runtime, node.now().running
        )
        var report: NodeReport = NodeReport(
            node: ownID,
            name: node.config.name,
            region: node.config.region,
            zone: node.config.zone,
            isCache: node.config.isCache
        )
        report.isReady = node.isReady
        report.loaded = node.deploys.loadedHeads
        let before: [String: Errors] = errors
        (errors, reportedRuntime) = ([:], runtime)
        func recordErrors(of version: FunctionVersion?, inGeneration: CallCounts) -> Bool {
            guard let version else { return false }
            let (digest, total): (String, CallCounts) = (version.digest, version.tally.counts)
            // A version that a rollback has brought back still has its earlier errors.
            guard before[digest] != nil || inGeneration.failed + inGeneration.serverErrors > 0
            else { return false }
            let count: UInt64 = total.failed + total.serverErrors
            let recent: Deadline = Deadline(after: Limits.recentErrorNanos, from: now)
            let isSame: Bool = before[digest]?.count == count
            errors[digest] = isSame ? before[digest] : Errors(count: count, recent: recent)
            return count > 0 && errors[digest]?.recent.hasPassed(at: now) == false
        }
        for state in runtime.states {
            var one: FunctionReport = node.deploys.report(of: state)
            let canary: FunctionVersion? = state.trial.flatMap { $0.isCanary ? $0.version : nil }
            one.isFailing = recordErrors(of: state.version, inGeneration: one.active)
            if recordErrors(of: canary, inGeneration: one.trial) { one.isFailing = true }
            report.functions[state.name] = one
        }
        return report
    }

    /// Sends a notice to each connected member that has room for it.
    func broadcast(_ notice: PeerNotice) {
        guard let server else { return }
        let frame: [UInt8] = notice.encoded
        for link in sent.keys where server.hasRoom(link) { _ = server.send(link, frame.span) }
    }

    private func send() {
        guard let server else { return }
        var frames: [UInt64: [UInt8]] = [:]
        members: for (link, known) in sent where known < fleet.revision {
            for (revision, update) in fleet.updates(after: known, now: node.now().running) {
                let frame: [UInt8] = frames[revision] ?? PeerNotice.fleet(update).encoded
                frames[revision] = frame
                guard server.hasRoom(link), server.send(link, frame.span) else { continue members }
                sent[link] = revision
            }
            sent[link] = fleet.revision
        }
    }
}
