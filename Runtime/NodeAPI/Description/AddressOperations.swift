// The OpenAPI descriptions of the routes that read and backfill stored addresses.

import Wire

extension Operation {
    static let recipients: Operation = Operation(
        "List suppressed recipients with their stored addresses. Needs the scope `addresses`.",
        query: [
            Parameter("after", .pattern("^([0-9a-fA-F]{32})?$"), "The previous page's `next`."),
            Parameter("limit", .whole(1...Limits.recipientsPageCount), "The default is 100."),
            Parameter("stream", .nameOrAll, "Only records for this stream or for all mail."),
            Parameter("reason", .reason, "Only records with this reason."),
        ],
        answer: .object([
            "recipients": .list(.listedRecipient), "next": Shape.text.orNull,
            "freshness": .words(["current", "restored"]),
        ]),
        .notFound,
        .conflict
    )

    static let fillAddresses: Operation = Operation(
        "Store the addresses of recipients who already have records. Suppresses no mail.",
        json: .object(["addresses": .list(.text, 1, Limits.batchAddressesCount)]),
        answer: .object(["stored": .count, "skipped": .count, "invalid": .count]),
        .conflict
    )
}

extension Shape {
    fileprivate static let listedRecipient: Shape = object([
        "recipient": text, "address": text.orNull, "records": list(listedRecord),
    ]).named("ListedRecipient")
    private static let listedRecord: Shape = object(
        [
            "stream": text.orNull, "topic": text.orNull, "reason": text, "suppressed": flag,
            "since": time.orNull, "source": text.orNull,
        ],
        optional: [
            "until": time, "stopped_since": time, "ref": text, "domain": text,
            "overrides_stream": text.orNull, "overrides_reason": text, "active": flag,
        ]
    ).named("ListedRecord")
}
