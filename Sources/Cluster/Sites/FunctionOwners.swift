// Decides whose a function is, and so which sites receive it.
//
// A version belongs to the tenant in its name, or else to the tenant in its `callers`. Only its
// manifest shows the latter, so each node reads the owner from the artifacts that it has.

extension Rollout {
    /// The tenant of a version that this node has; nil for a version of all tenants.
    public func owner(ofVersion digest: ArtifactDigest) -> String? {
        artifacts[digest].flatMap { $0.owner ?? Rollout.owner(of: $0.name).map(String.init) }
    }

    /// The tenants of the versions that an activation runs.
    ///
    /// Until the active version has arrived, the one before it counts. A rule has no `callers`, so
    /// no missing artifact can keep its activation from a site.
    func owners(of activation: Activation) -> [String] {
        if let owner: Substring = Rollout.owner(of: activation.name) { return [String(owner)] }
        guard !activation.isRule else { return [] }
        let active: ArtifactDigest? = ([activation.digest].compactMap { $0 } + activation.before)
            .first { artifacts[$0] != nil }
        return [active, activation.trial?.digest].compactMap { $0.flatMap(owner(ofVersion:)) }
    }

    /// Whether only artifacts that this node lacks can show whose an activation is.
    func lacksOwner(of activation: Activation) -> Bool {
        let versions: [ArtifactDigest] =
            [activation.digest, activation.trial?.digest].compactMap { $0 }
        return Rollout.owner(of: activation.name) == nil && !activation.isRule && !versions.isEmpty
            && (versions + activation.before).allSatisfy { artifacts[$0] == nil }
    }

    /// The tenants of the function of this name.
    func owners(ofFunction name: String) -> [String] {
        owners(of: wanted[name]?.activation ?? Activation(name: name, digest: nil, previous: nil))
    }

    /// On a site: drops these versions, and does not fetch them again.
    mutating func dropUncovered(_ digests: Set<ArtifactDigest>, into effects: inout [RolloutEffect])
    {
        uncovered = digests
        for digest in digests.sorted() where artifacts.removeValue(forKey: digest) != nil {
            effects.append(.drop(digest))
        }
    }
}
