// What the admin listener takes and answers, route by route.

import Cluster
import Servers
package import Wire

extension AdminRoute: DescribedRoutes {
    package static let keyMeaning = "An admin key, such as the file `admin.key` from `quell init`."

    package func operation(_ method: HTTPMethod) -> Operation {
        switch self {
        case .live: .live
        case .ready: .ready
        case .openAPI: .openAPI
        case .metrics:
            Operation(
                "Get metrics in the Prometheus format.",
                as: "text/plain",
                .unauthorized,
                .forbidden,
                .unavailable
            ).with {
                $0.credential =
                    "an admin key, unless the request comes directly from loopback and "
                    + "`admin_metrics_auth` is `false`"
            }
        case .page: Operation("Get the console's page.", as: "text/html")
        case .style: Operation("Get the console's style sheet.", as: "text/css")
        case .script: Operation("Get the console's script.", as: "text/javascript")
        case .chart: Operation("Get the console's chart library.", as: "text/javascript")
        case .counts, .preferences, .setPreferences, .recipients: person(method)
        case .session, .logIn, .logOut: session
        case .forwarders: .forwarders
        case .endForwarders: .endForwarders
        case .check, .suppressions, .suppress, .consent, .history: person(method)
        case .optOutTotals: .optOutTotals
        case .undoBounces: .undoBounces
        case .exportTenant: .exportTenant
        case .purgeProgress: .purgeProgress
        case .purgeTenant: .purgeTenant
        case .tenantCounts: .tenantCounts
        case .people: person(method)
        case .facts: .facts
        case .tellHead: .tellHead
        case .trail: .trail
        case .traffic: .traffic
        case .domainRules: .domainRules
        case .enableDomainRules: .enableDomainRules
        case .status: Operation("Get the status of this node.", answer: .status)
        case .members:
            Operation(
                "List the cluster members that this node knows.",
                answer: .object(["members": .list(.member)])
            )
        case .cacheNodes:
            Operation(
                "List the cache nodes of all members, including those that were recently lost.",
                answer: .object(["caches": .list(.cacheNode), "unreported": .list(.text)])
            )
        case .leave: Operation("Leave the cluster and exit.", answer: .farewell, .conflict)
        case .leaveMember:
            Operation(
                "Ask a running node to leave the cluster and exit.",
                json: .either(.object(["name": .text]), .object(["node_id": .text])),
                answer: .farewell,
                .notFound,
                .conflict
            )
        case .evict:
            Operation(
                "Permanently remove another node from the cluster.",
                json: .either(.object(["name": .text]), .object(["node_id": .text])),
                answer: .farewell,
                .notFound,
                .conflict
            )
        case .voters: Operation("List the voters.", answer: .voters)
        case .changeVoters:
            Operation(
                "Replace, add or remove voters.",
                json: .either(
                    .object(
                        ["action": .words(["replace"]), "name": .text],
                        optional: ["by": Shape.text.orNull]
                    ),
                    .object([
                        "action": .words(["add", "remove"]),
                        "names": .list(.text, 1, Cluster.Limits.votersCount),
                    ])
                ),
                answer: .object(["generation": .count, "joint": .flag]),
                .conflict
            )
        case .releases:
            Operation(
                "List the format version that each member's release supports.",
                answer: .object([
                    "format": .count, "runs": .count, "finalized": .flag,
                    "members": .list(.object(["name": .text, "runs": Shape.count.orNull])),
                    "caches": .list(.object(["name": .text, "runs": Shape.count.orNull])),
                    "waiting": .list(.object(["name": .text, "title": .text, "format": .count])),
                ])
            )
        case .finalize:
            Operation(
                "Finalize an upgrade. Nodes then write the new formats and cannot be downgraded.",
                json: .object(
                    ["action": .words(["finalize"])],
                    optional: ["force": Shape.flag.orNull]
                ),
                answer: .object(["format": .count]),
                .conflict
            )
        case .repairProgress:
            Operation(
                "Get the progress of the running repair.",
                answer: .object([
                    "running": .flag, "peer": Shape.text.orNull, "found": .count,
                    "settled": .count,
                ])
            )
        case .repair:
            Operation(
                "Compare this node with all peers, or with one, and repair the differences.",
                json: .object(
                    [:],
                    optional: [
                        "peer": Shape.text.orNull, "dry_run": Shape.flag.orNull,
                        "deep": Shape.flag.orNull,
                    ],
                    isClosed: true
                ),
                answer: .repaired,
                .notFound
            ).with { $0.needsBody = false }
        case .functions, .publish, .activate, .rollback, .remove, .canary, .shadow, .promote, .ban,
            .probe, .deployers, .addDeployer, .endDeployer, .prefixes, .addPrefix, .endPrefix:
            rollout
        case .grants: Operation.grants
        case .addGrant: Operation.addGrant
        case .endGrant: Operation.endGrant
        case .planFunction: Operation.planFunction.readOnly
        case .cacheLogs:
            Operation(
                "Fetch a function's log from the other nodes.",
                query: [Parameter("name", .text, "The function.", isRequired: true)],
                answer: .object(["caches": .list(.nodeLog), "members": .list(.nodeLog)]),
                .notFound
            )
        case .tenants, .addTenant, .endTenant, .streams, .addStream, .endStream, .topics,
            .addTopic, .endTopic, .keys, .addKey, .endKey, .secrets, .setSecret, .endSecret:
            register
        case .setKeyLimits: .setKeyLimits
        case .checkup: .checkup
        case .receiptKeys: .receiptKeys
        case .addReceiptKey: .addReceiptKey
        case .endReceiptKey: .endReceiptKey
        case .recovery, .changeRecovery, .backup, .backupPiece: copying
        case .linkKeys, .addLinkKey, .endLinkKey: linkKey
        case .siteKeys, .addSiteKey, .endSiteKey: siteKey
        case .adminKeys, .addAdminKey, .endAdminKey, .linkSecrets, .addLinkSecret, .endLinkSecret,
            .clusterKeys, .useClusterKey, .endClusterKey, .recoveryKeys, .addRecoveryKey,
            .endRecoveryKey, .addRestrictedKey:
            keyring
        }
    }

