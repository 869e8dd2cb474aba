// What the public listener takes and answers, route by route.

import Servers
import Suppression
package import Wire

extension PublicRoute: DescribedRoutes {
    package static let keyMeaning = """
        An API key, created with `quell key add NAME --tenant TENANT --scopes check,link`. \
        Each operation lists the scope that it requires.
        """

    package func operation(_ method: HTTPMethod) -> Operation {
        switch self {
        case .optOut: method == .post ? .optOut : method == .options ? .linkMethods : .optOutPage
        case .check: method == .post ? .checkMany : .check
        case .prepare: .prepare
        case .suppressions:
            Operation(
                "List the suppression records of an address.",
                query: Parameter.subject,
                answer: .object(
                    ["marks": .list(.mark), "recipient": .text],
                    optional: ["domain_marks": .list(.mark)]
                ),
                .conflict
            )
        case .history:
            Operation(
                "Get the suppressions and consents that this node has seen for an address.",
                query: Parameter.subject + [
                    Parameter("fresh", .flag, "Wait until a majority confirms the node's data.")
                ],
                answer: .object(
                    [
                        "history": .list(.happening), "node": .text,
                        "whole_since": Shape.time.orNull, "expired_before": Shape.time.orNull,
                    ],
                    optional: ["incomplete": .list(.incompleteRecord), "fresh": .flag]
                ),
                .conflict
            )
        case .manage: method == .post ? .manage : .managePage
        case .preferences: .preferences
        case .setPreferences: .setPreferences
        case .manageLink: Operation.manageLink.readOnly
        case .report: .report
        case .counts: .counts
        case .events: .events
        case .observe: .observe
        case .observations: .observations
        case .proof: .proof
        case .suppress:
            Operation(
                "Suppress an address, or a whole domain.",
                query: [.receipt],
                json: .aboutAddressOrDomain(
                    ["stream": SenderFields.suppressedStream],
                    optional: [
                        "topic": Shape.text.orNull, "reason": SenderFields.suppressionReason,
                        "until": SenderFields.until, "ref": Shape.ref.orNull,
                        "tag": Shape.tag.orNull, "occurred_at": SenderFields.occurredAt,
                    ]
                ),
                answer: .object(
                    ["id": .text, "durability": SenderFields.durability],
                    optional: [
                        "until": .time, "note": .text, "receipt": .text, "all_marketing": .flag,
                    ]
                ),
                .notFound,
                .conflict,
                .unprocessable
            ).with { $0.isRepeatable = true }
        case .consent:
            Operation(
                "Record a consent, which removes the suppressions that `observed` lists.",
                json: .aboutAddressOrDomain(
                    [
                        "stream": .nameOrAll, "reason": .reason,
                        "evidence": SenderFields.evidence,
                    ],
                    optional: ["topic": Shape.text.orNull, "observed": SenderFields.observed]
                ),
                answer: .object(
                    [
                        "covered": .count, "left": .list(.text),
                        "stopped_by": SenderFields.stoppingRecords,
                    ],
                    optional: ["already": .count]
                ),
                .notFound,
                .conflict,
                .unprocessable
            ).with { $0.isRepeatable = true }
        case .undo:
            Operation(
                "Count a domain's hard bounces, a tag's page opt-outs or a stream's blocks; "
                    + "`apply` removes them.",
                json: .either(
                    .object(
                        [
                            "reason": .words(["hard_bounce"]), "domain": .text, "from": .text,
                            "to": .text,
                        ],
                        optional: ["apply": .flag],
                        isClosed: true
                    ),
                    .object(
                        ["tag": .tagFilter, "from": .text, "to": .text],
                        optional: ["apply": .flag],
                        isClosed: true
                    ),
                    .object(
                        ["reason": .words(["manual"]), "stream": .text],
                        optional: ["topic": .text, "source": .text, "apply": .flag],
                        isClosed: true
                    )
                ),
                answer: .object(
                    [
                        "applied": .flag, "operation": Shape.id.orNull, "hard_bounces": .count,
                        "on_probation": .count, "kept": .count, "outside": .count,
                    ],
                    optional: [
                        "opt_outs": .count, "blocks": .count,
                        "sources": .list(
                            .object(["source": .text, "import": Shape.text.orNull, "count": .count])
                        ),
                    ]
                ),
                .notFound,
                .conflict,
                .unprocessable
            )
        case .links:
            Operation(
                "Create unsubscribe links and the mail headers that carry them.",
                json: .object(
                    [
                        "stream": .nameOrAll,
                        "addresses": .list(.address, 1, Limits.batchAddressesCount),
                    ],
                    optional: [
                        "topic": Shape.text.orNull, "refs": Shape.list(Shape.ref.orNull).orNull,
                        "tag": Shape.tag.orNull,
                    ]
                ),
                answer: .object(["links": .list(.link)]),
                .notFound,
                .unprocessable
            ).readOnly
        case .imports: .importList
        case .importOrder:
            Operation(
                "Get the first byte of each address's recipient hash, to sort a large import.",
                answer: .object(["buckets": .text])
            ).readOnly.with { $0.body = [("text/plain", .text)] }
        case .export:
            Operation(
                "Export all suppression records.",
                query: [
                    Parameter("allow_stale", .flag, "Export even if recent writes may be missing."),
                    Parameter("match", .words(["all"]), "Required if the tenant has domain rules."),
                    .include,
                ],
                as: "application/x-ndjson",
                .conflict
            ).withLines(.exportRow)
        case .recipients: .recipients
        case .fillAddresses: .fillAddresses
        case .changes: .changes
        case .allChanges: .allChanges
        case .announceForwarder: .announceForwarder
        case .importEchoes: Operation.importEchoes.readOnly
        case .forwardFunction:
            Operation(
                "Get the active version of a function of kind `forward`, for `quell forward`.",
                query: [
                    Parameter("name", .text, "The function.", isRequired: true),
                    Parameter("known", .text, "A digest whose artifact the caller already has."),
                ],
                answer: .object(["digest": .text], optional: ["artifact": .text]),
                .notFound
            )
        case .people:
            Operation(
                "Get the recipient hash of each address, or null for an invalid address.",
                json: .object(
                    ["addresses": .list(.text, 1, Limits.batchAddressesCount)],
                    optional: ["stream": Shape.text.orNull, "topic": Shape.text.orNull]
                ),
                answer: .object(
                    ["people": .list(Shape.text.orNull)],
                    optional: ["also": .list(.list(.text)), "class": .text]
                )
            ).readOnly
        case .functionMethods: .methods
        case .function:
            Operation("Call a deployed function.", as: "*/*", .notFound, .unprocessable)
                .with { $0.isFunctions = true }
        case .live: .live
        case .ready: .ready
        case .openAPI: .openAPI
        }
    }
}

