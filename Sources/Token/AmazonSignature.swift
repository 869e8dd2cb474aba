// Signature Version 4 of Amazon Web Services, for a request without a query to a plain path.

internal import Crypto

/// Signs requests to one service in one region.
public struct AmazonSignature: Sendable {
    private let id: String
    private let secret: String
    private let place: [String]

    /// Takes an access key.
    public init(id: String, secret: String, region: String, service: String) {
        self.id = id
        self.secret = secret
        place = [region, service, "aws4_request"]
    }

    /// The fields that prove a request; `time` as in `2030-01-31T12:00:00Z`.
    public func fields(
        method: String,
        host: String,
        path: String,
        body: [UInt8],
        time: String
    ) -> [(name: String, value: String)] {
        let (algorithm, names) = ("AWS4-HMAC-SHA256", "host;x-amz-date")
        let stamp = time.filter { $0 != "-" && $0 != ":" }
        let steps = [String(stamp.prefix(8))] + place
        let scope = steps.joined(separator: "/")
        let request = [
            method, path, "", "host:\(host)", "x-amz-date:\(stamp)", "", names, sum(body),
        ]
        let signed = [algorithm, stamp, scope, sum(Array(request.joined(separator: "\n").utf8))]
        let code = (steps + [signed.joined(separator: "\n")]).reduce(Array("AWS4\(secret)".utf8)) {
            ServiceSignature.hmac(of: Array($1.utf8), key: $0)
        }
        let proof = "Credential=\(id)/\(scope), SignedHeaders=\(names), Signature=\(hexText(code))"
        return [("X-Amz-Date", stamp), ("Authorization", "\(algorithm) \(proof)")]
    }

    private func sum(_ bytes: [UInt8]) -> String { hexText(Array(SHA256.hash(data: bytes))) }
}
