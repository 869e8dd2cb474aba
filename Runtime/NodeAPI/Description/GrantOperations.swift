// Describes /v1/functions/grants for the OpenAPI document.

import Servers
import Wire

extension Operation {
    static let grants: Operation = Operation(
        "List the functions that may name the tenant of a suppression.",
        answer: .object(["grants": .list(.grant)])
    )

    static let addGrant: Operation = Operation(
        "Let a function's active version name any tenant, in requests with one key or secret.",
        json: .object(
            ["name": .text, "tenant": .name],
            optional: [
                "digest": Shape.shortDigest.orNull, "key": Shape.name.orNull,
                "secret": Shape.secretName.orNull,
            ],
            isClosed: true
        ),
        answer: .grant,
        .conflict,
        .notFound
    )

    static let endGrant: Operation = Operation(
        "Withdraw a function's grant.",
        query: [Parameter("name", .text, "The function.", isRequired: true)],
        answer: .object(["name": .text, "deleted": .flag]),
        .notFound
    )
}

extension Shape {
    fileprivate static let grant: Shape = object(
        ["name": .text, "digest": .digest, "tenant": .text, "active": .flag],
        optional: ["key": .text, "secret": .text]
    )
}