extension Operation {
    /// `/livez` of both listeners.
    static let live = Operation("Test whether the process is running.", as: "text/plain")
    /// `/readyz` of both listeners.
    static let ready = Operation(
        "Test whether this node can return `allow`. If not, returns 503 with the cause.",
        query: [
            Parameter(
                "for",
                .text,
                "With `unsubscribe`, test whether the node can store opt-outs. With `voter`, also "
                    + "test whether it counts toward a majority. With `stop`, on the admin "
                    + "listener, test instead whether the majority can do without it, and "
                    + "whether a drained node has run its queued function calls."
            )
        ],
        as: "text/plain"
    ).with { $0.pages = [(503, "text/plain", "Not ready. The body gives the cause.")] }
    /// This very text.
    static let openAPI = Operation("Get this OpenAPI document.", answer: .anyObject)

    fileprivate static let methods = Operation("List the allowed methods.", answer: .anyObject)
        .with {
            $0.answer = []
            $0.success = 204
        }

    fileprivate static let linkMethods = methods.with {
        $0.pages = [(404, "text/html", "The link is not valid for this cluster.")]
    }

    fileprivate static let optOutPage = Operation(
        "Get the unsubscribe confirmation page. This request changes nothing.",
        query: [.preferences],
        as: "text/html"
    ).with { $0.pages = [(404, "text/html", "The link is not valid for this cluster.")] }

