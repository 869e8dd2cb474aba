// What a node says about a version before it is deployed.

import Wire

/// The effect of activating a version.
package struct DeployPlan: Sendable {
    /// A version that runs now under the same name.
    package struct Replaced: Sendable {
        package let digest: String
        /// Its `version` in function.yaml, and its deploy message; each may be empty.
        package let labels: [String]
        /// False for a canary or shadow.
        package let isActive: Bool
        /// It has the same limits and permissions as the new version.
        package let hasSameManifest: Bool
        /// It is a rule that counts messages.
        package let hasCap: Bool
    }

    package let replaced: [Replaced]
    /// What the cluster lacks for the version.
    package let unmet: [HealthRow]
    /// Why the node would refuse to activate the version with `require_secrets`.
    package let refusal: String?
}

extension QuellClient {
    /// The plan for a version with this signed manifest.
    package func planFunction(manifest: String, digest: String) throws(ClientError) -> DeployPlan {
        try plan(
            Request(post: "/v1/functions/plan") { json in
                json.field("manifest", manifest)
                json.field("digest", digest)
            }
        )
    }

    /// The same for a published version.
    package func planFunction(_ name: String, digest: String) throws(ClientError) -> DeployPlan {
        try plan(
            Request(post: "/v1/functions/plan") { json in
                json.field("name", name)
                json.field("digest", digest)
            }
        )
    }

    private func plan(_ request: Request) throws(ClientError) -> DeployPlan {
        let json: JSONValue = try ask(request)
        guard let replaced = json["replaces"]?.array else { throw unexpected("replaces") }
        return DeployPlan(
            replaced: replaced.map { (row: JSONValue) -> DeployPlan.Replaced in
                DeployPlan.Replaced(
                    digest: row["digest"]?.string ?? "",
                    labels: [row["version"]?.string ?? "", row["message"]?.string ?? ""],
                    isActive: row["active"]?.bool == true,
                    hasSameManifest: row["same_manifest"]?.bool == true,
                    hasCap: row["has_cap"]?.bool == true
                )
            },
            unmet: (json["unmet"]?.array ?? []).map(HealthRow.init),
            refusal: json["refusal"]?.string
        )
    }
}