    /// Log-ins of the console.
    private var session: Operation {
        let viewer: KeyValuePairs<String, Shape> = [
            "role": .words(["admin", "view", "support"]), "tenant": Shape.text.orNull,
            "name": .text,
        ]
        return switch self {
        case .session:
            Operation(
                "Get the caller's role and tenant.",
                answer: .object(
                    viewer,
                    optional: ["addresses": .flag, "tenant_only": .flag, "rules_active": .flag]
                )
            )
        case .logIn:
            Operation(
                "Log in. Sets a cookie; send it with the returned `proof` in `Quell-Session`.",
                answer: .object(
                    [
                        "role": .words(["admin", "view", "support"]), "tenant": Shape.text.orNull,
                        "name": .text, "until": .time, "proof": .text,
                    ],
                    optional: ["addresses": .flag, "tenant_only": .flag]
                )
            )
        default: Operation("Log out.", answer: .anyObject)
        }
    }

    /// As on the public listener, at the tenant that the query names.
    private func person(_ method: HTTPMethod) -> Operation {
        let same: PublicRoute =
            switch self {
            case .check: .check
            case .suppressions: .suppressions
            case .suppress: .suppress
            case .history: .history
            case .counts: .counts
            case .recipients: .recipients
            case .people: .people
            case .preferences: .preferences
            case .setPreferences: .setPreferences
            default: .consent
            }
        let tenant = Parameter("tenant", .text, "The tenant.", isRequired: true)
        return same.operation(method).with { operation in
            operation.query.append(tenant)
            if !operation.refusals.contains(.notFound) { operation.refusals.append(.notFound) }
        }
    }

    /// Keys that seal links.
    private var linkKey: Operation {
        let tenant = Parameter("tenant", .name, "The tenant.", isRequired: true)
        let key: KeyValuePairs<String, Shape> = [
            "tenant": .text, "id": .text, "created": .time, "retired": .flag,
        ]
        switch self {
        case .linkKeys:
            return Operation(
                "List a tenant's link keys. The newest one that is not retired encrypts new links.",
                query: [tenant],
                answer: .object(["link_keys": .list(.object(key))]),
                .notFound
            )
        case .addLinkKey:
            return Operation(
                "Create a link key and encrypt new links with it.",
                json: .object(["tenant": .name]),
                answer: .object(["tenant": .text, "id": .text]),
                .notFound
            )
        default:
            return Operation(
                "Retire a link key. Links that were made with it can still unsubscribe.",
                query: [tenant, Parameter("id", .text, "The key.", isRequired: true)],
                answer: .object(["name": .text, "deleted": .flag]),
                .notFound,
                .conflict
            )
        }
    }