    fileprivate static let optOut = Operation(
        "Unsubscribe (RFC 8058), or submit a form of the page. Any other body also unsubscribes.",
        query: [.preferences, .receipt],
        as: "text/plain",
        .tooManyRequests,
        .unavailable
    ).with {
        $0.body = [("application/x-www-form-urlencoded", .optOutForm), ("*/*", Shape([:]))]
        $0.needsBody = false
        $0.answer.append(("text/html", .text))
        $0.pages = [
            (404, "text/html", "The link is not valid for this cluster."),
            (409, "text/html", "The answer in a page's own form was not stored."),
        ]
    }

    fileprivate static let check = Operation(
        "Check whether mail may be sent to an address. Send only if the decision is `allow`.",
        query: [
            Parameter("stream", .nameOrAll, "The stream, or `*` for any.", isRequired: true),
            Parameter("topic", .text, "The topic. If omitted, any topic of the stream."),
            Parameter("address", .text, "The recipient. Can be repeated.", isRequired: true),
            Parameter("message", .text, "A message ID, so that a frequency cap counts it once."),
            Parameter("tag", .tag, "The campaign under which allows are counted."),
            Parameter("uncounted_tag", .text, "A campaign tag that only the rules see."),
            Parameter("preview", .flag, "Spend no frequency cap, and count no allows."),
            Parameter("refuse_caps", .flag, "Return 400 where a frequency cap would count."),
            .signed,
        ],
        answer: .checked,
        .notFound,
        .unprocessable
    )

    fileprivate static let checkMany = Operation(
        "Check a batch of addresses. The results are in request order.",
        query: [.signed],
        json: .object(
            ["stream": .nameOrAll, "addresses": .list(.text, 1, Limits.batchAddressesCount)],
            optional: [
                "topic": SenderFields.topic, "message": SenderFields.message,
                "tag": Shape.tag.orNull, "attributes": SenderFields.attributes,
                "preview": SenderFields.preview,
                "refuse_caps": Shape.flag.orNull, "uncounted_tag": .any,
            ]
        ),
        answer: .checked,
        .notFound,
        .unprocessable
    ).with { $0.answer.append(("application/octet-stream", .text)) }

    fileprivate static let prepare = Operation(
        "Check a batch of addresses, and create a link and mail headers for each allowed one.",
        query: [.signed],
        json: .object(
            ["stream": .nameOrAll, "addresses": .list(.text, 1, Limits.batchAddressesCount)],
            optional: [
                "topic": SenderFields.topic, "refs": SenderFields.refs,
                "message": SenderFields.message, "tag": Shape.text.orNull,
                "attributes": SenderFields.attributes, "refuse_caps": Shape.flag.orNull,
                "uncounted_tag": .any, "tag_links": Shape.flag.orNull,
            ]
        ),
        answer: .object(
            [
                "results": .list(.prepared), "class": SenderFields.streamClass,
                "staleness_ms": SenderFields.staleness, "node": .text,
            ],
            optional: ["statement": .text]
        ),
        .notFound,
        .unprocessable
    )

    fileprivate static let changes = Operation(
        "Read the change feed. Without a cursor, it starts with all current records.",
        query: [
            Parameter(
                "after",
                .text,
                "The last `cursor` that you received. Without it, the feed starts with all "
                    + "current records, and with `$` it has only future changes. The header "
                    + "`Last-Event-ID` overrides it."
            ),
            Parameter("stream", .text, "Limit the feed to this stream. The default is all."),
            Parameter("refs", .words(["recipient"]), "No effect: `ref` is always filled in."),
            Parameter(
                "wait",
                .text,
                "How long to wait for new changes, such as `30s`. The maximum is 300 "
                    + "seconds."
            ),
            .include,
        ],
        as: "application/x-ndjson",
        .notFound,
        .conflict
    ).withLines(.feedEntry).with { $0.answer.append(("text/event-stream", .text)) }

    fileprivate static let allChanges = Operation(
        "Read the change feed of all tenants. Each entry also has `tenant`.",
        query: [
            Parameter(
                "after",
                .text,
                "The last `cursor` that you received. Without it, the feed starts with all "
                    + "current records, and with `$` it has only future changes. The header "
                    + "`Last-Event-ID` overrides it."
            ),
            Parameter("refs", .words(["recipient"]), "No effect: `ref` is always filled in."),
            Parameter(
                "wait",
                .text,
                "How long to wait for new changes, such as `30s`. The maximum is 300 "
                    + "seconds."
            ),
            Parameter("include", .words(["exceptions"]), "Also list exceptions."),
        ],
        as: "application/x-ndjson"
    ).withLines(.feedEntry).with { $0.answer.append(("text/event-stream", .text)) }

