// `quell forward`: tells another system of each change: by signed webhooks, in a Redis stream, by
// NATS or Kafka, or in the suppression list of an e-mail service.
//
//     nodes ──lines──► batch ──► destination ──► taken ──► cursor ──► FILE, or beside the stream
//                                    │ not now: again, without an end
//                                    └ refused by a webhook: again, some times, then a dead letter
//
// The cursor is written behind what was delivered, so whatever ends this program, its next start
// repeats a batch at most and leaves nobody out.

import ArgumentParser
import Client
import Foundation
import Token

struct Forward: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Tell another system of each change.",
        discussion: """
            Runs until it is ended, beside the nodes or anywhere else, with an API key of scope \
            `changes`. --to says how:

              https://HOST/PATH   a POST of up to 100 marks, signed as Standard Webhooks say, \
            repeated until it is answered with 2xx. --secret is whsec_...
              redis://HOST/KEY    an entry for each mark in the stream KEY; KEY:place remembers \
            where it is. rediss:// is TLS. --secret is PASSWORD or USER:PASSWORD
              nats://HOST/SUBJECT a message for each mark, once a JetStream stream has stored it. \
            --secret is TOKEN or USER:PASSWORD
              kafka://HOST/TOPIC  a message for each mark, once all replicas in sync have it. \
            --secret has properties of librdkafka, NAME=VALUE a line

            With --service, --to is the suppression list of an e-mail service and --secret the key \
            for it; the API key needs the scope `link` as well.

            EXAMPLE
              quell forward --to https://crm.example.com/hooks/quell --secret @hook.secret \\
                --state /var/lib/quell-forward/crm
              quell forward --to redis://127.0.0.1/quell
            """
    )

    @Option(name: .long, help: "Where to: http, https, redis, rediss, nats or kafka.")
    var to: String
    @Option(name: .long, help: "File with the secret that both sides know, @FILE.")
    var secret: String?
    @Option(
        name: .long,
        help: "File that remembers where it is; dead letters go beside it. Redis needs none."
    )
    var state: String?
    @Option(name: .long, help: "Only what stops mail of this stream.")
    var stream: String?
    @Flag(name: .long, help: "Begin with what comes from now on, not with the present state.")
    var fromNow = false
    @Option(name: .long, help: "How often a batch may be refused before it is a dead letter.")
    var attempts = 8
    @Option(name: .long, help: "File for Prometheus's node exporter, NAME.prom, written anew.")
    var metrics: String?
    @Option(name: .long, help: "Whose suppression list --to is.")
    var service: MailService.Kind?
    @Option(name: .long, help: "With --service: the list of your addresses.")
    var addresses: String?
    @Option(name: .long, help: "Its column of addresses, where that is not found.")
    var column: String?
    @Option(name: .long, help: "With --service: only what stops this topic. (default: any)")
    var topic: String?
    @Option(
        name: .customLong("class"),
        help: "With --service: transactional if such mail passes the list, else marketing."
    )
    var mailClass: String?
    @OptionGroup var target: Target

    func validate() throws {
        guard attempts > 0 else { throw ValidationError("--attempts takes a number from 1.") }
        guard state != nil || to.hasPrefix("redis") else {
            throw ValidationError("--state FILE is missing: where it is must outlive this program.")
        }
        if service == nil {
            guard addresses == nil, column == nil, topic == nil, mailClass == nil else {
                throw ValidationError(
                    "--addresses, --column, --topic and --class need --service."
                )
            }
        } else if addresses == nil || stream == nil {
            throw ValidationError("--service needs --addresses FILE and --stream NAME.")
        } else if mailClass != "marketing", mailClass != "transactional" {
            throw ValidationError(
                "--service needs --class marketing, or transactional if receipts pass that list."
            )
        }
    }

    func run() throws {
        let doors = try target.publicDoors()
        let forwarder = try Forwarder(
            to: try destination(doors),
            state: state,
            stream: stream,
            begin: fromNow ? "$" : "",
            metrics: metrics
        )
        try forwarder.run(doors)
    }

    private func destination(_ doors: Target.Doors) throws -> any Destination {
        if to.hasPrefix("kafka:"), service == nil {
            guard secret?.hasPrefix("@") != false else {
                throw Failure(.usage, "--secret takes @FILE, with properties of librdkafka")
            }
            let bytes = try secret.map {
                try Files.read(String($0.dropFirst()), limitBytes: 65_536)
            }
            return try KafkaTopic(url: to, properties: String(decoding: bytes ?? [], as: UTF8.self))
        }
        let text = try secret.map { secret throws(Failure) in
            // A service always has the file: an empty one says that nobody wants a password.
            let file = secret.hasPrefix("@") ? String(secret.dropFirst()) : ""
            if FileManager.default.contents(atPath: file)?.isEmpty == true { return "" }
            return try Given.key(secret, in: "--secret")
        }
        if let service, let addresses, let stream {
            let list = try MailService(service, url: to, secret: text ?? "")
            // A misspelt topic would list nobody who stopped the real one; a link names both.
            _ = try doors.call { client throws(ClientError) in
                try client.links(stream: stream, topic: topic ?? "*", addresses: ["a@example.com"])
            }
            return try ServiceList(
                list,
                AddressBook(path: addresses, column: column, doors: doors),
                topic: topic == "*" ? nil : topic,
                isTransactional: mailClass == "transactional",
                state: state ?? "",
                name: "\(to) \(stream) \(topic ?? "*") \(mailClass ?? "")"
            )
        }
        do throws(ClientError) {
            if to.hasPrefix("redis") {
                return RedisDestination(
                    stream: try RedisStream(url: to, password: text ?? "")
                )
            }
            if to.hasPrefix("nats:") {
                return NATSDestination(subject: try NATSSubject(url: to, secret: text ?? ""))
            }
        } catch { throw Failure(error) }
        guard let key = Webhook.key(text ?? "") else {
            throw Failure(.configuration, "--secret: is no `whsec_` and 24 to 64 bytes in base64")
        }
        return try Webhook(url: to, key: key, attempts: attempts, dead: (state ?? "") + ".dead")
    }
}
