// Every HTTP route: where it is, by which methods, and who may ask.
//
// A service looks a request up here before it does anything else, checks who asks as the row says,
// and hands the key that it found good to the function of the route. So nobody can forget to check:
// a route without a row is not found, and its function wants a key that only the check gives.
//
//     a new route    a case with its row here, and the line that calls its function in
//                    PublicService.swift or AdminService.swift; the compiler asks for both

package import Cluster
package import Wire

/// One row of the table.
package struct Route: Sendable {
    /// As in `/u/{token}`; a part in braces stands for all that follows.
    package let path: StaticString
    package let methods: Methods
    package let access: Access
    /// Whether `access` includes an admin key with the role `platform`.
    package let allowsPlatform: Bool

    package init(_ path: StaticString, _ methods: Methods, _ access: Access, platform: Bool = false)
    {
        self.path = path
        self.methods = methods
        self.access = access
        allowsPlatform = platform
    }
}

/// Who may ask a route.
package enum Access: Equatable, Sendable {
    /// Whoever reaches the port.
    case anybody
    /// Whoever has the link that the path carries; it names its tenant, person and stream.
    case link
    /// An API key with all of these scopes, or with the narrower one, about its own tenant.
    case key(KeyScopes, or: KeyScopes? = nil)
    /// As `key` where the function named by the path may stage suppressions, else anybody.
    case staging(KeyScopes, or: KeyScopes)
    /// An admin key of the cluster.
    case admin
    /// An admin key, or an API key of scope `view`, about its own tenant.
    case viewing
    /// An admin key, or an API key of scope `support`, about its own tenant.
    case supporting
    /// An API key of scope `addresses` that may also view its tenant; never an admin key.
    case listingAddresses
    /// An admin key, or an API key of scope `deploy` for the function that it is about.
    case deploying
    /// The same, and what is sent is signed by a deployer that the cluster trusts.
    case deployer
    /// An admin key, or a sign-up key for a new tenant or one that it has created.
    case signingUp

    /// For the routes that remove suppressions of one address.
    fileprivate static let resubscribing: Access = .key(.consent, or: .resubscribe)
}

/// Methods that one route answers.
package struct Methods: OptionSet, Sendable {
    package let rawValue: UInt16

    package static let get = Methods(.get)
    package static let head = Methods(.head)
    package static let post = Methods(.post)
    static let put = Methods(.put)
    static let delete = Methods(.delete)
    package static let options = Methods(.options)
    /// The route answers every further method as well, or refuses it by itself.
    static let others = Methods(rawValue: 1 << 15)

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    private init(_ method: HTTPMethod) { rawValue = 1 << UInt16(method.rawValue) }

    package func contains(_ method: HTTPMethod) -> Bool { contains(Methods(method)) }

    /// As in the header `Allow`.
    package var words: String {
        let known: [(Methods, String)] = [
            (.get, "GET"), (.head, "HEAD"), (.options, "OPTIONS"), (.post, "POST"),
            (.put, "PUT"), (.delete, "DELETE"),
        ]
        return known.filter { contains($0.0) }.map(\.1).joined(separator: ", ")
    }
}

