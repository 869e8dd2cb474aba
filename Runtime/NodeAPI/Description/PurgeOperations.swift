// The descriptions of the two routes that purge a tenant.

import Wire

extension Operation {
    private static let purgeState: Shape = Shape.object([
        "name": .text, "purged": .flag, "finished": .flag, "unfinished": .list(.text),
        "unreachable": .list(.text),
    ]).named("TenantPurge")

    static let purgeProgress: Operation = Operation(
        "Get whether a tenant was purged, and which members have not finished deleting it.",
        query: [Parameter("tenant", .name, "The tenant's name.", isRequired: true)],
        answer: purgeState
    )

    static let purgeTenant: Operation = Operation(
        "Permanently delete all records and settings of a deleted tenant.",
        json: .object(
            ["tenant": .name],
            optional: ["now": Shape.flag.orNull, "dry_run": Shape.flag.orNull],
            isClosed: true
        ),
        answer: purgeState,
        .notFound,
        .conflict
    )
}
