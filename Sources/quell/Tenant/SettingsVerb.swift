// `quell settings export|apply`: tenants and their settings as a file under version control.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Glibc
import SettingsFile
import Wire

struct SettingsVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "settings",
        abstract: "Export tenants and their settings as YAML, or apply such a file.",
        discussion: """
            The file has tenants, their domains, streams, topics, pages and retention. It has no \
            keys or secrets.

            EXAMPLE
              quell settings export > settings.yaml
              quell settings apply settings.yaml --dry-run
              quell settings apply settings.yaml
            """,
        subcommands: [Export.self, Apply.self]
    )

    struct Export: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "export",
            abstract: "Print the settings of all tenants."
        )
        @Option(name: .long, help: "Print only this tenant.")
        var tenant: String?
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let stored: StoredSettings = try options.call { client throws(ClientError) in
                try StoredSettings(from: client, tenant: tenant)
            }
            let (text, unknown) = try stored.exported(tenant: tenant, asJSON: options.json)
            print(text)
            for name in unknown {
                note("note: left out \(name), which this release does not know; apply keeps it")
            }
        }
    }

    struct Apply: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "apply",
            abstract: "Change the cluster's settings to those of a file.",
            discussion: """
                The command validates the whole file before it changes anything, and prints each \
                difference. Without --prune, it deletes nothing: it keeps whatever the file \
                omits, and refuses a shorter retention period. A deleted tenant, stream or topic \
                that the file names is restored.

                Exit code 1: you declined a deletion or a permanent change. 78: the file is \
                invalid.
                """
        )
        @Argument(help: "YAML or JSON file; - reads standard input.")
        var file: String
        @Flag(name: .long, help: "Print the differences, and change nothing.")
        var dryRun: Bool = false
        @Flag(
            name: .long,
            help: """
                Delete the tenants, streams and topics that the file omits, reset omitted \
                settings other than `essential`, and allow shorter retention periods.
                """
        )
        var prune: Bool = false
        @Flag(
            name: .long,
            help: """
                Add an item although the file omits one that has opt-outs. The opt-outs do not \
                apply to the new item.
                """
        )
        var unrelated: Bool = false
        @Flag(name: .long, help: "Delete and make permanent changes without asking, for scripts.")
        var yes: Bool = false
        @Option(name: .long, help: "Apply only this tenant of the file, and prune no other.")
        var tenant: String?
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let wanted = try WantedSettings(file: file, tenant: tenant)
            // Reads and writes go to one node, which has each change before it acknowledges it.
            let (client, stored) = try options.call { client throws(ClientError) in
                (client, try StoredSettings(from: client, tenant: tenant, for: wanted))
            }
            var plan = try SettingsPlan(from: stored, to: wanted, prunes: prune)
            try plan.measureDeletions(with: client)
            let lines: [String] = plan.lines
            if !options.json { for line in lines { print(line) } }
            fflush(nil)
            if !prune, !plan.shortened.isEmpty {
                let causes: [String] = plan.shortened.map {
                    $0.hasSuffix("store_addresses")
                        ? "turning off stored addresses deletes them"
                        : "a new or shorter retention period deletes history"
                }
                try refuse(
                    Set(causes).sorted().joined(separator: "; ") + " and needs --prune ("
                        + plan.shortened.joined(separator: ", ") + ")"
                )
            }
            if !unrelated, let cause = plan.suspectedRename { try refuse(cause) }
            if !dryRun {
                try confirm(plan)
                try plan.apply(to: client)
            }
            guard !options.json else {
                let members: [(String, JSONValue)] = [
                    ("dry_run", .bool(dryRun)), ("changes", .array(plan.json)),
                    ("kept", .texts(plan.kept)),
                ]
                return print(JSONValue(members: members).text)
            }
            let count: String = lines.count == 1 ? "1 change" : "\(lines.count) changes"
            let outcome: String = dryRun ? "\(count) to apply (dry run)" : "\(count) applied"
            print(lines.isEmpty ? "no changes" : outcome)
            fflush(nil)
            guard !plan.kept.isEmpty else { return }
            let more: String = plan.kept.count > 5 ? ", and \(plan.kept.count - 5) more" : ""
            let some: String = plan.kept.prefix(5).joined(separator: ", ")
            note("note: these are not in the file, and only --prune deletes them: \(some)\(more)")
        }

        /// Stops the command; a dry run only warns.
        private func refuse(_ cause: String) throws(Failure) {
            guard dryRun else { throw Failure(.usage, "nothing was changed; \(cause)") }
            note("warning: \(cause)")
        }

        private func confirm(_ plan: SettingsPlan) throws(Failure) {
            let lost: [String] = plan.shortened.map {
                ($0.hasSuffix("store_addresses") ? "addresses" : "older history") + " (\($0))"
            }
            let actions: [(String, [String])] = [
                ("delete", plan.deleted),
                ("permanently delete", lost),
                ("permanently turn on", plan.permanent),
                ("restore", plan.restoredTenants.map { "\($0) with its API keys" }),
            ]
            let what: String = actions.filter { !$1.isEmpty }
                .map { "\($0) \($1.joined(separator: ", "))" }.joined(separator: ", and ")
            guard !what.isEmpty, !yes else { return }
            guard file != "-", isatty(STDIN_FILENO) == 1 else {
                throw Failure(.usage, "nothing was changed; pass --yes to \(what)")
            }
            var lines: [String] = ["This will \(what)."]
            if !plan.deleted.isEmpty {
                lines.append("Checks that name them will fail until you add them again.")
            }
            try Confirmation.ask(lines, on: options.target)
        }
    }
}
