// `quell addresses on|off|status`: whether a tenant stores its recipients' addresses.

import ArgumentParser
import Client
import CommandSupport

struct AddressesVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "addresses",
        abstract: "Store and list the addresses of suppressed recipients.",
        discussion: """
            By default, Quell stores only a hash of each address. With this option it also stores \
            the address, encrypted. `list` and `fill` need an API key with the scope `addresses`.

            EXAMPLE
              quell addresses on --tenant acme
            """,
        subcommands: [On.self, Off.self, State.self, ListAddresses.self, FillAddresses.self]
    )

    struct On: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "on",
            abstract: "Store the address with each new suppression.",
            discussion: "EXAMPLE\n  quell addresses on --tenant acme"
        )

        @OptionGroup var options: TenantOptions

        func run() throws { try options.storeAddresses(true) }
    }

    struct Off: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "off",
            abstract: "Stop storing addresses, and delete the stored ones.",
            discussion: "EXAMPLE\n  quell addresses off --tenant acme"
        )

        @OptionGroup var options: TenantOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            let name: String = try options.name()
            try confirmation.require(
                "This will delete the stored addresses of \(name). Its suppressions remain.",
                on: options.register.target
            )
            try options.storeAddresses(false)
        }
    }

    struct State: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "status",
            abstract: "Show whether a tenant stores addresses.",
            discussion: "EXAMPLE\n  quell addresses status --tenant acme"
        )

        @OptionGroup var options: TenantOptions

        func run() throws { try options.storeAddresses(nil) }
    }
}

extension TenantOptions {
    /// Changes the setting unless `wanted` is nil, and prints it.
    fileprivate func storeAddresses(_ wanted: Bool?) throws(Failure) {
        let tenant: String = try name()
        let isOn: Bool = try register.call { client throws(ClientError) in
            try client.storesAddresses(tenant: tenant, isOn: wanted)
        }
        if register.json { return print("{\"store_addresses\":\(isOn)}") }
        let state: String = "\(tenant) \(isOn ? "stores" : "does not store") addresses"
        let more: String =
            isOn
            ? " with new suppressions; `quell addresses fill FILE` adds earlier ones"
            : ", only their hashes"
        print("the tenant \(state)\(more)", piped: state)
    }
}
