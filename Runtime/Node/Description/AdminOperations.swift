// What the admin listener takes and answers, route by route; Docs/reference/http.md in short.

import Cluster
import Servers
import Wire

extension AdminRoute: DescribedRoutes {
    static let keyMeaning = "An admin key of the cluster: the file `admin.key` of `quell init`."

    func operation(_ method: HTTPMethod) -> Operation {
        switch self {
        case .live: .live
        case .ready: .ready
        case .openAPI: .openAPI
        case .metrics: Operation("What Prometheus reads.", as: "text/plain")
        case .page: Operation("The console.", as: "text/html")
        case .style: Operation("Its style.", as: "text/css")
        case .script: Operation("Its script.", as: "text/javascript")
        case .session, .logIn, .logOut: session
        case .check, .suppressions, .suppress, .consent, .history: person(method)
        case .facts: .facts
        case .tellHead: .tellHead
        case .trail: .trail
        case .traffic: .traffic
        case .look: .look
        case .setLook: .setLook
        case .retention: .retention
        case .setRetention: .setRetention
        case .status: Operation("This node.", answer: .status)
        case .members:
            Operation(
                "Every member that this node knows.",
                answer: .object(["members": .list(.member)])
            )
        case .leave: Operation("Let this node go; it ends.", answer: .farewell, .conflict)
        case .evict:
            Operation(
                "Mark a node that will not come back as gone.",
                json: .either(.object(["name": .text]), .object(["node_id": .text])),
                answer: .farewell,
                .notFound,
                .conflict
            )
        case .voters: Operation("Whose disks make a write durable.", answer: .voters)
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
                "Which release each member runs.",
                answer: .object([
                    "format": .count, "runs": .count, "finalized": .flag,
                    "members": .list(.object(["name": .text, "runs": Shape.count.orNull])),
                ])
            )
        case .finalize:
            Operation(
                "Write the new formats from now on.",
                json: .object(["action": .words(["finalize"])]),
                answer: .object(["format": .count]),
                .conflict
            )
        case .repairProgress:
            Operation(
                "How far a running repair is.",
                answer: .object([
                    "running": .flag, "peer": Shape.text.orNull, "found": .count,
                    "settled": .count,
                ])
            )
        case .repair:
            Operation(
                "Compare with every peer, or with one, and mend.",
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
        case .tenants, .addTenant, .endTenant, .streams, .addStream, .endStream, .topics,
            .addTopic, .endTopic, .keys, .addKey, .endKey, .secrets, .setSecret, .endSecret:
            register
        case .recovery, .changeRecovery, .backup, .backupPiece: copying
        case .linkKeys, .addLinkKey, .endLinkKey: linkKey
        case .adminKeys, .addAdminKey, .endAdminKey, .linkSecrets, .addLinkSecret, .endLinkSecret,
            .clusterKeys, .useClusterKey, .endClusterKey, .recoveryKeys, .addRecoveryKey,
            .endRecoveryKey:
            keyring
        }
    }

