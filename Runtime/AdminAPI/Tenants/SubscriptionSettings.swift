// /v1/labels and /v1/domain-rules: a tenant's titles for its lists, and its opt-in to domain rules.

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func labels(_ call: Call, into answer: inout HTTPAnswer) throws {
        let tenant: KnownTenant = try tenant(named: parameter(call, "tenant"))
        let topic: String? = call.parameter("topic").map { String(decoding: $0, as: UTF8.self) }
        let scope: Scope = try scope(stream: parameter(call, "stream"), topic: topic, of: tenant)
        AdminService.labels(tenant.labels[scope]?.json ?? .object([JSONMember]()))
            .write(into: &answer)
    }

    /// Replaces all labels of one stream or topic.
    func setLabels(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let body: JSONValue = try call.json()
        try body.refuseOthers(than: ["tenant", "stream", "topic", "labels"])
        let tenant: KnownTenant = try tenant(named: body.required("tenant"))
        let topic: String? = try body.optional("topic")
        let scope: Scope = try scope(stream: body.required("stream"), topic: topic, of: tenant)
        let labels = try Labels(body["labels"] ?? .null)
        try catalog.require(.labels)
        let text: [UInt8] = Array(labels.json.text.utf8)
        guard text.count <= Cluster.Limits.pagesSettingBytes else {
            let most: Int = Cluster.Limits.pagesSettingBytes
            throw Refused(.contentTooLarge, "`labels` has more than \(most) bytes.")
        }
        let setting = Setting.labels(tenant.id, scope, json: text)
        let reply: AdminAnswer = AdminService.labels(labels.json)
        return try set([(setting, final: false)], by: admin, exchange, reply)
    }

    func domainRules(_ call: Call, into answer: inout HTTPAnswer) throws {
        let isOn: Bool = try tenant(named: parameter(call, "tenant")).domainRules == .on
        AdminAnswer.object { $0.field("domain_rules", isOn) }.write(into: &answer)
    }

    /// Writes the two stages one after the other, also when they exist: a repeated request must
    /// not succeed because of a setting that only this node has.
    func enableDomainRules(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let body: JSONValue = try call.json()
        try body.refuseOthers(than: ["tenant", "domain_rules"])
        let tenant: KnownTenant = try tenant(named: body.required("tenant"))
        guard let isWanted = body["domain_rules"]?.bool else {
            throw Refused(.badRequest, "`domain_rules` must be true or false.")
        }
        let reply: [UInt8] = Array("{\"domain_rules\":\(isWanted)}".utf8)
        guard isWanted else {
            guard tenant.domainRules == .off else {
                throw Refused(
                    .conflict,
                    "Domain rules cannot be disabled. Remove a rule with `quell consent --domain`."
                )
            }
            AdminAnswer.json(reply).write(into: &answer)
            return .answered
        }
        guard let steps = DomainRules.steps(enabling: tenant.id, format: catalog.format) else {
            throw Refused.needsFinalize(.domainRules)
        }
        let registers: [Register] = try signed(steps.map { ($0, final: false) }, by: admin.signer)
        return try write([registers[0]], exchange, .after(Array(registers.dropFirst()), reply))
    }

    private func scope(stream name: String, topic: String?, of tenant: KnownTenant) throws -> Scope
    {
        let stream: KnownStream = try stream(named: name, of: tenant)
        guard let topic, topic != "*" else { return Scope(stream: stream.id, topic: .any) }
        guard let found = stream.topics.find(Array(topic.utf8).span), !found.isDeleted else {
            throw Refused(.notFound, "Unknown topic of this stream; `quell topic list` shows them.")
        }
        return Scope(stream: stream.id, topic: found.id)
    }

    private static func labels(_ settings: JSONValue) -> AdminAnswer {
        .object { json in
            json.key("labels")
            json.value(settings)
        }
    }
}
