// Which artifacts a node keeps.
//
// Kept are the newest few of each function and what its register names. So every node keeps the
// same ones without asking anybody, and an old version that one node has forgotten is not fetched
// again from the next.

public import Suppression

extension Rollout {
    mutating func keep(_ notice: ArtifactNotice, into effects: inout [RolloutEffect]) {
        spoilers[notice.digest] = nil
        landing.remove(notice.digest)
        pausedFetches.removeAll { $0.notice.digest == notice.digest }
        guard artifacts[notice.digest] == nil else { return renew(notice, into: &effects) }
        guard !banned.contains(notice.digest) else { return effects.append(.drop(notice.digest)) }
        var notice = notice
        notice.state = .preparing
        notice.generation = 0
        artifacts[notice.digest] = notice
        effects.append(.prepare(notice.digest))
    }

    /// What is banned is forgotten, and neither serves nor stands behind anything.
    mutating func ban(_ digests: Set<ArtifactDigest>, into effects: inout [RolloutEffect]) {
        banned = digests
        for digest in digests.sorted() where artifacts[digest] != nil {
            artifacts[digest] = nil
            effects.append(.drop(digest))
        }
        discardFetches { digests.contains($0.digest) }
        for (name, wish) in wanted {
            wanted[name] = Wanted(
                activation: wish.activation.without(banned),
                generation: wish.generation,
                seenNanos: wish.seenNanos
            )
        }
    }

    /// What a function's register is to say once a version is banned: in its place serves the
    /// latest one before it that this node or a linked one still has, or what the nodes came with.
    ///
    /// Registers remember more versions than nodes keep, and one that nobody has can only withhold.
    public func ending(_ digest: ArtifactDigest, in activation: Activation) -> Activation {
        let lost = activation.before.filter { version in
            artifacts[version] == nil && !peers.values.contains { $0[version] != nil }
        }
        return activation.without(Set(lost + [digest]))
    }

    /// A function's last upload, unless this node knows that it became active.
    ///
    /// After a restart, the node does not know that of a version that was rolled back.
    public func unusedUpload(beside activation: Activation) -> ArtifactDigest? {
        let used: UInt64 = max(
            leftUploadMillis[activation.name] ?? 0,
            uploadMillis(activation.digest ?? activation.previous)
        )
        return notices.filter { $0.name == activation.name && $0.publishedMillis > used }
            .max { $0.publishedMillis < $1.publishedMillis }?.digest
    }

    /// When a version was last uploaded; 0 if this node does not have it.
    func uploadMillis(_ digest: ArtifactDigest?) -> UInt64 {
        digest.flatMap { artifacts[$0]?.publishedMillis } ?? 0
    }

    /// Somebody has published an artifact again, here or at a peer: it is the newest now, and a
    /// node where it failed tries it once more.
    mutating func renew(_ notice: ArtifactNotice, into effects: inout [RolloutEffect]) {
        guard let known = artifacts[notice.digest], known.publishedMillis < notice.publishedMillis
        else { return }
        artifacts[notice.digest]?.publishedMillis = notice.publishedMillis
        retry([notice.digest], into: &effects)
    }

    /// What failed is tried again: the reason may have been that nobody was trusted yet.
    mutating func retry(into effects: inout [RolloutEffect]) {
        outdatedPreparations = Set(artifacts.filter { $0.value.state == .preparing }.keys)
        retry(Set(artifacts.keys), into: &effects)
    }

    /// Records the result of a preparation, or repeats one that failed with an outdated key list.
    ///
    /// A joining node can receive an artifact just before the key that signed it.
    mutating func prepared(
        _ digest: ArtifactDigest,
        _ failure: String?,
        into effects: inout [RolloutEffect]
    ) {
        artifacts[digest]?.state = failure.map { .failed($0) } ?? .ready
        if outdatedPreparations.remove(digest) != nil { retry([digest], into: &effects) }
    }

    /// What registers name and this node could not prepare is missing here, and a busy machine or a
    /// full disk is a reason that ends by itself.
    mutating func retryNamed(now: UInt64, into effects: inout [RolloutEffect]) {
        guard now >= retriedNanos + Limits.retryNanos else { return }
        retriedNanos = now
        retry(named, into: &effects)
    }

    private mutating func retry(
        _ digests: Set<ArtifactDigest>,
        into effects: inout [RolloutEffect]
    ) {
        for notice in notices where digests.contains(notice.digest) {
            guard case .failed = notice.state else { continue }
            artifacts[notice.digest]?.state = .preparing
            effects.append(.prepare(notice.digest))
        }
    }

