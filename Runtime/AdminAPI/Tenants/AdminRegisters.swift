// Tenants, streams, topics and API keys, as an admin lists, adds and ends them.
//
// Names become ids by hashing (DESIGN 8), so adding the same name on two nodes is the same act.
// Adding what is there already writes it again and answers with it. Adding what was deleted
// restores it (ItemChanges.swift), so an id never means something else. A tenant is restored only
// on request, because its API keys would give the former customer access to a new one.

import Address
import Cluster
import FunctionKit
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func tenants(into answer: inout HTTPAnswer) {
        list("tenants", catalog.allTenants, into: &answer) { tenant, json in
            json.field("name", text(tenant.name))
            json.field("id", hexText(tenant.id.raw))
            json.field("deleted", tenant.isDeleted)
            json.field("restorable", self.state(of: TenantItem(tenant.id)) == .restorable)
            json.field("erased", self.history.hasErased(tenant))
        }
    }

    func endTenant(_ request: ItemRequest) throws -> Disposition {
        guard try asksForErasure(request.call) else { return try endTenant(request, erases: false) }
        // An outdated node would miss versions to ban, or remove a function that was replaced.
        return try whenFresh(request.exchange, by: request.admin) {
            _ = try $0.endTenant(request, erases: true)
        }
    }

    private func endTenant(_ request: ItemRequest, erases: Bool) throws -> Disposition {
        let tenant = try tenant(named: parameter(request.call, "tenant"), orDeleted: true)
        return try delete(
            setting(of: tenant),
            named: text(tenant.name),
            erases: erases,
            with: erases ? cleanup(after: tenant) : [],
            request
        )
    }

    func addTenant(_ request: ItemRequest, hasClaim: Bool = false) throws -> Disposition {
        let body: JSONValue = try request.call.json()
        let name = try body.required("name")
        let id = try named { () throws(AddressError) in try Names.tenantID(name) }
        try refusePurged(id)
        if try body.flag("restore") {
            _ = try tenant(named: name, orDeleted: true)
        } else if state(of: TenantItem(id)) == .restorable {
            throw Refused(
                .conflict,
                "A deleted tenant has this name. Choose another name for a new customer. To bring "
                    + "the deleted tenant back with its records and API keys, run "
                    + "`quell tenant restore \(name)`."
            )
        }
        let isStarter: Bool = try body.flag("starter")
        func fields(_ json: inout JSONWriter) {
            json.field("name", name)
            json.field("id", hexText(id.raw))
        }
        let known: KnownTenant? = catalog.tenant(id)
        if known == nil || state(of: TenantItem(id)) == .restorable { try requireRoomForTenant() }
        // An admin's tenant would replace one that a sign-up creates at the same time.
        if known == nil, !hasClaim, !catalog.adminRoles.isEmpty || !signUpKeys.isEmpty {
            return try claimTenant(id, by: request.admin, request.exchange) { service in
                _ = try service.addTenant(request, hasClaim: true)
            }
        }
        let own: Setting
        let keys: [(Setting, final: Bool)]
        if let known {
            try refuseOther(text(known.name) == name, "tenant")
            (own, keys) = (try setting(of: known), linkKeys(of: id))
        } else {
            let made: (own: Setting, linkKey: Setting) = try newTenant(id, named: name)
            (own, keys) = (made.own, [(made.linkKey, final: false)])
        }
        guard isStarter else { return try add(own, with: keys, request, fields: fields) }
        return try addStarter(id, own, linkKeys: keys, request, fields: fields)
    }

    func requireRoomForTenant() throws(Refused) {
        guard catalog.tenantsCount(.active) < tenantsLimit else {
            throw Refused(
                .conflict,
                "A cluster can have at most \(tenantsLimit) tenants; delete one that is unused."
            )
        }
    }

    /// The setting that creates a tenant, and its first link key.
    func newTenant(
        _ id: TenantID,
        named name: String,
        creator: [UInt8] = []
    ) throws -> (own: Setting, linkKey: Setting) {
        let secret = try clusterSecret()
        let tenantName = Setting.tenant(id, name: name, sealedPepper: []).registerName
        let pepper = secret.seal(secret.pepper(of: id), for: .pepper, register: tenantName)
        let own: Setting = .tenant(id, name: name, sealedPepper: pepper, creator: creator)
        return (own, freshLinkKey(of: id, secret))
    }

    func streams(_ call: Call, into answer: inout HTTPAnswer) throws {
        let tenant = try tenant(readBy: call)
        let streams = tenant.streams.all.sorted { $0.name.lexicographicallyPrecedes($1.name) }
        list("streams", streams, into: &answer) { stream, json in
            json.field("tenant", text(tenant.name))
            json.field("name", text(stream.name))
            json.field("id", String(stream.id.raw, radix: 16))
            json.field("class", stream.streamClass.name)
            if tenant.kind(of: stream) == .essential { json.field("essential", true) }
            json.field("deleted", stream.isDeleted)
            let item = TenantItem(tenant.id, stream.id)
            json.field("restorable", self.state(of: item) == .restorable)
        }
    }

    func addStream(_ request: ItemRequest) throws -> Disposition {
        let body = try request.call.json()
        let tenant = try tenant(named: body.required("tenant"))
        let name = try body.required("name")
        let classes = ["marketing": StreamClass.marketing, "transactional": .transactional]
        guard let streamClass = classes[try body.optional("class") ?? "marketing"] else {
            throw Refused(.badRequest, "`class` must be marketing or transactional.")
        }
        let id = try named { () throws(AddressError) in
            try Names.streamID(of: tenant.id, name)
        }
        let makesEssential: Bool = try body.flag("essential")
        if let known = tenant.streams.first(where: { $0.id == id }) {
            if state(of: TenantItem(tenant.id, id)) == .restorable, known.streamClass != streamClass
            {
                throw Refused(
                    .conflict,
                    "A deleted stream has this name. To restore it, pass its class, "
                        + "\(known.streamClass.name)."
                )
            }
            try refuseOther(text(known.name) == name, "stream")
            guard known.streamClass == streamClass else {
                throw Refused(
                    .conflict,
                    "This stream exists with the class \(known.streamClass.name), which cannot be "
                        + "changed."
                )
            }
        } else {
            try NewStream.requireChoices(
                name: name,
                streamClass: try body.optional("class"),
                isEssential: body["essential"]?.bool
            )
        }
        let setting = Setting.stream(tenant.id, id, name: name, streamClass: streamClass)
        // Only `POST /v1/essential` removes the setting, which exposes password resets.
        let isEssential: Bool = makesEssential || tenant.settings.essentialStreams.contains(id)
        var more: [(Setting, final: Bool)] = []
        if makesEssential {
            var wanted: SettingRequest = SettingRequest(body)
            wanted.scope = Scope(stream: id, topic: .any)
            wanted.streamClass = streamClass
            let values: [TenantValue] =
                try TenantValue.Kind.streamFlag(.essential).setting.outcome(of: wanted).values
            more = values.map { (.tenantValue(tenant.id, $0), final: false) }
        }
        return try add(setting, with: more, request) { json in
            json.field("tenant", text(tenant.name))
            json.field("name", name)
            json.field("id", String(id.raw, radix: 16))
            json.field("class", streamClass.name)
            if body["essential"] != nil { json.field("essential", isEssential) }
            if isEssential, body["essential"]?.bool == false {
                json.field("warning", "The stream stays essential; use POST /v1/essential.")
            }
        }
    }

    func endStream(_ request: ItemRequest) throws -> Disposition {
        let tenant = try tenant(named: parameter(request.call, "tenant"))
        let name = try parameter(request.call, "stream")
        let known = try stream(named: name, of: tenant, orDeleted: true)
        let own = Setting.stream(tenant.id, known.id, name: name, streamClass: known.streamClass)
        return try delete(own, named: name, request)
    }

    func topics(_ call: Call, into answer: inout HTTPAnswer) throws {
        let tenant = try tenant(readBy: call)
        let pairs = tenant.streams.all
            .flatMap { stream in stream.topics.all.map { (stream, $0) } }
            .sorted { (text($0.0.name), text($0.1.name)) < (text($1.0.name), text($1.1.name)) }
        list("topics", pairs, into: &answer) { pair, json in
            json.field("tenant", text(tenant.name))
            json.field("stream", text(pair.0.name))
            json.field("name", text(pair.1.name))
            json.field("id", String(pair.1.id.raw, radix: 16))
            json.field("deleted", pair.1.isDeleted)
            let item = TenantItem(tenant.id, pair.0.id, pair.1.id)
            json.field("restorable", self.state(of: item) == .restorable)
        }
    }

    func addTopic(_ request: ItemRequest) throws -> Disposition {
        let body = try request.call.json()
        let tenant = try tenant(named: body.required("tenant"))
        let stream = try stream(named: body.required("stream"), of: tenant)
        let name = try body.required("name")
        let id = try named { () throws(AddressError) in
            try Names.topicID(of: tenant.id, in: stream.id, name)
        }
        let known: KnownTopic? = stream.topics.first { $0.id == id }
        if let known { try refuseOther(text(known.name) == name, "topic") }
        if known?.isDeleted != false, tenant.kind(of: stream) == .essential {
            throw Refused.topicOfEssentialStream
        }
        return try add(.topic(tenant.id, stream.id, id, name: name), request) { json in
            json.field("tenant", text(tenant.name))
            json.field("stream", text(stream.name))
            json.field("name", name)
            json.field("id", String(id.raw, radix: 16))
        }
    }

    func endTopic(_ request: ItemRequest) throws -> Disposition {
        let tenant = try tenant(named: parameter(request.call, "tenant"))
        let stream = try stream(named: parameter(request.call, "stream"), of: tenant)
        let name = try parameter(request.call, "topic")
        guard let topic = stream.topics.find(Array(name.utf8).span) else {
            throw Refused(
                .notFound,
                "Unknown topic of this stream; `quell topic list` shows them.",
                code: .unknownTopic
            )
        }
        return try delete(.topic(tenant.id, stream.id, topic.id, name: name), named: name, request)
    }

    func keys(_ call: Call, into answer: inout HTTPAnswer) throws {
        // An admin can revoke keys before a restoration makes them work again.
        let tenantName: String = try parameter(call, "tenant")
        let keys = catalog.keys(of: try keyOwner(named: tenantName, orDeleted: true))
        list("keys", keys, into: &answer) { key, json in
            json.field("tenant", tenantName)
            json.field("name", key.name)
            json.scopes(key.scopes)
            if let right = key.deploys { json.strings("functions", right.functions) }
            if key.deploys?.isForAllTenants == true { json.field("all_tenants", true) }
            if key.isTenantOnly { json.field("tenant_only", true) }
            json.field("revoked", key.isRevoked)
            json.limits(key.limits)
            json.field("expired", key.expiry(at: self.now()) != nil)
            json.moment("last_used", UInt64(key.meter.lastMinute) * 60_000)
        }
    }

    func endKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let owner: TenantID = try keyOwner(named: parameter(call, "tenant"), orDeleted: true)
        let name = try parameter(call, "name")
        let setting = Setting.key(owner, name: name, hash: [], scopes: [])
        guard catalog.registers[setting.registerName] != nil else {
            throw Refused(.notFound, "Unknown key; `quell key list` shows them.", code: .unknownKey)
        }
        return try finish(setting.registerName, by: admin, exchange, deleted(name))
    }

    func addKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body = try call.json()
        let tenantName: String = try body.required("tenant")
        let owner: TenantID = try keyOwner(named: tenantName)
        let name = try body.required("name")
        try named { () throws(AddressError) in try Names.validate(name) }
        let scopes: KeyScopes = try body.keyScopes()
        try checkPlatformScopes(scopes, of: owner)
        let key = ApiKey.random()
        let right = try deployRight(of: key, tenantName, scopes, body)
        let isTenantOnly: Bool = try asksForTenantOnly(body, scopes)
        let setting = Setting.key(
            owner,
            name: name,
            hash: key.hash,
            scopes: scopes,
            deploys: right,
            isTenantOnly: isTenantOnly
        )
        let limits = try keyLimits(in: body, changing: KeyLimits())
        // The limits come first, so that no node has the key without them.
        var settings: [(Setting, final: Bool)] = [(setting, final: false)]
        if limits != KeyLimits() {
            settings.insert((.keyLimits(owner, name: name, limits), final: false), at: 0)
        }
        let inherited: [UInt8]? = try creator(replacedBy: body, scopes)
        if let known = catalog.key(of: owner, named: name) {
            let signing: SignUpKeyRow? = scopes == .signUp ? signUpKey(named: name) : nil
            let unsaid = unsaidKeys.answer(known.hash)
            let (old, new) = (known.limits.expiresMillis ?? 0, limits.expiresMillis ?? 0)
            let isSame =
                known.scopes == scopes && known.deploys?.functions == right?.functions
                && known.deploys?.isForAllTenants == right?.isForAllTenants
                && !known.isRevoked && known.limits.rate == limits.rate
                && max(old, new) - min(old, new) <= Limits.repeatedExpiryMillis
                && signing?.inherited == inherited && known.isTenantOnly == isTenantOnly
            guard let unsaid, isSame else {
                throw Refused(
                    .conflict,
                    "A key with this name exists or existed; choose another name."
                )
            }
            if let signing { settings.insert((signing.setting, final: false), at: 0) }
            return try confirm(settings.map(\.0.registerName), by: admin, exchange, unsaid)
        }
        if scopes == .signUp {
            let own: [UInt8] = key.signer.publicKey
            let signing: Setting = .signUpKey(publicKey: own, creator: inherited ?? own, name: name)
            settings.insert((signing, final: false), at: 0)
        }
        var reply: [UInt8] = []
        reply.appendJSON { json in
            json.beginObject()
            json.field("tenant", tenantName)
            json.field("name", name)
            json.field("key", key.text)
            json.scopes(scopes)
            if let right { json.strings("functions", right.functions) }
            if right?.isForAllTenants == true { json.field("all_tenants", true) }
            if isTenantOnly { json.field("tenant_only", true) }
            json.limits(limits)
            json.endObject()
        }
        return try set(settings, by: admin, exchange, .key(reply, hash: key.hash))
    }

    /// What a key of scope `deploy` may change; nil for every other one.
    private func deployRight(
        of key: ApiKey,
        _ tenantName: String,
        _ scopes: KeyScopes,
        _ body: JSONValue
    ) throws -> DeployRight? {
        let functions = body["functions"]?.array?.compactMap(\.string) ?? []
        guard let isForAll = body["all_tenants"].map(\.bool) ?? false else {
            throw Refused(.badRequest, "`all_tenants` must be true or false.")
        }
        guard scopes.contains(.deploy) else {
            guard !isForAll else {
                throw Refused(.badRequest, "`all_tenants` is valid only with the scope deploy.")
            }
            guard functions.isEmpty else {
                throw Refused(.badRequest, "`functions` is valid only with the scope deploy.")
            }
            return nil
        }
        guard scopes == .deploy else {
            throw Refused(
                .badRequest,
                "The scope deploy cannot be combined with other scopes; create two keys."
            )
        }
        let prefix: String = tenantName + "/"
        let areNames = functions.allSatisfy { whole in
            let name: Substring = whole.dropFirst(whole.hasPrefix(prefix) ? prefix.count : 0)
            return whole.utf8.count <= Cluster.Limits.nameBytes
                && (1...32).contains(name.utf8.count)
                && name.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") }
        }
        guard areNames, functions.count == body["functions"]?.array?.count,
            var right = DeployRight(publicKey: key.signer.publicKey, functions: functions)
        else {
            throw Refused(
                .badRequest,
                "`functions` must name what the key deploys, such as [\"greet\"], and no "
                    + "function of another tenant."
            )
        }
        right.tenant = tenantName
        right.isForAllTenants = isForAll
        return right
    }
}

