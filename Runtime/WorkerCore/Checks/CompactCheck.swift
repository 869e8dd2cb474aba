// The compact response of POST /v1/check: one byte for each address, in request order.
//
//     0  unknown     2  malformed address         4         deferred; check again later
//     1  allow       3  denied without a reason   10 + n    suppressed for the reason n
//
// Zero is `unknown`, so a buffer that was never filled allows nothing.

import NodeAPI
import Suppression
package import Wire

extension Verdict {
    /// The byte of this verdict in a compact response.
    func compactByte(isValid: Bool) -> UInt8 {
        switch decision {
        case .unknown: return 0
        case .allow: return 1
        case .deny:
            if !isValid { return 2 }
            if notBeforeMillis != nil { return 4 }
            guard let reason, reason.name != nil else { return 3 }
            return 10 + reason.raw
        }
    }
}

extension HTTPAnswer {
    /// The compact response of a check.
    mutating func compactChecks(
        _ verdicts: [(Verdict, isValid: Bool)],
        _ stalenessNanos: UInt64?,
        node: String
    ) {
        let body: [UInt8] = verdicts.map { $0.0.compactByte(isValid: $0.isValid) }
        start(.ok)
        field("Quell-Node", node)
        if let stalenessNanos { field("Quell-Staleness-Ms", String(stalenessNanos / 1_000_000)) }
        send("application/octet-stream", body.span)
    }
}

extension RequestHead {
    /// Whether this is a POST whose `Accept` ranks the compact response above JSON.
    ///
    /// A client that lists both types alike gets JSON, as it did before the compact form existed.
    package func prefersCompact(in bytes: Span<UInt8>) -> Bool {
        let compact: String = "application/octet-stream"
        guard method == .post, accept.isPresent, accept.count >= compact.utf8.count else {
            return false
        }
        var weights: [String: Double] = [:]
        for value in values(of: "accept", in: bytes) {
            let text: [UInt8] = value.filter { $0 != 0x20 && $0 != 0x09 }.map(\.lowercasedASCII)
            for item in String(decoding: text, as: UTF8.self).split(separator: ",") {
                let parts: [Substring] = item.split(separator: ";")
                guard let type = parts.first else { continue }
                let weight: Substring? = parts.first { $0.hasPrefix("q=") }?.dropFirst(2)
                weights[String(type)] = weight.flatMap { Double($0) } ?? 1
            }
        }
        return weights[compact, default: 0] > weights["application/json", default: 0]
    }
}
