// The root command: which verbs there are, and how every failure ends.

import ArgumentParser
import CommandSupport
import Foundation
import Glibc
import Node
import NodeConfig

@main struct Quell: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "quell",
        abstract: "A self-hosted function runtime for unsubscribe and suppression checks.",
        discussion: """
            Quell stores who has opted out of your mail and tells senders whether they may send. \
            To try it, start a local cluster with `quell dev`.

            EXAMPLE
              quell dev --detach
              quell suppress ada@example.com --stream marketing
              quell check ada@example.com --stream marketing --topic news
            """,
        version: Build.words,
        // Hidden: a node runs these itself.
        subcommands: [FunctionChild.self, MailChildVerb.self, StorageChildVerb.self],
        groupedSubcommands: [
            CommandGroup(
                name: "Everyday",
                subcommands: [
                    Check.self, Suppress.self, Consent.self, Show.self, MakeLink.self, Fn.self,
                    Status.self, Repair.self, Dev.self,
                ]
            ),
            CommandGroup(
                name: "List and mail",
                subcommands: [
                    Import.self, Export.self, Forward.self, UndoVerb.self, PagesVerb.self,
                    Lint.self, StatsVerb.self, AddressesVerb.self,
                ]
            ),
            CommandGroup(
                name: "Cluster",
                subcommands: [
                    Init.self, Serve.self, ConfigVerb.self, Doctor.self, Members.self, Voters.self,
                    Leave.self, Evict.self, UpgradeVerb.self, ContextVerb.self,
                ]
            ),
            CommandGroup(
                name: "Backup",
                subcommands: [
                    Backup.self, RestoreVerb.self, Recover.self,
                ]
            ),
            CommandGroup(
                name: "Tenant",
                subcommands: [
                    TenantVerb.self, StreamVerb.self, TopicVerb.self, KeyVerb.self,
                    SettingsVerb.self,
                ]
            ),
            CommandGroup(
                name: "Key management",
                subcommands: [
                    AdminKeyVerb.self, DeployerVerb.self, ClusterKeyVerb.self, LinkKeyVerb.self,
                    LinkSecretVerb.self, RecoveryKeyVerb.self, SiteKeyVerb.self,
                ]
            ),
            CommandGroup(
                name: "Compliance",
                subcommands: [
                    ReportVerb.self, Erase.self, ScrubVerb.self, RetentionVerb.self, Audit.self,
                    TrailVerb.self, SealVerb.self, ProofVerb.self, Verify.self,
                ]
            ),
        ]
    )

    static func main() {
        Crash.tellNothing()
        let tree: CommandTree = CommandTree(Array(CommandLine.arguments.dropFirst()))
        do {
            var command = try parseAsRoot(tree.arguments)
            if !(command is Doctor) { noteMisspelled() }
            try command.run()
        } catch let failure as Failure {
            end(failure.code.rawValue, "quell: \(failure.namingOptions(in: tree.arguments))")
        } catch {
            let code = exitCode(for: error)
            // Help and version are no failures, and go to standard output.
            if code.isSuccess {
                let text: String = CommandTree.addingExamples(to: fullMessage(for: error))
                if !text.isEmpty { Swift.print(text) }
                Glibc.exit(0)
            }
            var message: String = fullMessage(for: error)
            if let complaint = tree.complaint {
                message = "quell: \(complaint)"
            } else if message.contains("Unknown option '--yes'") {
                // The parser would suggest an option of similar length, such as --all.
                message = "quell: this command has no option --yes; leave it out"
            } else if ["serve", "dev"].contains(tree.arguments.first ?? ""),
                let (old, new) = ConfigKey.renamedFlags.first(where: {
                    message.contains("Unknown option '\($0.old)'")
                })
            {
                message = "quell: unknown option \(old); rename it to \(new)"
            } else if let typo = tree.mistypedOption(notNamedIn: message) {
                note("quell: \(typo)")
            }
            // The deletion may wait for a pipe, so it follows the message.
            end(code.rawValue, message) { Check.removeEarlierResults(despite: tree.arguments) }
        }
    }

    /// A variable that is passed over may mean another cluster, or a weaker bound.
    private static func noteMisspelled() {
        let all = Variables.misspelled(in: ProcessInfo.processInfo.environment, within: 2)
        for case (let name, let meant?) in all {
            note("quell: \(name) is not read; did you mean \(meant)?")
        }
    }

    /// What went wrong may hold words of the command line, and those a key.
    private static func end(_ code: Int32, _ line: String, cleanUp: () -> Void = {}) -> Never {
        if !line.isEmpty { note(Given.withoutKeys(line)) }
        cleanUp()
        Glibc.exit(code)
    }
}
