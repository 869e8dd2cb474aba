// `quell tenant forwarders`: the forwarders whose entries a provider may report back.

import ArgumentParser
import Client
import CommandSupport

struct ForwardersVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "forwarders",
        abstract: "List or remove a tenant's forwarders to email providers.",
        discussion: """
            `quell forward --service` announces itself when it starts. Webhooks then ignore the \
            provider's reports of the entries that it adds. Remove a forwarder after you have \
            stopped it and deleted its entries at the provider.

            EXAMPLE
              quell tenant forwarders acme
              quell tenant forwarders acme --remove all
            """
    )

    @Argument(help: "Name of the tenant.")
    var name: String
    @Option(name: .long, help: "The forwarders to remove: an ID, a provider, or `all`.")
    var remove: String?
    @OptionGroup var options: RegisterOptions

    func run() throws {
        let list: ForwarderList = try options.call { client throws(ClientError) in
            try client.forwarders(tenant: name, removing: remove)
        }
        if options.json { return print(list.json) }
        var table: Table = Table(["Provider", "Stream", "Topic", "Class", "ID"])
        for row in list.rows { table.add(row) }
        table.write()
        if list.isAssumed { return note(ForwardersVerb.advice(for: name)) }
        if list.rows.isEmpty { note("\(name) has no forwarders") }
    }

    /// What to do about a tenant whose forwarder is only assumed.
    static func advice(for tenant: String) -> String {
        "webhooks of \(tenant) skip stops that an unannounced forwarder may have caused: restart "
            + "each `quell forward --service`, or if there is none, run "
            + "`quell tenant forwarders \(tenant) --remove all`"
    }
}
