// A finding as `quell doctor` and `quell status` print it, and the findings of several nodes.

import Client
import CommandSupport
import Wire

/// The result of one check.
struct Finding {
    enum Kind: String, CaseIterable { case bad, warning, unseen, note, good }

    let kind: Kind
    let problem: String
    /// The next step, unless `problem` includes it.
    var next: String?
    var cause: String?
    var node: String?

    static func good(_ text: String) -> Finding { Finding(kind: .good, problem: text) }
    static func warning(_ text: String) -> Finding { Finding(kind: .warning, problem: text) }
    static func bad(_ text: String) -> Finding { Finding(kind: .bad, problem: text) }
    static func unseen(_ text: String) -> Finding { Finding(kind: .unseen, problem: text) }

    /// The finding on one line, for a pipe and for JSON.
    var text: String { Terminal.column(next.map { "\(problem): \($0)" } ?? problem) }

    var json: JSONValue {
        JSONValue(members: [
            ("kind", .string(kind.rawValue)), ("text", .string(text)), ("cause", .maybe(cause)),
            ("node", .maybe(node)),
        ])
    }

    /// Prints findings for a terminal, the worst first.
    static func show(_ findings: [Finding]) {
        for kind in Kind.allCases {
            let label: String =
                switch kind {
                case .bad: "PROBLEM    "
                case .warning: "WARNING    "
                case .unseen: "UNCHECKED  "
                case .note: "NOTE       "
                case .good: "OK         "
                }
            for one in findings where one.kind == kind {
                print(label + Terminal.column(one.problem))
                if let next = one.next { print("           Next: " + Terminal.column(next)) }
            }
        }
    }
}

extension Finding {
    init(_ row: HealthRow) {
        self.init(
            kind: Kind(rawValue: row.kind) ?? .warning,
            problem: row.problem,
            next: row.next,
            cause: row.cause,
            node: row.node
        )
    }
}

extension NodeStatus {
    /// The causes of findings about edge nodes.
    static let edgeCauses: Set<String> = [
        "rule_overdue", "outbox", "outbox_disk", "outbox_set_aside", "fragile_edge", "far_edge",
        "not_advancing", "function_arriving",
    ]

    /// Prints the findings with these causes on standard error, beside another command's result.
    func noteFindings(of causes: Set<String>) {
        for row in findings + notes where causes.contains(row.cause) {
            note("note: " + Finding(row).text)
        }
    }
}

extension Survey {
    /// The notes of all queried nodes, each once.
    var notes: [HealthRow] {
        var seen: Set<[String?]> = []
        // Notes about several nodes differ in the function that their next step names. A member
        // knows more nodes than a cache node does, so its notes come first.
        return (nodes.filter { !$0.isCache } + nodes.filter(\.isCache)).flatMap(\.notes)
            .filter { seen.insert([$0.cause, $0.node ?? $0.next]).inserted }
    }

    /// The nodes whose view of the cluster counts; one that is cut off sees all others as down.
    private var judges: [NodeStatus] {
        let able: [NodeStatus] = nodes.filter { $0.toleratedFailures != nil }
        let members: [NodeStatus] = able.filter { !$0.isCache && $0.isReady }
        let connected: [NodeStatus] = members.filter { one in
            let down: Int = members.count { other in
                other.findings.contains { $0.cause == "node_down" && $0.node == one.name }
            }
            return 2 * down <= members.count
        }
        return connected.isEmpty ? able : connected
    }

    /// How many more voters may fail; nil if no queried node can tell.
    var toleratedFailures: Int64? { judges.compactMap(\.toleratedFailures).min() }

    /// That figure as a sentence, unless a finding already gives it.
    var toleranceText: String? {
        if findings.contains(where: { $0.cause == "tolerance" }) { return nil }
        return toleratedFailures.map {
            $0 == 0
                ? "The cluster cannot tolerate the failure of a voter now."
                : "The cluster tolerates the failure of \($0) voter\($0 == 1 ? "" : "s")."
        }
    }

    /// The findings of all queried nodes, each once.
    var findings: [HealthRow] {
        let own: [[HealthRow]] = nodes.map { one in
            one.findings.filter { $0.node == one.name }
        }
        let views: [[HealthRow]] = judges.map(\.findings)
        func isSame(_ one: HealthRow, _ other: HealthRow) -> Bool {
            one.cause == other.cause && one.node == other.node
        }
        var all: [HealthRow] = []
        for view in views + own {
            let fresh: [HealthRow] = view.filter { row in !all.contains { isSame($0, row) } }
            all += fresh
        }
        return all.filter { row in
            // A node's own answer is newer than its report to a peer.
            let named: [NodeStatus] = nodes.filter { $0.name == row.node }
            if row.cause == "not_ready" || row.cause == "joining", !named.isEmpty {
                return !named.allSatisfy(\.isReady)
            }
            // These two say that a node lacks knowledge, which another node may have.
            guard row.cause == "no_report" || row.cause == "backup_old" else { return true }
            return views.allSatisfy { view in view.contains { isSame($0, row) } }
                && named.isEmpty
        }
    }

    /// Whether the voters tolerate as many failures as their number and zones allow.
    var hasFullTolerance: Bool {
        !findings.contains { $0.cause == "tolerance" || $0.cause == "voter_change" }
    }
}
