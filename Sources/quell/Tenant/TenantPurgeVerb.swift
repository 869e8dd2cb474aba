// `quell tenant purge`: deletes everything of a deleted tenant, and waits for the members.

import ArgumentParser
import Client
import CommandSupport
import Foundation

struct TenantPurgeVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "purge",
        abstract: "Permanently delete all records, links and settings of a deleted tenant.",
        discussion: """
            Exit code 2 means that some members have not finished. They continue by themselves; \
            run the command again to see their progress.

            EXAMPLE
              quell tenant purge acme --dry-run
            """
    )
    /// Enough for a small cluster; the operator of a large one runs the command again.
    private static let patience: Duration = .seconds(15)

    @Argument(help: "Name of the deleted tenant.")
    var name: String
    @Flag(
        name: .long,
        help: "Also purge within 60 days of the deletion, when recipients may still use its links."
    )
    var now: Bool = false
    @Flag(name: .long, help: "Purge without asking, for scripts.")
    var yes: Bool = false
    @OptionGroup var dryRun: DryRun
    @OptionGroup var options: RegisterOptions

    func run() throws {
        var state: TenantPurge = try progress()
        if !state.isPurged { state = try purge(isDryRun: true) }
        if !state.isPurged {
            if dryRun.isOn { return DryRun.report(effect(), isJSON: options.json) }
            try confirm()
            state = try purge(isDryRun: false)
        }
        for _ in Polling(for: TenantPurgeVerb.patience, every: .milliseconds(200)) {
            // Another node may answer, and may not have the order yet.
            if let latest = try? progress(), latest.isPurged { state = latest }
            if state.unfinished == state.unreachable { break }
        }
        report(state)
        if !state.isFinished { finish(.unknown) }
    }

    private func progress() throws(Failure) -> TenantPurge {
        try options.call { client throws(ClientError) in try client.purgeProgress(of: name) }
    }

    private func purge(isDryRun: Bool) throws(Failure) -> TenantPurge {
        try options.call { client throws(ClientError) in
            try client.purgeTenant(name, now: now, isDryRun: isDryRun)
        }
    }

    private func effect() -> String {
        // A node that cannot count, such as a damaged one, can still purge.
        let totals: [OptOutTotal]? = try? options.call { client throws(ClientError) in
            try client.optOutTotals(of: name)
        }
        let count: Int64? = totals?.map(\.count).reduce(0, +)
        let active: String = count.map { " (\($0) active)" } ?? ""
        return "This will permanently delete the tenant \(name): its suppression records\(active), "
            + "history, consent evidence, counts, API keys, settings and functions. The links in "
            + "its mail will stop working, and its name can never be used again. Recipient "
            + "hashes in its exports can then no longer be matched to addresses, so first run "
            + "`quell tenant export \(name) --addresses FILE`."
    }

    private func confirm() throws(Failure) {
        if yes { return note(effect()) }
        guard isatty(STDIN_FILENO) == 1 else {
            note(effect())
            throw Failure(.usage, "nothing was changed; pass --yes to purge the tenant \(name)")
        }
        try Confirmation.ask([effect()], on: options.target, typing: name)
    }

    private func report(_ state: TenantPurge) {
        if options.json { return print(state.json) }
        if state.isFinished { return print("every member has purged the tenant \(name)") }
        var table: Table = Table(["Member", "State"], empty: "")
        for member in state.unfinished {
            let word: String = state.unreachable.contains(member) ? "unreachable" : "deleting"
            table.add([member, word], piped: "\(Terminal.column(member))\t\(word)")
        }
        table.write()
        note(
            "the purge of \(name) has begun, and these members have not finished; run the command "
                + "again to see their progress"
        )
    }
}
