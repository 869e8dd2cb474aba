// /v1/pages: the branding of a tenant's recipient pages.

import Cluster
import NodeAPI
import Suppression
import Wire

struct PagesSetting: TenantSetting {
    var path: StaticString { "/v1/pages" }
    var listedAfter: AdminRoute { .trail }
    var operationIDs: (get: String, set: String) { ("look", "setLook") }

    var getOperation: Operation {
        Operation(
            "Get the branding of a tenant's recipient pages.",
            query: [.ofTenant, .includeDeleted],
            answer: .object(["pages": .anyObject]),
            .notFound
        )
    }

    var setOperation: Operation {
        Operation(
            "Replace the name, logo, color, contact and translations of a tenant's recipient "
                + "pages.",
            json: .object(["tenant": .name, "pages": .anyObject]),
            answer: .object(["pages": .anyObject]),
            .notFound,
            .conflict,
            .unprocessable
        )
    }

    var file: SettingFileForm {
        SettingFileForm(
            keys: .section("pages"),
            member: "pages",
            replacesAll: true,
            read: readPages
        )
    }

    func values(for request: SettingRequest) throws(Refused) -> [TenantValue] {
        _ = try PageLook(request.body["pages"] ?? .null)
        return [.pages(json: try request.document("pages", advice: "make the logo smaller"))]
    }

    func json(of settings: TenantSettings, in scope: Scope) throws(Refused) -> JSONValue {
        guard let pages = try? JSONValue(parsing: settings.pagesJSON ?? Array("{}".utf8)) else {
            throw Refused(.unavailable, "This node cannot read the stored `pages`.")
        }
        return .object(["pages": pages])
    }
}

private func readPages(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    let tried: JSONValue = name == "words" && value.isNull ? .object([]) : value
    _ = try PageLook(.object([JSONMember(name: name, value: tried)]))
    return value
}
