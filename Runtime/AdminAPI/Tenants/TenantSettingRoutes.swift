// The GET and the POST of every tenant setting (NodeCatalog's `TenantSetting`).

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func show(_ setting: any TenantSetting, _ call: Call, into answer: inout HTTPAnswer) throws {
        let tenant: KnownTenant = try tenant(readBy: call)
        var place: Scope = .tenant
        if setting.reach != .tenant {
            let topic: String? = call.parameter("topic").map { String(decoding: $0, as: UTF8.self) }
            let name: String = try parameter(call, "stream")
            let orDeleted: Bool = try call.includesDeleted()
            place = try scope(stream: name, topic: topic, of: tenant, orDeleted: orDeleted)
        }
        let json: JSONValue = try setting.json(of: tenant.settings, in: place)
        AdminAnswer.json(Array(json.text.utf8)).write(into: &answer)
    }

    func change(
        setting: any TenantSetting,
        _ call: Call,
        by author: any SettingAuthor,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body: JSONValue = try call.json()
        let tenant: KnownTenant = try tenant(named: body.required("tenant"))
        var request = SettingRequest(body)
        request.current = tenant.settings
        request.nowMillis = now().wallMillis
        if setting.reach != .tenant {
            let topic: String? = try body.optional("topic")
            let name: String = try body.required("stream")
            request.scope = try scope(stream: name, topic: topic, of: tenant)
            request.streamClass = try stream(named: name, of: tenant, orDeleted: false).streamClass
        }
        let (values, response) = try setting.outcome(of: request)
        let writes: [(Setting, final: Bool)] = values.map {
            (.tenantValue(tenant.id, $0), final: false)
        }
        return try set(writes, signedBy: author.signer, exchange, .json(Array(response.text.utf8)))
    }

    private func scope(
        stream name: String,
        topic: String?,
        of tenant: KnownTenant,
        orDeleted: Bool = false
    ) throws -> Scope {
        let stream: KnownStream = try stream(named: name, of: tenant, orDeleted: orDeleted)
        guard let topic, topic != "*" else { return Scope(stream: stream.id, topic: .any) }
        guard let found = stream.topics.find(Array(topic.utf8).span), orDeleted || !found.isDeleted
        else {
            throw Refused(
                .notFound,
                "Unknown topic of this stream; `quell topic list` shows them.",
                code: .unknownTopic
            )
        }
        return Scope(stream: stream.id, topic: found.id)
    }
}