// MARK: shared parts

extension AdminService {
    /// - Parameter orDeleted: to delete it once more, as the first time no majority may have heard.
    func tenant(named name: String, orDeleted: Bool = false) throws -> KnownTenant {
        guard let found = catalog.tenant(named: Array(name.utf8)), orDeleted || !found.isDeleted
        else {
            throw Refused(
                .notFound,
                "Unknown tenant; `quell tenant list` shows them.",
                code: .unknownTenant
            )
        }
        return found
    }

    /// The tenant whose settings a request reads.
    func tenant(readBy call: Call) throws -> KnownTenant {
        try tenant(named: parameter(call, "tenant"), orDeleted: call.includesDeleted())
    }

    func stream(
        named name: String,
        of tenant: KnownTenant,
        orDeleted: Bool = false
    ) throws -> KnownStream {
        guard let found = tenant.streams.find(Array(name.utf8).span), orDeleted || !found.isDeleted
        else {
            throw Refused(
                .notFound,
                "Unknown stream; `quell stream list` shows them.",
                code: .unknownStream
            )
        }
        return found
    }

    func parameter(_ call: Call, _ name: StaticString) throws -> String {
        guard let value = call.parameter(name) else {
            throw Refused(.badRequest, "`\(name)` is missing from the query.")
        }
        return text(value)
    }

