// What the routes of API key limits, receipt keys and `quell doctor` take and answer.

import Servers
import Wire

extension Operation {
    static let setKeyLimits = Operation(
        "Set an API key's expiry or rate limit. Null clears one, and an omitted one is kept.",
        json: .object(
            ["tenant": .text, "name": .name],
            optional: ["expires": Shape.time.orNull, "rate_limit": Shape.rateLimit.orNull],
            isClosed: true
        ),
        answer: .object([
            "tenant": .text, "name": .text, "expires": Shape.time.orNull,
            "rate_limit": Shape.text.orNull,
        ]),
        .notFound,
        .conflict
    )

    static let receiptKeys = Operation(
        "List the keys that sign receipts and other statements, oldest first.",
        answer: .object([
            "receipt_keys": .list(
                .object([
                    "id": .id, "public_key": .digest, "created": Shape.time.orNull,
                    "state": .words(["signing", "verifying", "retired"]),
                ])
            )
        ])
    )

    static let addReceiptKey = Operation(
        "Create a key that signs all statements from now on.",
        answer: .object(["id": .id, "public_key": .digest]),
        .conflict
    )

    static let endReceiptKey = Operation(
        "Permanently remove a replaced receipt key from the keys that `GET /v1/proof` lists.",
        query: [Parameter("id", .id, "The key.", isRequired: true)],
        answer: .object(["id": .id]),
        .notFound,
        .conflict
    )

    static let checkup = Operation(
        "Get what `quell doctor` examines of this node, its connected peers and the tenants.",
        answer: .object([
            "nodes": .list(
                .object([
                    "name": .text, "public_url": .text, "admin_exposed": .flag,
                    "backups_on_data_disk": .flag, "keyless_metrics": .flag,
                ])
            ),
            "tenants": .list(.object(["name": .text, "public_url": .text])),
            "assumed_forwarders": .list(.text), "console_keys": .count,
            "leaked_link_secrets": .list(.id),
            "stoppable_streams": .list(.object(["tenant": .text, "name": .text, "class": .text])),
            "essential_with_topics": .list(
                .object(["tenant": .text, "name": .text, "class": .text])
            ),
            "expiring_keys": .list(.object(["tenant": .text, "name": .text, "expires": .time])),
            "unmet_preconditions": .list(.unmet),
            "lifetime_limits": .list(
                .object(
                    ["name": .text, "used": .count, "limit": .count, "next": .text],
                    optional: ["tenant": .text]
                )
            ),
        ])
    )

    static let planFunction = Operation(
        "Get what a version would replace, and what the cluster lacks for it.",
        json: .object(
            [:],
            optional: [
                "manifest": .text, "name": .text, "digest": .shortDigest,
                "compare": Shape.flag.orNull,
            ]
        ),
        answer: .object(
            [
                "name": .text,
                "replaces": .list(
                    .object([
                        "digest": .text, "version": .text, "message": .text, "active": .flag,
                        "same_manifest": .flag, "has_cap": .flag,
                    ])
                ),
                "unmet": .list(.unmet), "refusal": Shape.text.orNull,
            ],
            optional: ["inspection": .inspection]
        ),
        .notFound,
        .conflict
    )
}

extension Shape {
    fileprivate static let unmet = object([
        "kind": words(["warning", "note"]), "cause": text, "problem": text, "next": text,
    ])
    fileprivate static let inspection: Shape = object([
        "kind": words(["http", "check", "unsubscribe", "preferences"]),
        "baseline": words(["version", "built_in", "none"]), "active": text.orNull,
        "generation": count, "pair": text, "can_suppress": flag, "tables_only": flag,
        "has_acted": flag, "shown": list(text),
        "findings": list(
            object([
                "kind": text, "direction": words(["less", "more", "fails", "other"]),
                "fixture": text.orNull, "detail": text,
            ])
        ),
        "skipped": list(object(["fixture": text, "detail": text])),
    ])
    static let rateLimit = pattern("^0*([1-9][0-9]{0,6}|10000000)/[smh]$")
}