    /// Backups, and what a cluster that was restored from one may lack.
    private var copying: Operation {
        switch self {
        case .backup:
            Operation(
                "Start a full backup, or an incremental one based on the backup header in `after`.",
                json: .object(
                    [:],
                    optional: ["after": Shape.text.orNull, "increment": Shape.flag.orNull],
                    isClosed: true
                ),
                answer: .object([
                    "backup": .id, "whole": .flag, "whole_until": Shape.time.orNull,
                    "marks": .count,
                ]),
                .conflict,
                .unprocessable
            ).with { $0.needsBody = false }
        case .backupPiece:
            Operation(
                "Download the next piece of a backup. An empty response marks the end.",
                query: [
                    Parameter("backup", .id, "The ID of the backup.", isRequired: true),
                    Parameter("piece", .count, "The piece number, from 0.", isRequired: true),
                ],
                as: "application/octet-stream",
                .notFound,
                .conflict
            )
        case .recovery:
            Operation(
                "Get the recovery state, including the time from which opt-outs may be missing.",
                answer: .object([
                    "closed": .flag, "held": .flag, "stuck": .flag, "damaged": .flag,
                    "distrust": Shape.object([
                        "state": .text, "problem": .text, "next": .text,
                        "command": Shape.text.orNull, "absent": .list(.text),
                    ]).orNull,
                    "lost": Shape.object([
                        "voters": .list(.text), "wait_seconds": .count, "missing": .count,
                        "whole_until": Shape.time.orNull,
                    ]).orNull,
                    "whole_until": Shape.time.orNull,
                    "history": Shape.text.orNull,
                    "recovery_keys": .count,
                    "keys": .list(
                        .object(["tenant": Shape.text.orNull, "name": .text, "scopes": .scopes])
                    ),
                    "admin_keys": .list(.object(["id": .id, "name": .text])),
                    "site_keys": .list(.text),
                ])
            )
        default:
            Operation(
                "Accept data loss, hold the cluster, drop lost voters, or set the recovery key.",
                json: .either(
                    .object(["action": .words(["accept", "hold"])]),
                    .object([
                        "action": .words(["go-on"]), "from": .text, "lost": .list(.text, 1, 5),
                    ]),
                    .object(["action": .words(["lock"]), "public_key": .pattern("^[0-9a-f]{128}$")])
                ),
                answer: .object(
                    [:],
                    optional: [
                        "accepted": .flag, "closed": .flag, "whole_until": Shape.time.orNull,
                        "public_key": .text, "stop_first": .list(.text),
                    ]
                ),
                .conflict
            )
        }
    }

