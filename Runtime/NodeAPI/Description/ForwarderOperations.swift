// The OpenAPI descriptions of the routes about forwarders to email providers.

import Cluster
import Wire

extension Operation {
    static let announceForwarder: Operation = Operation(
        "Announce that `quell forward` copies suppressions to a provider's list.",
        json: .object(
            ["service": .service, "stream": .nameOrAll, "class": .listClass],
            optional: [
                "topic": Shape.text.orNull, "id": .whole(0...0xFFFF_FFFF),
                "repair": Shape.flag.orNull,
                "lagging": Shape.flag.orNull, "overdue": Shape.flag.orNull,
                "conflicts": .whole(0...0xFFFF_FFFF), "waiting": .whole(0...0xFFFF_FFFF),
                "undelivered": .whole(0...0xFFFF_FFFF),
            ],
            isClosed: true
        ),
        answer: .forwarders,
        .notFound
    )

    static let importEchoes: Operation = Operation(
        "Find the addresses that a forwarder may have put on a provider's list. Stores nothing.",
        json: .object(
            ["service": .service, "addresses": .list(.text, 1, Limits.echoAddressesCount)],
            isClosed: true
        ),
        answer: .object(["has_forwarder": .flag, "echoes": .list(.flag)])
    )

    static let forwarders: Operation = Operation(
        "List the forwarders that a tenant has announced.",
        query: [Parameter("tenant", .name, "The tenant.", isRequired: true)],
        answer: .forwarders,
        .notFound
    )

    static let endForwarders: Operation = Operation(
        "Remove a tenant's forwarders, so that webhooks store every stop at their providers.",
        query: [
            Parameter("tenant", .name, "The tenant.", isRequired: true),
            Parameter("service", .service, "Only the forwarders to this provider."),
            Parameter("id", .text, "Only the forwarder with this ID."),
        ],
        answer: .forwarders,
        .notFound
    )
}

extension Shape {
    fileprivate static let service: Shape = words(
        ProviderForwarder.Service.allCases.map(\.rawValue)
    )
    fileprivate static let listClass: Shape = words(["marketing", "transactional"])
    fileprivate static let forwarders: Shape = object([
        "forwarders": list(
            object([
                "service": service, "stream": text, "topic": text, "class": listClass,
                "id": Shape.whole(0...0xFFFF_FFFF), "repair": flag,
            ])
        ),
        "assumed": flag,
    ])
}
