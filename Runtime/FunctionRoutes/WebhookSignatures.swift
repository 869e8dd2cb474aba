// What Mailgun, Svix and Mandrill sign in a webhook request. WebhookAuthentication.swift finds the
// secret.

import FunctionKit
import NodeAPI
import Suppression
import Token
import Wire

/// The signature in a Mailgun body, which covers a time and a token, but not the event.
struct MailgunSignature {
    let signedText: [UInt8]
    let said: [UInt8]
    let seconds: UInt64

    init?(_ body: [UInt8]) {
        let json: JSONValue
        do { json = try JSONValue(parsing: body) } catch { return nil }
        guard let signature = json["signature"], let token = signature["token"]?.string,
            let said = signature["signature"]?.string, let time = signature["timestamp"],
            let seconds = UInt64(time.string ?? time.integer.map { "\($0)" } ?? "")
        else { return nil }
        signedText = Array("\(seconds)\(token)".utf8)
        self.said = Array(said.utf8)
        self.seconds = seconds
    }
}

/// Svix's signature, which Resend uses: HMAC-SHA-256 of `ID.TIME.BODY`.
struct SvixSignature {
    /// Nil if the time is not a number.
    let seconds: UInt64?
    private let signedText: [UInt8]
    /// There are several while a secret is being rotated.
    private let codes: [[UInt8]]

    init(id: [UInt8], time: [UInt8], header: [UInt8], body: [UInt8]) {
        let dot: [UInt8] = [0x2e]
        seconds = UInt64(String(decoding: time, as: UTF8.self))
        signedText = Array([id, time, body].joined(separator: dot))
        codes = words(header).filter { $0.holds("v1,", at: 0) }
            .compactMap { ServiceSignature.decoded(base64: Array($0.dropFirst(3))) }
    }

    /// Whether one of the secrets, `whsec_` and base64 each, made the signature.
    func fits(_ secrets: [UInt8]) -> Bool {
        words(secrets).contains { secret in
            let text = secret.holds("whsec_", at: 0) ? Array(secret.dropFirst(6)) : secret
            guard let key = ServiceSignature.decoded(base64: text), !key.isEmpty else {
                return false
            }
            let code = ServiceSignature.hmac(of: signedText, key: key)
            return codes.contains { constantTimeEqual(code, $0) }
        }
    }
}

/// Mandrill's signature: HMAC-SHA-1 of the URL, then the name and value of the form's only field.
struct MandrillSignature {
    private let code: [UInt8]
    /// All that follows the URL's scheme, which a node behind a proxy does not know.
    private let signedText: [UInt8]

    init?(header: [UInt8], host: [UInt8], _ call: Call) {
        guard let code = ServiceSignature.decoded(base64: header),
            let events = MandrillSignature.events(in: call.body)
        else { return nil }
        var text = host + call.path
        if !call.query.isEmpty { text += [UInt8(ascii: "?")] + call.query }
        text.append("mandrill_events")
        self.code = code
        signedText = text + events
    }

    /// Whether one of the keys made the signature.
    func fits(_ keys: [UInt8]) -> Bool {
        words(keys).contains { key in
            ["https://", "http://"].contains { scheme in
                let text = Array(scheme.utf8) + signedText
                return constantTimeEqual(code, ServiceSignature.hmacSHA1(of: text, key: key))
            }
        }
    }

    /// Whether this is the empty batch with which Mandrill tests a URL before it issues a key.
    static func isURLTest(_ body: [UInt8]) -> Bool {
        body.equals("mandrill_events=%5B%5D") || body.equals("mandrill_events=[]")
    }

    private static func events(in body: [UInt8]) -> [UInt8]? {
        let field: StaticString = "mandrill_events="
        guard body.holds(field, at: 0) else { return nil }
        let value = field.utf8CodeUnitCount..<body.count
        return Percent.decode(body.span, in: value, plusIsSpace: true)
    }
}

/// Splits at white space; a secret can hold several keys, because each webhook URL has its own.
private func words(_ text: [UInt8]) -> [[UInt8]] {
    text.split { $0 <= 0x20 }.map { Array($0) }
}
