// The thread that makes versions: whatever of a deploy takes longer than a turn may.
//
//     node loop ── job ──► this thread ── result ──► node loop's mailbox
//
// One job after the other: files are written and synced, artifacts verified, compiled in a child,
// and asked their smoke requests. The engine is loaded with the first job that needs it, unless the
// node runs wasm anyway. A queue that is full refuses, and the caller says so.

import Cluster
import EventLoop
import Foundation
import FunctionHost
import NodeCatalog
import NodeConfig
import NodeShared
import Suppression
import Synchronization
import WorkerCore

/// Something to be done.
enum FunctionJob: Sendable {
    /// Verify a published artifact's tables and store it; `known` is the node's earlier copy.
    case keep([UInt8], ArtifactNotice, known: [UInt8]?)
    /// Look at what a peer sent, then the same.
    case take(ArtifactDigest, publishedMillis: UInt64, [UInt8], from: NodeID)
    /// Verify, compile and try.
    case prepare(ArtifactDigest, [UInt8], trusted: [[UInt8]], isDeployed: Bool)
    /// Write down what there is and what runs.
    case note([ArtifactNotice], [String: RunningVersion], dropped: [ArtifactDigest])
    /// Compare the files with these bytes, and write again those that differ.
    case verify([ArtifactDigest: [UInt8]])
    /// Compare a version with the active one, or with the built-in function.
    case inspect(Inspector.Stored, against: Inspector.Stored?)
    /// There is nothing more to do.
    case end
}

/// The thread and its queue.
final class FunctionThread: Sendable {
    private let queue = Mutex<[FunctionJob]>([])
    private let isThere = DispatchSemaphore(value: 0)
    private let shelf: FunctionShelf
    private let settings: FunctionSettings
    private let node: Mailbox<NodeMessage>

    /// Starts the thread.
    init(
        _ shelf: FunctionShelf,
        _ settings: FunctionSettings,
        _ workshop: Workshop?,
        _ node: Mailbox<NodeMessage>
    ) {
        self.shelf = shelf
        self.settings = settings
        self.node = node
        let thread = Thread { [self] in
            nameThread("functions")
            work(workshop)
        }
        thread.start()
    }

    /// Takes a job; false when too many wait.
    func post(_ job: FunctionJob) -> Bool {
        let isTaken = queue.withLock { jobs in
            guard jobs.count < Limits.functionJobsCount else { return false }
            jobs.append(job)
            return true
        }
        if isTaken { isThere.signal() }
        return isTaken
    }

    private func work(_ first: Workshop?) {
        var workshop = first
        var list: [UInt8]? = shelf.list
        while true {
            isThere.wait()
            guard let job = queue.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) else {
                continue
            }
            let result: FunctionResult?
            switch job {
            case .keep(let bytes, let notice, let known):
                // The running version shares the known bytes, so a second copy would stay too.
                result = keep(known == bytes ? known ?? bytes : bytes, notice)
            case .take(let digest, let millis, let bytes, let from):
                result = take(digest, millis, bytes, from)
            case .prepare(let digest, let bytes, let trusted, let isDeployed):
                result = prepare(digest, bytes, trusted, isDeployed, &workshop)
            case .note(let notices, let running, let dropped):
                result = note(notices, running, dropped)
                list = shelf.list
            case .verify(let files):
                result = .verified(damagedCount: mend(files) + (shelf.list == list ? 0 : 1))
            case .inspect(let new, let active):
                result = .inspected(Inspector.inspect(new, against: active))
            case .end: return
            }
            // False only when the node loop has gone.
            if let result { _ = node.post(.function(result)) }
        }
    }

    private func keep(_ bytes: [UInt8], _ notice: ArtifactNotice) -> FunctionResult {
        do throws(LoadError) {
            _ = try Artifact(bytes: bytes)
            try shelf.keep(bytes, notice.digest)
            return .kept(notice, bytes)
        } catch { return .spoiled(notice.digest, from: nil, why: error.description) }
    }

    /// Looks at what a peer has sent, and keeps it if it is what it was called.
    func take(
        _ digest: ArtifactDigest,
        _ millis: UInt64,
        _ bytes: [UInt8],
        _ from: NodeID
    ) -> FunctionResult {
        do throws(LoadError) {
            let artifact = try Artifact(bytes: bytes)
            guard artifact.digest == digest.bytes else {
                throw .artifact("its digest does not match")
            }
            try shelf.keep(bytes, digest)
            #if FAULTS
                FaultPoint.written.reach()
            #endif
            return .kept(ArtifactNotice(artifact, digest, millis), bytes)
        } catch { return .spoiled(digest, from: from, why: error.description) }
    }

    private func prepare(
        _ digest: ArtifactDigest,
        _ bytes: [UInt8],
        _ trusted: [[UInt8]],
        _ isDeployed: Bool,
        _ workshop: inout Workshop?
    ) -> FunctionResult {
        do throws(LoadError) {
            let artifact = try Artifact(bytes: bytes)
            try artifact.verify(trusting: trusted)
            let place: Workshop
            if let workshop { place = workshop } else { place = try Workshop(settings) }
            workshop = place
            let version = try place.version(of: artifact, isDeployed: isDeployed)
            #if FAULTS
                FaultPoint.compiled.reach()
            #endif
            return .version(digest, version, place)
        } catch { return .failed(digest, why: error.description) }
    }

    /// Returns how many files were damaged.
    private func mend(_ files: [ArtifactDigest: [UInt8]]) -> Int {
        let damaged: [ArtifactDigest: [UInt8]] = files.filter { !shelf.has($0.value, $0.key) }
        for (digest, bytes) in damaged {
            do throws(LoadError) { try shelf.keep(bytes, digest) } catch {
                _ = node.post(.function(.unwritten(why: error.description)))
            }
        }
        return damaged.count
    }

    private func note(
        _ notices: [ArtifactNotice],
        _ running: [String: RunningVersion],
        _ dropped: [ArtifactDigest]
    ) -> FunctionResult? {
        do throws(LoadError) {
            try shelf.write(notices, running)
            for digest in dropped { shelf.drop(digest) }
            return nil
        } catch { return .unwritten(why: error.description) }
    }
}

extension ArtifactNotice {
    /// What is told of an artifact.
    init(_ artifact: Artifact, _ digest: ArtifactDigest, _ publishedMillis: UInt64) {
        self.init(
            digest: digest,
            name: artifact.manifest.spec.name,
            bytes: UInt32(clamping: artifact.bytesCount),
            publishedMillis: publishedMillis,
            state: .preparing
        )
    }
}
