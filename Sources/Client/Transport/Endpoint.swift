// Where a node listens: `127.0.0.1:8100`, `[::1]:8100`, `quell.example.com:8100`, `http://...`, or
// `https://...` for a listener or proxy with TLS.

internal import Suppression

/// A host and a port.
struct Endpoint: Equatable, Sendable {
    let host: String
    let port: String
    /// With TLS.
    let isSecure: Bool

    /// For the Host field and for messages.
    let authority: String

    init(_ address: String) throws(ClientError) {
        var rest = Substring(address)
        var scheme: Substring?
        if let colon = address.firstRange(of: "://") {
            scheme = address[..<colon.lowerBound]
            rest = address[colon.upperBound...]
        }
        isSecure = scheme == "https"
        let isURL = scheme == "http" || isSecure
        if isURL, rest.last == "/" { rest.removeLast() }
        var found: HostAndPort? = HostAndPort(rest)
        if found == nil, isURL {
            found = HostAndPort("\(rest)\(rest.last == ":" ? "" : ":")\(isSecure ? 443 : 80)")
        }
        guard isURL || scheme == nil, let place = found, !place.host.isEmpty,
            rest.first == "[" || !place.host.contains(":"),
            place.host.utf8.allSatisfy(Endpoint.isHostByte)
        else {
            throw .invalidAddress("\(address) is not a node address; write host:port")
        }
        host = place.host
        port = String(place.port)
        authority = place.host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// Letters, digits, `.`, `-`, `_`, and `:` and `%` of IPv6 literals.
    private static func isHostByte(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x3A, 0x41...0x5A, 0x61...0x7A: true
        case UInt8(ascii: "."), UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "%"): true
        default: false
        }
    }
}
