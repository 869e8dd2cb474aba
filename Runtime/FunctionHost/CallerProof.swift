// How callers of a function may prove who they are, besides an API key as `Bearer`.
//
//     function.yaml                        in the signed manifest        checked
//     - proof: basic                       basic                         before the body is read
//     - proof: header                      header x-quell-key            before the body is read
//       header: X-Quell-Key
//     - proof: mailgun                     mailgun MAILGUN_SIGNING_KEY   with the body
//       secret: MAILGUN_SIGNING_KEY
//     - proof: sendgrid                    sendgrid SENDGRID_PUBLIC_KEY  with the body
//     - proof: svix, postal or mandrill    like sendgrid                 with the body
//     - proof: sns                         sns SNS_TOPIC SNS_CERTIFICATE with the body
//       secret: SNS_TOPIC
//       certificate: SNS_CERTIFICATE
//     - proof: hmac                        hmac x-signature SHOP_KEY     with the body
//       header: X-Signature
//       secret: SHOP_KEY
//     - proof: function                    function acme                 by the function itself
//       tenant: acme
//
// The first two bring an API key by another way; the others name secrets, which belong to a tenant,
// and so does whoever knows them. The host checks all but the last before the function runs.

/// One way.
public enum CallerProof: Equatable, Sendable {
    /// An API key as the password of `Authorization: Basic`.
    case basic
    /// An API key as the value of a header.
    case header(String)
    /// The signature in a body of Mailgun's.
    case mailgun(secret: String)
    /// The signature in SendGrid's headers; the secret is the public key that SendGrid shows.
    case sendgrid(secret: String)
    /// The signature in a message of Amazon SNS; the secret names the topics that count.
    case sns(topics: String, certificate: String)
    /// HMAC-SHA-256 of the body in a header, in hexadecimal digits or base64.
    case hmac(header: String, secret: String)
    /// The signature in Svix's headers, which Resend uses; the secret starts with `whsec_`.
    case svix(secret: String)
    /// Postal's RSA signature of the body; the secret is the installation's public key.
    case postal(secret: String)
    /// Mandrill's signature of the URL and the form; the secret is the webhook's key.
    case mandrill(secret: String)
    /// The function verifies each request itself, and acts for this tenant (decision 0064).
    case function(tenant: String)

    /// The words of `proof` in function.yaml.
    public static let kinds = [
        "basic", "header", "mailgun", "sendgrid", "sns", "hmac", "svix", "postal", "mandrill",
        "function",
    ]

    /// Puts one together from its parts; nil where one is missing, wrong, or has no place there.
    public init?(
        kind: String,
        header: String?,
        secret: String?,
        certificate: String?,
        tenant: String? = nil
    ) {
        guard tenant.map(CallerProof.isTenant) ?? true, (tenant != nil) == (kind == "function")
        else { return nil }
        let header = header?.lowercased()
        if let header, !CallerProof.isHeader(header) { return nil }
        for name in [secret, certificate].compactMap({ $0 }) where !CallerProof.isSecret(name) {
            return nil
        }
        switch (kind, header, secret, certificate) {
        case ("basic", nil, nil, nil): self = .basic
        case ("header", let header?, nil, nil): self = .header(header)
        case ("mailgun", nil, let secret?, nil): self = .mailgun(secret: secret)
        case ("sendgrid", nil, let secret?, nil): self = .sendgrid(secret: secret)
        case ("svix", nil, let secret?, nil): self = .svix(secret: secret)
        case ("postal", nil, let secret?, nil): self = .postal(secret: secret)
        case ("mandrill", nil, let secret?, nil): self = .mandrill(secret: secret)
        case ("sns", nil, let secret?, let certificate?):
            self = .sns(topics: secret, certificate: certificate)
        case ("hmac", let header?, let secret?, nil):
            self = .hmac(header: header, secret: secret)
        case ("function", nil, nil, nil): self = .function(tenant: tenant ?? "")
        default: return nil
        }
    }

