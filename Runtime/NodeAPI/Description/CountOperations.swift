// The OpenAPI description of counts and events.

import Cluster
import Servers
import Suppression
import Wire

extension Operation {
    static let counts: Operation = Operation(
        "Count the cluster's new suppressions and tagged allows.",
        query: [
            Parameter("from", .day, "The first day, in UTC. The default covers 30 days."),
            Parameter("to", .day, "The last day. The default is today."),
            Parameter("by", .text, "Some of day, stream, topic, reason, source, tag, provider."),
        ] + Parameter.countFilters,
        answer: .object(
            [
                "from": .text, "to": .text, "node": .text,
                "counts": .list(
                    .object(
                        ["suppressed": .count, "allowed": .count],
                        optional: [
                            "day": .text, "stream": Shape.text.orNull, "topic": Shape.text.orNull,
                            "reason": Shape.text.orNull, "source": Shape.text.orNull,
                            "tag": Shape.text.orNull, "tags": .list(.text), "provider": .text,
                        ]
                    )
                ),
            ]
        ),
        .notFound,
        .unprocessable
    )

    static let tenantCounts: Operation = Operation(
        "Count the new suppressions and tagged allows of each tenant, most complaints first.",
        query: [
            Parameter("from", .day, "The first day, in UTC. The default covers 30 days."),
            Parameter("to", .day, "The last day. The default is today."),
        ],
        answer: .object([
            "from": .text, "to": .text, "node": .text,
            "counts": .list(
                .object([
                    "tenant": .text, "deleted": .flag, "allowed": .count, "suppressed": .count,
                    "unsubscribe": .count, "complaint": .count, "hard_bounce": .count,
                    "soft_bounce": .count, "tagged_complaints": .count, "allowed_at_gmail": .count,
                    "complaint_percent": Shape.number.orNull,
                ])
            ),
        ])
    )

    static let observe: Operation = Operation(
        "Count what enforcement would do with a message, without spending a frequency cap.",
        json: .object(
            ["addresses": .list(.text, 1, Limits.observedCount)],
            optional: [
                "stream": .text, "topic": Shape.text.orNull, "rule": Shape.text.orNull,
                "outcome": Shape.words(["skip", "error"]).orNull,
                "attributes": SenderFields.attributes, "tag": Shape.text.orNull,
            ]
        ),
        answer: .object(["outcomes": .list(.text)]),
        .unprocessable
    )

    static let observations: Operation = Operation(
        "Count the cluster's observed recipients by rule, stream, topic and outcome.",
        query: [
            Parameter("from", .day, "The first day, in UTC. The default covers 30 days."),
            Parameter("to", .day, "The last day. The default is today."),
            Parameter("by", .text, "Some of day, rule, stream, topic, outcome."),
        ],
        answer: .object([
            "from": .text, "to": .text, "node": .text,
            "counts": .list(
                .object(
                    ["recipients": .count],
                    optional: [
                        "day": .text, "rule": .text, "stream": Shape.text.orNull,
                        "topic": Shape.text.orNull, "outcome": .text,
                    ]
                )
            ),
        ]),
        .unprocessable
    )

    static let events: Operation = Operation(
        "List the suppressions that this node has stored, oldest first.",
        query: [
            Parameter("from", .text, "The first time or day."),
            Parameter("to", .text, "The last time or day."),
            Parameter("after", .text, "The `next` value of the previous page."),
        ] + Parameter.countFilters,
        answer: .object(
            [
                "next": Shape.text.orNull, "whole_since": Shape.time.orNull, "node": .text,
                "events": .list(
                    .object(
                        [
                            "id": .text, "at": .time, "person": .text, "stream": Shape.text.orNull,
                            "topic": Shape.text.orNull, "reason": .text, "source": .text,
                            "tag": Shape.text.orNull, "counted": .flag,
                        ],
                        optional: ["tags": .list(.text)]
                    )
                ),
            ]
        ),
        .notFound,
        .unprocessable
    )
}

extension Parameter {
    fileprivate static let countFilters: [Parameter] = [
        ("stream", Shape.nameOrAll), ("topic", .nameOrAll), ("reason", .reason),
        ("source", .words(["one-click", "page", "api", "function", "mail"])), ("tag", .tagFilter),
        ("provider", .words(MailProvider.allCases.map(\.name))),
    ].map { Parameter($0, $1, "Only rows that apply to this \($0).") }
}

extension Shape {
    /// A campaign tag, or an empty text for none; the node's limit is 64 bytes, not characters.
    static let tag: Shape = pattern("^(?!other$)[^@\\x00-\\x1f\\x7f-\\x9f]{0,64}$")
    /// A tag that selects rows, which may also be `other`.
    static let tagFilter: Shape = pattern("^[^@\\x00-\\x1f\\x7f-\\x9f]{1,64}$")
    fileprivate static let day: Shape = Shape([
        "type": .string("string"), "format": .string("date"),
    ])
}
