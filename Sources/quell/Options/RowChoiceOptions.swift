// `--where`, `--strict` and the other flags that `import` and `check --file` share.

import ArgumentParser
import Client
import ClientBulk

/// The flags that say which rows of a list are opt-outs.
struct RowChoiceOptions: ParsableArguments {
    @Flag(
        name: .long,
        help: """
            For import: suppress every row, whatever its columns say. For check: treat no unknown \
            value as an opt-out.
            """
    )
    var all: Bool = false
    @Option(
        name: .customLong("where"),
        help: ArgumentHelp(
            """
            A value that means opt-out; repeat it for several. * matches any value, and nothing \
            matches an empty cell. Other columns that show an opt-out still count.
            """,
            valueName: "column=value"
        )
    )
    var conditions: [String] = []
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Like --where, but only rows with such a value are opt-outs; no other value counts.",
            valueName: "column=value"
        )
    )
    var only: [String] = []
    @Option(
        name: .long,
        help: ArgumentHelp(
            "A column that says nothing about opt-outs; repeat it for several.",
            valueName: "column"
        )
    )
    var ignoreColumn: [String] = []
    @Flag(
        name: .long,
        inversion: .prefixedNo,
        help: "Fail instead of warning if a column is doubtful or an import looks incomplete."
    )
    var strict: Bool = true
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Encoding of a list that is not UTF-8 or UTF-16, such as windows-1250.",
            valueName: "name"
        )
    )
    var encoding: String?

    var choices: RowChoices {
        var choices: RowChoices = RowChoices(takesAll: all, conditions: conditions + only)
        choices.isExclusive = !only.isEmpty
        choices.isStrict = strict
        choices.encoding = encoding
        choices.ignoredColumns = ignoreColumn
        return choices
    }

    /// A workbook states its own encoding.
    func requireText(_ path: String?) throws {
        guard encoding != nil, path?.lowercased().hasSuffix(".xlsx") == true else { return }
        throw ValidationError("--encoding does not apply to a workbook; leave it out.")
    }

    func validate() throws {
        if let encoding, !RowChoices.isEncoding(encoding) {
            throw ValidationError(
                "--encoding takes a name such as windows-1250, not `\(encoding)`."
            )
        }
        guard !all || conditions.isEmpty else {
            throw ValidationError("Pass either --all or --where.")
        }
        guard only.isEmpty || !all && conditions.isEmpty else {
            throw ValidationError("--only cannot be combined with --all or --where.")
        }
        if let text = choices.malformed {
            let flag: String = only.isEmpty ? "--where" : "--only"
            throw ValidationError("\(flag) takes COLUMN=VALUE, not `\(text)`.")
        }
    }
}
