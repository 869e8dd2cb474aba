// Compares the rules that one worker thread runs with their activations (RuleFreshness.swift).

import Cluster
import EventLoop
import FunctionHost
import NodeCatalog
import Suppression
import Wire

/// The rules that a worker thread must treat as missing.
struct OverdueRules {
    var freshness: RuleFreshness
    /// The rules' activations, without banned versions.
    private var activations: [(activation: Activation, generation: UInt64)] = []
    /// On a site, the catalog that they come from.
    private var siteCatalog: Catalog?
    /// The versions that the node loop has sent.
    private(set) var runtime: FunctionRuntime
    /// The result of the last `review`.
    private(set) var overdue: [String: RuleClasses] = [:]

    init(_ runtime: FunctionRuntime, boundNanos: UInt64) {
        self.runtime = runtime
        freshness = RuleFreshness(boundNanos: boundNanos)
    }

    mutating func adopt(_ catalog: Catalog) {
        activations = catalog.activations.map {
            ($0.activation.without(catalog.banned), $0.generation)
        }
        if !freshness.isCurrent {
            freshness.forgetRules(except: Set(activations.map(\.activation.name)))
        }
        let before: Catalog? = siteCatalog
        siteCatalog = catalog.siteTenants == nil ? nil : catalog
        // A site's lease proves nothing about the rules of a tenant that its key did not cover.
        compare { name in
            guard let before, let owner: String = FunctionName(name).tenant else { return true }
            return before.tenant(named: Array(owner.utf8)) != nil
        }
    }

    mutating func adopt(_ newer: FunctionRuntime) {
        runtime = newer
        compare()
    }

    private mutating func compare(isCovered: (String) -> Bool = { _ in true }) {
        let now: UInt64 = Clock.bootNanoseconds()
        let states: [String: FunctionState] = Dictionary(runtime.states.map { ($0.name, $0) }) {
            $1
        }
        // A name that was a rule may have become another kind of function.
        for (activation, generation) in activations
        where activation.isRule || freshness.isBehind(activation.name) {
            let state: FunctionState? = states[activation.name]
            let digest: ArtifactDigest? = state?.version.flatMap { ArtifactDigest(hex: $0.digest) }
            freshness.compare(
                activation,
                generation: generation,
                running: state.map { RunningVersion(generation: $0.generation, digest: digest) },
                classes: RuleClasses(only: state?.version?.grants.onlyClass),
                isCovered: isCovered(activation.name),
                now: now
            )
        }
    }

    /// Whether a function is active in the cluster, but its version has not reached this thread.
    func isLoading(_ name: String) -> Bool {
        activations.contains { activation, generation in
            activation.name == name && activation.digest != nil
                && runtime.state(name).map { $0.generation < generation } ?? true
        }
    }

    /// Returns whether the set of overdue rules has changed.
    mutating func review() -> Bool {
        guard !freshness.isCurrent || !overdue.isEmpty else { return false }
        let found: [String: RuleClasses] = freshness.overdue(now: Clock.bootNanoseconds())
        defer { overdue = found }
        return found != overdue
    }

    /// The versions to serve, with a missing one in place of each overdue rule.
    var served: FunctionRuntime {
        overdue.keys.reduce(runtime) { runtime, name in
            var missing: FunctionState = FunctionState(
                name: name,
                version: nil,
                lastGood: nil,
                generation: runtime.state(name)?.generation ?? 0,
                isMissing: true
            )
            missing.isNamedRule = true  // without a version, only this marks it as a rule
            return runtime.with(missing, nil)
        }
    }
}
