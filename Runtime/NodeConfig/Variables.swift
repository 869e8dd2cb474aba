// Which QUELL_ variables mean something, so that a misspelled one is found.
//
// A node reads those that it knows and passes over all others, since Kubernetes adds some of its
// own (QUELL_SERVICE_HOST) beside a service of that name. `quell doctor` looks at the rest.

/// The names of variables.
public enum Variables {
    /// Set by `quell dev` for its nodes, which then keep the messages of functions' exceptions.
    public static let devNode: String = "QUELL_DEV_NODE"

    /// Read by other parts than the configuration (Docs/reference/configuration.md).
    private static let others = [
        "QUELL_URL", "QUELL_API_KEY", "QUELL_ADMIN_URL", "QUELL_ADMIN_KEY", "QUELL_DEPLOYER_KEY",
        "QUELL_WASM_ENGINE", "QUELL_WASM_ENGINE_SHA256", "QUELL_FUNCTION_KIT", Release.variable,
        "QUELL_CA_FILE", "QUELL_CLIENT_CERT", "QUELL_CLIENT_KEY", "QUELL_ESBUILD", devNode,
        // The client libraries read these.
        "QUELL_NODES", "QUELL_KEY", "QUELL_CACHE", "QUELL_ON_REFUSAL",
    ]

    /// An error for each variable under a key's former name.
    ///
    /// A node must not ignore one: without `QUELL_POLICY=strict`, it would be less safe.
    public static func renamed(in environment: [String: String]) -> [String] {
        ConfigKey.renamedVariables.filter { environment[$0.old] != nil }
            .map { "a node does not start while \($0.old) is set; rename it to \($0.new)" }
    }

    /// Other variables that nothing reads, each with the one that was probably meant.
    public static func misspelled(
        in environment: [String: String],
        within edits: Int = 3
    ) -> [(name: String, meant: String?)] {
        let refused: [String] = ConfigKey.renamedVariables.map(\.old)
        let known: [String] = ConfigKey.allCases.map(\.variable) + others
        return environment.keys.sorted().compactMap { name in
            guard name.hasPrefix("QUELL_"), !known.contains(name), !refused.contains(name),
                !isOfKubernetes(name, environment[name] ?? "")
            else { return nil }
            let near = known.map { (name: $0, distance: editDistance($0, name)) }
                .min { $0.distance < $1.distance }
            return (name, near.flatMap { $0.distance <= edits ? $0.name : nil })
        }
    }

    private static func isOfKubernetes(_ name: String, _ text: String) -> Bool {
        name.contains("_SERVICE_") || name.contains("_PORT_") || text.hasPrefix("tcp://")
            || text.hasPrefix("udp://")
    }
}
