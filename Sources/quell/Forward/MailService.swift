// How each e-mail service is told to write to some addresses no more.
//
//     service     request                                           addresses   a second
//     SendGrid    POST {"recipient_emails":[...]}                   500         5
//     Mailgun     POST [{"address","tags":["*"]}]                   1,000       5
//     Postmark    POST {"Suppressions":[{"EmailAddress"}]}          50          5
//     SES         PUT {"EmailAddress","Reason"}, Signature V4       1           1

import ArgumentParser
import Client
import Foundation
import Token

/// The suppression list of an account at a service.
final class MailService {
    /// Whose interface it has.
    enum Kind: String, CaseIterable, ExpressibleByArgument {
        case ses, sendgrid, mailgun, postmark
    }

    /// What it made of some addresses.
    enum Outcome {
        case listed
        /// Something is wrong with one of them at least.
        case refused(String)
        /// Not now, or not with this key.
        case later(String)
    }

    private let kind: Kind
    private let server: WebServer
    private let secret: String
    private var amazon: AmazonSignature?
    private var nextSeconds: TimeInterval = 0

    init(_ kind: Kind, url: String, secret: String) throws(Failure) {
        self.kind = kind
        self.secret = secret
        server = try WebServer(url)
        // Other paths of a service may say 200 as well, and list nobody.
        let (path, form): (Regex<Substring>, String) =
            switch kind {
            case .ses: (#//v2/email/suppression/addresses$/#, "/v2/email/suppression/addresses")
            case .mailgun: (#//v3/[^/]+/unsubscribes$/#, "/v3/DOMAIN/unsubscribes")
            case .postmark:
                (#//message-streams/[^/]+/suppressions$/#, "/message-streams/ID/suppressions")
            case .sendgrid:
                (
                    #//v3/asm/(?:suppressions/global|groups/\d+/suppressions)$/#,
                    "/v3/asm/groups/ID/suppressions or /v3/asm/suppressions/global"
                )
            }
        guard server.path.contains(path) else {
            throw Failure(.usage, "--to: the list of \(kind) is at https://HOST\(form)")
        }
        guard !secret.isEmpty, secret.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw Failure(.configuration, "--secret: is not a valid \(kind) key")
        }
        guard kind == .ses else { return }
        let named = url.firstMatch(of: #/\.([a-z]{2}(?:-[a-z]+)+-\d+)\./#).map { String($0.1) }
        guard let region = named ?? ProcessInfo.processInfo.environment["AWS_REGION"] else {
            throw Failure(.configuration, "--to names no region; set AWS_REGION")
        }
        let halves = secret.split(separator: ":").map(String.init)
        guard halves.count == 2 else {
            throw Failure(.configuration, "--secret: write ACCESS_KEY_ID:SECRET_ACCESS_KEY")
        }
        amazon = AmazonSignature(id: halves[0], secret: halves[1], region: region, service: "ses")
    }

    /// Addresses that one request takes.
    var addressesCount: Int {
        switch kind {
        case .ses: 1
        case .sendgrid: 500
        case .mailgun: 1_000
        case .postmark: 50
        }
    }

    /// Asks once, no sooner than the service's rate allows.
    ///
    /// `isBounce` is about the first address.
    func add(_ addresses: [String], isBounce: Bool) throws -> Outcome {
        Thread.sleep(forTimeInterval: max(nextSeconds - ProcessInfo.processInfo.systemUptime, 0))
        defer { nextSeconds = ProcessInfo.processInfo.systemUptime + (kind == .ses ? 1 : 0.2) }
        let json: Any =
            switch kind {
            case .ses: ["EmailAddress": addresses[0], "Reason": isBounce ? "BOUNCE" : "COMPLAINT"]
            case .sendgrid: ["recipient_emails": addresses]
            case .mailgun: addresses.map { ["address": $0, "tags": ["*"]] as [String: Any] }
            case .postmark: ["Suppressions": addresses.map { ["EmailAddress": $0] }]
            }
        let body = Array(try JSONSerialization.data(withJSONObject: json))
        let answer: (status: Int, body: [UInt8])
        do throws(ClientError) {
            answer = try server.client.send(
                body,
                to: server.path,
                isPut: kind == .ses,
                fields: proof(of: body)
            )
        } catch { return .later("\(error)") }
        switch answer.status {
        case 200...299: return kind == .postmark ? postmark(answer.body, addresses.count) : .listed
        case 400, 422: return .refused("status \(answer.status)")
        case 401, 403: return .later("status \(answer.status): \(kind) refuses --secret")
        default: return .later("status \(answer.status)")
        }
    }

    private func proof(of body: [UInt8]) -> [(name: String, value: String)] {
        switch kind {
        case .sendgrid: [("Authorization", "Bearer \(secret)")]
        case .mailgun:
            [("Authorization", "Basic \(Data("api:\(secret)".utf8).base64EncodedString())")]
        case .postmark: [("X-Postmark-Server-Token", secret)]
        case .ses:
            amazon?.fields(
                method: "PUT",
                host: server.client.authority,
                path: server.path,
                body: body,
                time: Date().formatted(.iso8601)
            ) ?? []
        }
    }

    /// Postmark says 200, and of each address whether it has taken it.
    private func postmark(_ body: [UInt8], _ count: Int) -> Outcome {
        do {
            let json = try JSONSerialization.jsonObject(with: Data(body)) as? [String: Any]
            let rows = json?["Suppressions"] as? [[String: Any]] ?? []
            let listed = rows.count { $0["Status"] as? String == "Suppressed" }
            return listed == count ? .listed : .refused("not `Suppressed`")
        } catch { return .later("the response is not JSON") }
    }
}
