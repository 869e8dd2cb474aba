// `quell retention`: for how long a tenant keeps opt-outs that have ended, and consents.

import ArgumentParser
import Client
import ClientProof
import CommandSupport
import NodeConfig
import Suppression

struct RetentionVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "retention",
        abstract: "Show or set how long past suppressions stay in the history.",
        discussion: """
            History entries that ended before the retention period are deleted immediately and \
            permanently. Suppression records, active opt-outs and the current consent are always \
            kept. Reasons that you omit keep their setting.

            EXAMPLE
              quell retention hard_bounce=90d unsubscribe=1095d
              quell retention unsubscribe=forever
            """
    )

    @Argument(
        help: "Retention period for a reason, such as hard_bounce=90d or unsubscribe=forever."
    )
    var rules: [String] = []
    @OptionGroup var options: TenantOptions
    @OptionGroup var confirmation: Confirmation

    func run() throws {
        let tenant: String = try options.name()
        let changes: [(reason: String, days: Int?)] = try rules.map(RetentionVerb.rule)
        let limits: [String] = changes.compactMap { rule in
            rule.days.map { "\(rule.reason) after \(Terminal.count($0, "day"))" }
        }
        if !limits.isEmpty {
            try confirmation.require(
                "This will permanently delete old history entries of \(tenant), starting now: "
                    + limits.joined(separator: ", ") + ". Active suppressions stay.",
                on: options.register.target
            )
        }
        let kept: Listing<(reason: String, days: Int)>
        do throws(Failure) {
            kept = try options.register.call { client throws(ClientError) in
                try client.retention(tenant: tenant, changes: changes)
            }
        } catch {
            if error.code == .unreachable, !changes.isEmpty {
                note("the rules may still take effect; `quell retention` shows the current rules")
            }
            throw error
        }
        let empty: String = "\(tenant) has no retention periods."
        options.register.list(kept, ["Reason", "History kept for"], empty: empty) { row, table in
            table.add([row.reason, Terminal.count(row.days, "day")])
        }
        guard !options.register.json else { return }
        print("History without a retention period is kept until the recipient is erased.")
    }

    private static func rule(_ text: String) throws(Failure) -> (reason: String, days: Int?) {
        let parts: [String] = text.split(separator: "=").map { String($0) }
        guard let reason = parts.first, Reason(named: reason) != nil else {
            throw Failure(.usage, "\(text): start with a reason, such as hard_bounce=90d")
        }
        if parts.count == 2, parts[1] == "forever" { return (parts[0], nil) }
        guard parts.count == 2, let days = TimeSpan(parts[1])?.whole(.days) else {
            throw Failure(
                .usage,
                "\(text): write a number of days, such as \(reason)=90d, or \(reason)=forever"
            )
        }
        return (parts[0], days)
    }
}
