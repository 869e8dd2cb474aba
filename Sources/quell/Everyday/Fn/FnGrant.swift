// `quell fn grant`: lets one function store a platform's provider events for all of its tenants.

import ArgumentParser
import Client
import CommandSupport

/// The flag of the commands that change the active version.
struct GrantOption: ParsableArguments {
    @Flag(
        name: .long,
        inversion: .prefixedNo,
        help: "Move the function's grant, if it has one, to this version. (default: --keep-grant)"
    )
    var keepGrant: Bool?

    /// The request's `keep_grant`, which is explicit if the function's grant has to move.
    ///
    /// During a rolling upgrade, a node of the previous release moves it only on request.
    func choice(mustMove: Bool) -> Bool? { keepGrant ?? (mustMove ? true : nil) }
}

struct FnGrant: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "grant",
        abstract: "Let a function suppress recipients of every tenant.",
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Let the active version name any tenant, in requests with one credential.",
            discussion: """
                A function has one grant, which this command replaces. An admin's deploy, \
                promotion or rollback moves the grant to the version that becomes active.

                EXAMPLE
                  quell fn grant add webhook --tenant platform --secret-name SNS_TOPIC
                  quell fn grant add webhook --tenant platform --key-name ses
                """
        )
        @Argument(help: "Name of the function.")
        var name: String
        @Option(name: .long, help: "Name of the platform's own tenant, which owns the credential.")
        var tenant: String
        @Option(name: .long, help: "Name of the API key that the provider sends.")
        var keyName: String?
        @Option(name: .long, help: "Name of the secret that verifies the provider's signature.")
        var secretName: String?
        @Option(name: .long, help: "Fail unless this version is active; at least 8 digits.")
        var digest: String?
        @OptionGroup var options: RegisterOptions

        func validate() throws {
            guard (keyName == nil) != (secretName == nil) else {
                throw ValidationError("name either --key-name or --secret-name")
            }
        }

        func run() throws {
            let done: Changed = try options.call { client throws(ClientError) in
                try client.addGrant(
                    name,
                    digest: digest,
                    tenant: tenant,
                    key: keyName,
                    secret: secretName
                )
            }
            let credential: String =
                keyName.map { "API key \($0)" } ?? "secret \(secretName ?? "")"
            options.say(
                done,
                "the active version of \(name) can now suppress for every tenant in requests "
                    + "with the \(credential) of \(tenant)"
            )
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the grants."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.rows("grants", at: "/v1/functions/grants")
            let headers: [String] = ["Function", "Version", "Tenant", "Credential", "State"]
            options.list(rows, headers, empty: "No grants.") { row, table in
                table.add([
                    row.text("name"), String(row.text("digest").prefix(12)), row.text("tenant"),
                    row["key"] ?? row.text("secret"), row.flag("active") ? "active" : "inactive",
                ])
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Withdraw a grant; events for other tenants then get 503.",
            discussion: "EXAMPLE\n  quell fn grant rm webhook"
        )
        @Argument(help: "Name of the function.")
        var name: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done: Changed = try options.call { client throws(ClientError) in
                try client.removeGrant(name)
            }
            options.say(done, "withdrew the grant of \(name)")
        }
    }
}
