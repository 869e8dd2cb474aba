// What defines a tenant setting. Its two admin routes, their OpenAPI description, its part of a
// settings file and its text in the audit log all follow from that definition.

package import Cluster
package import NodeAPI
package import Suppression
package import Wire

/// What has its own value of a setting.
package enum SettingReach: Sendable {
    case tenant, stream, streamOrTopic
}

/// The definition of one tenant setting.
package protocol TenantSetting: Sendable {
    var path: StaticString { get }
    /// The route that precedes it in the OpenAPI description.
    var listedAfter: AdminRoute { get }
    var operationIDs: (get: String, set: String) { get }
    var getOperation: NodeAPI.Operation { get }
    var setOperation: NodeAPI.Operation { get }
    var reach: SettingReach { get }
    var file: SettingFileForm { get }

    /// Validates a POST, and returns the values to store.
    func values(for request: SettingRequest) throws(Refused) -> [TenantValue]
    /// The response of both routes.
    func json(of settings: TenantSettings, in scope: Scope) throws(Refused) -> JSONValue
    /// The audit log's text for a value; Storage's `Act.plain` must then list the setting.
    func auditText(of value: TenantValue) -> String?
}

/// A POST to the route of a tenant setting, with what its result depends on.
package struct SettingRequest {
    package let body: JSONValue
    package var scope: Scope = .tenant
    /// The class of the scope's stream, if it has one.
    package var streamClass: StreamClass?
    package var current: TenantSettings = TenantSettings()
    package var nowMillis: UInt64 = 0

    /// A request for a new tenant.
    package init(_ body: JSONValue) { self.body = body }

    /// A field that is stored as JSON; `advice` says how to make it smaller.
    func document(_ name: String, advice: String) throws(Refused) -> [UInt8] {
        let text: [UInt8] = Array((body[name] ?? .null).text.utf8)
        let most: Int = Cluster.Limits.pagesSettingBytes
        guard text.count > most else { return text }
        throw Refused(
            .contentTooLarge,
            "`\(name)` is too large: it has \(text.count) bytes, and the limit is \(most); "
                + "\(advice)."
        )
    }
}

extension TenantSetting {
    package var reach: SettingReach { .tenant }

    package func auditText(of value: TenantValue) -> String? { nil }

    /// What a node stores and returns for a request.
    package func outcome(
        of request: SettingRequest
    ) throws(Refused) -> (values: [TenantValue], response: JSONValue) {
        let changes: [TenantValue] = try values(for: request)
        var settings: TenantSettings = request.current
        for value in changes { try settings.adopt(value) }
        return (changes, try json(of: settings, in: request.scope))
    }
}