    /// Functions, and whose signature counts.
    private var rollout: Operation {
        switch self {
        case .publish:
            Operation(
                "Publish a function version, whole or in pieces.",
                query: [
                    Parameter("offset", .count, "The position of this piece in the file."),
                    Parameter("digest", .digest, "The version, for every piece after the first."),
                ],
                answer: .version,
                .conflict
            ).with {
                $0.body = [("application/octet-stream", .text)]
            }
        case .activate:
            .activation(
                "Activate a version.",
                .object(
                    ["name": .text, "digest": .digest],
                    optional: [
                        "force": Shape.flag.orNull, "require_secrets": Shape.flag.orNull,
                        "keep_grant": Shape.flag.orNull, "if_generation": Shape.count.orNull,
                    ]
                )
            )
        case .rollback:
            .activation(
                "Roll back to the previous or a given version, or stop a canary or shadow.",
                .object(
                    ["name": .text],
                    optional: [
                        "to": Shape.shortDigest.orNull, "keep_grant": Shape.flag.orNull,
                        "if_generation": Shape.count.orNull,
                    ]
                )
            )
        case .remove:
            Operation(
                "Deactivate a function. The built-in function of that name, if any, runs again.",
                query: [Parameter("name", .text, "The function.", isRequired: true)],
                answer: .activated,
                .conflict,
                .notFound
            )
        case .canary: .activation("Run a version as a canary for some recipients.", .trial)
        case .shadow: .activation("Run a version as a shadow and compare its results.", .trial)
        case .promote:
            .activation(
                "Promote a canary or shadow.",
                .object(
                    ["name": .text],
                    optional: [
                        "force": Shape.flag.orNull, "require_secrets": Shape.flag.orNull,
                        "keep_grant": Shape.flag.orNull, "if_generation": Shape.count.orNull,
                    ]
                )
            )
        case .ban:
            Operation(
                "Permanently ban a version on all nodes.",
                json: .object(["digest": .shortDigest]),
                answer: .object(
                    ["name": .text, "digest": .digest, "banned": .flag],
                    optional: ["serves": .replacement]
                ),
                .conflict,
                .notFound
            )
        case .probe:
            Operation(
                "Test whether all worker threads of this node run a version.",
                json: .object(["name": .text], optional: ["digest": Shape.text.orNull]),
                answer: .object([
                    "name": .text, "digest": Shape.text.orNull, "loops": .count,
                    "answered": .count, "well": .flag,
                ])
            ).readOnly
        case .prefixes: .rows("prefixes", ["prefix": .text])
        case .addPrefix:
            Operation(
                "Allow custom function routes under a path prefix.",
                json: .object(["prefix": .prefix]),
                answer: .object(["prefix": .text, "allowed": .flag]),
                .conflict
            )
        case .endPrefix:
            Operation(
                "Disable all custom function routes under a prefix. It can be allowed again.",
                query: [
                    Parameter("prefix", .prefix, "The path prefix.", isRequired: true),
                    Parameter("force", .flag, "Remove it although an active version uses it."),
                ],
                answer: .object(["prefix": .text, "allowed": .flag]),
                .notFound,
                .conflict
            )
        case .deployers:
            Operation(
                "List the deployer keys, which sign function versions.",
                answer: .object([
                    "deployers": .list(
                        .object([
                            "key": .digest, "name": .text, "revoked": .flag,
                            "runs": .list(.object(["name": .text, "digest": .digest])),
                        ])
                    )
                ])
            )
        case .addDeployer:
            Operation(
                "Trust a deployer's public key.",
                json: .object(
                    ["key": .digest],
                    optional: ["name": Shape.text(atMost: Cluster.Limits.nameBytes).orNull]
                ),
                answer: .object(["key": .digest, "name": .text]),
                .conflict
            )
        case .endDeployer:
            Operation(
                "Permanently revoke a deployer's public key.",
                query: [Parameter("key", .digest, "The public key.", isRequired: true)],
                answer: .object(["key": .digest, "name": .text]),
                .notFound
            )
        default:
            Operation(
                "List the active functions, their logs, and each version's state on each node.",
                query: [
                    Parameter("debug", .flag, "On a node of `quell dev`, add exceptions' messages.")
                ],
                answer: .object([
                    "node": .text, "engine": Shape.text.orNull, "functions": .list(.function),
                    "activations": .list(.listedActivation), "versions": .list(.listedVersion),
                    "banned": .list(.object(["name": .text, "digest": .digest])),
                    "figures": .list(.functionFigures), "fleet_reports": .flag,
                ])
            )
        }
    }

