// `routes` of function.yaml: where a function answers, and to which methods.
//
//     routes:
//       - path: /f/greet/*          always there, whether it is written or not
//         methods: [GET, HEAD]      of all its paths
//       - path: /pages/greet/*      its own, below a prefix that an admin has allowed
//
// Functions of links answer at `/u/{token}`, and where a token follows a path of theirs.
//
// Whether a path is allowed, and no other function's, is known to the nodes: they say so when the
// version is activated.

import FunctionHost
import NodeConfig

struct ManifestRoutes {
    /// Methods of a function of kind `http`.
    private(set) var methods: [FunctionMethod] = []
    /// Its paths beside `/f/NAME/`.
    private(set) var own: [FunctionRoute] = []

    init(
        _ top: ManifestSection,
        _ kind: FunctionKind,
        _ name: String
    ) throws(ConfigError) {
        let sections = try top.sections("routes", allowed: ["path", "methods"])
        let usual: String
        switch kind {
        case .http: usual = "/f/\(name)/*"
        case .unsubscribe: usual = "/u/{token}"
        case .preferences: usual = "/u/{token}?preferences"
        case .check, .forward:
            guard let section = sections.first else { return }
            throw section.wrong("path", "is set", "kind \(kind.rawValue) has no routes")
        }
        let all = FunctionMethod.allCases
        for section in sections {
            let path = try section.text("path")
            if path != usual {
                guard let route = FunctionRoute(path) else {
                    throw section.wrong(
                        "path",
                        "is `\(path)`",
                        "write `\(usual)`, or a path of your own such as `/pages/*`"
                    )
                }
                own.append(route)
            }
            // Links take all that mail programs send.
            guard kind == .http else { continue }
            let written = try section.list("methods", among: all.map(\.rawValue))
            guard !written.isEmpty else { continue }
            let chosen = all.filter { written.contains($0.rawValue) }
            guard methods.isEmpty || methods == chosen else {
                throw section.wrong(
                    "methods",
                    "differ from those above",
                    "a function accepts the same methods on all its paths"
                )
            }
            methods = chosen
        }
        if kind == .http, methods.isEmpty { methods = all }
    }
}
