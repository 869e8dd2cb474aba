// `quell stream set`, `quell topic set` and `quell tenant domain-rules`.

import ArgumentParser
import Client
import CommandSupport

/// What recipients see of a stream or topic.
struct LabelOptions: ParsableArguments {
    @Option(name: .long, help: "Title that recipients see instead of the name; '' removes it.")
    var title: String?
    @Option(name: .long, help: "Description that recipients see below the title; '' removes it.")
    var description: String?
    @Option(name: .long, help: "Language of the title and description, such as de or pt-BR.")
    var language: String = "en"
    @Flag(inversion: .prefixedNo, help: "Leave it out of the lists on recipient pages.")
    var hidden: Bool?
    @OptionGroup var options: TenantOptions

    var isEmpty: Bool { title == nil && description == nil && hidden == nil }

    func set(stream: String, topic: String?) throws {
        var texts: [(name: String, text: String)] = []
        if let title { texts.append(("title", title)) }
        if let description { texts.append(("description", description)) }
        guard !isEmpty else {
            throw Failure(.usage, "pass --title, --description, --hidden or --no-hidden")
        }
        let tenant: String = try options.name()
        let done = try options.register.call { client throws(ClientError) in
            try client.setLabels(
                tenant: tenant,
                stream: stream,
                topic: topic,
                language: language,
                texts: texts,
                isHidden: hidden
            )
        }
        options.register.say(done, "updated \(stream)\(topic.map { ":\($0)" } ?? "")")
    }
}

struct SetStream: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Set the title and description of a stream, or make it essential.",
        discussion: "EXAMPLE\n  quell stream set marketing --title 'News and offers'"
    )
    @Argument(help: "Name of the stream.")
    var name: String
    @Flag(inversion: .prefixedNo, help: SetStream.essentialHelp)
    var essential: Bool?
    @OptionGroup var labels: LabelOptions

    static var essentialHelp: ArgumentHelp {
        "Unsubscribing from this transactional stream stops marketing mail instead."
    }

    func run() throws {
        if let essential {
            let tenant: String = try labels.options.name()
            let done: Changed = try labels.options.register.call { client throws(ClientError) in
                try client.setEssential(tenant: tenant, stream: name, essential)
            }
            if essential { labels.options.warnOfTopics(ifEssential: name, of: tenant) }
            if labels.isEmpty { return labels.options.register.say(done, "updated \(name)") }
        }
        try labels.set(stream: name, topic: nil)
    }
}

struct SetTopic: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Set the title and description of a topic, or hide it.",
        discussion: "EXAMPLE\n  quell topic set news --stream marketing --title 'Weekly news'"
    )
    @Argument(help: "Name of the topic.")
    var name: String
    @Option(name: .long, help: "Stream that the topic belongs to.")
    var stream: String
    @OptionGroup var labels: LabelOptions

    func run() throws { try labels.set(stream: stream, topic: name) }
}

struct DomainRulesVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "domain-rules",
        abstract: "Show whether a tenant has domain rules, or enable them permanently.",
        discussion: """
            A domain rule suppresses every address of a domain. After you enable domain rules, \
            `quell export` requires --match all.

            EXAMPLE
              quell tenant domain-rules acme on
            """
    )
    @Argument(help: "Name of the tenant.")
    var name: String
    @Argument(help: "`on` enables domain rules; cannot be undone.")
    var state: String?
    @OptionGroup var options: RegisterOptions
    @OptionGroup var confirmation: Confirmation

    func run() throws {
        guard let state else {
            let (isOn, json) = try options.call { client throws(ClientError) in
                try client.domainRules(tenant: name)
            }
            if options.json { return print(json) }
            let word: String = isOn ? "on" : "off"
            return print("rules that block a whole domain are \(word) for \(name)", piped: word)
        }
        guard ["on", "off"].contains(state) else { throw Failure(.usage, "the state must be `on`") }
        if state == "on" {
            try confirmation.require(
                "This will permanently turn on domain rules for \(name). Exports will then "
                    + "require --match all.",
                on: options.target
            )
        }
        let done = try options.call { client throws(ClientError) in
            try client.setDomainRules(tenant: name, isOn: state == "on")
        }
        options.say(done, "domain rules are \(state) for \(name)")
        guard state == "on" else { return }
        note("exports now require --match all; match the `also` hashes of POST /v1/people too")
    }
}