    /// Tenants, streams, topics and API keys.
    private var register: Operation {
        let tenant = Parameter("tenant", .text, "The tenant's name.", isRequired: true)
        let stream = Parameter("stream", .text, "The stream's name.", isRequired: true)
        return switch self {
        case .tenants:
            .rows(
                "tenants",
                [
                    "name": .text, "id": .text, "deleted": .flag, "restorable": .flag,
                    "erased": .flag,
                ]
            )
        case .addTenant:
            .addingItem(
                "Create a tenant, or restore a deleted one with `restore`.",
                .object(
                    ["name": .name],
                    optional: ["restore": Shape.flag.orNull, "starter": Shape.flag.orNull]
                ),
                ["name": .text, "id": .text],
                optional: [
                    "streams": .list(.text), "key_name": .text, "key": .text, "scopes": .scopes,
                ]
            )
        case .endTenant:
            .endingItem(
                "tenant",
                [
                    tenant,
                    Parameter(
                        "erase",
                        .words(["true", "false"]),
                        "Also erase its recipients' evidence, external IDs and history."
                    ),
                ]
            )
        case .streams:
            .rows(
                "streams",
                of: tenant,
                also: [.includeDeleted],
                [
                    "tenant": .text, "name": .text, "id": .text,
                    "class": .words(["marketing", "transactional"]), "deleted": .flag,
                    "restorable": .flag,
                ],
                optional: ["essential": .flag]
            )
        case .addStream:
            .addingItem(
                "Create a stream, or restore a deleted one.",
                .object(
                    ["tenant": .text, "name": .name],
                    optional: [
                        "class": Shape.words(["marketing", "transactional"]).orNull,
                        "essential": Shape.flag.orNull.described(
                            "Whether it continues after an unsubscribe. A new transactional "
                                + "stream needs this field."
                        ),
                    ]
                ),
                ["tenant": .text, "name": .text, "id": .text, "class": .text],
                optional: ["essential": .flag, "warning": .text]
            )
        case .endStream: .endingItem("stream", [tenant, stream])
        case .topics:
            .rows(
                "topics",
                of: tenant,
                also: [.includeDeleted],
                [
                    "tenant": .text, "stream": .text, "name": .text, "id": .text,
                    "deleted": .flag, "restorable": .flag,
                ]
            )
        case .addTopic:
            .addingItem(
                "Create a topic, or restore a deleted one.",
                .object(["tenant": .text, "stream": .text, "name": .name]),
                ["tenant": .text, "stream": .text, "name": .text, "id": .text]
            )
        case .endTopic:
            .endingItem(
                "topic",
                [tenant, stream, Parameter("topic", .text, "The topic's name.", isRequired: true)]
            )
        case .addKey:
            .adding(
                .object(
                    ["tenant": .text, "name": .name, "scopes": .scopes],
                    optional: [
                        "functions": .list(.text), "expires": Shape.time.orNull,
                        "rate_limit": Shape.rateLimit.orNull, "all_tenants": .flag,
                        "replaces": .text, "tenant_only": Shape.flag.orNull,
                    ]
                ),
                .object(
                    ["tenant": .text, "name": .text, "key": .text, "scopes": .scopes],
                    optional: [
                        "functions": .list(.text), "expires": Shape.time.orNull,
                        "rate_limit": Shape.text.orNull, "all_tenants": .flag, "tenant_only": .flag,
                    ]
                )
            )
        case .endKey:
            .ending([tenant, Parameter("name", .text, "The key's name.", isRequired: true)])
        case .secrets:
            .rows("secrets", of: tenant, ["tenant": .text, "name": .text])
        case .setSecret:
            Operation(
                "Set a write-only secret for functions. Tenant `*` sets the default for all.",
                json: .object(["tenant": .text, "name": .secretName, "value": .text]),
                answer: .object(
                    ["tenant": .text, "name": .text, "set": .flag],
                    optional: ["warning": .text]
                ),
                .notFound
            )
        case .endSecret:
            Operation(
                "Delete a secret. Its name can be used again.",
                query: [
                    tenant,
                    Parameter("name", .secretName, "The secret's name.", isRequired: true),
                    Parameter("force", .flag, "Delete it although an active version uses it."),
                ],
                answer: .object(
                    ["tenant": .text, "name": .text, "deleted": .flag],
                    optional: ["used_by": .list(.text)]
                ),
                .notFound,
                .conflict
            )
        default:
            .rows(
                "keys",
                of: tenant,
                ["tenant": .text, "name": .text, "scopes": .list(.text), "revoked": .flag],
                optional: [
                    "functions": .list(.text), "expires": Shape.time.orNull, "expired": .flag,
                    "rate_limit": Shape.text.orNull, "last_used": Shape.time.orNull,
                    "all_tenants": .flag, "tenant_only": .flag,
                ]
            )
        }
    }
}

extension Operation {
    fileprivate static func activation(_ summary: String, _ body: Shape) -> Operation {
        Operation(
            summary,
            json: body,
            answer: .activated,
            .notFound,
            .conflict
        )
    }