    /// How many of the artifacts that settings name are only on this node, or only on a peer.
    public func differingArtifactsCount(with peer: NodeID) -> Int {
        let digests: [ArtifactDigest?] = wanted.values.flatMap { wish -> [ArtifactDigest?] in
            [wish.activation.digest, wish.activation.previous, wish.activation.trial?.digest]
        }
        let theirs: [ArtifactDigest: ArtifactNotice] = peers[peer] ?? [:]
        return Set(digests.compactMap { $0 }).count { digest in
            artifacts.keys.contains(digest) != theirs.keys.contains(digest)
        }
    }

    /// What registers name, and what serves.
    var named: Set<ArtifactDigest> {
        var named: Set<ArtifactDigest> = []
        for wish in wanted.values {
            if let digest = wish.activation.digest { named.insert(digest) }
            if let digest = wish.activation.previous { named.insert(digest) }
            if let trial = wish.activation.trial { named.insert(trial.digest) }
        }
        for version in running.values {
            for case let digest? in [version.digest, version.trial] { named.insert(digest) }
        }
        return named
    }

    /// The artifacts that are worth their room, of those that this node has and those that it
    /// hears of.
    func worthy(_ known: [ArtifactNotice]) -> Set<ArtifactDigest> {
        // What an admin activated last bounds what keys may activate, long after it has served.
        var worthy = named.union(wanted.values.compactMap(\.activation.approved))
        // Newer ones that never served, refused or not, take no way back away.
        worthy.formUnion(wanted.values.compactMap(\.activation.older.first))
        worthy.formUnion(left.values)
        let removed: Set<String> = Set(wanted.keys.filter(isRemoved))
        // What was removed has room while nobody else needs it.
        let newestFirst: [ArtifactNotice] = known.filter { !isErased($0.name) }.sorted {
            ($0.publishedMillis, $0.digest) > ($1.publishedMillis, $1.digest)
        }
        var counts: [String: Int] = [:]
        var (shared, owned): (Int, Int) = (0, 0)
        for isRemoved in [false, true] {
            for notice in newestFirst where removed.contains(notice.name) == isRemoved {
                let count: Int = counts[notice.name, default: 0]
                // The oldest functions stay when there are too many.
                if count == 0, Rollout.owner(of: notice.name) == nil {
                    guard shared < Limits.deployedFunctionsCount + 2 else { continue }
                    shared += 1
                } else if count == 0 {
                    guard owned < Limits.ownedFunctionsCount else { continue }
                    owned += 1
                }
                counts[notice.name] = count + 1
                if count < Limits.versionsCount { worthy.insert(notice.digest) }
            }
        }
        return worthy
    }

    /// The tenant in a name of the form `TENANT/NAME`; nil for a function of all tenants.
    static func owner(of name: String) -> Substring? {
        name.utf8.firstIndex(of: UInt8(ascii: "/")).map { name[..<$0] }
    }

    /// Whether there is room for a function of this name.
    public func hasRoom(for name: String) -> Bool {
        let all: Set<String> = knownNames
        if all.contains(name) { return true }
        let owner: Substring? = Rollout.owner(of: name)
        let used: Int = all.count { Rollout.owner(of: $0) == owner && !isRemoved($0) }
        guard reachedNamesLimit(for: name) == nil else { return false }
        guard owner != nil else { return used < Limits.deployedFunctionsCount + 2 }
        return used < Limits.tenantFunctionsCount
            && all.count { Rollout.owner(of: $0) != nil && !isRemoved($0) }
                < Limits.ownedFunctionsCount
    }

    /// The limit on names ever used, if the owner of this new name has reached it.
    public func reachedNamesLimit(for name: String) -> Int? {
        let owner: Substring? = Rollout.owner(of: name)
        let most: Int = Rollout.namesLimit(of: owner)
        return usedNamesCounts[owner, default: 0] < most ? nil : most
    }

    /// How many function names each tenant has ever used; shared functions count under nil.
    package var usedNamesCounts: [Substring?: Int] {
        var counts: [Substring?: Int] = [nil: 0]
        for name in knownNames { counts[Rollout.owner(of: name), default: 0] += 1 }
        return counts
    }

    /// The limit on each of those counts.
    package static func namesLimit(of owner: Substring?) -> Int {
        owner == nil ? Limits.functionNamesCount : Limits.tenantFunctionNamesCount
    }

    private var knownNames: Set<String> { Set(artifacts.values.map(\.name)).union(wanted.keys) }

    /// Whether a register says that no version serves: what has never been active is still to come.
    private func isRemoved(_ name: String) -> Bool {
        wanted[name].map { $0.activation.digest == nil && $0.activation.trial == nil } ?? false
    }

    mutating func forget(into effects: inout [RolloutEffect]) {
        guard !artifacts.isEmpty else { return }
        let worthy = worthy(Array(artifacts.values))
        for notice in notices where !worthy.contains(notice.digest) {
            artifacts[notice.digest] = nil
            effects.append(.drop(notice.digest))
        }
    }
}
