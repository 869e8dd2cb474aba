// `quell undo`: takes back the hard bounces of a provider that called everybody unknown, or the
// page opt-outs of a scanner that pressed every button.

import ArgumentParser
import Client
import CommandSupport

struct UndoVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "undo",
        abstract: "Remove false hard bounces, a scanner's opt-outs, or wrong blocks.",
        discussion: """
            Use --reason and --domain after a mailbox provider has wrongly rejected valid \
            addresses. Use --tag after a mail scanner has pressed the buttons on a campaign's \
            unsubscribe pages; one-click opt-outs remain. Use --reason manual and --stream to \
            count a stream's blocks by source, and --source to replace those of one source with \
            an unsubscribe from all marketing mail. Without --apply, the command only counts. \
            Other suppressions are not affected. Exit code 1: nothing matches. Exit code 2: \
            --all-tenants failed for some tenants.

            EXAMPLE
              quell undo --reason hard_bounce --domain example.net \\
                --from 2030-12-14T21:00:00Z --to 2030-12-15T04:00:00Z --apply
              quell undo --tag xmas-2030 --from 2030-12-14T09:00:00Z --to 2030-12-14T09:05:00Z
              quell undo --reason manual --stream account --source function --apply
            """
    )

    @Option(name: .long, help: "Reason of the suppressions to remove: hard_bounce or manual.")
    var reason: String?
    @Option(name: .long, help: "Recipient domain; * means every domain.")
    var domain: String?
    @Option(name: .long, help: "Campaign whose page opt-outs to remove, instead of bounces.")
    var tag: String?
    @Option(name: .long, help: "With --reason manual: stream of the blocks; * means all mail.")
    var stream: String?
    @Option(name: .long, help: "Topic of the blocks. (default: blocks of the whole stream)")
    var topic: String?
    @Option(name: .long, help: "Source whose blocks to remove, such as function or import.")
    var source: String?
    @Option(
        name: .long,
        help: "Time of the first bounce or opt-out, a date in UTC, or an age such as 2h.",
        transform: TimeArgument.past
    )
    var from: String?
    @Option(
        name: .long,
        help: "A minute after the last bounce or opt-out, its date, or an age such as 0s.",
        transform: TimeArgument.past
    )
    var to: String?
    @Flag(name: .long, help: "Select the hard bounces of every tenant. Needs an admin key.")
    var allTenants: Bool = false
    @Flag(name: .long, help: "Remove the suppressions instead of only counting them.")
    var apply: Bool = false
    @Flag(name: .long, help: "Only count the suppressions, which is the default.")
    var dryRun: Bool = false
    @Flag(name: .long, help: "Print the result as JSON.")
    var json: Bool = false
    @OptionGroup var target: Target

    func validate() throws {
        if apply, dryRun { throw ValidationError("Pass either --apply or --dry-run.") }
        if allTenants, reason != "hard_bounce" || domain == nil {
            throw ValidationError("--all-tenants needs --reason hard_bounce and --domain.")
        }
        if stream != nil || topic != nil || source != nil || reason == "manual" && domain == nil {
            guard reason == "manual", stream != nil,
                [domain, tag, from, to].allSatisfy({ $0 == nil })
            else {
                throw ValidationError(
                    "To remove blocks, pass --reason manual and --stream, without --domain, --tag, "
                        + "--from or --to."
                )
            }
            guard apply, source == nil else { return }
            throw ValidationError("--apply needs --source; omit both to list the sources.")
        }
        guard from != nil, to != nil else {
            throw ValidationError(
                "Missing expected argument '\(from == nil ? "--from <from>" : "--to <to>")'"
            )
        }
        guard (reason == nil) == (domain == nil), (domain == nil) != (tag == nil) else {
            throw ValidationError("Pass either --reason and --domain, or --tag.")
        }
    }

    func run() throws {
        var limits = ClientLimits()
        limits.answerMillis = 1_800_000  // the node reads every mark of the tenant
        guard let from, let to else { return try undoBlocks(limits) }
        guard let reason, let domain else { return try undoOptOuts(from: from, to: to, limits) }
        if allTenants {
            let undo: AllTenantsUndo = AllTenantsUndo(domain, from: from, to: to, applies: apply)
            return try undo.run(on: target.adminDoors(), limits, asJSON: json)
        }
        let done = try target.publicDoors().call(limits: limits) { client throws(ClientError) in
            try client.undo(reason: reason, domain: domain, from: from, to: to, applies: apply)
        }
        let isNone = done.hardBounces + done.onProbation == 0
        if json {
            print(done.json)
        } else {
            let bounces: String = Terminal.count(done.hardBounces, "hard bounce")
            let held: String = " and \(done.onProbation) on probation (held during a mass bounce)"
            let found: String = bounces + (done.onProbation > 0 ? held : "")
            if isNone {
                print(
                    "Nothing to remove: no hard bounce of \(domain) that a webhook or bounce "
                        + "message reported in that period is still in effect."
                )
            } else if let operation = done.operation {
                print("removed \(found); the audit log lists this as operation \(operation)")
            } else {
                print("\(found) would be removed; pass --apply to remove them")
            }
            if done.outside > 0 {
                print(
                    "\(done.outside) more went on probation outside this period; widen --from "
                        + "and --to to include them"
                )
            }
            if done.kept > 0 {
                print(
                    "Not removed: \(Terminal.count(done.kept, "hard bounce")) from that period, "
                        + "counted over all domains.\nThis command leaves a bounce that was added "
                        + "with `quell suppress`, the API or an import,\nor whose address had "
                        + "bounced before. Use `quell consent --reason hard_bounce` for those."
                )
            }
        }
        if isNone { finish(.no) }
    }

    private func undoBlocks(_ limits: ClientLimits) throws {
        let done = try target.publicDoors().call(limits: limits) { client throws(ClientError) in
            try client.undoBlocks(
                stream: stream ?? "",
                topic: topic,
                source: source,
                applies: apply
            )
        }
        let blocks: String = Terminal.count(done.removed, "block")
        let replaced: String = "replaced with an unsubscribe from all marketing mail"
        if json {
            print(done.json)
        } else if source == nil {
            for row in done.sources {
                let writer: String = row.source + (row.importID.map { " \($0)" } ?? "")
                print("\(writer): \(Terminal.count(row.count, "block"))")
            }
            note(
                done.sources.isEmpty
                    ? "No block has exactly this scope; pass --topic for those of a topic."
                    : "pass --source SOURCE to choose the blocks to remove"
            )
        } else if let operation = done.operation, done.removed > 0 {
            print("\(blocks) \(replaced), operation \(operation)")
        } else {
            print(
                done.removed == 0
                    ? "Nothing to remove."
                    : "\(blocks) would be \(replaced), also where a recipient left this stream on "
                        + "purpose; pass --apply"
            )
        }
        if !json, done.kept > 0 {
            let kept: String = Terminal.count(done.kept, "remains", "remain")
            print("\(kept), because another source may also have blocked the recipient")
        }
        if source == nil ? done.sources.isEmpty : done.removed == 0 { finish(.no) }
    }

    private func undoOptOuts(from: String, to: String, _ limits: ClientLimits) throws {
        let tag: String = self.tag ?? ""
        let done = try target.publicDoors().call(limits: limits) { client throws(ClientError) in
            try client.undo(tag: tag, from: from, to: to, applies: apply)
        }
        let optOuts: String = Terminal.count(done.removed, "page opt-out")
        if json {
            print(done.json)
        } else if done.removed == 0 {
            print(
                "Nothing to remove: the campaign \(tag) has no removable opt-out in that period.\n"
                    + "This command only removes opt-outs that were made on an unsubscribe page."
            )
        } else if let operation = done.operation {
            print("removed \(optOuts), operation \(operation)")
            note("`quell stats` still counts and lists removed opt-outs")
        } else {
            print("\(optOuts) would be removed; pass --apply to remove them")
        }
        if !json, done.kept > 0 {
            let kept: String = Terminal.count(done.kept, "remains", "remain")
            print("\(kept), because the recipient may also have opted out another way")
        }
        if done.removed == 0 { finish(.no) }
    }
}