    fileprivate static func rows(
        _ name: String,
        of tenant: Parameter? = nil,
        also more: [Parameter] = [],
        _ row: KeyValuePairs<String, Shape>,
        optional: KeyValuePairs<String, Shape> = [:]
    ) -> Operation {
        let answer = Shape.object([name: .list(.object(row, optional: optional))])
        guard let tenant else { return Operation("List the \(name).", answer: answer) }
        let query: [Parameter] = [tenant] + more
        return Operation("List a tenant's \(name).", query: query, answer: answer, .notFound)
    }

    fileprivate static func adding(_ body: Shape, _ answer: Shape) -> Operation {
        Operation("Create an API key.", json: body, answer: answer, .notFound, .conflict)
    }

    fileprivate static func addingItem(
        _ summary: String,
        _ body: Shape,
        _ answer: KeyValuePairs<String, Shape>,
        optional: KeyValuePairs<String, Shape> = [:]
    ) -> Operation {
        Operation(
            summary,
            json: body,
            answer: .object(answer, optional: ["restored": .flag], alsoOptional: optional),
            .notFound,
            .conflict,
            .unprocessable
        )
    }

    fileprivate static func endingItem(_ kind: String, _ query: [Parameter]) -> Operation {
        Operation(
            "Delete a \(kind). Its suppressions and links remain.",
            query: query,
            answer: .object(
                ["name": .text, "deleted": .flag],
                optional: ["restorable": .flag, "warning": .text]
            ),
            .notFound,
            .conflict
        )
    }

    fileprivate static let undoBounces: Operation = Operation(
        "Count the hard bounces that were reported for a tenant; `apply` removes them.",
        query: [.ofTenant],
        json: .object(
            ["reason": .words(["hard_bounce"]), "domain": .text, "from": .text, "to": .text],
            optional: ["apply": .flag],
            isClosed: true
        ),
        answer: .object([
            "applied": .flag, "operation": Shape.id.orNull, "hard_bounces": .count,
            "on_probation": .count, "kept": .count, "outside": .count,
        ]),
        .notFound,
        .unprocessable
    )

    fileprivate static let optOutTotals: Operation = Operation(
        "Count a tenant's active suppressions by stream and topic, one page of records at a time.",
        query: [.ofTenant, Parameter("after", .text, "The `next` value of the previous page.")],
        answer: .object([
            "opt_outs": .list(
                .object(["stream": Shape.text.orNull, "topic": Shape.text.orNull, "count": .count])
            ),
            "next": Shape.text.orNull,
        ]),
        .notFound
    )

    fileprivate static let exportTenant: Operation = Operation(
        "Export a page of a tenant's recipients with their records, history and consent evidence.",
        query: [.ofTenant, Parameter("after", .text, "The `next` value of the previous page.")],
        as: "application/x-ndjson",
        .notFound
    ).withLines(.tenantExportLine)

    fileprivate static func ending(_ query: [Parameter]) -> Operation {
        Operation(
            "Permanently revoke an API key. Its name cannot be used again.",
            query: query,
            answer: .object(["name": .text, "deleted": .flag]),
            .notFound,
            .conflict
        )
    }
}