    /// Its words in the signed manifest.
    var words: String {
        switch self {
        case .basic: "basic"
        case .header(let name): "header \(name)"
        case .mailgun(let secret): "mailgun \(secret)"
        case .sendgrid(let secret): "sendgrid \(secret)"
        case .sns(let topics, let certificate): "sns \(topics) \(certificate)"
        case .hmac(let header, let secret): "hmac \(header) \(secret)"
        case .svix(let secret): "svix \(secret)"
        case .postal(let secret): "postal \(secret)"
        case .mandrill(let secret): "mandrill \(secret)"
        case .function(let tenant): "function \(tenant)"
        }
    }

    /// Reads what `words` wrote; nil for anything else.
    init?(words: Substring) {
        let parts = words.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
        let hasHeader = parts[0] == "header" || parts[0] == "hmac"
        var rest = parts.dropFirst()
        let header = hasHeader ? rest.popFirst() : nil
        let tenant: String? = parts[0] == "function" ? rest.popFirst() : nil
        let secret = rest.popFirst()
        let certificate = rest.popFirst()
        guard rest.isEmpty else { return nil }
        self.init(
            kind: parts[0],
            header: header,
            secret: secret,
            certificate: certificate,
            tenant: tenant
        )
    }

    /// The tenant of `proof: function`; nil if the node authenticates the caller.
    public var tenant: String? { if case .function(let name) = self { name } else { nil } }

    /// The cluster's secret by which it is judged, with the body; nil for an API key.
    public var secret: String? {
        switch self {
        case .basic, .header, .function: nil
        case .mailgun(let secret), .sendgrid(let secret), .hmac(_, let secret): secret
        case .svix(let secret), .postal(let secret), .mandrill(let secret): secret
        case .sns(let topics, _): topics
        }
    }

    /// All secrets that verifying it takes.
    public var secrets: [String] {
        if case .sns(let topics, let certificate) = self { return [topics, certificate] }
        return secret.map { [$0] } ?? []
    }

    /// Headers without which a request does not bring this signature.
    public var signingHeaders: [String] {
        switch self {
        case .basic, .header, .mailgun, .function: []
        case .sendgrid: ["signature", "timestamp"].map { "x-twilio-email-event-webhook-\($0)" }
        case .sns: ["x-amz-sns-message-type"]
        case .hmac(let header, _): [header]
        case .svix: ["svix-id", "svix-timestamp", "svix-signature"]
        case .postal: ["x-postal-signature-256"]
        case .mandrill: ["x-mandrill-signature"]
        }
    }

    /// Whether its body is one message, and not a batch of as much as the function takes.
    public var isOfOneMessage: Bool {
        switch self {
        case .mailgun, .sns, .svix, .postal: true
        case .basic, .header, .sendgrid, .hmac, .mandrill, .function: false
        }
    }

    /// The header that brings an API key; nil for another way.
    var keyHeader: String? { if case .header(let name) = self { name } else { nil } }

    /// Whether it is for messages of Amazon SNS, which asks before it sends any.
    public var isAmazons: Bool { if case .sns = self { true } else { false } }

    /// Whether it is for Mandrill, which tests a URL before it issues the key.
    public var isMandrills: Bool { if case .mandrill = self { true } else { false } }

    /// Whether a text may name a secret: 1 to 64 of A-Z 0-9 _, a letter first.
    public static func isSecret(_ name: String) -> Bool {
        let bytes = Array(name.utf8)
        guard let first = bytes.first, bytes.count <= Limits.secretNameBytes,
            (0x41...0x5a).contains(first)
        else { return false }
        return bytes.allSatisfy {
            (0x41...0x5a).contains($0) || (0x30...0x39).contains($0) || $0 == 0x5f
        }
    }

    /// Whether a text fits into the manifest's line; activation checks that the tenant exists.
    private static func isTenant(_ name: String) -> Bool {
        !name.isEmpty && name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && $0 != 0x2c }
    }

    /// Whether a text may name a header in lower case (RFC 9110, 5.1), without what lists need.
    static func isHeader(_ name: String) -> Bool {
        let bytes = Array(name.utf8)
        return !bytes.isEmpty && bytes.count <= Limits.headerNameBytes
            && bytes.allSatisfy {
                (0x61...0x7a).contains($0) || (0x30...0x39).contains($0) || $0 == 0x2d
                    || $0 == 0x5f
            }
    }
}