    /// Log-ins of the console.
    private var session: Operation {
        let viewer: KeyValuePairs<String, Shape> = [
            "role": .words(["admin", "view"]), "tenant": Shape.text.orNull,
        ]
        return switch self {
        case .session: Operation("Who asks.", answer: .object(viewer))
        case .logIn:
            Operation(
                "Log in: a cookie, and the `proof` that `Quell-Session` has to bring with it.",
                answer: .object([
                    "role": .words(["admin", "view"]), "tenant": Shape.text.orNull,
                    "until": .time, "proof": .text,
                ])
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
                "The keys of a tenant's links; the newest that is not retired seals.",
                query: [tenant],
                answer: .object(["link_keys": .list(.object(key))]),
                .notFound
            )
        case .addLinkKey:
            return Operation(
                "Seal new links with a new key.",
                json: .object(["tenant": .name]),
                answer: .object(["tenant": .text, "id": .text]),
                .notFound
            )
        default:
            return Operation(
                "Let a key that leaked open links, and nothing else.",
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
                "Begin a backup, or an increment to the one whose head is given.",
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
                "The next piece of a backup; an empty one behind the last.",
                query: [
                    Parameter("backup", .id, "As it was begun.", isRequired: true),
                    Parameter("piece", .count, "Its number, from 0.", isRequired: true),
                ],
                as: "application/octet-stream",
                .notFound,
                .conflict
            )
        case .recovery:
            Operation(
                "What a restored cluster may lack.",
                answer: .object([
                    "closed": .flag, "held": .flag, "stuck": .flag,
                    "lost": Shape.object([
                        "voters": .list(.text), "wait_seconds": .count, "missing": .count,
                        "whole_until": Shape.time.orNull,
                    ]).orNull,
                    "whole_until": Shape.time.orNull,
                    "recovery_keys": .count,
                    "keys": .list(
                        .object(["tenant": Shape.text.orNull, "name": .text, "scopes": .scopes])
                    ),
                    "admin_keys": .list(.object(["id": .id, "name": .text])),
                ])
            )
        default:
            Operation(
                "Accept what may be missing, hold, or go on alone; name the recovery key.",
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
            Operation("Publish a version.", answer: .version, .conflict).with {
                $0.body = [("application/octet-stream", .text)]
            }
        case .activate:
            .activation("Let a version serve.", .object(["name": .text, "digest": .digest]))
        case .rollback:
            .activation(
                "Let the version before serve, or a named one, or end a trial.",
                .object(["name": .text], optional: ["to": Shape.shortDigest.orNull])
            )
        case .remove:
            Operation(
                "Have no version of a function serve; a built-in one is back.",
                query: [Parameter("name", .text, "The function.", isRequired: true)],
                answer: .activated,
                .conflict,
                .notFound
            )
        case .canary: .activation("Let a version answer a share of recipients.", .trial)
        case .shadow: .activation("Compare a version with the one that serves.", .trial)
        case .promote: .activation("Let the version on trial serve.", .object(["name": .text]))
        case .ban:
            Operation(
                "Have a version never serve again, on any node.",
                json: .object(["digest": .shortDigest]),
                answer: .object(
                    ["name": .text, "digest": .digest, "banned": .flag],
                    optional: ["serves": .anyObject]
                ),
                .conflict,
                .notFound
            )
        case .probe:
            Operation(
                "Whether all serving loops run a version.",
                json: .object(["name": .text], optional: ["digest": Shape.text.orNull]),
                answer: .object([
                    "name": .text, "digest": Shape.text.orNull, "loops": .count,
                    "answered": .count, "well": .flag,
                ])
            )
        case .prefixes: .rows("prefixes", ["prefix": .text])
        case .addPrefix:
            Operation(
                "Let functions have paths of their own below a path.",
                json: .object(["prefix": .prefix]),
                answer: .object(["prefix": .text, "allowed": .flag]),
                .conflict
            )
        case .endPrefix:
            Operation(
                "End all paths of functions below a path; it may be allowed again.",
                query: [Parameter("prefix", .prefix, "The path.", isRequired: true)],
                answer: .object(["prefix": .text, "allowed": .flag]),
                .notFound
            )
        case .deployers:
            Operation(
                "Whose signature counts.",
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
                "Trust a public key.",
                json: .object(
                    ["key": .digest],
                    optional: ["name": Shape.text(atMost: Cluster.Limits.nameBytes).orNull]
                ),
                answer: .object(["key": .digest, "name": .text]),
                .conflict
            )
        case .endDeployer:
            Operation(
                "Trust a public key no more, for ever.",
                query: [Parameter("key", .digest, "The public key.", isRequired: true)],
                answer: .object(["key": .digest, "name": .text]),
                .notFound
            )
        default:
            Operation(
                "What serves, each version on each node, and what functions logged.",
                answer: .object([
                    "node": .text, "engine": Shape.text.orNull, "functions": .list(.function),
                    "activations": .list(.anyObject), "versions": .list(.anyObject),
                    "banned": .list(.anyObject),
                ])
            )
        }
    }

    /// Tenants, streams, topics and API keys.
    private var register: Operation {
        let tenant = Parameter("tenant", .text, "The tenant's name.", isRequired: true)
        let stream = Parameter("stream", .text, "The stream's name.", isRequired: true)
        return switch self {
        case .tenants: .rows("tenants", ["name": .text, "id": .text, "deleted": .flag])
        case .addTenant:
            .adding(.object(["name": .name]), .object(["name": .text, "id": .text]))
        case .endTenant: .ending([tenant])
        case .streams:
            .rows(
                "streams",
                of: tenant,
                [
                    "tenant": .text, "name": .text, "id": .text,
                    "class": .words(["marketing", "transactional"]), "deleted": .flag,
                ]
            )
        case .addStream:
            .adding(
                .object(
                    ["tenant": .text, "name": .name],
                    optional: ["class": Shape.words(["marketing", "transactional"]).orNull]
                ),
                .object(["tenant": .text, "name": .text, "id": .text, "class": .text])
            )
        case .endStream: .ending([tenant, stream])
        case .topics:
            .rows(
                "topics",
                of: tenant,
                [
                    "tenant": .text, "stream": .text, "name": .text, "id": .text,
                    "deleted": .flag,
                ]
            )
        case .addTopic:
            .adding(
                .object(["tenant": .text, "stream": .text, "name": .name]),
                .object(["tenant": .text, "stream": .text, "name": .text, "id": .text])
            )
        case .endTopic:
            .ending([
                tenant, stream, Parameter("topic", .text, "The topic's name.", isRequired: true),
            ])
        case .addKey:
            .adding(
                .object(
                    ["tenant": .text, "name": .name, "scopes": .scopes],
                    optional: ["functions": .list(.text)]
                ),
                .object(
                    ["tenant": .text, "name": .text, "key": .text, "scopes": .scopes],
                    optional: ["functions": .list(.text)]
                )
            )
        case .endKey:
            .ending([tenant, Parameter("name", .text, "The key's name.", isRequired: true)])
        case .secrets:
            .rows("secrets", of: tenant, ["tenant": .text, "name": .text])
        case .setSecret:
            Operation(
                "Set what functions may use and nobody reads; tenant `*` is everybody.",
                json: .object(["tenant": .text, "name": .secretName, "value": .text]),
                answer: .object(["tenant": .text, "name": .text, "set": .flag]),
                .notFound
            )
        case .endSecret:
            Operation(
                "Forget a secret; its name may be set again.",
                query: [
                    tenant,
                    Parameter("name", .secretName, "The secret's name.", isRequired: true),
                ],
                answer: .object(["tenant": .text, "name": .text, "deleted": .flag]),
                .notFound
            )
        default:
            .rows(
                "keys",
                of: tenant,
                ["tenant": .text, "name": .text, "scopes": .list(.text), "revoked": .flag],
                optional: ["functions": .list(.text)]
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
        _ row: KeyValuePairs<String, Shape>,
        optional: KeyValuePairs<String, Shape> = [:]
    ) -> Operation {
        let answer = Shape.object([name: .list(.object(row, optional: optional))])
        guard let tenant else { return Operation("All \(name).", answer: answer) }
        return Operation("All \(name) of a tenant.", query: [tenant], answer: answer, .notFound)
    }

    fileprivate static func adding(_ body: Shape, _ answer: Shape) -> Operation {
        Operation("Add one.", json: body, answer: answer, .notFound, .conflict)
    }

    fileprivate static func ending(_ query: [Parameter]) -> Operation {
        Operation(
            "End it for ever; the name cannot be used again.",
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
        optional: ["trial": anyObject]
    )
    fileprivate static let trial = object(
        ["name": text, "percent": whole(0...100)],
        optional: ["digest": digest.orNull]
    )
    fileprivate static let version = object(["name": text, "digest": digest, "bytes": count])
    fileprivate static let farewell = object([
        "name": text, "node_id": id, "state": words(["left", "evicted"]), "owed": count,
    ])
    fileprivate static let function = object(
        [
            "name": text, "digest": text, "generation": count,
            "source": words(["built-in", "deployed"]),
        ],
        optional: [
            "error": text, "calls": count, "overruled": count, "failures": anyObject,
            "log": list(text), "routes": list(text),
            "lines": list(object(["at": time, "digest": text, "number": count, "text": text])),
            "faults": list(
                object([
                    "digest": text, "cause": text, "places": list(count), "count": count,
                    "first": time, "last": time, "request": text,
                ])
            ),
        ]
    )
    fileprivate static let member = object([
        "name": text, "node_id": id, "epoch": id, "zone": text, "region": text, "role": text,
        "holds": text, "address": text, "state": text, "incarnation": count,
        "rtt_ms": number.orNull,
    ])
    fileprivate static let voters = object([
        "generation": count, "joint": flag,
        "voters": list(
            object([
                "name": text, "node_id": id, "lowest_epoch": id, "zone": text, "since": count,
                "side": words(["staying", "leaving", "joining"]), "linked": flag, "seated": flag,
            ])
        ),
    ])
    fileprivate static let status = object([
        "name": text, "node_id": id, "epoch": id, "zone": text, "region": text,
        "role": words(["voter", "learner", "edge"]), "holds": text, "ready": flag,
        "cloned": flag, "evicted": flag,
        "why": text.orNull,
        "lease": object(["valid": flag, "staleness_ms": count.orNull]),
        "marks": object(["count": count, "digest": text.orNull]), "owed": count,
        "probations": count, "backup": time.orNull,
        "format": object([
            "runs": count, "disk": count,
            "refused": list(object(["address": text, "speaks": text])),
        ]),
        "joining": anyObject.orNull, "restored": anyObject.orNull,
        "off": anyObject.orNull,
        "peers": list(
            object([
                "name": text, "state": text, "rtt_ms": number.orNull, "behind": count,
                "cloned": flag,
            ])
        ),
        "functions": list(function),
    ])
    fileprivate static let repaired = object(
        [
            "equal": flag,
            "peers": list(
                object(
                    [
                        "peer": text, "differences": count, "pushed": count, "pulled": count,
                        "bytes_sent": count, "bytes_received": count, "bytes_floor": count,
                        "ratio": number.orNull, "round_trips": count, "seconds": number,
                    ],
                    optional: ["failure": text]
                )
            ),
        ],
        optional: ["deep": object(["marks_damaged": count, "memory_equal": flag])]
    )
}
