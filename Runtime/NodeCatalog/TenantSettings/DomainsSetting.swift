// /v1/domains: a tenant's own link URL and mail domain.

import Cluster
import NodeAPI
import Suppression
import Wire

struct DomainsSetting: TenantSetting {
    private static let shape: Shape = .object([
        "public_url": Shape.text.orNull, "mail_domain": Shape.text.orNull,
    ])

    var path: StaticString { "/v1/domains" }
    var listedAfter: AdminRoute { .setKeyLimits }
    var operationIDs: (get: String, set: String) { ("domains", "setDomains") }

    var getOperation: Operation {
        Operation(
            "Get a tenant's own link URL and mail domain; null means the node's.",
            query: [.ofTenant, .includeDeleted],
            answer: DomainsSetting.shape,
            .notFound
        )
    }

    var setOperation: Operation {
        Operation(
            "Set a tenant's link URL or mail domain. Null clears one, and an omitted one is kept.",
            json: .object(
                ["tenant": .name],
                optional: ["public_url": Shape.text.orNull, "mail_domain": Shape.text.orNull],
                isClosed: true
            ),
            answer: DomainsSetting.shape,
            .notFound,
            .conflict,
            .unprocessable
        )
    }

    var file: SettingFileForm {
        SettingFileForm(keys: .direct(["public_url", "mail_domain"]), read: readDomain)
    }

    func values(for request: SettingRequest) throws(Refused) -> [TenantValue] {
        let kept: TenantDomains? = request.current.domains
        let url: String = try domainText(
            "public_url",
            request.body["public_url"],
            kept: kept?.publicURL
        )
        let mail: String = try domainText(
            "mail_domain",
            request.body["mail_domain"],
            kept: kept?.mailDomain
        )
        return [.domains(publicURL: url, mailDomain: mail)]
    }

    func json(of settings: TenantSettings, in scope: Scope) throws(Refused) -> JSONValue {
        func own(_ text: String?) -> JSONValue {
            text.flatMap { $0.isEmpty ? nil : JSONValue.string($0) } ?? .null
        }
        let domains: TenantDomains? = settings.domains
        return .object([
            "public_url": own(domains?.publicURL), "mail_domain": own(domains?.mailDomain),
        ])
    }

    func auditText(of value: TenantValue) -> String? {
        guard case .domains(let publicURL, let mailDomain) = value else { return nil }
        return "public_url=\(publicURL) mail_domain=\(mailDomain)"
    }
}

/// The validated text of a field: empty for null, and `kept` if the field is omitted.
private func domainText(_ name: String, _ value: JSONValue?, kept: String?) throws(Refused)
    -> String
{
    guard let value else { return kept ?? "" }
    guard let text = value.isNull ? "" : value.string else {
        throw Refused(.badRequest, "`\(name)` must be text.")
    }
    let isURL: Bool = name == "public_url"
    _ = try TenantDomains(publicURL: isURL ? text : "", mailDomain: isURL ? "" : text)
    return text
}

private func readDomain(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    _ = try domainText(name, value, kept: nil)
    return value
}
