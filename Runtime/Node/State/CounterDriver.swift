// What the node loop does for handlers' state: begin and end it, and carry its frames.
//
//     some version that serves, stands behind or is tried has `state`    thread and file are there
//     none has                                                           neither is, nor a frame
//
// Frames go behind the marks of their turn, and not at all while the peer has not taken what was
// sent before: a count may come late, an opt-out may not.

import AdminAPI
import Cluster
import EventLoop
import Foundation
import FunctionHost
import NodeConfig
import NodeShared
import Storage
import Suppression
import Synchronization

/// The node loop's part.
final class CounterDriver {
    private enum Phase {
        case none, running, ending
    }

    private let door: StateDoor
    private let start: (Mailbox<StateWord>) -> StateStart
    private let directory: String
    private let isCache: Bool
    private let metrics: NodeMetrics
    private let log: NodeLog
    private var phase = Phase.none
    private var mailbox: Mailbox<StateWord>?
    private var words: [StateWord] = []
    private let ended = DispatchSemaphore(value: 0)
    /// No file is left of what functions kept before, or nobody can remove it.
    private var isClean = false
    /// Removes it; a large one takes its time.
    private var cleaning: DispatchSemaphore?

    init(_ parts: NodeParts) {
        door = parts.state
        directory = parts.config.dataDirectory
        isCache = parts.config.isCache
        metrics = parts.metrics
        log = parts.log
        metrics.state.limitBytes.set(parts.config.stateMemoryBytes)
        start = { mailbox in
            StateStart(
                door: parts.state,
                store: parts.store,
                directory: parts.config.dataDirectory,
                memoryBytes: parts.config.stateMemoryBytes,
                own: parts.identity.nodeID,
                loops: parts.doors,
                node: mailbox,
                metrics: parts.metrics.state,
                log: parts.log
            )
        }
    }

    /// Looks whether anything declares state, and whether all is as it should be then.
    ///
    /// - Parameters:
    ///   - loop: the node loop.
    ///   - peers: to whom frames go.
    ///   - isSettled: what registers name serves here; nothing is removed before.
    func tick(on loop: Loop, _ peers: PeerDoor, isSettled: Bool) {
        let states = metrics.functions.withLock { $0.states }
        // A cache node has nobody to count with.
        let isWanted = !isCache && states.contains(where: \.keepsState)
        metrics.state.sentBytes.set(peers.asideBytes)
        guard isNotCleaning else { return }
        switch phase {
        case .none where isWanted: begin(on: loop, peers)
        // What a node lacks for now may be the very function that keeps something.
        case .none where !isClean && isSettled && !states.contains(where: \.isMissing): clean()
        case .running where !isWanted && isSettled && !states.contains(where: \.isMissing):
            phase = .ending
            _ = door.post(.end)
        case .none, .running, .ending: break
        }
    }

    private func begin(on loop: Loop, _ peers: PeerDoor) {
        do {
            let mailbox = try Mailbox<StateWord>(loop: loop, bound: Limits.stateWordsCount)
            self.mailbox = mailbox
            door.open()
            for peer in peers.peers { linked(peer.node) }
            start(mailbox).run { [ended] in
                _ = mailbox.post(.ended)
                ended.signal()
            }
            phase = .running
            isClean = false
        } catch { log.warning("function state cannot be initialized", error) }
    }

    private func clean() {
        isClean = true
        guard ExpiringFile.isThere(in: directory) else { return }
        let done = DispatchSemaphore(value: 0)
        let thread = Thread { [directory, log] in
            nameThread("state-remove")
            do throws(StorageError) {
                try ExpiringFile.remove(from: directory)
            } catch { log.warning("function state cannot be removed", error) }
            done.signal()
        }
        cleaning = done
        thread.start()
    }

    /// Nothing begins before the last file is gone.
    private var isNotCleaning: Bool {
        if cleaning?.wait(timeout: .now()) == .success { cleaning = nil }
        return cleaning == nil
    }

    func linked(_ node: NodeID) { _ = door.post(.event(.linked(node))) }

    func unlinked(_ node: NodeID) { _ = door.post(.event(.unlinked(node))) }

    /// A frame of a peer; whoever asks a node that keeps nothing hears just that.
    ///
    /// One that has a file and has not read it says nothing: a new life would count without what is
    /// in there.
    func heard(_ frame: Span<UInt8>, from node: NodeID, _ peers: PeerDoor) {
        if phase == .running {
            _ = door.post(.frame(node, frame.indices.map { frame[$0] }))
        } else if phase == .none, StateMessage.asks(frame),
            isClean || !ExpiringFile.isThere(in: directory)
        {
            peers.sendAside(StateMessage.nothing.encoded, to: node)
        }
    }

    /// Gives the thread's frames to the links.
    func turn(_ peers: PeerDoor) {
        guard let mailbox else { return }
        mailbox.drain(into: &words)
        for word in words {
            switch word {
            case .frame(let node, let bytes): peers.sendAside(bytes, to: node)
            case .ended:
                ended.wait()
                rest()
            }
        }
    }

    private func rest() {
        door.close()
        mailbox?.close()
        mailbox = nil
        metrics.state.rest()
        phase = .none
    }

    /// Ends with the node: what was counted last is written down, if the disk lets it.
    func close() {
        guard phase != .none else { return }
        if phase == .running { _ = door.post(.end) }
        if ended.wait(timeout: .now() + .milliseconds(Limits.stateEndMillis)) == .timedOut {
            log.warning("function state was not completely written at shutdown")
        }
        rest()
    }
}

extension FunctionState {
    /// Whether a version that is or may be asked keeps something.
    fileprivate var keepsState: Bool {
        [version, lastGood, trial?.version].contains { ($0?.spec.stateMinutes ?? 0) > 0 }
    }
}
