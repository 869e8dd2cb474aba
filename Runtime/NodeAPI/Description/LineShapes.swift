// The lines of the responses in `application/x-ndjson`: exports and the change feed.

import Wire

extension Operation {
    /// The same operation, whose response has one JSON object of this shape on each line.
    ///
    /// The body stays a string, because a generated client would parse it as one object otherwise.
    func withLines(_ line: Shape) -> Operation {
        with { $0.answer[0].shape = Shape.text.with(["x-line": line.json]) }
    }
}

extension Shape {
    private static let recordOptions: KeyValuePairs<String, Shape> = [
        "until": time.orNull, "ref": text.orNull, "domain": text, "address": text.orNull,
        "overrides_stream": text.orNull, "overrides_reason": text, "active": flag,
    ]

    static let exportRow: Shape = object(
        [
            "recipient": text, "stream": text.orNull, "topic": text.orNull, "reason": text,
            "suppressed": flag, "since": time.orNull, "source": text.orNull,
        ],
        optional: ["stopped_since": time, "latest": time, "latest_is_import": flag, "pepper": id],
        alsoOptional: recordOptions
    ).named("ExportRow")

    static let feedEntry: Shape = object(
        ["cursor": text],
        optional: [
            "tenant": text, "person": text, "stream": text.orNull, "topic": text.orNull,
            "reason": text, "suppressed": flag, "since": time.orNull, "source": text.orNull,
            "feedback": text, "staleness_ms": count.orNull,
        ],
        alsoOptional: recordOptions
    ).named("FeedEntry")

    static let tenantExportLine: Shape = object(
        [:],
        optional: [
            "recipient": text, "records": list(exportRow), "history": list(happening),
            "whole_since": time.orNull, "expired_before": time.orNull,
            "incomplete": list(incompleteRecord),
            "next": text.orNull, "freshness": words(["current", "restored"]), "erased": flag,
            "node": text,
        ]
    ).named("TenantExportLine")
}
