// The only file in which clients and commands match the English of a node's errors and advice.
//
// A match only chooses the wording that a command prints. To act on an error, give it a code
// (Sources/Wire/ErrorCode.swift).

/// What a node's texts mean.
package enum NodeTexts {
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

    /// Whether the next step of a recovery is a restore.
    package static func suggestsRestore(_ next: String) -> Bool {
        next.firstRange(of: "`quell restore ") != nil
    }
}
