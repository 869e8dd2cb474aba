// `quell import FILE`: a whole list, with progress, resumable, bad rows by line.

import ArgumentParser
import BulkLists
import Client
import ClientBulk
import CommandSupport
import Forwarding
import Foundation
import Node
import NodeConfig

struct Import: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Import a suppression list.",
        discussion: """
            Reads exports from email providers and spreadsheets: CSV with any separator, one \
            address per line, JSON, NDJSON or .xlsx, also in gzip or .zip. Use --dry-run to \
            see how the columns are interpreted. To resume an interrupted import, run the same \
            command again.

            Quell stores every row that shows a recognized opt-out, and skips subscribers. It \
            stores no doubtful row, such as one with an unknown or empty state. If a row or a \
            column is doubtful, the command then exits with code 64 and names the flag that \
            decides. In a list without a state column, every row is an opt-out.

            Rejected rows are printed with their line numbers and cause exit code 65. All other \
            rows are stored durably.

            The output of `quell export` can be imported into a tenant with the same hashing key. \
            Each row keeps its stream and topic, so --stream is not needed. The same holds for \
            `quell export --addresses`, whose output any tenant can import. With that output, a \
            marketing --stream that no row names gets the opt-outs as well. Any tenant can also \
            import the recipients that `quell tenant export --addresses` names.

            The command saves its progress in FILE.quell-import, and resumes from there if the \
            cluster, tenant, list and options are unchanged. It also exits with 65 if the list has \
            no recipient.

            With --json, the result has rows, accepted, already, invalid, skipped, dates_left_out, \
            reasons_left_out, refs_left_out, before_consent, expiring, exceptions, \
            stops_transactional, resubscribed, decisions, warnings, millis and id. The counts \
            cover the whole list; earlier_rows and earlier_accepted give the part that interrupted \
            runs processed. Fields that begin with objections_ count second records, as in POST \
            /v1/import. With --service, echoes counts the skipped entries that Quell may have \
            forwarded.

            EXAMPLE
              quell import unsubscribed.csv --dry-run
              quell import unsubscribed.csv --stream marketing --topic news
              quell import bounces.ndjson --stream '*' --reason hard_bounce
              quell import contacts.csv --stream marketing --where consent_code=B
              quell import blocklist.csv --stream marketing --only active=true
              quell import marks.ndjson
              quell import --undo 68677a1c40e5b3d2
            """
    )

    @Argument(help: ArgumentHelp("The list to import; - reads standard input.", valueName: "file"))
    var path: String?
    @Option(name: .long, help: "Stream for rows that do not name one; * means every stream.")
    var stream: String?
    @Option(name: .long, help: "Topic within the stream; * means every topic.")
    var topic = "*"
    @Option(name: .long, help: "Reason for rows that do not name one. (default: import)")
    var reason: String?
    @Option(name: .long, help: "Name or number of the address column. (default: detected)")
    var column: String?
    @Option(
        name: .long,
        help: "Column with each recipient's external ID, which the change feed reports as `ref`."
    )
    var refColumn: String?
    @Option(
        name: .long,
        help: "Column with each row's stream; none ignores streams and topics. (default: detected)"
    )
    var streamColumn: String?
    @Option(
        name: .long,
        help: "Column with each row's topic; none means whole streams. (default: detected)"
    )
    var topicColumn: String?
    @Option(name: .long, help: "Input format: csv or ndjson. (default: detected)")
    var format: String?
    @OptionGroup var rows: RowChoiceOptions
    @Flag(name: .long, help: "The list also has subscribers, so every row needs a state.")
    var contacts: Bool = false
    @Flag(
        name: .long,
        inversion: .prefixedNo,
        help: "Skip or suppress contacts who have never subscribed. (default: neither, and fail)"
    )
    var skipNeverSubscribed: Bool?
    @Flag(
        name: .long,
        help: "Let a row's reason, such as GDPR, erase the recipient's data; cannot be undone."
    )
    var allowErasure = false
    @Flag(
        name: .long,
        inversion: .prefixedNo,
        help: """
            Skip every row whose date is earlier than the recipient's consent, or none. (default: \
            only if the date is known to be that of the opt-out)
            """
    )
    var skipResubscribed: Bool?
    @Flag(name: .long, help: "Store rows such as *@example.com as domain rules.")
    var domainRules: Bool = false
    @Flag(
        name: .long,
        help: "Show how the list would be read, without importing it; needs no cluster."
    )
    var dryRun = false
    @Option(
        name: .long,
        help: """
            Undo the import with this ID; no file is needed. With a time instead, such as \
            2030-01-31T12:00:00Z, undo the import of this list that started then.
            """
    )
    var undo: String?
    @Flag(name: .long, help: "Start at the first row instead of resuming an interrupted import.")
    var restart = false
    @Option(
        name: .long,
        help: """
            Number of rows to send in file order. Later rows are first sorted in TMPDIR, which \
            makes large imports faster.
            """
    )
    var sortBehind = 1_000_000
    @OptionGroup var choice: ListChoice
    @Option(
        name: .long,
        help: ArgumentHelp(
            "For a file of MD5 or SHA-256 hashes: your own list, whose addresses are matched.",
            valueName: "audience"
        )
    )
    var match: String?
    @Option(name: .long, help: "Email provider to download from; <file> is then the list's URL.")
    var service: MailService.Kind?
    @Option(name: .long, help: "With --service: file with the provider's API key, as @FILE.")
    var secret: String?
    @OptionGroup var target: Target
    @OptionGroup var confirmation: Confirmation
    @Flag(name: .long, help: "Print the summary as JSON.")
    var json = false

    var file: String { path ?? "" }

    var choices: RowChoices {
        var choices = rows.choices
        choices.allowsErasure = allowErasure || reason == "erasure"
        choices.takesDomainRules = domainRules
        choices.streamColumn = streamColumn
        choices.topicColumn = topicColumn
        choices.reason = reason
        choices.stream = stream
        choices.skipsResubscribed = skipResubscribed == true
        choices.skipsNeverSubscribed = skipNeverSubscribed
        return choices
    }

    func validate() throws {
        guard !contacts || !rows.all else {
            throw ValidationError(
                "--contacts says that the list has subscribers, whom --all would suppress. "
                    + "Leave out --all."
            )
        }
        guard skipNeverSubscribed != true || !rows.all else {
            throw ValidationError("--skip-never-subscribed cannot be combined with --all.")
        }
        try rows.requireText(path)
        guard rows.encoding == nil || match == nil && service == nil else {
            throw ValidationError("--encoding cannot be combined with --match or --service.")
        }
        guard !contacts || service == nil else {
            throw ValidationError("--contacts does not apply to --service, which lists opt-outs.")
        }
    }

    mutating func run() throws {
        if let undo, path == nil, ImportUndoByID(self) == nil {
            throw ValidationError(
                "--undo \(undo): pass an import ID (16 hex digits), or a time and the file."
            )
        }
        if let undo, !dryRun {
            try confirmation.require(
                ImportUndoByID(self) == nil
                    ? "This will remove the suppressions of the listed addresses that any import "
                        + "has added since \(undo)."
                    : "This will remove the suppressions that the import \(undo) added.",
                on: target,
                isAdmin: false
            )
        }
        if let undo = ImportUndoByID(self) { return try undo.run() }
        guard path != nil else { throw ValidationError("Missing expected argument '<file>'") }
        if let service { return try importList(of: service) }
        let list: ListFile = try ListFile(file, choice, storesPipe: rows.strict || contacts)
        defer { withExtendedLifetime(list) {} }
        if let match { try list.match(match) }
        path = list.path
        let options: ImportOptions = try options(file: file, stream: stream, topic: topic)
        if dryRun {
            // A preview also works without a cluster.
            let nodes: Endpoints? = target.optionalPublicNodes
            if let code = try ImportSurvey(options, nodes).run() { finish(code) }
            return
        }
        var run = try ImportRun(options, try target.publicDoors())
        if let code = try run.run() { finish(code) }
    }

    /// Imports a provider's list as one import, although its entries have different scopes.
    private func importList(of service: MailService.Kind) throws {
        guard match == nil else { throw ValidationError("Use --match or --service.") }
        let nodes: Endpoints? = dryRun ? nil : try target.publicDoors()
        let download: ProviderDownload = try ProviderDownload(
            try service.list(at: file, secret: secret),
            stream: stream,
            topic: topic,
            bounceReason: reason,
            nodes: nodes,
            skipsEchoes: undo == nil && !choices.takesAll
        )
        defer { withExtendedLifetime(download) {} }
        let parts: [ImportOptions] = try download.parts.map {
            try options(file: $0.file.path, stream: $0.stream, topic: $0.topic)
        }
        guard let nodes else {
            for part in parts { if let code = try ImportSurvey(part).run() { finish(code) } }
            return
        }
        // The flags are checked even if no entry needs them.
        let first: String = download.parts.first?.file.path ?? "-"
        var run = try ImportRun(try options(file: first, stream: stream, topic: topic), nodes)
        run.download = (parts, download.echoesCount)
        if let code = try run.run() { finish(code) }
    }

    private func options(file: String, stream: String?, topic: String) throws -> ImportOptions {
        ImportOptions(
            file: file,
            stream: stream,
            topic: topic,
            reason: reason,
            column: column,
            refColumn: refColumn,
            format: try listFormat(),
            choices: choices,
            hasSubscribers: contacts,
            skipResubscribed: skipResubscribed,
            undo: undo,
            restart: restart,
            sortBehind: sortBehind,
            json: json,
            build: (Version.number, Build.commit)
        )
    }

    private func listFormat() throws(Failure) -> ListReader.Format? {
        guard let format else { return nil }
        guard let known = ListReader.Format(rawValue: format) else {
            throw Failure(.usage, "--format is csv or ndjson, not \(format)")
        }
        return known
    }
}
