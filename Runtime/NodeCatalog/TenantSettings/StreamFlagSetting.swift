// The routes of a `StreamFlag`, such as /v1/essential.

import Cluster
import NodeAPI
import Suppression
import Wire

struct StreamFlagSetting: TenantSetting {
    let flag: StreamFlag

    private var name: String { flag.rawValue }

    var reach: SettingReach { .stream }
    var path: StaticString { flag.definition.path }
    var listedAfter: AdminRoute { .endStream }
    var operationIDs: (get: String, set: String) {
        (name, "set" + name.prefix(1).uppercased() + name.dropFirst())
    }

    var getOperation: Operation {
        Operation(
            "Get whether a stream is \(name).",
            query: [
                .ofTenant, Parameter("stream", .name, "The stream.", isRequired: true),
                .includeDeleted,
            ],
            answer: .object([name: .flag]),
            .notFound
        )
    }

    var setOperation: Operation {
        Operation(
            "Set whether \(flag.definition.effect).",
            json: .object(["tenant": .name, "stream": .name, name: .flag], isClosed: true),
            answer: .object([name: .flag]),
            .notFound,
            .conflict
        )
    }

    var file: SettingFileForm { SettingFileForm(keys: .direct([name]), read: readFlag) }

    func values(for request: SettingRequest) throws(Refused) -> [TenantValue] {
        guard let isOn = request.body[name]?.bool else {
            throw Refused(.badRequest, "`\(name)` must be true or false.")
        }
        if isOn, let only = flag.definition.streamClass, request.streamClass ?? only != only {
            throw Refused(.conflict, "Only a stream of the class \(only.name) can be \(name).")
        }
        return [.streamFlag(flag, request.scope.stream, isOn: isOn)]
    }

    func json(of settings: TenantSettings, in scope: Scope) throws(Refused) -> JSONValue {
        .object([name: .bool(settings.streams(with: flag).contains(scope.stream))])
    }

    func auditText(of value: TenantValue) -> String? {
        guard case .streamFlag(flag, let stream, let isOn) = value else { return nil }
        return "\(name) \(isOn ? "on" : "off") for stream \(String(stream.raw, radix: 16))"
    }
}
