// /v1/pages: how the pages of a tenant look. What is set replaces all that was; `{}` ends it.

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func pages(_ call: Call, into answer: inout HTTPAnswer) throws {
        let tenant = try tenant(named: parameter(call, "tenant"))
        var kept = JSONValue.object([JSONMember]())
        if let register = catalog.registers[Setting.pages(tenant.id, json: []).registerName],
            case .pages(_, let text)? = try Setting(register)
        {
            kept = try JSONValue(parsing: text)
        }
        AdminService.pages(kept).write(into: &answer)
    }

    func setPages(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let body = try call.json()
        let tenant = try tenant(named: body.required("tenant"))
        let pages = body["pages"] ?? .null
        if try PageLook(pages).needsFormat4 { try catalog.require(.pageOptions) }
        let text = Array(pages.text.utf8)
        guard text.count <= Cluster.Limits.pagesSettingBytes else {
            throw Refused(
                .contentTooLarge,
                "`pages` has \(text.count) bytes, and the limit is "
                    + "\(Cluster.Limits.pagesSettingBytes); make the logo smaller."
            )
        }
        let setting = Setting.pages(tenant.id, json: text)
        return try set([(setting, final: false)], by: admin, exchange, AdminService.pages(pages))
    }

    private static func pages(_ settings: JSONValue) -> AdminAnswer {
        .object { json in
            json.key("pages")
            json.value(settings)
        }
    }
}
