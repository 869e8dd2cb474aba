// What a function at /f/NAME/ may say beside status, type and body.
//
// Headers that frame the answer, or speak for the node, are the node's. One that is refused makes
// the whole answer a bad one: a handler that meant to forbid a cache must not be half heard.

package import FunctionKit
import Suppression

extension Response {
    private static let reserved: Set<String> = [
        "connection", "content-length", "content-type", "date", "keep-alive", "server", "te",
        "trailer", "transfer-encoding", "upgrade", "x-content-type-options",
    ]

    /// Its headers without `X-Content-Type-Options: nosniff`, which the node always sends.
    ///
    /// `Location` is percent-encoded, so that a name in it cannot fail the call and its opt-out.
    package var addedHeaders: [(name: [UInt8], value: [UInt8])] {
        headers.pairs.filter { name, value in
            guard Response.lowered(name) == "x-content-type-options" else { return true }
            return Set(Response.lowered(value).split { $0 == "," || $0 == " " }) != ["nosniff"]
        }.map { name, value in
            (name, Response.lowered(name) == "location" ? Response.escaped(url: value) : value)
        }
    }

    /// Why its headers must not be sent with its status; nil if they may.
    ///
    /// Nodes log the text, so it quotes no value, and an invalid name only for a fixture.
    func headerProblem(isPage: Bool = false, isFixture: Bool = false) -> String? {
        let pairs: [(name: [UInt8], value: [UInt8])] = addedHeaders
        let bytes: Int = pairs.reduce(0) { $0 + $1.name.count + $1.value.count }
        guard pairs.count <= Limits.responseHeadersCount, bytes <= Limits.responseHeadersBytes
        else {
            return "the headers exceed \(Limits.responseHeadersCount) lines or "
                + "\(Limits.responseHeadersBytes) bytes"
        }
        var seen: Set<String> = []
        for pair in pairs {
            let name: String = Response.lowered(pair.name)
            guard CallerProof.isHeader(name) else {
                return (isFixture ? "the header `\(LogRing.shown(pair.name))`" : "a header")
                    + " needs a name of 1 to \(Limits.headerNameBytes) letters, digits, - or _"
            }
            if isPage { return "a recipient page cannot set the header `\(name)`" }
            if Response.isReserved(name) { return "only the node may set the header `\(name)`" }
            guard pair.value.allSatisfy({ (0x20...0x7e).contains($0) }) else {
                return "the value of the header `\(name)` is not printable ASCII"
            }
            guard seen.insert(name).inserted || name == "set-cookie" else {
                return "the header `\(name)` is repeated"
            }
        }
        let leadsAway = (300..<400).contains(status) && status != 304
        guard let place = headers["Location"] else {
            return leadsAway && !isPage ? "a redirect needs the header `location`" : nil
        }
        guard leadsAway || status == 201 else {
            return "the header `location` needs a redirect or the status 201"
        }
        return place.isEmpty ? "the header `location` is empty" : nil
    }

    private static func escaped(url: [UInt8]) -> [UInt8] {
        url.flatMap { (byte: UInt8) -> [UInt8] in
            (0x21...0x7e).contains(byte) ? [byte] : Array("%\(hexText(byte).uppercased())".utf8)
        }
    }

    private static func lowered(_ bytes: [UInt8]) -> String {
        String(decoding: bytes, as: UTF8.self).lowercased()
    }

    private static func isReserved(_ name: String) -> Bool {
        reserved.contains(name) || name.hasPrefix("quell-") || name.hasPrefix("proxy-")
    }
}

extension Guest {
    /// Why a node refuses the headers of an encoded response; nil if it has no such reason.
    func headerProblem(in response: [UInt8], isFixture: Bool = false) -> String? {
        guard [.http, .link].contains(version.spec.kind) else { return nil }
        return (try? Abi.decodeResponse(response.span))?.response
            .headerProblem(isPage: version.spec.kind == .link, isFixture: isFixture)
    }
}
