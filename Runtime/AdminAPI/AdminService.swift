// The admin listener: the cluster's registers, its state, its metrics.
//
// Routes.swift says what there is and who may ask; here each route is given to its function.
// Every change is a register signed by the admin who asked; the node keeps no admin secret, it
// derives the signing key from the bearer text of the very request.

import Address
package import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
package import NodeConfig
package import Servers
import Storage
package import Suppression
package import Token
package import Wire

/// What an admin hears once the register is durable.
package enum AdminAnswer: Sendable {
    /// 200 with this JSON.
    case json([UInt8])
    /// The same, with the text of a key that only this answer has; `hash` is that key's.
    case key([UInt8], hash: [UInt8])
    /// No response yet: these registers are written next, and then 200 with this JSON.
    case after([Register], [UInt8])

    func write(into answer: inout HTTPAnswer) {
        switch self {
        case .json(let bytes), .key(let bytes, _), .after(_, let bytes):
            answer.start(.ok)
            answer.send("application/json", bytes.span)
        }
    }

    /// Builds the JSON of an object.
    static func object(_ body: (inout JSONWriter) -> Void) -> AdminAnswer {
        var bytes: [UInt8] = []
        bytes.appendJSON { json in
            json.beginObject()
            body(&json)
            json.endObject()
        }
        return .json(bytes)
    }
}

