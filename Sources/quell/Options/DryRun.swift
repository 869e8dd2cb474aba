// `--dry-run` for commands whose effect fits in a sentence.

import ArgumentParser
import CommandSupport
import Wire

struct DryRun: ParsableArguments {
    @Flag(
        name: .customLong("dry-run"),
        help: "Print the effect, and change nothing. With --json, print dry_run and effect."
    )
    var isOn: Bool = false

    /// Prints the effect, which is worded as for `Confirmation`.
    static func report(_ effect: String, isJSON: Bool) {
        let text: String = effect.replacing(" will ", with: " would ")
        let json: String = JSONValue(members: [("dry_run", .bool(true)), ("effect", .string(text))])
            .text
        print(isJSON ? json : "\(text)\nNothing was changed (dry run).")
    }
}

extension Failure {
    /// The failure for a name that `quell NOUN list` does not show.
    static func unknown(_ noun: String, named name: String) -> Failure {
        Failure(.usage, "Unknown \(noun) `\(name)`; `quell \(noun) list` shows them.")
    }
}
