// /v1/labels: the titles and descriptions of a tenant's streams and topics.

import Cluster
import NodeAPI
import Suppression
import Wire

struct LabelsSetting: TenantSetting {
    private static let shape: Shape = .object(
        [:],
        optional: ["title": .anyObject, "description": .anyObject, "hidden": .flag],
        isClosed: true
    )

    var reach: SettingReach { .streamOrTopic }
    var path: StaticString { "/v1/labels" }
    var listedAfter: AdminRoute { .endTopic }
    var operationIDs: (get: String, set: String) { ("labels", "setLabels") }

    var getOperation: Operation {
        Operation(
            "Get the titles and descriptions of a stream or a topic.",
            query: [
                .ofTenant, Parameter("stream", .name, "The stream.", isRequired: true),
                Parameter("topic", .text, "The topic. If omitted, the stream itself."),
                .includeDeleted,
            ],
            answer: .object(["labels": .anyObject]),
            .notFound
        )
    }

    var setOperation: Operation {
        Operation(
            "Replace the titles and descriptions of a stream or a topic, and whether it is hidden.",
            json: .object(
                ["tenant": .name, "stream": .name, "labels": LabelsSetting.shape],
                optional: ["topic": Shape.text.orNull],
                isClosed: true
            ),
            answer: .object(["labels": .anyObject]),
            .notFound,
            .conflict,
            .unprocessable
        )
    }

    var file: SettingFileForm {
        SettingFileForm(
            keys: .direct(["title", "description", "hidden"]),
            member: "labels",
            replacesAll: true,
            read: readLabel
        )
    }

    func values(for request: SettingRequest) throws(Refused) -> [TenantValue] {
        _ = try Labels(request.body["labels"] ?? .null)
        let text: [UInt8] = try request.document("labels", advice: "use fewer or shorter texts")
        return [.labels(request.scope, json: text)]
    }

    func json(of settings: TenantSettings, in scope: Scope) throws(Refused) -> JSONValue {
        .object(["labels": settings.labels[scope]?.json ?? .object([JSONMember]())])
    }
}

private func readLabel(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    if name == "hidden" { return try readFlag(name, value) }
    if !value.isNull { _ = try Labels(.object([JSONMember(name: name, value: value)])) }
    return value
}
