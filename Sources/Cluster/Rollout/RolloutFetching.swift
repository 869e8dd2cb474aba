// Fetches the artifacts that a node lacks, one at a time and piece by piece.
//
// A timeout or a closed connection only pauses a fetch, which then continues at any peer that has
// the artifact. A piece that arrives late is still used, and lengthens the wait for the next one.
// The bytes count for nothing until the whole artifact has been verified; if its digest is wrong,
// the next fetch starts at the first byte.

import Suppression

extension Rollout {
    /// An artifact of which a part has arrived.
    struct Fetch: Equatable, Sendable {
        let notice: ArtifactNotice
        let from: NodeID
        var bytes: [UInt8] = []
        var beganAt: RunningTime
        /// When the next piece was last requested.
        var requestedAt: RunningTime
        /// None of the nearest peers had the artifact when the fetch began.
        var isDistant: Bool = false

        init(notice: ArtifactNotice, from: NodeID, at now: RunningTime) {
            (self.notice, self.from) = (notice, from)
            (beganAt, requestedAt) = (now, now)
        }

        /// Whether so little has arrived that a more urgent fetch should go first.
        var isEarly: Bool { bytes.count < Int(notice.bytes) / 2 }

        /// Continues after the bytes of a paused fetch.
        ///
        /// Peers can have other signatures at the end of the same artifact, and the digest does not
        /// cover those. The last piece therefore comes from one peer.
        mutating func resume(_ paused: Fetch) {
            let common: Int = Int(min(notice.bytes, paused.notice.bytes)) - Int(Limits.pieceBytes)
            bytes = Array(paused.bytes.prefix(max(common, 0)))
            beganAt = paused.beganAt
        }
    }

    /// The artifact that has been arriving for over two seconds, and its progress.
    public var slowFetch: (notice: ArtifactNotice, receivedBytes: Int)? {
        guard let current: Fetch = fetch ?? pausedFetches.last,
            runningTime.nanos(since: current.beganAt) > Limits.pieceDeadlineNanos,
            !current.bytes.isEmpty
        else { return nil }
        return (current.notice, current.bytes.count)
    }

    mutating func pauseFetch() {
        guard let current: Fetch = fetch.take() else { return }
        pausedFetches.append(current)
        if pausedFetches.count > Limits.pausedFetchesCount { pausedFetches.removeFirst() }
    }

    private mutating func takePaused(_ digest: ArtifactDigest) -> Fetch? {
        pausedFetches.firstIndex { $0.notice.digest == digest }.map { pausedFetches.remove(at: $0) }
    }

    /// Discards the bytes of artifacts that the node must not have.
    mutating func discardFetches(where isUnwanted: (ArtifactNotice) -> Bool) {
        if let current: Fetch = fetch, isUnwanted(current.notice) { fetch = nil }
        pausedFetches.removeAll { isUnwanted($0.notice) }
    }

    /// Leaves a peer whose piece is overdue, and frees the bytes that have long been paused.
    mutating func expireFetches() {
        let now: RunningTime = runningTime
        let waitNanos: UInt64 = max(pieceWaitNanos, Limits.pieceDeadlineNanos)
        if let current: Fetch = fetch, now.nanos(since: current.requestedAt) >= waitNanos {
            spoilers[current.notice.digest, default: []].insert(current.from)
            pauseFetch()
        }
        pausedFetches.removeAll { now.nanos(since: $0.requestedAt) > Limits.pausedFetchNanos }
        if fetch == nil, pausedFetches.isEmpty { (pieceWaitNanos, unansweredRequests) = (0, [:]) }
    }

    private mutating func requestPiece(of next: Fetch, into effects: inout [RolloutEffect]) {
        fetch = next
        fetch?.requestedAt = runningTime
        if unansweredRequests[next.from] == nil { unansweredRequests[next.from] = runningTime }
        effects.append(
            .send(next.from, .want(next.notice.digest, offset: UInt32(next.bytes.count)))
        )
    }

    /// The order in which a node fetches artifacts.
    private enum Urgency: Comparable { case sharedRule, active, named, other }

    private func urgency(of notice: ArtifactNotice) -> Urgency {
        guard let activation: Activation = wanted[notice.name]?.activation else { return .other }
        if activation.digest == notice.digest {
            return activation.isRule && Rollout.owner(of: notice.name) == nil
                ? .sharedRule : .active
        }
        return [activation.previous, activation.trial?.digest].contains(notice.digest)
            ? .named : .other
    }

