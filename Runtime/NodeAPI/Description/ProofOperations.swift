// What the routes of statements, seals, the trail and traffic take and answer.

import Servers
import Wire

extension Operation {
    static let proof = Operation(
        "Get the public key for signed statements, and the latest ledger checkpoint.",
        answer: .object(["key": .digest, "keys": .list(.digest), "statement": .text])
    )

    static let report = Operation(
        "Get everything that this node stores about an address, as a signed statement.",
        query: [Parameter("address", .address, "The recipient.", isRequired: true)],
        answer: .object(["statement": .text])
    )

    static let facts = Operation(
        "Get one page of this node's history as ledger entries, for `quell seal`.",
        query: [.after],
        answer: .object([
            "node": .text, "node_id": .id, "facts": .text, "next": Shape.text.orNull, "at": .time,
            "ledger": Shape.head.orNull, "nodes": .list(.text),
            "expired": .list(.object(["tenant": .id, "reason": .count, "before": .time])),
            "erased_tenants": .list(.id),
        ])
    )

    static let tellHead = Operation(
        "Announce the latest ledger checkpoint to all nodes.",
        json: .object([
            "number": .whole(1...Int(Int32.max)), "head": .pattern("^[0-9a-fA-F]{64}$"),
        ]),
        answer: .object(["ledger": .head])
    )

    static let trail = Operation(
        "Get one page of this node's audit log.",
        query: [.after],
        answer: .object(
            [
                "acts": .list(
                    .object(
                        [
                            "at": Shape.time.orNull, "setting": .text, "generation": .text,
                            "ended": .flag, "by": Shape.text.orNull, "what": Shape.text.orNull,
                            "tenant": Shape.text.orNull,
                        ],
                        optional: ["signed_again": .flag]
                    )
                ),
                "next": Shape.text.orNull,
            ],
            optional: ["incomplete": .flag]
        )
    )

    static let traffic = Operation(
        "Get this node's traffic per minute for the last day, and each tenant's latest import.",
        answer: .object([
            "minutes": .minutes, "at": .time,
            "imports": .list(
                .object(["tenant": .text, "rows": .count, "first": .time, "last": .time])
            ),
        ])
    )
}

extension Parameter {
    static let receipt = Parameter("receipt", .text, "Add a signed receipt to the response.")
    static let signed = Parameter("signed", .text, "Add a signed copy of the results.")
    fileprivate static let after = Parameter(
        "after",
        .pattern("^([0-9a-fA-F]{2}){0,64}$"),
        "The `next` value of the previous page."
    )
}

extension Shape {
    fileprivate static let minutes: Shape = object(
        [:],
        optional: [
            "clicks": list(count), "acknowledged": list(count), "refused": list(count),
            "allowed": list(count), "denied": list(count), "unknown": list(count),
            "seen": list(count), "late": list(count),
        ]
    )
    fileprivate static let head = object(["number": count, "head": digest, "sealed": time])
}
