// What the public listener takes and answers, route by route; Docs/reference/http.md in short.

import Servers
import Suppression
import Wire

extension PublicRoute: DescribedRoutes {
    static let keyMeaning = """
        An API key: `quell key add NAME --scopes check,link`. An operation names the scope that \
        its key must have.
        """

    func operation(_ method: HTTPMethod) -> Operation {
        switch self {
        case .optOut: method == .post ? .optOut : method == .options ? .linkMethods : .optOutPage
        case .check: method == .post ? .checkMany : .check
        case .suppressions:
            Operation(
                "What stands against an address.",
                query: [Parameter("address", .address, "Whom it is about.", isRequired: true)],
                answer: .object(["marks": .list(.mark)])
            )
        case .history:
            Operation(
                "All that happened to an address, as far as this node saw it.",
                query: [Parameter("address", .address, "Whom it is about.", isRequired: true)],
                answer: .object([
                    "history": .list(.happening), "node": .text, "whole_since": Shape.time.orNull,
                    "expired_before": Shape.time.orNull,
                ])
            )
        case .report: .report
        case .proof: .proof
        case .suppress:
            Operation(
                "Stop mail.",
                query: [.receipt],
                json: .object(
                    ["address": .address, "stream": .nameOrAll],
                    optional: [
                        "topic": Shape.text.orNull, "reason": .reason.orNull,
                        "until": Shape.text.orNull, "ref": Shape.ref.orNull,
                    ]
                ),
                answer: .object(
                    ["id": .text, "durability": .words(["quorum", "local"])],
                    optional: ["until": .time, "note": .text, "receipt": .text]
                ),
                .notFound,
                .conflict,
                .unprocessable
            ).with { $0.isRepeatable = true }
        case .consent:
            Operation(
                "Lift marks by naming their ids; without `observed` the answer 409 has them.",
                json: .object(
                    [
                        "address": .address, "stream": .nameOrAll, "reason": .reason,
                        "evidence": .object(["method": .filledText]),
                    ],
                    optional: ["topic": Shape.text.orNull, "observed": .observed.orNull]
                ),
                answer: .object(["covered": .count, "left": .list(.text)]),
                .notFound,
                .conflict,
                .unprocessable
            ).with { $0.isRepeatable = true }
        case .undo:
            Operation(
                "Count the hard bounces of a domain in a window, or with `apply` take them back.",
                json: .object(
                    [
                        "reason": .words(["hard_bounce"]), "domain": .text, "from": .text,
                        "to": .text,
                    ],
                    optional: ["apply": .flag],
                    isClosed: true
                ),
                answer: .object([
                    "applied": .flag, "operation": Shape.id.orNull, "hard_bounces": .count,
                    "on_probation": .count, "kept": .count, "outside": .count,
                ]),
                .unprocessable
            )
        case .links:
            Operation(
                "Unsubscribe links, and the headers for a message.",
                json: .object(
                    [
                        "stream": .nameOrAll,
                        "addresses": .list(.address, 1, Limits.batchAddressesCount),
                    ],
                    optional: [
                        "topic": Shape.text.orNull, "refs": Shape.list(Shape.ref.orNull).orNull,
                    ]
                ),
                answer: .object(["links": .list(.link)]),
                .notFound,
                .conflict
            )
        case .imports: .importList
        case .importOrder:
            Operation(
                "The first byte of each line's digest, to send a long list in that order.",
                answer: .object(["buckets": .text])
            ).with { $0.body = [("text/plain", .text)] }
        case .export: Operation("Every mark of the tenant.", as: "application/x-ndjson")
        case .changes: .changes
        case .people:
            Operation(
                "How changes and exports name these people; null for what is no address.",
                json: .object(["addresses": .list(.text, 1, Limits.batchAddressesCount)]),
                answer: .object(["people": .list(Shape.text.orNull)])
            )
        case .functionMethods: .methods
        case .function:
            Operation("What a deployed function answers.", as: "*/*", .notFound, .unprocessable)
                .with { $0.isFunctions = true }
        case .live: .live
        case .ready: .ready
        case .openAPI: .openAPI
        }
    }
}

extension Operation {
    /// `/livez` of both listeners.
    static let live = Operation("Whether the process answers.", as: "text/plain")
    /// `/readyz` of both listeners.
    static let ready = Operation(
        "Whether this node may answer `allow`; 503 with the cause.",
        query: [
            Parameter("for", .text, "`unsubscribe`: whether an opt-out gets on to the disk here.")
        ],
        as: "text/plain"
    ).with { $0.pages = [(503, "text/plain", "Not ready, and why.")] }
    /// This very text.
    static let openAPI = Operation("This description.", answer: .anyObject)

    fileprivate static let methods = Operation("Which methods there are.", answer: .anyObject)
        .with {
            $0.answer = []
            $0.success = 204
        }

    fileprivate static let linkMethods = methods.with {
        $0.pages = [(404, "text/html", "No link of this cluster.")]
    }

    fileprivate static let optOutPage = Operation(
        "The page that asks for confirmation; it changes nothing.",
        query: [.preferences],
        as: "text/html"
    ).with { $0.pages = [(404, "text/html", "No link of this cluster.")] }

