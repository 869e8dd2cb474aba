// Reports which values of a list decided whether its rows are opt-outs.

import Client
import ClientBulk
import CommandSupport
import Wire

extension ListDecisions {
    /// One indented line for each value.
    ///
    /// `takesAll` says that --all has made every row an opt-out.
    func lines(takesAll: Bool = false) -> [String] {
        all.map { decision in
            let quoted: String = "`\(decision.value ?? "")`"
            let plain: String? = ["(a date)": "filled in", "(empty)": "empty"][decision.value ?? ""]
            let value: String = plain ?? quoted
            let cause: String =
                decision.column.map { "`\($0)` is \(value)" }
                ?? "no column shows a subscription state"
            let rows: String = decision.count == 1 ? "1 row" : "\(decision.count) rows"
            let optOuts: String = decision.count == 1 ? "an opt-out" : "opt-outs"
            let meaning: String = decision.isSuppressed ? "read as \(optOuts)" : "skipped"
            let why: String =
                all.count == 1 && decision.column == nil ? "the file has no status column" : cause
            let detail: String = decision.column == nil ? "" : " (\(cause))"
            let end: String =
                takesAll && decision.isSuppressed ? " under --all\(detail)" : ", because \(why)"
            return "  \(rows) \(meaning)\(end)"
        }
    }

    var json: JSONValue {
        .array(
            all.map { decision in
                JSONValue(members: [
                    ("action", .string(decision.isSuppressed ? "suppress" : "skip")),
                    ("column", .maybe(decision.column)), ("value", .maybe(decision.value)),
                    ("count", .count(decision.count)),
                ])
            }
        )
    }

    /// Fails an import that has read its whole list, if anything in it was doubtful.
    func requireNoDoubt(file: String) throws(Failure) {
        guard let doubt else { return }
        let rows: String = Terminal.count(doubtfulCount, "doubtful row is", "doubtful rows are")
        if doubtfulCount > 0 { note("\(file): \(rows) left out") }
        throw Failure(.usage, "\(file == "-" ? "standard input" : file): \(doubt)")
    }

    /// Prints the warnings on standard error.
    func warn(file: String) {
        for warning in warnings { note("\(file): warning: \(warning)") }
    }
}
