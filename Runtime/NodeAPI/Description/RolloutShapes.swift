// The activations and versions that `GET /v1/functions` lists.

import Wire

extension Shape {
    static let runningTrial: Shape = object(
        ["kind": text, "percent": count, "digest": digest],
        optional: ["region": text, "watched": flag]
    ).named("RunningTrial")

    static let listedActivation: Shape = object(
        [
            "name": text, "generation": count, "digest": digest.orNull, "previous": digest.orNull,
            "lagging": list(text), "unreported": list(text), "reports": list(nodeReport),
        ],
        optional: [
            "trial": runningTrial, "granted": digest, "results": trialResults,
            "comparison": comparison, "reverted": revert,
        ]
    )

    static let listedVersion: Shape = object(
        [
            "name": text, "digest": digest, "bytes": count, "published": time,
            "variables": list(object(["name": text, "value": text])),
            "transfers": list(object(["node": text.orNull, "text": text])),
            "nodes": list(versionOnNode), "caches": list(versionOnNode),
        ],
        optional: ["version": text, "message": text, "signed_by": list(text)]
    )

    private static let versionOnNode: Shape = object(
        ["name": text, "state": text, "generation": count],
        optional: ["id": id, "excluded": flag, "why": text]
    ).named("VersionOnNode")

    private static let nodeReport: Shape = object(
        [
            "node": text, "digest": digest, "broken": flag, "cause": text.orNull, "calls": count,
            "failed": count, "compared": count, "differing": count, "loosened": count,
        ],
        optional: ["responses_5xx": count, "responses_503": count]
    )

    private static let revert: Shape = object([
        "digest": digest,
        "votes": list(
            object(["node": text, "cause": text.orNull, "failed": count, "calls": count])
        ),
    ])

    private static let trialResults: Shape = object(
        [
            "calls": count, "failed": count, "responses_5xx": count, "responses_503": count,
            "verdict": text, "summary": text,
        ],
        optional: ["missing": list(text), "oldest_report_ms": count]
    )

    private static let comparison: Shape = object([
        "calls": count, "acting_calls": count, "skipped": count, "active_failed": count,
        "active_5xx": count, "outcomes": count, "changed": count,
        "differences": list(difference), "nodes": list(comparingNode),
    ]).named("ShadowComparison")

    private static let difference: Shape = object([
        "kind": text, "direction": words(["less", "more", "fails", "other"]), "count": count,
        "example": object([
            "time": time.orNull, "node": text.orNull, "active_status": count.orNull,
            "new_status": count.orNull, "active_suppressions": count, "new_suppressions": count,
            "field": text.orNull,
        ]),
    ])

    private static let comparingNode: Shape = object([
        "name": text, "cache": flag, "run": text.orNull, "state": text,
        "report_age_ms": count.orNull,
    ])
}
