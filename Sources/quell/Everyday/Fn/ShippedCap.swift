// Keeps `quell fn deploy --shipped cap` from adding a second cap beside one named `check`.

import Client
import CommandSupport
import FunctionProjects

extension PackedFunction {
    /// Throws if this is a new cap, and the rule `check` of the same tenant is a cap too.
    func requireNoCapNamedCheck(_ nodes: Endpoints) throws(Failure) {
        guard isRule else { return }
        func active(as name: String) -> DeployPlan.Replaced? {
            let manifest: String = manifestText.replacing(
                "name: \(self.name)\n",
                with: "name: \(name)\n",
                maxReplacements: 1
            )
            // The deploy reports a node that is not reached, and a key may be limited to one name.
            let plan: DeployPlan? = try? nodes.call { client throws(ClientError) in
                try client.planFunction(manifest: manifest, digest: digest)
            }
            return plan?.replaced.first(where: \.isActive)
        }
        let check: String = name.replacing(/[^\/]+$/, with: "check")
        guard let other = active(as: check), other.hasCap || other.hasSameManifest,
            active(as: name) == nil
        else { return }
        throw Failure(
            .usage,
            "the active rule \(check) is a cap already, and nothing was deployed; pass --name "
                + "check to replace it, or --name cap to run both"
        )
    }
}