/// The routes of the public listener, the busiest first.
package enum PublicRoute: RouteTable {
    /// Its path lies below that of `optOut`, so it comes first.
    case manage
    case optOut, check, prepare
    case suppressions, suppress, consent, links, imports, export, changes, people
    case history, undo, importOrder, report, proof
    case forwardFunction, announceForwarder, importEchoes, allChanges
    case preferences, setPreferences, manageLink
    case recipients, fillAddresses
    case counts, events, observe, observations
    case functionMethods, function, live, ready, openAPI

    /// Whether a site responds to this route with 503, before it checks the API key.
    package var needsClusterKey: Bool {
        switch self {
        case .manage, .manageLink, .imports, .allChanges, .proof: true
        default: false
        }
    }

    package static let all = allCases

    package var row: Route {
        switch self {
        case .optOut: Route("/u/{token}", [.get, .head, .options, .post, .others], .link)
        case .manage: Route("/u/m/{token}", [.get, .head, .post], .link)
        case .preferences: Route("/v1/preferences", .get, .resubscribing)
        case .setPreferences: Route("/v1/preferences", .put, .resubscribing)
        case .manageLink: Route("/v1/preferences/links", .post, .resubscribing)
        case .check: Route("/v1/check", [.get, .head, .post], .key(.check))
        case .suppressions:
            Route("/v1/suppressions", [.get, .head], .key(.suppress, or: .resubscribe))
        case .suppress: Route("/v1/suppressions", .post, .key(.suppress))
        case .history: Route("/v1/history", .get, .key(.suppress, or: .history))
        case .report: Route("/v1/report", .get, .key(.suppress))
        case .proof: Route("/v1/proof", .get, .anybody)
        case .consent: Route("/v1/consents", .post, .resubscribing)
        case .undo: Route("/v1/undo", .post, .key(.consent))
        case .prepare: Route("/v1/prepare", .post, .key([.check, .link]))
        case .links: Route("/v1/links", .post, .key(.link))
        case .imports: Route("/v1/import", .post, .key(.bulkImport))
        case .importOrder: Route("/v1/import/order", .post, .key(.bulkImport))
        case .importEchoes: Route("/v1/import/echoes", .post, .key(.bulkImport))
        case .export: Route("/v1/export", .get, .key(.export))
        case .changes: Route("/v1/changes", .get, .key(.changes))
        case .allChanges: Route("/v1/changes/all", .get, .key(.feed))
        case .forwardFunction: Route("/v1/changes/function", .get, .key(.changes))
        case .announceForwarder: Route("/v1/changes/forwarder", .post, .key(.changes))
        case .recipients: Route("/v1/recipients", .get, .key(.addresses))
        case .fillAddresses: Route("/v1/addresses", .post, .key(.addresses))
        case .people: Route("/v1/people", .post, .key(.link))
        case .counts: Route("/v1/counts", .get, .key(.export))
        case .events: Route("/v1/events", .get, .key(.export))
        case .observe: Route("/v1/observe", .post, .key(.check))
        case .observations: Route("/v1/observations", .get, .key(.export))
        case .functionMethods: Route("/f/{name}/{path}", .options, .anybody)
        case .function:
            Route(
                "/f/{name}/{path}",
                [.get, .head, .post, .others],
                .staging(.suppress, or: .webhook)
            )
        case .live: Route("/livez", [.get, .head, .options], .anybody)
        case .ready: Route("/readyz", [.get, .head, .options], .anybody)
        case .openAPI: Route("/v1/openapi.json", [.get, .head], .anybody)
        }
    }
}

