// /v1/domain-rules: a tenant's opt-in to domain rules.

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func domainRules(_ call: Call, into answer: inout HTTPAnswer) throws {
        let isOn: Bool = try tenant(readBy: call).domainRules == .on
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
        let steps: [Setting] = DomainRules.steps(enabling: tenant.id)
        let registers: [Register] = try signed(steps.map { ($0, final: false) }, by: admin.signer)
        return try write([registers[0]], exchange, .after(Array(registers.dropFirst()), reply))
    }
}
