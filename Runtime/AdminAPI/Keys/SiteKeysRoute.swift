// The keys of sites: groups of cache nodes that lack the cluster key.
//
//     GET    /v1/site-keys                     {"site_keys":[{"name","revoked","tenants","nodes"}]}
//     POST   /v1/site-keys {"name","tenants"}  {"name","key","tenants"}
//     DELETE /v1/site-keys?name=NAME           revokes the key

import Address
import Cluster
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func siteKeys(into answer: inout HTTPAnswer) {
        let nodes: [UInt32: [NodeReport]] = Dictionary(
            grouping: cluster.fleet.connected.map(\.report)
        ) { SiteKey.id(of: $0.node) }
        list("site_keys", catalog.allSiteKeys, into: &answer) { known, json in
            json.field("name", known.key.name)
            json.field("revoked", known.isRevoked)
            self.write(known.key.tenants, into: &json)
            json.strings("nodes", nodes[known.key.id]?.map(\.name) ?? [])
        }
    }

    func addSiteKey(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let body: JSONValue = try call.json()
        // A misspelled `tenants` must not create a key for all tenants.
        guard body.members?.allSatisfy({ ["name", "tenants"].contains($0.name) }) == true else {
            throw Refused(.badRequest, "The body may have only `name` and `tenants`.")
        }
        let name: String = try body.required("name")
        try named { () throws(AddressError) in try Names.validate(name) }
        let tenants: SiteTenants = try siteTenants(in: body)
        let register: [UInt8] = SiteKey.registerName(of: name)
        if let known = catalog.siteKeys.values.first(where: { $0.key.name == name }) {
            guard let unsaid = unsaidKeys.answer(known.key.sealed), !known.isRevoked,
                known.key.tenants == tenants
            else {
                let detail: String = "A site key with this name exists or existed; choose another."
                throw Refused(.conflict, detail)
            }
            return try confirm([register], by: admin, exchange, unsaid)
        }
        guard catalog.siteKeys.values.count(where: { !$0.isRevoked }) < Cluster.Limits.siteKeysCount
        else { throw Refused(.conflict, "There are too many site keys; revoke an unused one.") }
        guard mayServeSites else {
            throw Refused(
                .conflict,
                "No node accepts sites. Set `site_listen` on the voters or replicas that the site "
                    + "will use, and restart them one at a time."
            )
        }
        let id: UInt32 = unusedSiteKeyID()
        let (file, secrets): (SiteKeyFile, [UInt8]) = SiteKeyFile.random(id: id)
        let sealed: [UInt8] = try clusterSecret().seal(secrets, for: .siteKey, register: register)
        var reply: [UInt8] = []
        reply.appendJSON { json in
            json.beginObject()
            json.field("name", name)
            json.field("key", file.text)
            write(tenants, into: &json)
            json.endObject()
        }
        let setting: Setting = .siteKey(
            SiteKey(name: name, id: id, tenants: tenants, sealed: sealed)
        )
        return try set([(setting, final: false)], by: admin, exchange, .key(reply, hash: sealed))
    }

    /// Whether some member has `site_listen`; one that has not reported may have it.
    private var mayServeSites: Bool {
        let lacking: Set<String> = Set(profiles.filter { !$0.mayServeSites }.map(\.name))
        return config.profile.mayServeSites
            || cluster.knownPeers.contains { !$0.state.isGone && !lacking.contains($0.name) }
    }

    func endSiteKey(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let name: String = try parameter(call, "name")
        let register: [UInt8] = SiteKey.registerName(of: name)
        guard catalog.registers[register] != nil else {
            let detail: String = "Unknown site key; `quell site-key list` shows them."
            throw Refused(.notFound, detail, code: .unknownKey)
        }
        let reply: AdminAnswer = .object { json in
            json.field("name", name)
            json.field("deleted", true)
        }
        return try finish(register, by: admin, exchange, reply)
    }

    private func siteTenants(in body: JSONValue) throws -> SiteTenants {
        guard let member: JSONValue = body["tenants"] else { return SiteTenants([]) }
        let names: [String] = member.array?.compactMap(\.string) ?? []
        let most: Int = Cluster.Limits.siteTenantsCount
        guard (1...most).contains(names.count), names.count == member.array?.count else {
            throw Refused(
                .badRequest,
                "`tenants` must list 1 to \(most) names; leave it out to cover all tenants."
            )
        }
        return SiteTenants(try names.map { try tenant(named: $0).id })
    }

    /// An ID with which no member's node ID begins, so that no site can report as that member.
    private func unusedSiteKeyID() -> UInt32 {
        let taken: Set<UInt32> = Set(cluster.memberRows.map { SiteKey.id(of: $0.record.node) })
        var id: UInt32
        repeat {
            id = .random(in: 1 ... .max)
        } while taken.contains(id)
            || catalog.siteKeys[id] != nil
        return id
    }

    /// A purged tenant has no name any more, and appears by its ID.
    private func write(_ tenants: SiteTenants, into json: inout JSONWriter) {
        guard tenants.isLimited else {
            json.key("tenants")
            return json.null()
        }
        let names: [String] = tenants.ids.map { id in
            catalog.tenant(id).map { String(decoding: $0.name, as: UTF8.self) } ?? hexText(id.raw)
        }
        json.sortedNames("tenants", names)
    }
}