    fileprivate static let importList = Operation(
        "Suppress the addresses in a list. The node detects the format from the content.",
        query: [
            Parameter("stream", .nameOrAll, "The stream. Optional if the rows name their own."),
            Parameter("topic", .text, "The topic. The default is the whole stream."),
            Parameter(
                "reason",
                .reason,
                "The reason for rows that have none. The default is `import`, or `manual` "
                    + "for a transactional stream. A whole essential stream needs a reason."
            ),
            Parameter(
                "column",
                .text,
                "The address column, by name or by number from 1. The node detects it by "
                    + "default."
            ),
            Parameter("ref", .text, "The column that holds your external IDs."),
            Parameter("all", .flag, "Suppress every row, whatever its columns say."),
            Parameter(
                "where",
                .text,
                "A value that means opt-out, as `COLUMN=VALUE`. Repeat it for several "
                    + "values."
            ),
            Parameter(
                "only",
                .text,
                "This works like `where`, but no other value counts as an opt-out."
            ),
            Parameter(
                "ignore_column",
                .text,
                "A column that says nothing about opt-outs. Repeat it for several columns."
            ),
            Parameter("contacts", .flag, "The list has subscribers, so every row needs a state."),
            Parameter(
                "skip_never_subscribed",
                .flag,
                "`true` skips contacts who have never subscribed, and `false` suppresses "
                    + "them. Without the parameter, their rows are doubtful."
            ),
            Parameter(
                "strict",
                .flag,
                "`false` guesses what a doubtful column means, and accepts an incomplete list."
            ),
            Parameter("charset", .text, "The encoding of a list that is not UTF-8 or UTF-16."),
            Parameter("stream_column", .text, "The column of each row's stream, or `none`."),
            Parameter("topic_column", .text, "The column of each row's topic, or `none`."),
            Parameter("allow_erasure", .flag, "Let a row's reason erase the recipient's data."),
            Parameter(
                "verbatim",
                .flag,
                "Suppress no second spelling, such as `carl@` for `-carl@`."
            ),
            Parameter(
                "inferred",
                .flag,
                "`true` says that `stream` is a guess, so opt-outs and blocks stop no "
                    + "transactional mail."
            ),
            Parameter(
                "skip_resubscribed",
                .flag,
                "By default, the node skips a row whose opt-out is known to be earlier than "
                    + "the recipient's consent to the same mail. `true` trusts any date, and "
                    + "`false` stores every row."
            ),
            Parameter("opt_out_dates", .flag, "Every date in the list is that of the opt-out."),
            Parameter("domain_rules", .flag, "Import rows such as `*@example.com` as rules."),
            Parameter(
                "copy_to_stream",
                .words(["true", "false"]),
                "Store the rows of an address export in the marketing `stream` as well."
            ),
            Parameter("identify", .text, "Add `cluster`, `tenant` and `pepper` to the response."),
            Parameter(
                "id",
                .text,
                "The `id` of an earlier response. This request then counts as part of that "
                    + "import. To get an ID in advance, import a list that has only a header, "
                    + "with `identify`."
            ),
            Parameter(
                "undo",
                .text,
                "The ID of an import to undo; the node then ignores the body. With the "
                    + "import's start time instead, send the same list again. It needs the scope "
                    + "`consent` too."
            ),
        ],
        answer: .imported,
        .notFound,
        .conflict
    ).with {
        $0.body = [
            "text/csv", "text/plain", "application/json", "application/x-ndjson",
            "application/octet-stream",
        ].map { ($0, .text) }
        $0.partialAnswer = (422, "A valid row was rejected or lacks a reason. The rest is stored.")
    }
}

extension Parameter {
    fileprivate static let preferences = Parameter(
        "preferences",
        .text,
        "With any value, selects the preference center."
    )
}

