// The AWS access key for SES, from `--secret` or from the environment.
//
//     ACCESS_KEY_ID:SECRET_ACCESS_KEY[:SESSION_TOKEN]
//     {"AccessKeyId","SecretAccessKey","SessionToken"}     `aws configure export-credentials`
//     AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN
//
// Temporary credentials expire, so a file is read again for each request. Quell never fetches
// credentials itself, neither from STS nor from an instance's metadata service.

import CommandSupport
import Foundation
import TextFiles
import Token

/// Signs requests to SES in one region.
final class AmazonCredentials {
    /// Bytes of the file: a session token has a few thousand, and no fixed limit.
    private static let fileBytes: Int = 32_768

    let region: String
    private let path: String?
    private var last: AmazonSignature

    /// Takes the values of `--secret` and `--to`.
    init(_ given: String?, url: String) throws(Failure) {
        let named = url.firstMatch(of: #/\.([a-z]{2}(?:-[a-z]+)+-\d+)\./#).map { String($0.1) }
        guard let region = named ?? ProcessInfo.processInfo.environment["AWS_REGION"] else {
            throw Failure(.configuration, "--to names no region; set AWS_REGION")
        }
        self.region = region
        var text: String = given ?? ""
        var path: String?
        if text == "-" || text.hasPrefix("@") {
            let file: String = text == "-" ? "/dev/stdin" : String(text.dropFirst())
            do { text = try AmazonCredentials.read(file) } catch {
                // The key itself may have been given in place of its file.
                throw Failure(.configuration, "--secret: \(error)")
            }
            // A pipe can be read only once.
            if Files.size(file) > 0 { path = file }
        }
        guard let signature = AmazonCredentials.parse(text, region: region) else {
            throw Failure(
                .configuration,
                "--secret: write ACCESS_KEY_ID:SECRET_ACCESS_KEY, and :SESSION_TOKEN after a "
                    + "temporary key"
            )
        }
        self.path = path
        last = signature
    }

    /// Signs with what the file has now, or with the last key while the file is being replaced.
    func signature() -> AmazonSignature {
        if let path, let text = try? AmazonCredentials.read(path), !text.isEmpty,
            let newer = AmazonCredentials.parse(text, region: region)
        {
            last = newer
        }
        return last
    }

    private static func read(_ path: String) throws(TextFileError) -> String {
        try TextFile.secret(path, limitBytes: fileBytes)
    }

    private static func parse(_ text: String, region: String) -> AmazonSignature? {
        let variables: [String: String] = ProcessInfo.processInfo.environment
        var parts: [String?] = text.split(separator: ":").map { String($0) }
        if text.isEmpty {
            parts = [variables["AWS_ACCESS_KEY_ID"], variables["AWS_SECRET_ACCESS_KEY"]]
        } else if text.hasPrefix("{") {
            let json: [String: Any]?
            do {
                json = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
            } catch { return nil }
            // `aws sts assume-role` has them one level down.
            let members: [String: Any] = json?["Credentials"] as? [String: Any] ?? json ?? [:]
            parts = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map {
                members[$0] as? String
            }
        }
        // The environment's token belongs to the environment's key, and to no other.
        if parts.count == 2 {
            let isSameKey: Bool = (variables["AWS_ACCESS_KEY_ID"] ?? parts[0]) == parts[0]
            parts.append(isSameKey ? variables["AWS_SESSION_TOKEN"] : nil)
        }
        guard parts.count == 3, let id = parts[0], let secret = parts[1] else { return nil }
        let token: String = parts[2] ?? ""
        guard !id.isEmpty, !secret.isEmpty,
            (id + secret + token).utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else { return nil }
        return AmazonSignature(
            id: id,
            secret: secret,
            token: token.isEmpty ? nil : token,
            region: region,
            service: "ses"
        )
    }
}
