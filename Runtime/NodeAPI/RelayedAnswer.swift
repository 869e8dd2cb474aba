// A response that is written first and given to its connection later.

package import Wire

/// The status and body of a response.
package struct RelayedAnswer: Sendable {
    private let status: HTTPStatus
    private let body: ArraySlice<UInt8>
    private let isNDJSON: Bool

    /// Takes an answer apart that was written for no connection.
    package init(_ answer: consuming HTTPAnswer) {
        let bytes = answer.finish()
        // `HTTP/1.1 200 OK`; the body follows the first empty line.
        let code = bytes.dropFirst(9).prefix(3).reduce(0) { $0 * 10 + Int($1) - 0x30 }
        status = HTTPStatus(code: code) ?? .internalError
        let end = Array("\r\n\r\n".utf8)
        let start = bytes.indices.first { bytes[$0...].starts(with: end) }
        body = bytes[((start ?? bytes.count - end.count) + end.count)...]
        let type: [UInt8] = Array("Content-Type: application/x-ndjson".utf8)
        isNDJSON = (0..<(start ?? 0)).contains { bytes[$0...].starts(with: type) }
    }

    package func write(into answer: inout HTTPAnswer) {
        answer.start(status)
        if status == .unavailable { answer.field("Retry-After", "2") }
        guard !isNDJSON else { return answer.send("application/x-ndjson", body.span) }
        answer.send(
            status == .ok ? "application/json" : "application/problem+json",
            body.span
        )
    }
}