    /// Pauses a fetch that would delay this active version.
    ///
    /// A starting node hears of artifacts before its settings say which ones are active.
    mutating func yieldFetch(to active: ArtifactDigest?) {
        guard let current: Fetch = fetch, current.isEarly, let active, artifacts[active] == nil,
            let notice: ArtifactNotice = peers.values.compactMap({ $0[active] }).first
        else { return }
        if urgency(of: notice) < urgency(of: current.notice) { pauseFetch() }
    }

    private func isNearby(_ notice: ArtifactNotice) -> Bool {
        sources.nearest.contains { peers[$0]?[notice.digest] != nil }
    }

    /// Asks for the first artifact that is lacking and that some peer has.
    mutating func fetchNext(into effects: inout [RolloutEffect]) {
        if let fetch, fetch.isDistant, !sources.nearest.contains(fetch.from), isNearby(fetch.notice)
        {
            pauseFetch()
        }
        guard fetch == nil else { return }
        var known = Array(artifacts.values)
        var holders: [ArtifactDigest: [NodeID]] = [:]
        for (node, notices) in peers.sorted(by: { $0.key.raw < $1.key.raw }) {
            for notice in notices.values
            where !banned.contains(notice.digest) && !uncovered.contains(notice.digest) {
                if artifacts[notice.digest] == nil, holders[notice.digest] == nil {
                    known.append(notice)
                }
                holders[notice.digest, default: []].append(node)
            }
        }
        let worthy = worthy(known)
        let lacking = known.filter {
            artifacts[$0.digest] == nil && worthy.contains($0.digest)
                && !landing.contains($0.digest)
        }.sorted { (urgency(of: $0), $0.bytes, $0.digest) < (urgency(of: $1), $1.bytes, $1.digest) }
        sources.keepWaits(for: lacking)
        for notice in lacking {
            let bad = spoilers[notice.digest] ?? []
            let source: NodeID? = sources.choose(
                for: notice,
                among: (holders[notice.digest] ?? []).filter { !bad.contains($0) },
                lacking: peers.filter { $0.value[notice.digest] == nil }.map(\.key),
                now: runningTime
            )
            guard let from: NodeID = source else { continue }
            var next: Fetch = Fetch(notice: notice, from: from, at: runningTime)
            if let paused: Fetch = takePaused(notice.digest) { next.resume(paused) }
            next.isDistant = !isNearby(notice)
            return requestPiece(of: next, into: &effects)
        }
    }

    /// Takes a piece that continues the current fetch or a paused one, whichever peer sent it.
    mutating func took(
        _ digest: ArtifactDigest,
        _ offset: UInt32,
        _ total: UInt32,
        _ bytes: [UInt8],
        from node: NodeID,
        into effects: inout [RolloutEffect]
    ) {
        func continues(_ one: Fetch) -> Bool {
            // Only the last 64 KiB, which hold the signatures, can differ between peers.
            let isCommon: Bool = Int(offset) + bytes.count + Int(Limits.pieceBytes) <= Int(total)
            return one.notice.digest == digest && one.notice.bytes == total
                && one.bytes.count == Int(offset)
                && (one.from == node || isCommon || bytes.count == Int(total))
        }
        if let at: RunningTime = unansweredRequests.removeValue(forKey: node) {
            let nanos: UInt64 = Limits.pieceWaitFactor * runningTime.nanos(since: at)
            pieceWaitNanos = min(nanos, Limits.longestPieceWaitNanos)
        }
        let isCurrent: Bool = fetch.map(continues) ?? false
        guard isCurrent || pausedFetches.contains(where: continues) else { return }
        // With a second reference to the buffer, each piece would copy all pieces before it.
        guard var current: Fetch = isCurrent ? fetch.take() : takePaused(digest) else { return }
        current.bytes.reserveCapacity(Int(total))
        current.bytes += bytes
        spoilers[digest]?.remove(node)
        if current.bytes.count == Int(total) {
            landing.insert(digest)
            let millis: UInt64 = current.notice.publishedMillis
            effects.append(.keep(digest, publishedMillis: millis, current.bytes, from: node))
        } else if isCurrent {
            requestPiece(of: current, into: &effects)
        } else {
            pausedFetches.append(current)
        }
    }
}