extension Shape {
    /// What a sender calls somebody.
    static let ref = pattern("^[^@\\x00-\\x1f\\x7f]{1,64}$")
    static let filledText = Shape(["type": .string("string"), "minLength": .integer(1)])
    fileprivate static let optOutForm = object(
        [:],
        optional: [
            "List-Unsubscribe": .words(["One-Click"]), "confirm": .text, "scope": .text,
            "undo": .text, "choice": .text, "topic": .text, "quell-form": .text,
        ]
    ).named("UnsubscribeForm")
    fileprivate static let mark = object(
        [
            "stream": text.orNull, "topic": text.orNull, "reason": text, "suppressed": flag,
            "since": time.orNull, "ids": list(text), "source": text.orNull,
        ],
        optional: [
            "until": time, "ref": text, "domain": text, "overrides_stream": text.orNull,
            "overrides_reason": text, "active": flag,
            "consents": list(object(["at": time.orNull, "evidence": anyObject.orNull])),
        ]
    ).named("SuppressionRecord")
    static let happening: Shape = object(
        [
            "at": time.orNull, "event": words(["suppressed", "lifted"]), "stream": text.orNull,
            "topic": text.orNull, "reason": text, "id": text,
        ],
        optional: [
            "source": text, "key": text, "stands": flag, "until": time, "lifted": time,
            "consent": flag,
            "lifted_unseen": flag, "evidence": anyObject.orNull, "admin": text, "import": id,
            "feedback": text, "written": time, "tag": text, "tags": list(text), "provider": text,
            "bounce_status": text, "bounce_meaning": text,
            "domain": text, "overrides_stream": text.orNull, "overrides_reason": text,
            "exceptions": list(
                object(["stream": text.orNull, "topic": text.orNull, "at": time.orNull])
            ),
        ]
    ).named("HistoryEntry")
    static let incompleteRecord: Shape = object([
        "stream": text.orNull, "topic": text.orNull, "reason": text, "id": text.orNull,
    ]).named("HistoryResponseIncompleteItem")
    fileprivate static let link = object(
        ["token": text, "url": text, "headers": SenderFields.headers],
        optional: ["return_path": text]
    ).named("UnsubscribeLink")
    private static let result = object(
        [
            "address": text, "decision": SenderFields.decision, "reason": SenderFields.denialReason,
            "since": time.orNull,
        ],
        optional: [
            "not_before": SenderFields.notBefore, "rule": text,
            "rule_reason": SenderFields.ruleReason,
        ]
    ).named("CheckResult")
    fileprivate static let prepared = object(
        [
            "address": text, "decision": SenderFields.decision, "reason": SenderFields.denialReason,
            "since": time.orNull, "recipient": text.orNull,
        ],
        optional: [
            "not_before": SenderFields.notBefore, "also": SenderFields.also,
            "url": SenderFields.url, "headers": SenderFields.headers,
            "return_path": SenderFields.returnPath, "rule": text,
            "rule_reason": SenderFields.ruleReason,
        ]
    ).named("PrepareResult")
    fileprivate static let checked = object(
        ["results": list(result), "staleness_ms": SenderFields.staleness, "node": text],
        optional: ["statement": text]
    )
    private static let tally = object(["count": count, "line": count]).named("RowCount")
    fileprivate static let imported = object(
        [
            "accepted": count, "already": count, "invalid": count,
            "rejected": list(object(["line": count, "why": text]).named("RejectedRow")),
        ],
        optional: [
            "valid_rejected": count, "doubtful": tally,
            "skipped": tally, "dates_left_out": tally, "reasons_left_out": tally,
            "refs_left_out": tally, "copy_to_stream": flag, "essential": flag,
            "streams": list(text),
            "domain_rules": count, "before_consent": tally, "resubscribed": tally,
            "unknown_scopes": tally, "imported_after_consent": tally, "without_reason": tally,
            "tenant_streams": list(object(["name": text, "essential": flag])),
            "expiring": tally, "stops_transactional": tally, "exceptions": tally,
            "objections_accepted": count, "objections_already": count, "objections_skipped": count,
            "warnings": list(text),
            "decisions": list(
                object([
                    "action": words(["suppress", "skip"]), "column": text.orNull,
                    "value": text.orNull, "count": count,
                ])
            ),
            "cluster": id, "tenant": id, "pepper": id, "id": id,
        ]
    ).named("ImportResponse")
}
