// What a function at /f/NAME/ may say beside status, type and body.
//
// Headers that frame the answer, or speak for the node, are the node's. One that is refused makes
// the whole answer a bad one: a handler that meant to forbid a cache must not be half heard.

import FunctionKit

extension Response {
    private static let reserved: Set<String> = [
        "connection", "content-length", "content-type", "date", "keep-alive", "server", "te",
        "trailer", "transfer-encoding", "upgrade", "x-content-type-options",
    ]

    /// Whether its headers may be sent with its status.
    var isWellHeaded: Bool {
        let pairs = headers.pairs
        let names = pairs.map { String(decoding: $0.name, as: UTF8.self).lowercased() }
        // Cookies alone stand in several lines.
        let single = names.filter { $0 != "set-cookie" }
        let bytes = pairs.reduce(0) { $0 + $1.name.count + $1.value.count }
        guard pairs.count <= Limits.responseHeadersCount, bytes <= Limits.responseHeadersBytes,
            names.allSatisfy({ CallerProof.isHeader($0) && !Response.isReserved($0) }),
            pairs.allSatisfy({ $0.value.allSatisfy { (0x20...0x7e).contains($0) } }),
            Set(single).count == single.count
        else { return false }
        let leadsAway = (300..<400).contains(status) && status != 304
        let place = headers["Location"]
        return place.map { !$0.isEmpty && !$0.contains(0x20) && (leadsAway || status == 201) }
            ?? !leadsAway
    }

    private static func isReserved(_ name: String) -> Bool {
        reserved.contains(name) || name.hasPrefix("quell-") || name.hasPrefix("proxy-")
    }
}
