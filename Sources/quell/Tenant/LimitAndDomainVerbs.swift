// `quell key set` and `quell tenant domains`: what keeps the tenants of a shared cluster apart.

import ArgumentParser
import Client
import CommandSupport
import Foundation

/// The limits of an API key.
struct KeyLimitOptions: ParsableArguments {
    @Option(
        name: .long,
        help: """
            When the key expires: a duration from now such as 90d, 12h, 30m or 45s, a date (its \
            end in UTC), an RFC 3339 time, or never.
            """
    )
    var expires: String?
    @Option(
        name: .long,
        help: "Requests that each node accepts with the key: such as 100/s, 600/m, 1000/h, or none."
    )
    var rateLimit: String?

    func validate() throws {
        // The node checks the details of a time; this catches what is none of the forms.
        guard let time, time.count < "2031-01-31T00:00:00Z".count else { return }
        throw ValidationError(
            "--expires takes a duration such as 90d, a date such as 2031-12-31, an RFC 3339 time, "
                + "or never"
        )
    }

    /// The rate limit to send; nil for none.
    var rate: String? { rateLimit == "none" ? nil : rateLimit }

    /// The expiry as the node takes it, which validates it; nil for never.
    var time: String? {
        guard let expires, expires != "never" else { return nil }
        let time: String = TimeArgument.future(expires)
        return time.count == "2031-01-31".count ? time + "T23:59:59Z" : time
    }
}

extension Table {
    /// Adds a row of `quell key list`.
    mutating func add(apiKey row: ResponseRow) {
        let first: [String] = [row.text("name"), row.texts("scopes").joined(separator: ",")]
        guard !row.flag("revoked") else { return add(first + ["revoked"]) }
        let isExpired: Bool = row.flag("expired")
        let unused: String = "no use recorded"
        let piped: [String?] = [
            row["last_used"].map { "last used \($0.prefix("2031-01-31T00:00".count))Z" } ?? unused,
            row["expires"].map { "\(isExpired ? "expired" : "expires") \($0)" },
            row["rate_limit"].map { "limit \($0)" },
            row.flag("tenant_only") ? "tenant only" : nil,
        ]
        let cells: [String] = [
            (isExpired ? "expired" : "active") + (row.flag("tenant_only") ? ", tenant only" : ""),
            // A key's use is recorded to the minute.
            Table.time(row["last_used"] ?? unused).replacing(":00 UTC", with: " UTC"),
            Table.time(row["expires"]), row.text("rate_limit"),
        ]
        add(first + cells, piped: (first + piped.compactMap { $0 }).joined(separator: "\t"))
    }
}

extension KeyVerb {
    struct SetLimits: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "set",
            abstract: "Change the expiry or the rate limit of an API key.",
            discussion: """
                EXAMPLE
                  quell key set worker --expires 90d --rate-limit 500/s
                  quell key set worker --rate-limit none
                """
        )
        @Argument(help: "Name of the key.")
        var name: String
        @OptionGroup var limits: KeyLimitOptions
        @OptionGroup var options: TenantOptions

        func run() throws {
            var changes: [(name: String, value: String?)] = []
            if limits.expires != nil { changes.append(("expires", limits.time)) }
            if limits.rateLimit != nil { changes.append(("rate_limit", limits.rate)) }
            guard !changes.isEmpty else { throw Failure(.usage, "pass --expires or --rate-limit") }
            let tenant: String = try options.name()
            let done: Changed = try options.register.call { client throws(ClientError) in
                try client.setKeyLimits(tenant: tenant, name: name, changes)
            }
            let plain: [String] = changes.map { change in
                let label: String = change.name == "expires" ? "expiry" : "rate limit"
                return change.value.map { "\(label) set to \($0)" } ?? "\(label) removed"
            }
            options.register.say(done, "key \(name): \(plain.joined(separator: ", "))")
        }
    }
}

extension TenantVerb {
    struct Domains: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "domains",
            abstract: "Show or set a tenant's own link URL and mail domain.",
            discussion: """
                They replace the nodes' public_url and mail_domain in new links and headers. Links \
                that were already sent keep working as long as their host name reaches Quell. Pass \
                '' to use the nodes' value again.

                EXAMPLE
                  quell tenant domains acme --public-url https://unsubscribe.acme.example
                """
        )
        @Argument(help: "Name of the tenant.")
        var name: String
        @Option(name: .customLong("public-url"), help: "URL that the tenant's links begin with.")
        var publicURL: String?
        @Option(name: .long, help: "Domain of the tenant's unsubscribe and bounce addresses.")
        var mailDomain: String?
        @OptionGroup var options: RegisterOptions

        func run() throws {
            var changes: [(name: String, value: String?)] = []
            if let publicURL { changes.append(("public_url", publicURL)) }
            if let mailDomain { changes.append(("mail_domain", mailDomain)) }
            let now = try options.call { client throws(ClientError) in
                try client.domains(tenant: name, changes)
            }
            if let publicURL, publicURL.split(separator: "/").count > 2 {
                note(
                    "warning: the URL has a path, so its links return 404 unless a proxy removes "
                        + "that path; Quell appends /u/TOKEN itself"
                )
            }
            guard !options.json else { return print(now.json) }
            let unset: String = Terminal.words(
                "not set; the node's configuration applies",
                piped: "(the node's)"
            )
            var table: Table = Table(["Setting", "Value"])
            table.add(["public_url", now.publicURL ?? unset])
            table.add(["mail_domain", now.mailDomain ?? unset])
            table.write()
        }
    }
}
