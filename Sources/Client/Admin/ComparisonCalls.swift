// What a node reports about a new version beside the active one: the inspection of both stored
// versions, and the outcomes of a shadow on all nodes.

import Wire

/// One way in which the outcomes of two versions differ.
package struct Difference: Sendable {
    /// A word such as `loses_unsubscribe`, `allow_to_deny` or `manifest`.
    package var kind: String
    /// `less`, `more`, `fails` or `other`.
    package var direction: String
    /// The outcomes in traffic that differ in this way; 0 for a finding of the inspection.
    package var count: Int64 = 0
    /// An example, which holds no value from traffic.
    package var example: String = ""
    /// For a rule, the declared reason that the example names; may be empty.
    package var reason: String = ""
}

/// What the stored versions show without traffic.
package struct Inspection: Sendable {
    /// False for a first `http` version and a tenant's first page, which can have no shadow.
    package var hasBaseline: Bool = true
    /// The generation of the activation that was inspected.
    package var generation: Int64 = 0
    /// The hash of both versions' contents.
    package var pair: String = ""
    package var isRule: Bool = false
    /// It is an `http` function, and either version may suppress.
    package var canSuppress: Bool = false
    /// The versions have the same code and manifest.
    package var changesOnlyTables: Bool = false
    /// In a fixture, either version suppressed, denied, postponed or capped.
    package var hasActed: Bool = false
    /// The kinds that occur on a fixture of the new version with an expected response.
    package var shown: [String] = []
    package var differences: [Difference] = []
    /// Why some fixtures were not compared.
    package var skipped: [String] = []
}

/// The outcomes of a shadow on all nodes; a rule's calls are counted by message.
package struct ShadowCounts: Sendable {
    /// One process of a node.
    package struct Reporter: Sendable {
        package var name: String
        /// Differs after a restart; nil if it is unknown.
        package var run: String?
        /// `reporting`, `loading`, `silent`, `lost`, `stopped` or `unreachable`.
        package var state: String
        package var reportAge: Duration?
    }

    package var calls: Int64 = 0
    /// The calls in which either version suppressed, denied, postponed or capped.
    package var actingCalls: Int64 = 0
    package var skipped: Int64 = 0
    /// Those of `calls` to which the active version responded with a 5xx status.
    package var active5xx: Int64 = 0
    /// The calls that were not compared because the active version crashed or timed out.
    package var activeFailed: Int64 = 0
    package var outcomes: Int64 = 0
    /// The outcomes that differ in any way.
    package var changed: Int64 = 0
    package var differences: [Difference] = []
    package var nodes: [Reporter] = []

    package init() {}
}

extension ShadowCounts {
    init(_ row: ResponseRow) {
        calls = row.number("calls")
        actingCalls = row.number("acting_calls")
        skipped = row.number("skipped")
        active5xx = row.number("active_5xx")
        activeFailed = row.number("active_failed")
        outcomes = row.number("outcomes")
        changed = row.number("changed")
        differences = row.rows("differences").map(Difference.init)
        nodes = row.rows("nodes").map { node in
            Reporter(
                name: node.text("name"),
                run: node["run"],
                state: node.text("state"),
                reportAge: node["report_age_ms"].flatMap { Int64($0) }.map { .milliseconds($0) }
            )
        }
    }
}

extension Difference {
    fileprivate init(_ row: ResponseRow) {
        self.init(kind: row.text("kind"), direction: row.text("direction"))
        count = row.number("count")
        example = row.text("detail")
        guard let call = row.row("example") else { return }
        example = "in traffic on \(call.text("node")) at \(call.text("time"))"
        if kind == "form" {
            example += ": the new version has no working button for `\(call.text("field"))`"
            return
        }
        func result(_ version: String) -> String? {
            let stored: Int64 = call.number(version + "_suppressions")
            return call[version + "_status"].map {
                "returned \($0) with \(stored) suppression\(stored == 1 ? "" : "s")"
            }
        }
        guard let active = result("active") else {
            // Rules and timeouts have no status.
            reason = call["field"] ?? ""
            let version: String = direction == "less" ? "active" : "new"
            if !reason.isEmpty { example += ": the \(version) version gave the reason `\(reason)`" }
            return
        }
        example += ": the active version \(active), and the new one \(result("new") ?? "crashed")"
        guard let field = call["field"] else { return }
        example +=
            ["refuses", "fails"].contains(kind)
            ? "; the node set that status because it refused a suppression's `\(field)`"
            : "; they differ in `\(field)`"
    }
}

extension QuellClient {
    /// Compares a published version with the active one.
    package func inspectFunction(_ name: String, digest: String) throws(ClientError) -> Inspection {
        let request: Request = Request(post: "/v1/functions/plan") { json in
            json.field("name", name)
            json.field("digest", digest)
            json.field("compare", true)
        }
        guard let row = try ask(request)["inspection"].flatMap(ResponseRow.init) else {
            throw unexpected("inspection")
        }
        return Inspection(
            hasBaseline: row["baseline"] != "none",
            generation: row.number("generation"),
            pair: row.text("pair"),
            isRule: row["kind"] == "check",
            canSuppress: row.flag("can_suppress"),
            changesOnlyTables: row.flag("tables_only"),
            hasActed: row.flag("has_acted"),
            shown: row.texts("shown"),
            differences: row.rows("findings").map(Difference.init),
            skipped: row.rows("skipped").map { $0.text("detail") }
        )
    }
}
