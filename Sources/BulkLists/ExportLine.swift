// Reads one line of `GET /v1/export` without copying its texts.

import Wire

/// Where the members of an exported record are; a text is nil unless its value is a string.
struct ExportLine {
    var hash: UInt128?
    var isSuppressed: Bool?
    /// An exception that is in effect.
    var isException: Bool = false
    var stream: JSONOutline.Item?
    var topic: JSONOutline.Item?
    var reason: JSONOutline.Item?
    var since: JSONOutline.Item?
    var until: JSONOutline.Item?
    var ref: JSONOutline.Item?
    var domain: JSONOutline.Item?
    var address: JSONOutline.Item?
    var overriddenStream: JSONOutline.Item?
    var overriddenReason: JSONOutline.Item?

    /// Nil if the line is not JSON; `outline` is reused for every line.
    init?(_ line: Span<UInt8>, _ outline: inout JSONOutline) {
        guard outline.read(line) else { return nil }
        for item in outline.items where item.depth == 1 {
            if item.kind == .yes || item.kind == .no {
                if item.isNamed("suppressed", in: line) { isSuppressed = item.kind == .yes }
                if item.isNamed("active", in: line) { isException = item.kind == .yes }
            }
            guard item.isString else { continue }
            if item.isNamed("recipient", in: line) {
                hash = UInt128(hash: line.extracting(item.value))
            }
            if item.isNamed("stream", in: line) { stream = item }
            if item.isNamed("topic", in: line) { topic = item }
            if item.isNamed("reason", in: line) { reason = item }
            if item.isNamed("since", in: line) { since = item }
            if item.isNamed("until", in: line) { until = item }
            if item.isNamed("ref", in: line) { ref = item }
            if item.isNamed("address", in: line) { address = item }
            if item.isNamed("domain", in: line) { domain = item }
            if item.isNamed("overrides_stream", in: line) { overriddenStream = item }
            if item.isNamed("overrides_reason", in: line) { overriddenReason = item }
        }
    }
}
