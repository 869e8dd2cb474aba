// `quell tenant soft-bounces`: when repeated soft bounces stop a recipient's marketing mail.

import ArgumentParser
import Client
import CommandSupport
import NodeConfig

struct SoftBouncesVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "soft-bounces",
        abstract: "Show or set when repeated soft bounces become a lasting suppression.",
        discussion: """
            A soft bounce pauses marketing mail for 14 days. With this rule, bounces on --count \
            different days within --window stop it until the recipient is resubscribed. \
            Transactional mail is not affected.

            EXAMPLE
              quell tenant soft-bounces acme --count 3 --window 60d
              quell tenant soft-bounces acme --off
            """
    )

    @Argument(help: "Name of the tenant.")
    var name: String
    @Option(name: .long, help: "Number of days with a soft bounce, from 2 to 20.")
    var count: Int?
    @Option(name: .long, help: "Period in which they must fall, such as 60d.")
    var window: String?
    @Flag(name: .long, help: "Turn the rule off. Lasting suppressions remain.")
    var off: Bool = false
    @OptionGroup var options: RegisterOptions

    func validate() throws {
        guard (count == nil) == (window == nil), !off || count == nil, count != 0 else {
            throw ValidationError("Pass both --count and --window, or --off, or neither.")
        }
    }

    func run() throws {
        let days: Int? = window.flatMap { TimeSpan($0)?.whole(.days) }
        guard window == nil || days != nil else {
            throw Failure(.usage, "--window takes a number of days, such as 60d")
        }
        let rule: SoftBounceSetting = try options.call { client throws(ClientError) in
            try client.softBounces(tenant: name, count: off ? 0 : count, windowDays: days)
        }
        if options.json { return print(rule.json) }
        guard let days = rule.windowDays else {
            return print(
                "\(name) has no limit on soft bounces: each one stops marketing mail for 14 "
                    + "days"
            )
        }
        print(
            "\(name) permanently stops marketing mail to a recipient who soft-bounces on "
                + "\(rule.count) different days within \(days) days"
        )
    }
}
