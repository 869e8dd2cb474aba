// Sends HTTP requests to a third party with libcurl (Docs/decisions/0075).

import CCurl
import Client
import CommandSupport
import Foundation
import Suppression

/// The response of a third party.
struct WebResponse {
    var status: Int = 0
    var body: [UInt8] = []
    /// By name, in lower case.
    var fields: [String: String] = [:]
}

/// The server and path that a URL names.
struct WebServer {
    /// Seconds for a request.
    private static let requestSeconds: Int = 10
    /// Seconds for a listing, which can be one response with millions of entries.
    private static let listingSeconds: Int = 300

    /// The value of `Host`.
    let authority: String
    let path: String
    private let origin: String

    init(_ url: String) throws(Failure) {
        let scheme = url.firstRange(of: "://")
        let host = url[(scheme?.upperBound ?? url.startIndex)...]
        guard scheme != nil, let slash = host.firstIndex(of: "/"),
            url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else { throw Failure(.usage, "--to takes http://HOST/PATH or https://HOST/PATH") }
        path = String(url[slash...])
        origin = String(url[..<slash])
        do throws(ClientError) {
            authority = try QuellClient(address: String(url[..<slash]), key: "").authority
        } catch { throw Failure(error) }
        if let why = unsafe errorText(quell_curl_load()) { throw Failure(.configuration, why) }
    }

    /// Whether the host is a loopback address, for which a proxy would connect to itself.
    private var isLoopback: Bool {
        let host: String = HostAndPort(authority)?.host.lowercased() ?? ""
        var bytes: [UInt8] = [UInt8](repeating: 0, count: 16)
        let asIPv6: String = host.contains(":") ? host : "::ffff:" + host
        guard unsafe inet_pton(AF_INET6, asIPv6, &bytes) == 1 else {
            return host.split(separator: ".").last == "localhost"
        }
        let significant: [UInt8] = Array(bytes.drop { $0 == 0 })
        return significant == [1] || significant.dropLast(3).elementsEqual([0xFF, 0xFF, 127])
    }

    /// Sends one request; `take` gets the body of a 200 in pieces, and returns false to stop.
    func send(
        _ method: String,
        _ target: String,
        fields: [(name: String, value: String)],
        body: [UInt8] = [],
        streaming take: (([UInt8]) -> Bool)? = nil
    ) throws(ClientError) -> WebResponse {
        let hasBody: Bool = !body.isEmpty || !["GET", "DELETE"].contains(method)
        // To libcurl, `Name:` removes a header and `Name;` sends an empty one.
        var lines: [String] = ["Host: \(authority)", "Expect:"]
        lines += fields.map { $0.value.isEmpty ? "\($0.name);" : "\($0.name): \($0.value)" }
        for name in hasBody ? ["Accept", "Content-Type"] : ["Accept"]
        where !fields.contains(where: { $0.name == name.lowercased() }) {
            lines.append("\(name): application/json")
        }
        // Some firewalls in front of APIs refuse a request without one.
        if !fields.contains(where: { $0.name == "user-agent" }) {
            lines.append("User-Agent: quell-forward")
        }
        for line in lines { unsafe quell_curl_header(line) }
        if isLoopback { quell_curl_bypass_proxy() }
        let receiver: Receiver = Receiver(take)
        let seconds: Int = take == nil ? Self.requestSeconds : Self.listingSeconds
        let context = unsafe Unmanaged.passUnretained(receiver).toOpaque()
        let count: Int = hasBody ? body.count : -1
        let failure: String? = unsafe errorText(
            quell_curl_send(method, origin + target, body, count, seconds, received, context)
        )
        let response: WebResponse = receiver.response
        if let failure { throw .unreachable("\(authority): \(failure)") }
        return response
    }
}

/// Collects one response.
private final class Receiver {
    private(set) var response: WebResponse = WebResponse()
    private let take: (([UInt8]) -> Bool)?
    private var roomBytes: Int = ClientLimits().answerBytes

    init(_ take: (([UInt8]) -> Bool)?) { self.take = take }

    func add(_ bytes: [UInt8], status: Int, isHeader: Bool) -> Bool {
        response.status = status
        if !isHeader, status == 200, let take { return take(bytes) }
        roomBytes -= bytes.count
        if !isHeader {
            response.body += bytes
        } else if let colon = bytes.firstIndex(of: UInt8(ascii: ":")) {
            response.fields[String(decoding: bytes[..<colon], as: UTF8.self).lowercased()] =
                String(decoding: bytes[(colon + 1)...], as: UTF8.self)
                .split(whereSeparator: \.isWhitespace).joined(separator: " ")
        }
        return roomBytes >= 0
    }
}

private func received(
    _ context: UnsafeMutableRawPointer?,
    _ status: Int,
    _ isHeader: Bool,
    _ start: UnsafePointer<UInt8>?,
    _ count: Int
) -> Bool {
    guard let context = unsafe context else { return false }
    let receiver: Receiver = unsafe Unmanaged<Receiver>.fromOpaque(context).takeUnretainedValue()
    let bytes: [UInt8] = unsafe Array(UnsafeBufferPointer(start: start, count: count))
    return receiver.add(bytes, status: status, isHeader: isHeader)
}

private func errorText(_ text: UnsafePointer<CChar>?) -> String? {
    guard let text = unsafe text else { return nil }
    return unsafe String(cString: text)
}
