// Serves ACME HTTP-01 challenges (RFC 8555, 8.3) from the folder into which an ACME client writes.
//
// The folder is a web root, as certbot's --webroot expects: a challenge is the file
// FOLDER/.well-known/acme-challenge/TOKEN. A token has only base64url characters, so a request can
// name no other file.
//
// The folder may be a network share that stops responding. So each file is read on a thread of its
// own, and requests for one file share a thread.

import Cluster
import EventLoop
import NodeAPI
import NodeConfig
import NodeShared
import Servers
import Wire
import WorkerCore

/// Serves the ACME listener, or the same paths on the public listener.
final class ChallengeService: HTTPService {
    private struct Request {
        let exchange: Exchange
        let file: String
        let deadline: Deadline
        /// False while it waits for a thread, or for a read of its file that began before it came.
        var isBeingRead: Bool = false
    }

    private static let prefix: StaticString = "/.well-known/acme-challenge/"
    /// The server whose requests this service gets.
    weak var server: HTTPServer?
    private let folder: String
    private let loop: Loop
    /// The oldest first.
    private var requests: [Request] = []
    /// The reads in progress, by file.
    private var reads: [String: BlockingCall] = [:]

    init(folder: String, loop: Loop) {
        self.folder = folder
        self.loop = loop
    }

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
        guard token.allSatisfy(ChallengeService.isTokenByte) else {
            ChallengeService.send(nil, into: &answer)
            return .answered
        }
        guard requests.count < Limits.challengeRequestsCount || canRead(file) else {
            ChallengeService.refuse(into: &answer)
            return .answered
        }
        let deadline: Deadline = Deadline(after: Limits.challengeNanos, from: loop.clock.now)
        requests.append(Request(exchange: exchange, file: file, deadline: deadline))
        startReads()
        return .later
    }

    func abandoned(_ exchange: Exchange) { requests.removeAll { $0.exchange == exchange } }

    /// Answers the requests that have waited too long; their reads keep their threads.
    func refuseOverdue(now: RunningTime) {
        while let oldest: Request = requests.first, oldest.deadline.hasPassed(at: now) {
            requests.removeFirst()
            server?.complete(oldest.exchange) { ChallengeService.refuse(into: &$0) }
        }
        startReads()
    }

    /// Lets the loop close although reads hang.
    func close() {
        for read in reads.values { read.abandon() }
        (reads, requests) = ([:], [])
    }

    private func canRead(_ file: String) -> Bool {
        reads.count < Limits.challengeReadsCount && reads[file] == nil
    }

    private func startReads() {
        while let file: String = requests.first(where: { canRead($0.file) })?.file {
            // Without a descriptor or a thread, the next sweep tries again.
            guard
                let read: BlockingCall = try? BlockingCall(
                    on: loop,
                    threadName: "acme",
                    work: { Result { try SmallFile.read(file, mostBytes: Limits.challengeBytes) } },
                    done: { [unowned self] in finishRead(of: file, body: try? $0.get()) }
                )
            else { return }
            reads[file] = read
            for index in requests.indices where requests[index].file == file {
                requests[index].isBeingRead = true
            }
        }
    }

    private func finishRead(of file: String, body: [UInt8]?) {
        reads[file] = nil
        let served: [Request] = requests.filter { $0.isBeingRead && $0.file == file }
        requests.removeAll { $0.isBeingRead && $0.file == file }
        for request in served {
            server?.complete(request.exchange) { ChallengeService.send(body, into: &$0) }
        }
        startReads()
    }

    private static func send(_ body: [UInt8]?, into answer: inout HTTPAnswer) {
        // The cause is for nobody on the internet to know.
        guard let body else { return answer.problem(.notFound, detail: "No such ACME challenge.") }
        answer.start(.ok)
        answer.field("Cache-Control", "no-store")
        answer.send("application/octet-stream", body.span)
    }

    private static func refuse(into answer: inout HTTPAnswer) {
        answer.unavailable("The folder of ACME challenges does not respond; try again.")
    }

    func routeName(head: borrowing RequestHead, bytes: Span<UInt8>) -> String {
        ChallengeService.matches(head, bytes) ? "\(ChallengeService.prefix){token}" : "-"
    }

    private static func isTokenByte(_ byte: UInt8) -> Bool {
        (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte)
            || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
    }
}