    /// A bad name becomes a 400 that says what names look like.
    func named<T>(_ body: () throws(AddressError) -> T) throws -> T {
        do {
            return try body()
        } catch { throw Refused(.badRequest, error.text) }
    }

    /// Adding what is there already writes it again, so that the answer says that a majority has
    /// it; anything else under its name is refused.
    private func refuseOther(_ isSame: Bool, _ kind: String) throws(Refused) {
        guard isSame else {
            throw Refused(
                .conflict,
                "This \(kind) exists with other settings, or its id is taken."
            )
        }
    }

    /// The setting that has created a tenant.
    private func setting(of tenant: KnownTenant) throws(Refused) -> Setting {
        let name = Setting.tenant(tenant.id, name: "", sealedPepper: []).registerName
        guard let setting = catalog.registers[name]?.setting else {
            throw Refused(.notFound, "There is no such replicated setting.")
        }
        return setting
    }

    /// A tenant's link keys as they are stored.
    private func linkKeys(of id: TenantID) -> [(Setting, final: Bool)] {
        catalog.registers(of: .tenant(id)).compactMap { register in
            guard let setting = register.setting, case .tokenKey = setting else { return nil }
            return (setting, final: register.final)
        }
    }

    private func deleted(_ name: String) -> AdminAnswer {
        .object { json in
            json.field("name", name)
            json.field("deleted", true)
        }
    }

    func list<Row>(
        _ name: String,
        _ rows: [Row],
        into answer: inout HTTPAnswer,
        _ body: (Row, inout JSONWriter) -> Void
    ) {
        answer.json { json in
            json.beginObject()
            json.key(name)
            json.beginArray()
            for row in rows {
                json.beginObject()
                body(row, &json)
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
    }
}

extension JSONValue {
    /// The member `scopes`.
    func keyScopes() throws(Refused) -> KeyScopes {
        let words = self["scopes"]?.array?.compactMap(\.string) ?? []
        guard let scopes = KeyScopes(words: words), words.count == self["scopes"]?.array?.count
        else {
            let known = KeyScopes.words.map(\.word).joined(separator: ", ")
            throw Refused(.badRequest, "`scopes` must be a list of: \(known).")
        }
        return scopes
    }
}

extension JSONWriter {
    fileprivate mutating func scopes(_ scopes: KeyScopes) { strings("scopes", scopes.words) }

    mutating func strings(_ name: StaticString, _ all: [String]) {
        key(name)
        beginArray()
        for one in all { string(one) }
        endArray()
    }
}

private func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
