// The tags that group operations. Client generators make a class or a module of each.

import Cluster

/// One group of operations.
struct OperationTag: Equatable, Sendable {
    let name: String
    let meaning: String
    /// The first segment of each of its paths, after `/v1`.
    private let segments: [String]

    private init(_ name: String, _ meaning: String, _ segments: String) {
        self.name = name
        self.meaning = meaning
        self.segments = segments.split(separator: " ").map(String.init)
    }

    /// The group of a path; `Cluster` unless another one lists it.
    init(of path: StaticString) {
        let segment: String = String("\(path)".split(separator: "/").first { $0 != "v1" } ?? "/")
        self = OperationTag.all.first { $0.segments.contains(segment) } ?? .cluster
    }

    private static let cluster = OperationTag("Cluster", "Members, repair and backups.", "")

    /// In the order of the description.
    static let all: [OperationTag] = [
        OperationTag(
            "Sending",
            "Checks and unsubscribe links.",
            "check prepare observe links people"
        ),
        OperationTag(
            "Suppressions",
            "Create, read and remove suppressions.",
            "suppressions consents undo history"
        ),
        OperationTag("Preferences", "A recipient's topics.", "preferences"),
        OperationTag(
            "Lists",
            "Import, export and the change feed.",
            "import export changes forwarders recipients addresses"
        ),
        OperationTag(
            "Counts",
            "Campaign and traffic statistics.",
            "counts events observations traffic"
        ),
        OperationTag(
            "Compliance",
            "Signed statements, the audit log and retention.",
            "report proof ledger trail retention"
        ),
        OperationTag("Pages", "The pages that recipients open.", "u"),
        OperationTag(
            "Tenants",
            "Tenants and their settings.",
            "tenants streams topics domain-rules "
                + TenantValue.Kind.allCases.map(\.rawValue).joined(separator: " ")
        ),
        OperationTag(
            "Keys",
            "API keys and the cluster's own keys.",
            "keys key-limits admin-keys cluster-keys link-keys link-secrets receipt-keys "
                + "recovery-keys site-keys"
        ),
        OperationTag("Functions", "Deployed functions.", "f functions deployers secrets"),
        cluster,
        OperationTag("Health", "Probes and metrics.", "livez readyz metrics openapi.json"),
        OperationTag("Console", "The web console.", "/ session console.css console.js chart.js"),
    ]
}