/// The routes of the admin listener.
package enum AdminRoute: RouteTable {
    /// What a cache node cannot do: it signs nothing into the log, and belongs to nobody's table.
    package var needsMember: Bool {
        switch self {
        case .live, .ready, .metrics, .openAPI, .status, .functions, .probe, .deployers, .tenants,
            .streams, .topics, .keys, .prefixes, .page, .style, .script, .session, .logIn, .logOut,
            .chart:
            false
        default: true
        }
    }

    case live, ready, metrics, openAPI
    case page, style, script, chart
    case counts
    case session, logIn, logOut
    case check, suppressions, suppress, consent, history
    case preferences, setPreferences
    case recipients
    case facts, tellHead, trail, traffic
    case status, members, cacheNodes, leave, leaveMember, evict
    case voters, changeVoters
    case releases, finalize
    case repairProgress, repair
    case functions, publish, activate, rollback, canary, shadow, promote, ban, probe, remove
    case cacheLogs, planFunction
    case grants, addGrant, endGrant
    case prefixes, addPrefix, endPrefix
    case deployers, addDeployer, endDeployer
    case tenants, addTenant, endTenant, optOutTotals
    case exportTenant, people, tenantCounts, undoBounces
    case purgeProgress, purgeTenant
    case streams, addStream, endStream
    case topics, addTopic, endTopic
    case domainRules, enableDomainRules
    case keys, addKey, endKey
    case setKeyLimits, checkup
    case receiptKeys, addReceiptKey, endReceiptKey
    case secrets, setSecret, endSecret
    case linkKeys, addLinkKey, endLinkKey
    case siteKeys, addSiteKey, endSiteKey
    case adminKeys, addAdminKey, endAdminKey, addRestrictedKey
    case linkSecrets, addLinkSecret, endLinkSecret
    case clusterKeys, useClusterKey, endClusterKey
    case recoveryKeys, addRecoveryKey, endRecoveryKey
    case recovery, changeRecovery
    case backupPiece, backup
    case forwarders, endForwarders

    package static let all = allCases

    package var row: Route {
        switch self {
        case .live: Route("/livez", [.get, .head, .options], .anybody)
        case .ready: Route("/readyz", [.get, .head, .options], .anybody)
        case .openAPI: Route("/v1/openapi.json", [.get, .head], .anybody)
        case .metrics: Route("/metrics", [.get, .head], .anybody)
        case .page: Route("/", [.get, .head], .anybody)
        case .style: Route("/console.css", [.get, .head], .anybody)
        case .script: Route("/console.js", [.get, .head], .anybody)
        case .chart: Route("/chart.js", [.get, .head], .anybody)
        case .counts: Route("/v1/counts", .get, .viewing)
        case .session: Route("/v1/session", .get, .viewing)
        case .logIn: Route("/v1/session", .post, .viewing)
        case .logOut: Route("/v1/session", .delete, .viewing)
        case .check: Route("/v1/check", .get, .viewing)
        case .suppressions: Route("/v1/suppressions", .get, .viewing)
        case .suppress: Route("/v1/suppressions", .post, .supporting)
        case .history: Route("/v1/history", .get, .viewing)
        case .consent: Route("/v1/consents", .post, .supporting)
        case .preferences: Route("/v1/preferences", .get, .supporting)
        case .setPreferences: Route("/v1/preferences", .put, .supporting)
        case .recipients: Route("/v1/recipients", .get, .listingAddresses)
        case .facts: Route("/v1/ledger", .get, .admin)
        case .tellHead: Route("/v1/ledger", .post, .admin)
        case .trail: Route("/v1/trail", .get, .admin)
        case .traffic: Route("/v1/traffic", .get, .viewing)
        case .status: Route("/v1/status", [.get, .head], .viewing)
        case .members: Route("/v1/members", [.get, .head], .viewing)
        case .cacheNodes: Route("/v1/members/caches", .get, .admin)
        case .leave: Route("/v1/leave", .post, .admin)
        case .leaveMember: Route("/v1/members/leave", .post, .admin)
        case .evict: Route("/v1/evict", .post, .admin)
        case .voters: Route("/v1/voters", .get, .viewing)
        case .changeVoters: Route("/v1/voters", .post, .admin)
        case .releases: Route("/v1/upgrade", .get, .admin)
        case .finalize: Route("/v1/upgrade", .post, .admin)
        case .repairProgress: Route("/v1/repair", .get, .viewing)
        case .repair: Route("/v1/repair", .post, .admin)
        case .functions: Route("/v1/functions", [.get, .head], .deploying)
        case .publish: Route("/v1/functions", .post, .deployer)
        case .planFunction: Route("/v1/functions/plan", .post, .deploying)
        case .activate: Route("/v1/functions/activate", .post, .deploying)
        case .rollback: Route("/v1/functions/rollback", .post, .deploying)
        case .remove: Route("/v1/functions", .delete, .admin)
        case .canary: Route("/v1/functions/canary", .post, .deploying)
        case .shadow: Route("/v1/functions/shadow", .post, .deploying)
        case .promote: Route("/v1/functions/promote", .post, .deploying)
        case .ban: Route("/v1/functions/ban", .post, .admin)
        case .cacheLogs: Route("/v1/functions/logs", .get, .deploying)
        case .probe: Route("/v1/functions/probe", .post, .deploying)
        case .grants: Route("/v1/functions/grants", .get, .admin)
        case .addGrant: Route("/v1/functions/grants", .post, .admin)
        case .endGrant: Route("/v1/functions/grants", .delete, .admin)
        case .prefixes: Route("/v1/functions/prefixes", .get, .admin)
        case .addPrefix: Route("/v1/functions/prefixes", .post, .admin)
        case .endPrefix: Route("/v1/functions/prefixes", .delete, .admin)
        case .deployers: Route("/v1/deployers", .get, .admin)
        case .addDeployer: Route("/v1/deployers", .post, .admin)
        case .endDeployer: Route("/v1/deployers", .delete, .admin)
        case .tenants: Route("/v1/tenants", .get, .admin, platform: true)
        case .addTenant: Route("/v1/tenants", .post, .signingUp, platform: true)
        case .endTenant: Route("/v1/tenants", .delete, .admin)
        case .optOutTotals: Route("/v1/tenants/opt-outs", .get, .admin)
        case .exportTenant: Route("/v1/tenants/export", .get, .admin)
        case .purgeProgress: Route("/v1/tenants/purge", .get, .admin)
        case .purgeTenant: Route("/v1/tenants/purge", .post, .admin)
        case .people: Route("/v1/people", .post, .admin)
        case .undoBounces: Route("/v1/undo", .post, .admin)
        case .tenantCounts: Route("/v1/tenants/counts", .get, .admin)
        case .streams: Route("/v1/streams", .get, .viewing, platform: true)
        case .addStream: Route("/v1/streams", .post, .admin, platform: true)
        case .endStream: Route("/v1/streams", .delete, .admin)
        case .topics: Route("/v1/topics", .get, .viewing, platform: true)
        case .addTopic: Route("/v1/topics", .post, .admin, platform: true)
        case .endTopic: Route("/v1/topics", .delete, .admin)
        case .domainRules: Route("/v1/domain-rules", .get, .admin)
        case .enableDomainRules: Route("/v1/domain-rules", .post, .admin)
        case .keys: Route("/v1/keys", .get, .admin, platform: true)
        case .addKey: Route("/v1/keys", .post, .admin, platform: true)
        case .endKey: Route("/v1/keys", .delete, .admin, platform: true)
        case .setKeyLimits: Route("/v1/key-limits", .post, .admin, platform: true)
        case .checkup: Route("/v1/doctor", .get, .admin)
        case .receiptKeys: Route("/v1/receipt-keys", .get, .admin)
        case .addReceiptKey: Route("/v1/receipt-keys", .post, .admin)
        case .endReceiptKey: Route("/v1/receipt-keys", .delete, .admin)
        case .secrets: Route("/v1/secrets", .get, .admin)
        case .setSecret: Route("/v1/secrets", .post, .admin)
        case .endSecret: Route("/v1/secrets", .delete, .admin)
        case .linkKeys: Route("/v1/link-keys", .get, .admin)
        case .addLinkKey: Route("/v1/link-keys", .post, .admin)
        case .endLinkKey: Route("/v1/link-keys", .delete, .admin)
        case .siteKeys: Route("/v1/site-keys", .get, .admin)
        case .addSiteKey: Route("/v1/site-keys", .post, .admin)
        case .endSiteKey: Route("/v1/site-keys", .delete, .admin)
        case .linkSecrets: Route("/v1/link-secrets", .get, .admin)
        case .addLinkSecret: Route("/v1/link-secrets", .post, .admin)
        case .endLinkSecret: Route("/v1/link-secrets", .delete, .admin)
        case .clusterKeys: Route("/v1/cluster-keys", .get, .admin)
        case .useClusterKey: Route("/v1/cluster-keys", .post, .admin)
        case .endClusterKey: Route("/v1/cluster-keys", .delete, .admin)
        case .recoveryKeys: Route("/v1/recovery-keys", .get, .admin)
        case .addRecoveryKey: Route("/v1/recovery-keys", .post, .admin)
        case .endRecoveryKey: Route("/v1/recovery-keys", .delete, .admin)
        case .adminKeys: Route("/v1/admin-keys", .get, .admin)
        case .addAdminKey: Route("/v1/admin-keys", .post, .admin)
        case .endAdminKey: Route("/v1/admin-keys", .delete, .admin)
        case .addRestrictedKey: Route("/v1/admin-keys/restricted", .post, .admin)
        case .recovery: Route("/v1/recovery", .get, .admin)
        case .changeRecovery: Route("/v1/recovery", .post, .admin)
        case .forwarders: Route("/v1/forwarders", .get, .admin)
        case .endForwarders: Route("/v1/forwarders", .delete, .admin)
        case .backupPiece: Route("/v1/backup/pieces", .get, .admin)
        case .backup: Route("/v1/backup", .post, .admin)
        }
    }
}