    fileprivate static let optOut = Operation(
        "Opt out (RFC 8058), or a button of the page. What is no form of the page is an opt-out.",
        query: [.preferences, .receipt],
        as: "text/plain",
        .tooManyRequests,
        .unavailable
    ).with {
        $0.body = [("application/x-www-form-urlencoded", .optOutForm), ("*/*", Shape([:]))]
        $0.needsBody = false
        $0.answer.append(("text/html", .text))
        $0.pages = [(404, "text/html", "No link of this cluster.")]
    }

    fileprivate static let check = Operation(
        "May this be sent? Only `allow` means yes.",
        query: [
            Parameter("stream", .nameOrAll, "Which mail; `*`: any.", isRequired: true),
            Parameter("topic", .text, "Which of the stream; left out: any."),
            Parameter("address", .text, "Whom to; may be repeated.", isRequired: true),
            Parameter("message", .text, "Your name for it, where a function counts messages."),
            .signed,
        ],
        answer: .checked,
        .notFound
    )

    fileprivate static let checkMany = Operation(
        "May these be sent? The results come in the order asked.",
        query: [.signed],
        json: .object(
            ["stream": .nameOrAll, "addresses": .list(.text, 1, Limits.batchAddressesCount)],
            optional: ["topic": Shape.text.orNull, "message": .any]
        ),
        answer: .checked,
        .notFound
    )

    fileprivate static let changes = Operation(
        "What changes, as it does; first what stands now.",
        query: [
            Parameter("after", .text, "The last `cursor` that arrived; left out: from the start."),
            Parameter("stream", .text, "Left out: all of them."),
            Parameter("wait", .text, "How long to stay for more, such as `30s`."),
        ],
        as: "application/x-ndjson",
        .notFound
    ).with { $0.answer.append(("text/event-stream", .text)) }

    fileprivate static let importList = Operation(
        "Suppress everybody in a list; its form is found by its bytes.",
        query: [
            Parameter("stream", .nameOrAll, "Not needed for rows that name their own."),
            Parameter("topic", .text, "Left out: all of the stream."),
            Parameter("reason", .reason, "For rows that name none."),
            Parameter("column", .text, "Where the addresses stand; left out: found."),
            Parameter("ref", .text, "Where your own name for each person stands."),
            Parameter("identify", .text, "Adds where the rows went to the answer."),
            Parameter("undo", .text, "Takes the list back: marks from this time on are lifted."),
        ],
        answer: .imported,
        .notFound,
        .conflict
    ).with {
        $0.body = [
            "text/csv", "text/plain", "application/json", "application/x-ndjson",
            "application/octet-stream",
        ].map { ($0, .text) }
    }
}

extension Parameter {
    fileprivate static let preferences = Parameter(
        "preferences",
        .text,
        "Whatever its value: the page has more choices."
    )
}

extension Shape {
    /// What a sender calls somebody.
    fileprivate static let ref = pattern("^[^@\\x00-\\x1f\\x7f]{1,64}$")
    fileprivate static let filledText = Shape(["type": .string("string"), "minLength": .integer(1)])
    fileprivate static let observed = list(text, 1, Suppression.Limits.consentDotsCount)
    fileprivate static let optOutForm = object(
        [:],
        optional: [
            "List-Unsubscribe": .words(["One-Click"]), "confirm": .text, "scope": .text,
            "undo": .text, "choice": .text, "topic": .text,
        ]
    )
    fileprivate static let mark = object(
        [
            "stream": text.orNull, "topic": text.orNull, "reason": text, "suppressed": flag,
            "since": time.orNull, "ids": list(text), "source": text.orNull,
        ],
        optional: [
            "until": time, "ref": text,
            "consents": list(object(["at": time.orNull, "evidence": anyObject.orNull])),
        ]
    )
    fileprivate static let happening = object(
        [
            "at": time.orNull, "event": words(["suppressed", "lifted"]), "stream": text.orNull,
            "topic": text.orNull, "reason": text, "id": text,
        ],
        optional: [
            "source": text, "key": text, "stands": flag, "until": time, "lifted": time,
            "lifted_unseen": flag, "evidence": anyObject.orNull,
        ]
    )
    fileprivate static let link = object(
        [
            "token": text, "url": text,
            "headers": object(
                ["List-Unsubscribe": text, "List-Unsubscribe-Post": text],
                optional: ["List-Id": text, "CFBL-Address": text, "CFBL-Feedback-ID": text]
            ),
        ],
        optional: ["return_path": text]
    )
    private static let result = object(
        [
            "address": text, "decision": words(["allow", "deny", "unknown"]),
            "reason": text.orNull, "since": time.orNull,
        ],
        optional: ["not_before": time]
    )
    fileprivate static let checked = object(
        ["results": list(result), "staleness_ms": count.orNull, "node": text],
        optional: ["statement": text]
    )
    private static let tally = object(["count": count, "line": count])
    fileprivate static let imported = object(
        [
            "accepted": count, "already": count, "invalid": count,
            "rejected": list(object(["line": count, "why": text])),
        ],
        optional: [
            "skipped": tally, "dates_left_out": tally, "reasons_left_out": tally,
            "refs_left_out": tally,
            "cluster": id, "tenant": id, "pepper": id,
        ]
    )
}
