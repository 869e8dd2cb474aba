// /v1/domains: a tenant's own link URL and mail domain.
//
//     POST {"tenant","public_url","mail_domain"}     null clears a value, an omitted one is kept

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Token
import Wire

extension AdminService {
    func domains(_ call: Call, into answer: inout HTTPAnswer) throws {
        AdminService.reply(try tenant(named: parameter(call, "tenant")).domains).write(
            into: &answer
        )
    }

    func setDomains(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let body: JSONValue = try call.json()
        try body.refuseOthers(than: ["tenant", "public_url", "mail_domain"])
        let tenant: KnownTenant = try tenant(named: body.required("tenant"))
        func text(_ name: String, kept: String?) throws -> String {
            (body[name] == nil ? kept : try body.optional(name)) ?? ""
        }
        let domains = try TenantDomains(
            publicURL: try text("public_url", kept: tenant.domains?.publicURL),
            mailDomain: try text("mail_domain", kept: tenant.domains?.mailDomain)
        )
        try catalog.require(.tenantDomains)
        let setting = Setting.domains(
            tenant.id,
            publicURL: domains.publicURL,
            mailDomain: domains.mailDomain
        )
        return try set([(setting, final: false)], by: admin, exchange, AdminService.reply(domains))
    }

    private static func reply(_ domains: TenantDomains?) -> AdminAnswer {
        .object { json in
            json.field("public_url", domains?.publicURL == "" ? nil : domains?.publicURL)
            json.field("mail_domain", domains?.mailDomain == "" ? nil : domains?.mailDomain)
        }
    }
}