extension TenantValue.Kind {
    /// The row of one of this setting's two routes on the admin listener.
    package func row(_ path: StaticString, _ methods: Methods) -> Route {
        let platform: Bool = [.pages, .labels, .addresses].contains(self)
        return Route(path, methods, self == .pages ? .signingUp : .admin, platform: platform)
    }
}

/// The routes of one listener.
package protocol RouteTable: CaseIterable, Sendable {
    /// Every route, in the order in which they are looked up.
    static var all: [Self] { get }
    var row: Route { get }
}

extension RouteTable {
    /// The route that a request means; where its path has other methods only, one of those.
    package static func find(_ path: Span<UInt8>, _ method: HTTPMethod) -> Self? {
        search(path, method)
    }

    @inline(__always)
    fileprivate static func search(_ path: Span<UInt8>, _ method: HTTPMethod) -> Self? {
        var other: Self?
        for route in all where route.row.isAt(path) {
            if route.row.methods.contains(method) { return route }
            if other == nil || route.row.methods.contains(.others) { other = route }
        }
        return other
    }

    /// Refuses a method that this path does not have; asked after the key was checked.
    @_specialize(where Self == PublicRoute)
    package func refuseOthers(_ method: HTTPMethod, _ path: Span<UInt8>) throws(Refused) {
        guard !row.methods.contains(method), !row.methods.contains(.others) else { return }
        var allowed: Methods = []
        for route in Self.all where route.row.isAt(path) { allowed.formUnion(route.row.methods) }
        throw .method(allowed.words)
    }
}

