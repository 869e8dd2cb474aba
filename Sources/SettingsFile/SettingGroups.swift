// The settings that a file can have, besides the tenants, streams and topics themselves.
//
// A group is one admin route, with a GET and a POST that take `tenant`, `stream` and `topic` as far
// as its level goes. Export, validation, the diff and apply all follow from the list `all`.

import Cluster
import NodeAPI
import NodeCatalog
import Suppression
import Wire

/// The settings of one admin route.
struct SettingGroup: Sendable {
    let level: Level
    /// Nil for domain rules.
    let setting: (any TenantSetting)?

    static let all: [SettingGroup] = TenantValue.Kind.allCases.flatMap { kind -> [SettingGroup] in
        let levels: [Level] =
            switch kind.setting.reach {
            case .tenant: [.tenant]
            case .stream: [.stream]
            case .streamOrTopic: [.stream, .topic]
            }
        // Exports have always listed domain rules after retention.
        return levels.map { SettingGroup(level: $0, setting: kind.setting) }
            + (kind == .retention ? [SettingGroup(level: .tenant, setting: nil)] : [])
    }

    static let essentialRoute: String = StreamFlag.essential.definition.path.description

    var route: String { setting?.path.description ?? "/v1/domain-rules" }
    var form: SettingFileForm { setting?.file ?? .domainRules }
    /// Whether it is the setting `essential` of a stream.
    var isEssential: Bool { route == SettingGroup.essentialRoute }

    /// The fields of a POST with these settings.
    func fields(_ settings: [JSONMember]) -> [JSONMember] {
        form.member.map { [JSONMember(name: $0, value: .object(settings))] } ?? settings
    }

    /// Throws if a node would refuse these settings, or ignore one of them.
    func check(_ settings: [JSONMember], streamClass: String?) throws(Refused) {
        var body: JSONValue = .object(fields(settings))
        guard let setting else {
            if body["domain_rules"]?.bool == true { return }
            throw Refused(
                .conflict,
                "domain rules cannot be turned off; write `domain_rules: true`."
            )
        }
        do throws(JSONError) { body = try JSONValue(parsing: Array(body.text.utf8)) } catch {
            throw Refused(.contentTooLarge, "`\(form.member ?? route)` is too large: \(error).")
        }
        var request: SettingRequest = SettingRequest(body)
        request.streamClass = streamClass.map { $0 == "marketing" ? .marketing : .transactional }
        let response: JSONValue = try setting.outcome(of: request).response
        let stored: JSONValue = form.member.flatMap { response[$0] } ?? response
        for wanted in settings where wanted.value != (stored[wanted.name] ?? .null) {
            throw Refused(
                .unprocessable,
                "`\(path(of: [wanted.name]))` has no effect with the other values; change "
                    + "them, or set it to \"\" to turn the rule off."
            )
        }
    }
}
