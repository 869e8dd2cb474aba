// The active shipped functions that an earlier release has deployed, and which keep its mistakes.
//
// `quell doctor` reports them, and `quell upgrade finalize` refuses while there is one.

import Cluster
import FunctionHost
import FunctionKit
import NodeCatalog
import NodeConfig

extension AdminService {
    /// A finding for each, with the command that replaces it.
    var outdatedFunctions: [HealthFinding] {
        let labels: [ArtifactDigest: ArtifactLabel] = deploys.labels
        return runningVersions.compactMap { (version: FunctionVersion) -> HealthFinding? in
            let name: String = version.spec.name
            guard let digest = ArtifactDigest(hex: version.digest),
                catalog.activation(of: name)?.activation.digest == digest,
                let origin = ShippedOrigin(version, label: labels[digest]?.version ?? ""),
                origin.isOlder(than: Version.number)
            else { return nil }
            let parts: FunctionName = FunctionName(name)
            var command: String = "quell fn deploy --shipped \(origin.name)"
            if parts.local != origin.name { command += " --name \(parts.local)" }
            if let tenant = parts.tenant ?? (version.spec.kind == .check ? "'*'" : nil) {
                command += " --tenant \(tenant)"
            }
            return HealthFinding(
                .warning,
                "shipped_outdated",
                "\(name) is the shipped \(origin.name) of a release before \(Version.number)",
                next: "run `\(command)`, which keeps its secrets and grant; if you have edited "
                    + "its code, deploy your copy with a `version` of your own instead"
            )
        }
    }
}
