// The only file in which clients and commands match the English of a node's errors and advice.
//
// Nodes before 0.6.0 send no error codes, so their texts are translated into codes here. Do not
// extend those tables: give a new error a code (Sources/Wire/ErrorCode.swift).

import Wire

/// What a node's texts mean.
package enum NodeTexts {
    private static let olderErrors: [(status: Int, words: String, code: ErrorCode)] = [
        (400, "` is not an e-mail address", .invalidAddress),
        (404, "No such path", .unknownPath),
        (404, "Unknown tenant", .unknownTenant),
        (404, "Unknown stream", .unknownStream),
        (404, "Unknown topic", .unknownTopic),
        (404, "Unknown key", .unknownKey),
        (404, "Unknown secret", .unknownSecret),
        (409, "No voter is called", .unknownVoter),
        (409, "No node called", .nodeNotConnected),
        (503, "This node holds a cache", .cacheNode),
        (503, "This node has not joined", .notJoined),
        (503, "the export may lack recent opt-outs", .staleExport),
    ]

    private static let olderUnreadyReasons: [(words: String, code: ErrorCode)] = [
        ("this node was evicted from the cluster", .evicted),
        ("`quell recover`", .needsRecovery),
    ]

    /// The code that an older node's error would have today.
    static func code(status: Int, detail: String) -> ErrorCode? {
        olderErrors.first { $0.status == status && detail.firstRange(of: $0.words) != nil }?.code
    }

    /// The code of the reason why an older node is not ready.
    static func code(unreadyBecause why: String) -> ErrorCode? {
        olderUnreadyReasons.first { why.firstRange(of: $0.words) != nil }?.code
    }
}

// These read the texts of current nodes too. They only choose the wording that a command prints.
extension NodeTexts {
    /// Turns "Unknown stream" into "Unknown stream `NAME`", unless the node has named one.
    static func inserting(_ name: String, afterUnknown noun: String, in detail: String) -> String {
        let start: String = "Unknown \(noun)"
        guard detail.hasPrefix(start), !detail.hasPrefix(start + " `") else { return detail }
        return "\(start) `\(name)`\(detail.dropFirst(start.count))"
    }

    /// The position of the address that an `invalid_address` error is about.
    package static func addressIndex(in detail: String) -> Int {
        detail.prefixMatch(of: #/`addresses\[(\d+)\]`/#).flatMap { Int($0.1) } ?? 0
    }

    /// Replaces each field of a request for which `replacement` returns a text.
    ///
    /// Only a message that starts with a field is changed. Others may quote the user's own text.
    package static func replacingFields(
        in detail: String,
        by replacement: (Substring) -> String?
    ) -> String {
        let field = #/`([a-z_]+?)(?:s\[\d+\])?`/#
        guard detail.prefixMatch(of: field) != nil else { return detail }
        return detail.replacing(field) { match -> String in
            replacement(match.1) ?? String(match.0)
        }
    }

    /// Whether a finding says that no majority of the voters works.
    package static func reportsNoMajority(_ problem: String) -> Bool {
        problem.hasPrefix("no majority")
    }

    /// Whether a finding says that no backup was ever made.
    package static func reportsNoBackup(_ problem: String) -> Bool {
        problem == "there is no backup"
    }

    /// Whether the next step of a recovery includes a hold.
    package static func suggestsHold(_ next: String) -> Bool {
        next.firstRange(of: "quell recover hold") != nil
    }

    /// Whether the next step of a recovery is a restore.
    package static func suggestsRestore(_ next: String) -> Bool {
        next.firstRange(of: "`quell restore ") != nil
    }
}