extension Shape {
    fileprivate static let activated = object(
        ["name": text, "digest": digest.orNull, "generation": count],
        optional: ["trial": runningTrial]
    ).named("Activation")
    fileprivate static let trial = object(
        ["name": text, "percent": whole(0...100)],
        optional: ["digest": digest.orNull, "region": text.orNull, "watched": flag.orNull]
    ).named("FunctionTrial")
    fileprivate static let version = object(
        ["name": text, "digest": digest, "bytes": count],
        optional: ["missing": count]
    ).named(
        "FunctionVersion"
    )
    fileprivate static let farewell = object([
        "name": text, "node_id": id, "state": words(["left", "evicted"]), "owed": count,
    ]).named("DepartedNode")
    fileprivate static let cacheNode: Shape = object([
        "name": text, "id": id, "region": text, "zone": text, "lost": time.orNull,
        "state": words(["ready", "not_ready", "lost"]), "failing": list(text),
        "lagging": list(text), "site": text.orNull,
    ])
    fileprivate static let nodeLog: Shape = object([
        "name": text, "id": text, "answered": flag, "lines": functionLines,
        "faults": functionFaults,
    ])
    fileprivate static let functionLines: Shape = list(
        object(["at": time, "digest": text, "number": count, "text": text])
    )
    fileprivate static let functionFaults: Shape = list(
        object(
            [
                "digest": text, "cause": text, "places": list(count), "count": count,
                "first": time, "last": time, "request": text,
            ],
            optional: ["detail": text]
        )
    )
    fileprivate static let function = object(
        [
            "name": text, "digest": text, "generation": count,
            "source": words(["built-in", "deployed"]),
        ],
        optional: [
            "error": text, "calls": count, "overruled": count, "failures": anyObject,
            "log": list(text), "routes": list(text), "image": text, "named_rule": flag,
            "responses_5xx": count, "responses_503": count,
            "lines": functionLines, "faults": functionFaults, "debug_lines": functionLines,
        ]
    ).named("FunctionStatus")
    /// The optional members are absent for a node that sends no fleet report.
    fileprivate static let functionFigures: Shape = object(
        ["node": text, "name": text, "digest": text, "calls": count, "failed": count],
        optional: [
            "id": id, "region": text, "cache": flag, "responses_5xx": count, "responses_503": count,
        ]
    )
    fileprivate static let member = object([
        "name": text, "node_id": id, "epoch": id, "zone": text, "region": text, "role": text,
        "holds": text, "address": text, "state": text, "incarnation": count,
        "rtt_ms": number.orNull,
    ]).named("Member")
    fileprivate static let voters = object([
        "generation": count, "joint": flag, "confirmed": flag,
        "voters": list(
            object([
                "name": text, "node_id": id, "lowest_epoch": id, "zone": text, "since": count,
                "side": words(["staying", "leaving", "joining"]), "linked": flag, "seated": flag,
            ])
        ),
    ]).named("Voters")
    private static let finding: Shape = object([
        "kind": words(["bad", "warning", "unseen", "advice", "note"]), "cause": text,
        "node": text.orNull, "problem": text, "next": text,
    ])
    private static let compared = object([
        "differences": count, "conflicts": count, "pushed": count, "pulled": count,
    ])
    fileprivate static let replacement: Shape = object([
        "name": text, "digest": digest.orNull, "source": words(["deployed", "built-in", "none"]),
    ])
    private static let joinProgress: Shape = object([
        "percent": count, "writes": count, "of": count, "bytes": count, "bytes_per_second": count,
        "compared": count, "missing": count,
    ])
    private static let offline: Shape = object(["from": time.orNull, "until": time.orNull])
    fileprivate static let status = object(
        [
            "name": text, "node_id": id, "epoch": id, "zone": text, "region": text,
            "role": words(["voter", "learner", "edge"]), "holds": text, "ready": flag,
            "cloned": flag, "evicted": flag,
            "why": text.orNull,
            "lease": object(["valid": flag, "staleness_ms": count.orNull]),
            "marks": object(["count": count.orNull, "digest": text.orNull]), "owed": count,
            "probations": count.orNull, "backup": time.orNull,
            "tolerated_failures": count.orNull, "findings": list(finding), "notes": list(finding),
            "format": object([
                "runs": count, "disk": count,
                "refused": list(object(["address": text, "speaks": text])),
            ]),
            "joining": joinProgress.orNull, "restored": object(["whole_until": time.orNull]).orNull,
            "off": offline.orNull, "last_damage": time.orNull, "mended": count,
            "peers": list(
                object([
                    "name": text, "state": text, "rtt_ms": number.orNull, "behind": count,
                    "cloned": flag, "last_equal": time.orNull,
                ])
            ),
            "functions": list(function),
        ],
        optional: ["why_code": errorCode]
    ).named("NodeStatus")
    private static let verified = object(["marks_damaged": count, "memory_equal": flag]).named(
        "DeepCheck"
    )
    fileprivate static let repaired = object(
        [
            "equal": flag, "verdict": text,
            "peers": list(
                object(
                    [
                        "peer": text, "differences": count, "pushed": count, "pulled": count,
                        "bytes_sent": count, "bytes_received": count, "bytes_floor": count,
                        "ratio": number.orNull, "round_trips": count, "seconds": number,
                    ],
                    optional: [
                        "in_flight": count, "deep": verified, "untrusted": flag, "failure": text,
                        "history": compared, "settings": compared, "artifacts_missing": count,
                    ]
                )
            ),
        ],
        optional: ["deep": verified, "damaged": flag]
    )
}
