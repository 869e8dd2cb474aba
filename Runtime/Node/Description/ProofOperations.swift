// What the routes of statements, seals, the trail, traffic and a tenant's pages take and answer.

import Servers
import Wire

extension Operation {
    static let proof = Operation(
        "The public key that checks statements, and a statement of the newest seal.",
        answer: .object(["key": .digest, "statement": .text])
    )

    static let report = Operation(
        "All that this node keeps of an address, as a signed statement.",
        query: [Parameter("address", .address, "Whom it is about.", isRequired: true)],
        answer: .object(["statement": .text])
    )

    static let facts = Operation(
        "A page of this node's history as facts, for `quell seal`.",
        query: [.after],
        answer: .object([
            "node": .text, "node_id": .id, "facts": .text, "next": Shape.text.orNull, "at": .time,
            "ledger": Shape.head.orNull, "nodes": .list(.text),
            "expired": .list(.object(["tenant": .id, "reason": .count, "before": .time])),
        ])
    )

    static let tellHead = Operation(
        "Tell every node the newest seal of the history.",
        json: .object([
            "number": .whole(1...Int(Int32.max)), "head": .pattern("^[0-9a-fA-F]{64}$"),
        ]),
        answer: .object(["ledger": .head])
    )

    static let trail = Operation(
        "A page of what admins did, as far as this node saw it.",
        query: [.after],
        answer: .object([
            "acts": .list(
                .object([
                    "at": Shape.time.orNull, "setting": .text, "generation": .text, "ended": .flag,
                    "by": Shape.text.orNull, "what": Shape.text.orNull,
                ])
            ),
            "next": Shape.text.orNull,
        ])
    )

    static let traffic = Operation(
        "This node's last day minute by minute, and the last list of each tenant.",
        answer: .object([
            "minutes": .anyObject, "at": .time,
            "imports": .list(
                .object(["tenant": .text, "rows": .count, "first": .time, "last": .time])
            ),
        ])
    )

    static let retention = Operation(
        "For how many days a tenant keeps what has ended, by reason.",
        query: [Parameter("tenant", .name, "The tenant.", isRequired: true)],
        answer: .object(["days": .anyObject]),
        .notFound
    )

    static let setRetention = Operation(
        "Set the days of some reasons, or null for no end; what is older is deleted.",
        json: .object(["tenant": .name, "days": .anyObject]),
        answer: .object(["days": .anyObject]),
        .notFound,
        .unprocessable
    )

    static let look = Operation(
        "How the pages of a tenant look.",
        query: [Parameter("tenant", .name, "The tenant.", isRequired: true)],
        answer: .object(["pages": .anyObject]),
        .notFound
    )

    static let setLook = Operation(
        "Set name, logo, colour, contact and words of a tenant's pages, all at once.",
        json: .object(["tenant": .name, "pages": .anyObject]),
        answer: .object(["pages": .anyObject]),
        .notFound,
        .unprocessable
    )
}

extension Parameter {
    static let receipt = Parameter("receipt", .text, "The answer has a signed receipt.")
    static let signed = Parameter("signed", .text, "The answer has itself once more, signed.")
    fileprivate static let after = Parameter(
        "after",
        .pattern("^([0-9a-fA-F]{2}){0,64}$"),
        "The `next` of the page before."
    )
}

extension Shape {
    fileprivate static let head = object(["number": count, "head": digest, "sealed": time])
}
