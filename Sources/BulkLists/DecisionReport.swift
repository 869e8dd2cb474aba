// Reports which values of a list decided whether its rows are opt-outs.

import Client
import ClientBulk
import CommandSupport

extension ListDecisions {
    /// One indented line for each value; `verb` says what happens to an opt-out.
    ///
    /// `takesAll` says that --all has made every row an opt-out.
    func lines(verb: String = "suppressed", takesAll: Bool = false) -> [String] {
        all.map { decision in
            let quoted: String = "`\(decision.value ?? "")`"
            let plain: String? = ["(a date)": "filled in", "(empty)": "empty"][decision.value ?? ""]
            let value: String = Terminal.words(plain ?? quoted, piped: quoted)
            let cause: String =
                decision.column.map { "`\($0)` is \(value)" }
                ?? "no column shows a subscription state"
            let rows: String = decision.count == 1 ? "1 row" : "\(decision.count) rows"
            let line: String = "  \(rows) \(decision.isSuppressed ? verb : "skipped"): \(cause)"
            let optOuts: String = decision.count == 1 ? "an opt-out" : "opt-outs"
            let meaning: String = decision.isSuppressed ? "read as \(optOuts)" : "skipped"
            let why: String =
                all.count == 1 && decision.column == nil ? "the file has no status column" : cause
            let detail: String = decision.column == nil ? "" : " (\(cause))"
            let end: String =
                takesAll && decision.isSuppressed ? " under --all\(detail)" : ", because \(why)"
            return Terminal.words("  \(rows) \(meaning)\(end)", piped: line)
        }
    }

    var json: JSONText.Value {
        .list(
            all.map { decision in
                JSONText.object([
                    ("action", .text(decision.isSuppressed ? "suppress" : "skip")),
                    ("column", .maybe(decision.column)), ("value", .maybe(decision.value)),
                    ("count", .count(decision.count)),
                ])
            }
        )
    }

    /// Prints the warnings on standard error.
    func warn(file: String) {
        for warning in warnings { note("\(file): warning: \(warning)") }
    }
}
