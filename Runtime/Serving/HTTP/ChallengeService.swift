// Serves ACME HTTP-01 challenges (RFC 8555, 8.3) from the folder into which an ACME client writes.
//
// The folder is a web root, as certbot's --webroot expects: a challenge is the file
// FOLDER/.well-known/acme-challenge/TOKEN. A token has only base64url characters, so a request can
// name no other file.

import NodeConfig
import Servers
import Wire
import WorkerCore

/// Serves the ACME listener, and the same paths on the public listener.
final class ChallengeService: HTTPService {
    private static let prefix: StaticString = "/.well-known/acme-challenge/"
    private let folder: String

    init(folder: String) { self.folder = folder }

    /// Whether a request asks for a challenge.
    static func matches(_ head: borrowing RequestHead, _ bytes: Span<UInt8>) -> Bool {
        let method: HTTPMethod = head.method
        guard method == .get || method == .head else { return false }
        return bytes.extracting(head.path.range).starts(with: prefix)
    }

    func plan(head: borrowing RequestHead, bytes: Span<UInt8>) -> BodyPlan { .unread }

    func serve(
        head: borrowing RequestHead,
        bytes: Span<UInt8>,
        exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        guard ChallengeService.matches(head, bytes) else {
            answer.problem(.notFound, detail: "This listener serves only ACME challenges.")
            return .answered
        }
        let path: [UInt8] = head.path.range.map { bytes[$0] }
        let token: ArraySlice<UInt8> = path.dropFirst(ChallengeService.prefix.utf8CodeUnitCount)
        let file: String = folder + String(decoding: path, as: UTF8.self)
        // The cause is for nobody on the internet to know.
        guard token.allSatisfy(ChallengeService.isTokenByte),
            let body = try? SmallFile.read(file, mostBytes: Limits.challengeBytes)
        else {
            answer.problem(.notFound, detail: "No such ACME challenge.")
            return .answered
        }
        answer.start(.ok)
        answer.field("Cache-Control", "no-store")
        answer.send("application/octet-stream", body.span)
        return .answered
    }

    func routeName(head: borrowing RequestHead, bytes: Span<UInt8>) -> String {
        ChallengeService.matches(head, bytes) ? "\(ChallengeService.prefix){token}" : "-"
    }

    private static func isTokenByte(_ byte: UInt8) -> Bool {
        (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte)
            || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
    }
}
