// The columns of a list whose cells `quell check --file` passes to the rules as attributes.

import Client
import ClientBulk
import CommandSupport

/// One attribute, and the column that has its values.
package struct AttributeColumn: Sendable {
    package let name: String
    /// The column's name, or its number from 1.
    package let column: String

    /// Reads `NAME`, or `NAME=COLUMN`; nil if either is empty.
    package init?(_ text: String) {
        let parts: [Substring] =
            text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard !parts.contains(where: \.isEmpty) else { return nil }
        name = String(parts[0])
        column = String(parts[parts.count - 1])
    }

    /// What the column is called in ask-again.txt, where a number would mean another one.
    var heading: String { Int(column) == nil ? column : name }
}

extension [AttributeColumn] {
    /// The attributes of each address of these recipients, in the order of their spellings.
    func values(of people: [AudienceMember]) -> [[String: String]] {
        people.flatMap { (person: AudienceMember) -> [[String: String]] in
            var own: [String: String] = [:]
            for (column, value) in zip(self, person.attributes) { own[column.name] = value }
            return [[String: String]](repeating: own, count: person.spellings.count)
        }
    }

    /// Refuses a JSON list whose first rows all lack a member, as they do if it is misspelled.
    func requirePresent(in people: [AudienceMember], of file: String) throws(Failure) {
        for (at, one) in enumerated()
        where !people.isEmpty && people.allSatisfy({ $0.attributes[at] == nil }) {
            let rows: String = Terminal.count(people.count, "row")
            throw Failure(.usage, "\(file): no member `\(one.column)` in the first \(rows)")
        }
    }
}