extension PublicRoute {
    /// The same as for any table, without the type lookups of a generic call from another module.
    package static func find(_ path: Span<UInt8>, _ method: HTTPMethod) -> PublicRoute? {
        search(path, method)
    }
}

extension Route {
    fileprivate func isAt(_ asked: Span<UInt8>) -> Bool {
        path.withUTF8Buffer { pattern in
            for i in 0..<pattern.count {
                if unsafe pattern[i] == UInt8(ascii: "{") { return true }
                guard i < asked.count, unsafe pattern[i] == asked[i] else { return false }
            }
            return pattern.count == asked.count
        }
    }
}

/// Why a request cannot be served, as the caller will read it.
package struct Refused: Error {
    package let status: HTTPStatus
    package let detail: String
    /// Set only if a caller acts on this error.
    package let code: ErrorCode?
    /// The methods of the path, where another one was asked.
    package private(set) var allowed: String?
    /// The client is told that it may send a name and a password.
    package var asksForBasic = false
    /// The value of `Retry-After`.
    package var retrySeconds: UInt64?
    /// No newer setting could change this 401 or 404, so a node that is out of contact gives it
    /// too.
    package private(set) var isFinal: Bool = false

    package init(_ status: HTTPStatus, _ detail: String, code: ErrorCode? = nil) {
        self.status = status
        self.detail = detail
        self.code = code
    }

    /// The 503 that replaces this refusal on a node whose settings may be outdated.
    package var outOfContact: Refused {
        var doubt: Refused = Refused(
            .unavailable,
            "This node is out of contact with the voters, so its settings may be outdated. "
                + "Try another node. By its settings: \(detail)"
        )
        doubt.retrySeconds = 2
        return doubt
    }

    /// A 401 for a key that is missing, malformed or known to be revoked.
    package static func badKey(_ detail: String) -> Refused {
        var refused: Refused = Refused(.unauthorized, detail)
        refused.isFinal = true
        return refused
    }

    /// 409 for a feature that nodes of the previous release would ignore.
    package static func needsFinalize(_ feature: Feature) -> Refused {
        Refused(
            .conflict,
            "To use \(feature.title), upgrade all nodes and run `quell upgrade finalize`."
        )
    }

    /// 403 for a caller that may not read stored addresses.
    package static let needsAddressesScope: Refused = Refused(
        .forbidden,
        "Reading addresses needs an API key with the scope `addresses`, which no other scope and "
            + "no admin key implies."
    )

    /// 405 with the methods that would work.
    package static func method(_ allowed: String) -> Refused {
        var refused = Refused(.methodNotAllowed, "Allowed here: \(allowed).")
        refused.allowed = allowed
        return refused
    }
}
