// Signature Version 4 of Amazon Web Services.

internal import Crypto
internal import Suppression

/// Signs requests to one service in one region.
public struct AmazonSignature: Sendable {
    private let id: String
    private let secret: String
    private let token: String?
    private let place: [String]

    /// Takes an access key, and the session token of a temporary one.
    public init(id: String, secret: String, token: String? = nil, region: String, service: String) {
        self.token = token
        self.id = id
        self.secret = secret
        place = [region, service, "aws4_request"]
    }

    /// The fields that prove a request; `time` as in `2030-01-31T12:00:00Z`.
    ///
    /// `path` is percent-encoded, and the parameters of its query are sorted by name.
    public func fields(
        method: String,
        host: String,
        path: String,
        body: [UInt8],
        time: String
    ) -> [(name: String, value: String)] {
        let algorithm = "AWS4-HMAC-SHA256"
        let stamp = time.filter { $0 != "-" && $0 != ":" }
        var own: [(name: String, value: String)] = [("X-Amz-Date", stamp)]
        if let token { own.append(("X-Amz-Security-Token", token)) }
        let all: [(name: String, value: String)] = [(name: "Host", value: host)] + own
        let names: String = all.map { $0.name.lowercased() }.joined(separator: ";")
        let lines: String = all.map { "\($0.name.lowercased()):\($0.value)\n" }.joined()
        let steps = [String(stamp.prefix(8))] + place
        let scope = steps.joined(separator: "/")
        // AWS encodes the path a second time.
        let encoded: String = path.prefix { $0 != "?" }.map { $0 == "%" ? "%25" : "\($0)" }.joined()
        let query: String = String(path.drop { $0 != "?" }.dropFirst())
        let request: [String] = [method, encoded, query, lines, names, sum(body)]
        let signed = [algorithm, stamp, scope, sum(Array(request.joined(separator: "\n").utf8))]
        let code = (steps + [signed.joined(separator: "\n")]).reduce(Array("AWS4\(secret)".utf8)) {
            ServiceSignature.hmac(of: Array($1.utf8), key: $0)
        }
        let proof = "Credential=\(id)/\(scope), SignedHeaders=\(names), Signature=\(hexText(code))"
        return own + [(name: "Authorization", value: "\(algorithm) \(proof)")]
    }

    private func sum(_ bytes: [UInt8]) -> String { hexText(Array(SHA256.hash(data: bytes))) }
}