/// Serves the admin listener, on the node loop's thread.
///
/// The routes reach the node only through the protocols in NodeInterfaces.swift. The service and
/// the node retain each other; both live as long as the process.
package final class AdminService: HTTPService {
    let config: Config
    let log: NodeLog
    let listener: any AdminListener
    let store: any SettingsStore
    let cluster: any ClusterControl
    let recovery: any RecoveryState
    let monitor: any NodeMonitor
    let history: any HistoryReader
    let deploys: any FunctionDeployments
    let repairs: any RepairControl
    let backups: any BackupControl
    /// A variable so that a test can reach the limit.
    var tenantsLimit: Int = Limits.tenantsCount
    var unsaidKeys: UnsaidKeys = UnsaidKeys()
    var changes: WaitingChanges = WaitingChanges()
    var uploads: [ArtifactDigest: Upload] = [:]
    var auditReads: [AuditRead] = []
    /// Requests whose claim waits for a majority.
    var claimingRequests: [Exchange: ClaimingRequest] = [:]
    /// The configuration of this node, then those of its connected peers.
    package var profiles: [NodeProfile] = []
    /// The `finishedPurgesHash` of each connected member that has reported one.
    package var finishedPurges: [NodeID: UInt64] = [:]
    /// Link secrets that were there when the present backup was asked for.
    var linkSecretsInBackup: [UInt64] = []
    /// The unknown names in the request that is being served.
    private var unknownParameters: String?

    package init(
        config: Config,
        log: NodeLog,
        node: any AdminListener & SettingsStore & ClusterControl & RecoveryState & NodeMonitor
            & HistoryReader,
        deploys: any FunctionDeployments,
        repairs: any RepairControl,
        backups: any BackupControl
    ) {
        self.config = config
        self.log = log
        listener = node
        store = node
        cluster = node
        recovery = node
        monitor = node
        history = node
        self.deploys = deploys
        self.repairs = repairs
        self.backups = backups
    }

    var catalog: Catalog { store.catalog }
    var signatories: Signatories { store.signatories }

    func now() -> Instant { listener.now() }

    /// A connection closed before its response; `isAbandoned` tells a change that still waits.
    package func abandoned(_ exchange: Exchange) {}

    package func plan(head: borrowing RequestHead, bytes: Span<UInt8>) -> BodyPlan {
        // Whoever is no admin is answered by the head alone, on every path.
        do {
            guard case (let route, _?) = try admitted(head, bytes, nil) else { return .unread }
            switch route {
            case .route(.backup), .route(.people):
                return .whole(limit: NodeAPI.Limits.batchBodyBytes)
            // An artifact is the largest thing that an admin sends.
            case .route(.functions), .route(.publish), .route(.remove):
                return .whole(limit: Int(Cluster.Limits.artifactBytes))
            default: return .whole(limit: NodeAPI.Limits.apiBodyBytes)
            }
        } catch { return .unread }
    }

    package func serve(
        head: borrowing RequestHead,
        bytes: Span<UInt8>,
        exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        do {
            let (endpoint, asker) = try admitted(head, bytes, exchange)
            if asker != nil, let refusal = apiKey(keyText(head, bytes))?.refusal(at: now()) {
                throw refusal.refused
            }
            if config.isCache, endpoint.needsMember {
                throw Refused(
                    .unavailable,
                    "This node holds a cache only. Use a node that holds all data.",
                    code: .cacheNode
                )
            }
            var call: Call = Call(head, bytes)
            unknownParameters = try endpoint.parameterRule?.check(&call)
            switch (endpoint, asker, endpoint.leaseRule(for: call.method)) {
            case (.route(.logIn), .viewer(let viewer)?, _):
                try openSession(head, bytes, for: viewer, into: &answer)
            case (.route(.logOut), _, _): endSession(head, bytes, into: &answer)
            case (_, _, .poll) where listener.isAbandoned(exchange): throw Refused.abandoned
            case (_, _, .exempt), (_, _, .poll):
                return try dispatch(endpoint, call, for: asker, exchange, into: &answer)
            case (_, _, let rule): return try postpone(endpoint, call, for: asker, exchange, rule)
            }
        } catch let refused as Refused {
            answer.refuse(refused)
        } catch {
            answer.unavailable("This node cannot read its state.")
        }
        return .answered
    }

    /// Runs a route, including its validation, under a lease that is newer than the request.
    private func postpone(
        _ endpoint: AdminEndpoint,
        _ call: Call,
        for asker: Asker?,
        _ exchange: Exchange,
        _ rule: LeaseRule
    ) throws -> Disposition {
        try requireMembership()
        let timeout: Refused =
            endpoint == .route(.endTenant) ? .noMajorityToDeleteTenant : .noMajority
        var tenant: String?
        if case .deployer(let key)? = asker, !key.isAdmin { tenant = key.tenantName }
        return try whenFresh(
            exchange,
            by: asker?.author,
            of: tenant,
            rule: rule,
            timeout: timeout
        ) { service in
            var answer = HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
            let result = try service.dispatch(endpoint, call, for: asker, exchange, into: &answer)
            guard result == .answered else { return }
            let response: RelayedAnswer = RelayedAnswer(answer)
            service.listener.complete(exchange) { response.write(into: &$0) }
        }
    }

    private func dispatch(
        _ endpoint: AdminEndpoint,
        _ call: Call,
        for asker: Asker?,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        switch (endpoint, asker) {
        case (_, .platform(let key, let role)?):
            try require(role, permits: endpoint, call)
            if endpoint == .route(.addTenant) {
                return try createTenant(call.json(), by: key, exchange)
            }
            // The role permits this request, so the route can serve it as any admin's.
            let full: Asker = Asker(key, endpoint.row.access)
            return try dispatch(endpoint, call, for: full, exchange, into: &answer)
        case (.get(let kind), .admin?): try show(kind.setting, call, into: &answer)
        case (.set(let kind), .admin(let admin)?):
            return try change(setting: kind.setting, call, by: admin, exchange)
        case (.get(let kind), .signUp(let key)?):
            try requireCreator(key, of: parameter(call, "tenant"))
            try show(kind.setting, call, into: &answer)
        case (.set(let kind), .signUp(let key)?):
            try requireCreator(key, of: call.json().required("tenant"))
            return try change(setting: kind.setting, call, by: key, exchange)
        case (.get, _), (.set, _): throw Refused.noAdminPath
        case (.route(let route), .signUp(let key)?):
            guard route == .addTenant else { throw Refused.noAdminPath }
            return try signUp(call, by: key, exchange)
        case (.route(let route), .admin(let admin)?):
            return try serve(route, call, by: admin, exchange, into: &answer)
        case (.route(let route), .deployer(let deployer)?):
            return try serve(route, call, for: deployer, exchange, into: &answer)
        case (.route(let route), .viewer(let viewer)?):
            return try serve(route, call, for: viewer, exchange, into: &answer)
        case (.route(let route), nil): try serve(route, call, into: &answer)
        }
        return .answered
    }

    package func takeUnknownParameters() -> String? { unknownParameters.take() }

    package func routeName(head: borrowing RequestHead, bytes: Span<UInt8>) -> String {
        AdminEndpoint.find(bytes.extracting(head.path.range), head.method)?.row.path.description
            ?? "-"
    }

    /// What anybody who reaches the port may ask.
    private func serve(
        _ route: AdminRoute,
        _ call: Call,
        into answer: inout HTTPAnswer
    ) throws {
        switch route {
        case .live:
            answer.start(.ok)
            answer.send("text/plain; charset=utf-8", "alive\n")
        case .ready: ready(call, into: &answer)
        case .metrics: metrics(into: &answer)
        case .openAPI:
            let text = AdminEndpoint.openAPIText
            answer.start(.ok)
            answer.send("application/json", text.span)
        case .page: answer.console("text/html; charset=utf-8", ConsoleFile.page)
        case .style: answer.console("text/css; charset=utf-8", ConsoleFile.style)
        case .script: answer.console("text/javascript; charset=utf-8", ConsoleFile.script)
        case .chart: answer.console("text/javascript; charset=utf-8", ConsoleFile.chart)
        default: throw Refused.noAdminPath
        }
    }

    /// Responds with the metrics, which name all tenants.
    package func metrics(into answer: inout HTTPAnswer) {
        answer.start(.ok)
        answer.send("text/plain; version=0.0.4; charset=utf-8", monitor.metricsPage().span)
    }

    /// What an admin may ask.
    private func serve(
        _ route: AdminRoute,
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let item: ItemRequest = ItemRequest(call: call, admin: admin, exchange: exchange)
        switch route {
        case .live, .ready, .openAPI, .page, .style, .script, .session, .logIn, .logOut,
            .check, .suppressions, .history, .status, .members, .voters, .repairProgress, .streams,
            .topics, .traffic, .chart, .counts, .suppress, .consent, .preferences, .setPreferences,
            .recipients:
            throw Refused.noAdminPath
        case .metrics: metrics(into: &answer)
        case .facts: try facts(call, into: &answer)
        case .forwarders, .endForwarders, .optOutTotals, .exportTenant, .people, .tenantCounts,
            .undoBounces:
            return try relay(route, call, for: .admin(admin), exchange)
        case .tellHead: return try tellHead(call, by: admin, exchange)
        case .trail: return try trail(call, exchange, into: &answer)
        case .leave: leave(into: &answer)
        case .leaveMember: return try leaveMember(call, exchange, into: &answer)
        case .cacheNodes: cacheNodes(into: &answer)
        case .evict: try evict(call, by: admin, into: &answer)
        case .changeVoters: return try changeVoters(try call.json(), by: admin, exchange)
        case .releases: answer.json { write(releases, into: &$0) }
        case .finalize: return try finalize(call, by: admin, exchange)
        case .repair: return try repair(call, exchange)
        case .functions, .publish, .activate, .rollback, .canary, .shadow, .promote, .probe,
            .cacheLogs, .planFunction:
            return try serve(route, call, for: FunctionAsker(admin), exchange, into: &answer)
        case .remove: return try removeFunction(call, by: admin, exchange)
        case .ban: return try banFunction(call, by: admin, exchange)
        case .grants: functionGrants(into: &answer)
        case .addGrant: return try addGrant(call, by: admin, exchange)
        case .endGrant: return try endGrant(call, by: admin, exchange)
        case .prefixes: prefixes(into: &answer)
        case .addPrefix: return try addPrefix(call, by: admin, exchange)
        case .endPrefix: return try endPrefix(call, by: admin, exchange)
        case .deployers: deployers(into: &answer)
        case .addDeployer: return try addDeployer(call, by: admin, exchange)
        case .endDeployer: return try endDeployer(call, by: admin, exchange)
        case .tenants: tenants(into: &answer)
        case .addTenant: return try addTenant(item)
        case .endTenant: return try endTenant(item)
        case .purgeProgress: try purgeProgress(call, into: &answer)
        case .purgeTenant: return try purgeTenant(call, by: admin, exchange)
        case .addStream: return try addStream(item)
        case .endStream: return try endStream(item)
        case .addTopic: return try addTopic(item)
        case .endTopic: return try endTopic(item)
        case .domainRules: try domainRules(call, into: &answer)
        case .enableDomainRules:
            return try enableDomainRules(call, by: admin, exchange, into: &answer)
        case .keys: try keys(call, into: &answer)
        case .addKey: return try addKey(call, by: admin, exchange)
        case .endKey: return try endKey(call, by: admin, exchange)
        case .setKeyLimits: return try setKeyLimits(call, by: admin, exchange)
        case .checkup: checkup(into: &answer)
        case .receiptKeys: receiptKeys(into: &answer)
        case .addReceiptKey: return try addReceiptKey(by: admin, exchange)
        case .endReceiptKey: return try endReceiptKey(call, by: admin, exchange)
        case .secrets: try secrets(call, into: &answer)
        case .setSecret: return try setSecret(call, by: admin, exchange)
        case .endSecret: return try endSecret(call, by: admin, exchange)
        case .linkKeys: try linkKeys(call, into: &answer)
        case .addLinkKey: return try addLinkKey(call, by: admin, exchange)
        case .endLinkKey: return try endLinkKey(call, by: admin, exchange)
        case .siteKeys: siteKeys(into: &answer)
        case .addSiteKey: return try addSiteKey(call, by: admin, exchange)
        case .endSiteKey: return try endSiteKey(call, by: admin, exchange)
        case .linkSecrets: linkSecrets(into: &answer)
        case .addLinkSecret: return try addLinkSecret(by: admin, exchange)
        case .endLinkSecret: return try endLinkSecret(call, by: admin, exchange)
        case .clusterKeys: clusterKeys(into: &answer)
        case .useClusterKey: return try useClusterKey(call, by: admin, exchange)
        case .endClusterKey: return try endClusterKey(call, by: admin, exchange)
        case .recoveryKeys: recoveryKeys(into: &answer)
        case .addRecoveryKey: return try addRecoveryKey(call, by: admin, exchange)
        case .endRecoveryKey: return try endRecoveryKey(call, by: admin, exchange)
        case .adminKeys: try adminKeys(call, into: &answer)
        case .addAdminKey: return try addAdminKey(call, by: admin, exchange)
        case .addRestrictedKey:
            return try addAdminKey(call, role: role(in: call.json()), by: admin, exchange)
        case .endAdminKey: return try endAdminKey(call, by: admin, exchange)
        case .recovery: recovery(into: &answer)
        case .changeRecovery: return try changeRecovery(call, by: admin, exchange, into: &answer)
        case .backupPiece: return try backupPiece(call, by: admin, exchange, into: &answer)
        case .backup: return try beginBackup(call, exchange)
        }
        return .answered
    }

    /// What an admin may ask, and a key of scope `view` or `support`.
    private func serve(
        _ route: AdminRoute,
        _ call: Call,
        for viewer: Viewer,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        if let tenant = viewer.tenant, let asked = call.parameter("tenant"), asked != tenant.name {
            throw Refused(.forbidden, "This key can access only its own tenant.")
        }
        try viewer.requireAccess(to: route)
        switch route {
        case .session:
            answer.json { json in
                json.beginObject()
                json.viewer(viewer, catalog)
                if viewer.isTenantOnly { json.field("rules_active", hasActiveRules(for: viewer)) }
                json.endObject()
            }
        case .status: status(for: viewer.tenant, into: &answer)
        case .traffic: traffic(for: viewer, into: &answer)
        case .members: members(into: &answer)
        case .voters: answer.json { write(cluster.voters, into: &$0) }
        case .repairProgress: repairProgress(into: &answer)
        case .streams: try streams(call, into: &answer)
        case .topics: try topics(call, into: &answer)
        case .check, .suppressions, .history, .counts, .suppress, .consent, .preferences,
            .setPreferences, .recipients:
            return try relay(route, call, for: viewer, exchange)
        default: throw Refused.noAdminPath
        }
        return .answered
    }

    /// What an admin may ask, and a key that deploys.
    private func serve(
        _ route: AdminRoute,
        _ call: Call,
        for asker: FunctionAsker,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        switch route {
        case .functions: functions(call, for: asker, into: &answer)
        case .publish: return try publishFunction(call, by: asker, exchange, into: &answer)
        case .activate: return try activateFunction(call, by: asker, exchange)
        case .rollback: return try rollBackFunction(call, by: asker, exchange)
        case .canary: return try tryFunction(call, .canary, by: asker, exchange)
        case .shadow: return try tryFunction(call, .shadow, by: asker, exchange)
        case .promote: return try promoteFunction(call, by: asker, exchange)
        case .cacheLogs: return try cacheLogs(call, by: asker, exchange)
        case .planFunction: return try planFunction(call, by: asker, exchange, into: &answer)
        case .probe: return try probeFunction(call, by: asker, exchange)
        default: throw Refused.noAdminPath
        }
        return .answered
    }

    // MARK: who asks

    /// Whose key was found good.
    private enum Asker {
        case admin(AdminKey)
        case deployer(FunctionAsker)
        case viewer(Viewer)
        case signUp(SignUpKey)
        case platform(AdminKey, AdminRole)

        /// A full admin.
        init(_ key: AdminKey, _ access: Access) {
            self = access == .viewing || access == .supporting ? .viewer(.admin(key)) : .admin(key)
        }

        var author: (any SettingAuthor)? {
            switch self {
            case .admin(let key), .platform(let key, _): key
            case .signUp(let key): key
            case .deployer, .viewer: nil
            }
        }
    }

    /// The route that a head means, and whose key asks where it needs one.
    private func admitted(
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>,
        _ exchange: Exchange?
    ) throws(Refused) -> (AdminEndpoint, Asker?) {
        let path = bytes.extracting(head.path.range)
        guard let route = AdminEndpoint.find(path, head.method) else { throw .noAdminPath }
        let isRead: Bool = [.get, .head].contains(head.method)
        let isProtected: Bool =
            route == .route(.metrics) && isRead
            && (config.adminMetricsNeedKey || exchange.map(listener.isLocal) != true)
        let access: Access = isProtected ? .admin : route.row.access
        let text: [UInt8]? = keyText(head, bytes)
        if isProtected, text == nil {
            throw Refused(
                .unauthorized,
                "Metrics name tenants, so they need an admin key on this port. Let Prometheus "
                    + "scrape the port of `metrics_listen`, which needs no key."
            )
        }
        let takesAPIKey: Bool =
            [.viewing, .supporting, .listingAddresses, .signingUp].contains(access)
        if takesAPIKey, route.needsMember, let text, catalog.isUnknownKey(text.span),
            store.isOutOfContact
        {
            throw Refused(.unauthorized, "This API key is unknown.").outOfContact
        }
        let asker = try access == .anybody ? nil : authorize(text, access, route.row)
        try route.refuseOthers(head.method, path)
        return (route, asker)
    }

    /// Checks the bearer text.
    private func authorize(
        _ text: [UInt8]?,
        _ access: Access,
        _ row: Route
    ) throws(Refused) -> Asker {
        guard let text else {
            throw Refused(.unauthorized, "Send `Authorization: Bearer ADMIN_KEY` (file admin.key).")
        }
        if config.isSite, AdminKey(text: text.span) != nil {
            let detail: String = "A node with a site key accepts no admin key. Use a full node."
            throw Refused(.unavailable, detail, code: .cacheNode)
        }
        if catalog.registers.isEmpty {
            let percent = monitor.joining.progress.map { " (\($0.percent) % of the writes)" } ?? ""
            throw Refused(
                .unavailable,
                "This node has not joined its cluster yet\(percent); try again.",
                code: .notJoined
            )
        }
        if let key = AdminKey(text: text.span), catalog.isAdmin(key) {
            if access == .listingAddresses { throw Refused.needsAddressesScope }
            guard let role = catalog.adminRoles[key.publicKey] else { return Asker(key, access) }
            guard case .platform = role, row.allowsPlatform else { throw .routeBeyondRole }
            return .platform(key, role)
        }
        let known: KnownKey? = apiKey(text)
        if let expiry = known?.expiry(at: now()) { throw expiry.refused }
        if known?.scopes == .signUp, let key = ApiKey(text: text.span) {
            guard access == .signingUp else {
                throw Refused(.forbidden, "This key can only create tenants and brand them.")
            }
            guard let creator = signatories.creator(signingWith: key.signer.publicKey) else {
                throw Refused(.unavailable, "This node has not received this key yet; try again.")
            }
            return .signUp(SignUpKey(key, creator: creator))
        }
        if let known, !known.scopes.isDisjoint(with: [.view, .support]),
            let tenant = catalog.tenant(known.tenant), !tenant.isDeleted
        {
            if access == .listingAddresses {
                guard known.scopes.contains(.addresses) else { throw Refused.needsAddressesScope }
                return .viewer(.team(known, tenant))
            }
            let supports: Bool = known.scopes.contains(.support)
            guard access == .viewing || access == .supporting && supports else {
                let why = supports ? "This needs an admin key." : "This key has read-only access."
                throw Refused(.forbidden, why)
            }
            return .viewer(.team(known, tenant))
        }
        guard let deployer = catalog.deployer(text) else {
            throw Refused(.unauthorized, "This is not an admin key of this cluster.")
        }
        guard access == .deploying || access == .deployer else {
            throw Refused(.forbidden, "This key can only deploy functions.")
        }
        return .deployer(deployer)
    }

    /// The API key with this text; nil for an admin key, and for an unknown or revoked one.
    private func apiKey(_ text: [UInt8]?) -> KnownKey? {
        guard let text, let key = ApiKey(text: text.span) else { return nil }
        return catalog.key(hash: key.hash)
    }

    // MARK: changing registers

    /// Signs and writes settings; the answer waits for the gate.
    func set(
        _ settings: [(Setting, final: Bool)],
        by admin: AdminKey,
        _ exchange: Exchange,
        _ answer: AdminAnswer
    ) throws -> Disposition {
        try set(settings, signedBy: admin.signer, exchange, answer)
    }

    /// The same for whoever may sign.
    func set(
        _ settings: [(Setting, final: Bool)],
        signedBy signer: SettingSigner,
        _ exchange: Exchange,
        _ answer: AdminAnswer
    ) throws -> Disposition {
        try write(try signed(settings, by: signer), exchange, answer)
    }

    /// Settings as the next registers of their names.
    func signed(
        _ settings: [(Setting, final: Bool)],
        by signer: SettingSigner
    ) throws -> [Register] {
        try settings.map { setting, final in
            let register: Register = try nextRegister(setting, final: final, by: signer)
            // It may have been retired while its request waited.
            guard signatories.doubts(register) == nil else { throw Refused.retiredAdmin }
            return register
        }
    }

    /// Signs a setting, without checking that the signer may write it.
    func nextRegister(_ setting: Setting, final: Bool, by signer: SettingSigner) throws -> Register
    {
        guard let generation = store.nextGeneration(of: setting.registerName) else {
            throw Refused(
                .conflict,
                "This node has stored an untrusted setting of this name that cannot be "
                    + "replaced. Restart the node with an empty directory."
            )
        }
        return signer.signed(
            name: setting.registerName,
            generation: generation,
            final: final,
            value: setting.value
        )
    }

    /// Writes registers in their order; the answer waits for the gate.
    ///
    /// `first` runs just before the write, and only if the request is not refused.
    func write(
        _ registers: [Register],
        _ exchange: Exchange,
        _ answer: AdminAnswer,
        first: () -> Void = {}
    ) throws -> Disposition {
        try requireMembership()
        try requireNoRival(of: registers)
        first()
        changes.writes[exchange] = registers
        store.write(registers, answering: (exchange, answer))
        return .later
    }

    private func requireMembership() throws(Refused) {
        guard cluster.isCloned || cluster.isEvicted else { return }
        let cause: String =
            cluster.isCloned
            ? "Another node is using this node's ID; stop the copy." : Refusal.evicted.detail
        throw Refused(.unavailable, cause + " Nothing was changed.")
    }

    /// Responds to a request whose settings are now durable.
    package func acknowledged(_ exchange: Exchange, _ answer: AdminAnswer) {
        (changes.writes[exchange], changes.mayRetry) = (nil, true)
        if let next = changes.continuations.removeValue(forKey: exchange) {
            if let refused = refusal(of: next) {
                listener.complete(exchange) { $0.refuse(refused) }
            }
            return
        }
        if let request = claimingRequests.removeValue(forKey: exchange) {
            return claimAcknowledged(request, exchange)
        }
        if case .after(let registers, let bytes) = answer {
            changes.writes[exchange] = registers
            return store.write(registers, answering: (exchange, .json(bytes)))
        }
        if case .key(_, let hash) = answer { unsaidKeys.forget(hash) }
        listener.complete(exchange) { answer.write(into: &$0) }
    }

    /// Responds to a request whose settings were not acknowledged; they may still take effect.
    package func refused(_ exchange: Exchange, _ answer: AdminAnswer, _ refusal: Refusal) {
        let hasWritten: Bool = changes.writes.removeValue(forKey: exchange) != nil
        changes.continuations[exchange] = nil
        var outcome: String = "The change may still take effect."
        if let request = claimingRequests.removeValue(forKey: exchange) {
            withdraw(request.claim, by: request.author)
            outcome = "Nothing was changed."
        }
        if case .key(let bytes, let hash) = answer { unsaidKeys.keep(hash, bytes) }
        listener.complete(exchange) {
            guard hasWritten else { return refusal.write(into: &$0) }
            $0.unavailable("\(refusal.detail) \(outcome)")
        }
    }

    /// Ends a register for ever, with the value it has.
    func finish(
        _ name: [UInt8],
        by admin: AdminKey,
        _ exchange: Exchange,
        _ answer: AdminAnswer
    ) throws -> Disposition {
        guard let register = catalog.registers[name], let setting = try Setting(register) else {
            throw Refused(.notFound, "There is no such replicated setting.")
        }
        return try set([(setting, final: true)], by: admin, exchange, answer)
    }

    /// Writes registers again as they stand, and answers when a majority has them.
    ///
    /// Whoever adds what is there may have been told that no majority had it: this node's own log
    /// shows it all the same, and is no reason to say yes.
    func confirm(
        _ names: [[UInt8]],
        by admin: AdminKey,
        _ exchange: Exchange,
        _ answer: AdminAnswer
    ) throws -> Disposition {
        let standing = try names.map { name in
            guard let register = catalog.registers[name], let setting = try Setting(register) else {
                throw Refused(.notFound, "There is no such replicated setting.")
            }
            return (setting, final: register.final)
        }
        return try set(standing, by: admin, exchange, answer)
    }

    /// The cluster secret, to seal new peppers and token masters.
    package func clusterSecret() throws -> ClusterSecret {
        guard let secret = catalog.secret else {
            throw Refused(
                .unavailable,
                "This node has not received the cluster secret yet; try again."
            )
        }
        return secret
    }
}

extension Refused {
    fileprivate static let noAdminPath = Refused(
        .notFound,
        "No such path on the admin listener.",
        code: .unknownPath
    )
}
