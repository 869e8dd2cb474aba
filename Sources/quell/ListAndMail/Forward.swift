// `quell forward`: tells another system of each change: by signed webhooks, in a Redis stream, by
// NATS or Kafka, or in the suppression list of an e-mail service.
//
// With `--function`, a deployed function turns each change into the requests for an HTTP server.
//
//     nodes ──lines──► batch ──► destination ──► taken ──► cursor ──► FILE, or beside the stream
//                                    │ not now: again, without an end
//                                    └ refused by a webhook: again for 3 days, then a dead letter
//
// The cursor is written behind what was delivered, so whatever ends this program, its next start
// repeats a batch at most and leaves nobody out.

import ArgumentParser
import Client
import CommandSupport
import Forwarding
import Foundation
import FunctionProjects
import NodeConfig
import Wire

struct Forward: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "forward",
        abstract: "Forward suppression changes to a webhook, broker or email provider.",
        discussion: """
            Runs until you stop it, on any machine that can reach the nodes. The API key needs the \
            scope `changes`. The scheme of --to selects the destination:

            https://HOST/PATH: POSTs up to 100 records at a time, signed according to Standard \
            Webhooks, and retries failed requests. The secret is whsec_...

            redis://HOST/KEY: adds one entry per record to the Redis stream KEY and stores the \
            cursor in KEY:place ({KEY}:place in a Redis Cluster). Use rediss:// for TLS. The \
            secret is PASSWORD or USER:PASSWORD.

            nats://HOST/SUBJECT: publishes one message per record and waits for JetStream to store \
            it. Use tls:// to require TLS. The secret is TOKEN or USER:PASSWORD.

            kafka://HOST/TOPIC: produces one message per record and waits for all in-sync \
            replicas. The secret file contains librdkafka properties, one NAME=VALUE per line.

            With --service, --to is the URL of an email provider's suppression list and the secret \
            is the provider's API key. Quell's API key then also needs the scope `link`. For \
            SES, the secret is ACCESS_KEY_ID:SECRET_ACCESS_KEY[:SESSION_TOKEN].

            With --repair, the forwarder also compares both lists regularly. It imports opt-outs \
            whose webhook was lost, restores deleted entries, adds and ends pauses, and deletes \
            entries after a resubscription. The API key then also needs `export`, `import` and \
            `history`. A dry run exits with 1 if the lists differ, and with 2 if one is unreadable.

            With --function, a deployed function of kind `forward` turns each record into HTTP \
            requests, whose paths are appended to --to. The secret file contains the secrets that \
            the function declares, one NAME=VALUE per line.

            With --json, each attempt prints event, marks, cursor and error. The event is \
            delivered, skipped (by --function), retry or dead_letter. A repair round prints the \
            event repaired with its counts and plan, or repair_failed. A dry run prints action and \
            address.

            EXAMPLE
              quell forward --to https://crm.example.com/hooks/quell \\
                --secret @hook.secret --state /var/lib/quell-forward/crm
              quell forward --to redis://127.0.0.1/quell
            """
    )

    @Option(
        name: .long,
        help: "Destination URL, with the scheme http, https, redis, rediss, nats, tls or kafka."
    )
    var to: String = ""
    @Option(name: .long, help: "File with the destination's secret, as @FILE.")
    var secret: String?
    @Option(
        name: .long,
        help: """
            File that stores the feed cursor; dead letters go to FILE.dead. Not needed for Redis.
            """
    )
    var state: String?
    @Option(name: .long, help: "Forward only suppressions that affect this stream.")
    var stream: String?
    @Flag(name: .long, help: "Forward every tenant's changes. Needs an API key of scope `feed`.")
    var allTenants: Bool = false
    @Flag(
        name: .long,
        help: "Forward only new changes instead of starting with all existing records."
    )
    var fromNow = false
    @Option(
        name: .long,
        help: """
            How many times a webhook may reject a batch before it becomes a dead letter. \
            (default: retry for 3 days)
            """
    )
    var attempts: Int?
    @Option(
        name: .long,
        help: "File to write metrics to (NAME.prom), for the Prometheus node exporter."
    )
    var metrics: String?
    @Option(name: .long, help: "Deployed function that turns records into requests to --to.")
    var function: String?
    @Option(name: .long, help: "Email provider whose suppression list --to points to.")
    var service: MailService.Kind?
    @Option(
        name: .long,
        help: "With --service: your recipient list, unless the tenant stores addresses."
    )
    var addresses: String?
    @Option(name: .long, help: "Address column of the --addresses list. (default: detected)")
    var column: String?
    @Option(
        name: .long,
        help: "With --service: forward only suppressions that affect this topic. (default: any)"
    )
    var topic: String?
    @Option(
        name: .customLong("class"),
        help: """
            With --service: `transactional` if the provider applies the list to transactional \
            mail, else `marketing`.
            """
    )
    var mailClass: String?
    @Flag(name: .long, help: "With --service: keep both lists equal, which also deletes entries.")
    var repair: Bool = false
    @Option(name: .long, help: "Time between repair rounds. (default: 1h)")
    var repairEvery: String?
    @Option(
        name: .long,
        help: "Most changes of each kind that a round makes unconfirmed. (default: 100)"
    )
    var maxChanges: Int?
    @Flag(name: .long, help: "With --repair: print the differences, change nothing and exit.")
    var dryRun: Bool = false
    @Option(
        name: .long,
        help: "Confirm the ID in STATE.plan or STATE.undelivered and exit; needs --state."
    )
    var confirm: String?
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print one JSON object for each attempt to deliver a batch.")
    var json = false

    func validate() throws {
        if confirm != nil {
            guard state != nil, !dryRun else {
                throw ValidationError("--confirm needs --state FILE, and excludes --dry-run.")
            }
            return
        }
        guard !to.isEmpty else { throw ValidationError("Missing expected argument '--to <to>'") }
        guard repair || repairEvery == nil && maxChanges == nil && !dryRun else {
            throw ValidationError("--repair-every, --max-changes and --dry-run need --repair.")
        }
        guard !repair || service != nil else { throw ValidationError("--repair needs --service.") }
        guard !allTenants || stream == nil && service == nil && function == nil else {
            throw ValidationError("--all-tenants excludes --stream, --service and --function.")
        }
        guard (attempts ?? 1) > 0 else {
            throw ValidationError("--attempts takes a number from 1.")
        }
        guard state != nil || to.hasPrefix("redis") else {
            throw ValidationError(
                "--state FILE is missing: it stores the feed cursor across restarts."
            )
        }
        if function != nil {
            guard service == nil else { throw ValidationError("Use --function or --service.") }
            guard secret?.hasPrefix("@") != false else {
                throw ValidationError("--secret takes @FILE, with one NAME=VALUE per line.")
            }
        }
        if service == nil {
            guard addresses == nil, column == nil, topic == nil, mailClass == nil else {
                throw ValidationError(
                    "--addresses, --column, --topic and --class need --service."
                )
            }
        } else if stream == nil {
            throw ValidationError("--service needs --stream NAME.")
        } else if mailClass != "marketing", mailClass != "transactional" {
            throw ValidationError(
                "--service needs --class marketing, or transactional if the provider "
                    + "applies that list to transactional mail."
            )
        }
    }

    func run() throws {
        if let confirm {
            let (count, isPlan): (Int, Bool) = try RepairFiles(state: state ?? "").confirm(confirm)
            if json { return print(JSONValue(members: [("confirmed", .count(count))]).text) }
            guard isPlan else {
                let people: String = Terminal.count(count, "recipient")
                return print("acknowledged \(people); the forwarder keeps trying to deliver")
            }
            let changes: String = Terminal.count(count, "change")
            return print("confirmed \(changes); the forwarder checks and applies them")
        }
        let doors = try target.publicDoors()
        if dryRun, let service, let options = try repairOptions() {
            let (list, book, scope) = try provider(service, doors)
            do {
                let one = try ListRepair(
                    list,
                    book,
                    scope: scope,
                    state: state ?? "",
                    options: options
                )
                if try one.dryRun() { finish(.no) }
            } catch let failure as Failure where failure.code == .unreachable {
                throw Failure(.unknown, "the comparison is incomplete: \(failure)")
            }
            return
        }
        let forwarder = try Forwarder(
            from: doors,
            to: try destination(doors),
            url: to,
            state: state,
            stream: stream,
            ofAllTenants: allTenants,
            begin: fromNow ? "$" : "",
            metrics: metrics,
            isJSON: json
        )
        try forwarder.run()
    }

    private func repairOptions() throws -> ListRepair.Options? {
        guard repair else { return nil }
        var options: ListRepair.Options = ListRepair.Options()
        if let repairEvery {
            guard let span = TimeSpan(repairEvery), span.millis >= 1_000 else {
                throw ValidationError("--repair-every takes a duration from 1s, such as 30m.")
            }
            options.intervalSeconds = Double(span.millis) / 1_000
        }
        if let maxChanges {
            guard maxChanges >= 0 else { throw ValidationError("--max-changes takes a count.") }
            options.maxChangesCount = maxChanges
        }
        (options.isDryRun, options.isJSON) = (dryRun, json)
        return options
    }

    private func provider(
        _ service: MailService.Kind,
        _ doors: Endpoints
    ) throws -> (MailService, AddressBook, ListScope) {
        let list: MailService = try service.list(at: to, secret: secret)
        let (stream, topic): (String, String) = (self.stream ?? "", self.topic ?? "*")
        // A misspelt topic would list nobody who stopped the real one; a link names both.
        _ = try doors.call { client throws(ClientError) in
            try client.links(stream: stream, topic: topic, addresses: ["a@example.com"])
        }
        let book = try AddressBook(path: addresses, column: column, doors: doors)
        if case .later(let why, _)? = try list.check() {
            note("quell: \(why); the list is checked again before the first address is added")
        }
        if let reach = list.reach, stream != "*" {
            note(
                "quell: warning: this list stops all mail of the \(service) \(reach), also for "
                    + "recipients who left only \(stream)/\(topic)"
            )
        }
        let scope = ListScope(url: to, stream: stream, topic: topic, mailClass: mailClass ?? "")
        return (list, book, scope)
    }

    private func destination(_ doors: Endpoints) throws -> any Destination {
        if let function {
            let base: String = state ?? ""
            return try FunctionDestination(url: to, attempts: attempts, dead: base + ".dead") {
                () throws(Failure) in
                try ForwardFunction(
                    name: function,
                    nodes: doors,
                    secretsFile: secret.map { String($0.dropFirst()) },
                    program: try FunctionKitSources.program(),
                    scratch: DevCluster.absolute(base + ".code")
                )
            }
        }
        if to.hasPrefix("kafka:"), service == nil {
            guard secret?.hasPrefix("@") != false else {
                throw Failure(.usage, "--secret takes @FILE, with properties of librdkafka")
            }
            let text = try secret.map { try Files.text(String($0.dropFirst()), limitBytes: 65_536) }
            return try KafkaTopic(url: to, properties: text ?? "")
        }
        if let service {
            let options: ListRepair.Options? = try repairOptions()
            let (list, book, scope) = try provider(service, doors)
            return try ServiceList(list, book, scope: scope, state: state ?? "", repair: options)
        }
        let text = try secret.map { secret throws(Failure) in
            // A service always has the file: an empty one says that nobody wants a password.
            let file = secret.hasPrefix("@") ? String(secret.dropFirst()) : ""
            if FileManager.default.contents(atPath: file)?.isEmpty == true { return "" }
            return try Given.key(secret, in: "--secret")
        }
        do throws(ClientError) {
            if to.hasPrefix("redis") {
                return RedisDestination(
                    stream: try RedisStream(url: to, password: text ?? "")
                )
            }
            if to.hasPrefix("nats:") || to.hasPrefix("tls:") {
                return NATSDestination(subject: try NATSSubject(url: to, secret: text ?? ""))
            }
        } catch { throw Failure(error) }
        guard let key = Webhook.key(text ?? "") else {
            throw Failure(
                .configuration,
                "--secret: must be `whsec_` followed by 24 to 64 bytes in base64"
            )
        }
        return try Webhook(url: to, key: key, attempts: attempts, dead: (state ?? "") + ".dead")
    }
}

extension MailService.Kind: ExpressibleByArgument {
    /// The list at a URL, with the value of `--secret`.
    func list(at url: String, secret: String?) throws -> MailService {
        let key: String? = self == .ses ? secret : try Given.key(secret ?? "", in: "--secret")
        return try MailService(self, url: url, secret: key)
    }
}
