// The root command: which verbs there are, and how every failure ends.

import ArgumentParser
import Foundation
import Glibc
import Node

@main struct Quell: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "quell",
        abstract: "Make \"stop writing to me\" certain.",
        version: Build.words,
        subcommands: [
            Init.self, Serve.self, Dev.self, Check.self, Suppress.self, Consent.self, Show.self,
            MakeLink.self, Import.self, Export.self, Status.self, Members.self, Repair.self,
            TenantVerb.self, StreamVerb.self, TopicVerb.self, KeyVerb.self, LinkKeyVerb.self,
            LinkSecretVerb.self, AdminKeyVerb.self, ClusterKeyVerb.self, RecoveryKeyVerb.self,
            ReportVerb.self, Erase.self, ScrubVerb.self, Verify.self, ProofVerb.self,
            SealVerb.self, TrailVerb.self, PagesVerb.self, RetentionVerb.self,
            DeployerVerb.self, ContextVerb.self, Doctor.self, Voters.self, Leave.self, Evict.self,
            UpgradeVerb.self, Backup.self, RestoreVerb.self, Recover.self, Forward.self, Audit.self,
            UndoVerb.self, Lint.self, Fn.self, FunctionChild.self, MailChildVerb.self,
        ]
    )

    static func main() {
        Crash.tellNothing()
        do {
            var command = try parseAsRoot()
            if !(command is Doctor) { noteMisspelled() }
            try command.run()
        } catch let failure as Failure {
            end(failure.code.rawValue, "quell: \(failure.description)")
        } catch {
            let code = exitCode(for: error)
            // Help and version are no failures, and go to standard output.
            if code.isSuccess { exit(withError: error) }
            end(code.rawValue, fullMessage(for: error))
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
    private static func end(_ code: Int32, _ line: String) -> Never {
        if !line.isEmpty { note(Given.withoutKeys(line)) }
        Glibc.exit(code)
    }
}
