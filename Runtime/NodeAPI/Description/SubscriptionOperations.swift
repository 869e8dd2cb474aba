// The OpenAPI description of preferences, manage links and domain rules.

import Servers
import Wire

extension Operation {
    static let preferences = Operation(
        "Get a recipient's state for every topic of a stream.",
        query: [
            Parameter("address", .address, "The recipient.", isRequired: true),
            Parameter("stream", .name, "The stream.", isRequired: true),
        ],
        answer: .preferences,
        .notFound
    )

    static let setPreferences = Operation(
        "Stop and resubscribe topics of a stream. Any `true` needs `version` and `evidence`.",
        json: .object(
            ["address": .address, "stream": .name, "topics": .topicChoices],
            optional: [
                "version": SenderFields.observedVersion, "ref": Shape.ref.orNull,
                "evidence": SenderFields.evidence.orNull, "lift": SenderFields.lift,
            ]
        ),
        answer: .preferences,
        .notFound,
        .conflict,
        .unprocessable
    )

    static let manageLink = Operation(
        "Create a link with which a recipient can stop and resubscribe topics for 24 hours.",
        json: .object(
            ["address": .address, "stream": .name],
            optional: ["ref": Shape.ref.orNull],
            isClosed: true
        ),
        answer: .object(["url": .text, "expires": .time]),
        .notFound,
        .unprocessable
    )

    static let managePage = Operation(
        "Get the page of a manage link. This request changes nothing.",
        as: "text/html"
    ).with { $0.pages = [(404, "text/html", "The link is not valid, or has expired.")] }

    static let manage = Operation(
        "Submit a form of a manage link's page.",
        as: "text/html",
        .badRequest,
        .tooManyRequests,
        .unavailable
    ).with {
        $0.body = [("application/x-www-form-urlencoded", .anyObject)]
        $0.pages = managePage.pages
    }

    static let domainRules = Operation(
        "Get whether a tenant has domain rules.",
        query: [.ofTenant, .includeDeleted],
        answer: .object(["domain_rules": .flag]),
        .notFound
    )

    static let enableDomainRules = Operation(
        "Enable domain rules for a tenant. They cannot be disabled.",
        json: .object(["tenant": .name, "domain_rules": .flag], isClosed: true),
        answer: .object(["domain_rules": .flag]),
        .notFound,
        .conflict
    )
}

extension Parameter {
    package static let ofTenant = Parameter("tenant", .name, "The tenant.", isRequired: true)
    package static let includeDeleted: Parameter = Parameter(
        "include",
        .words(["deleted"]),
        "Also answer for a deleted tenant, stream or topic."
    )
    static let include = Parameter(
        "include",
        .words(["exceptions", "addresses", "exceptions,addresses", "addresses,exceptions"]),
        "Add rows for exceptions, or stored addresses, which need the scope `addresses`."
    )
    static let subject: [Parameter] = [
        Parameter("address", .address, "The recipient. Pass either this or `domain`."),
        Parameter("domain", .text, "The domain of domain rules. Pass either this or `address`."),
    ]
}

extension Shape {
    /// A record that still stops some mail.
    static let stop = object(
        ["stream": text.orNull, "topic": text.orNull, "reason": text],
        optional: ["domain": text, "since": time, "until": time]
    ).named("RemainingSuppression")

    /// True or false for each topic that is to change.
    fileprivate static let topicChoices = anyObject.with([
        "additionalProperties": flag.json, "minProperties": .integer(1),
    ]).named("TopicChoices")

    fileprivate static let preferences = object([
        "version": SenderFields.version, "stream": text, "allowed": flag,
        "stopped_by": SenderFields.stoppingReasons,
        "topics": list(
            object([
                "name": text, "title": text, "description": text.orNull, "hidden": flag,
                "allowed": flag, "stopped_by": SenderFields.stoppingReasons,
            ]).named("TopicPreference")
        ),
    ]).named("Preferences")

    /// An object with these members, and with either `address` or `domain`.
    static func aboutAddressOrDomain(
        _ members: KeyValuePairs<String, Shape>,
        optional: KeyValuePairs<String, Shape>
    ) -> Shape {
        // Generators make one plain type of this, and several unusable ones of `allOf` or `anyOf`.
        let domain: Shape = text.orNull.with([
            "description": .string("A domain name. Pass either this or `address`.")
        ])
        let subject: KeyValuePairs<String, Shape> = ["address": address, "domain": domain]
        return object(members, optional: optional, alsoOptional: subject).with([
            "if": .object(["required": .array([.string("address")])]),
            "else": object(["domain": text]).json,
        ])
    }
}
