// Reads ahead in the feed for erasures while the forwarder cannot deliver a batch.

import Client
import CommandSupport
import Foundation

/// A second reader of the feed, whose position is not stored.
struct ErasureWatch {
    private struct End: Decodable {
        let cursor: String
    }

    /// A node ends a response early after this many lines, so more may follow.
    private static let fullLinesCount: Int = 10_000

    private let doors: Endpoints
    private let stream: String?
    private let ofAllTenants: Bool
    private var cursor: String

    init(_ doors: Endpoints, stream: String?, ofAllTenants: Bool, after cursor: String) {
        self.doors = doors
        self.stream = stream
        self.ofAllTenants = ofAllTenants
        self.cursor = cursor
    }

    /// The hashes of recipients whose erasure follows the last call's position.
    ///
    /// It reads to the end of the feed, or until the system's uptime reaches `end`. If no node
    /// answers, the next call continues from the same position.
    mutating func next(until end: TimeInterval) throws -> Set<String> {
        var people: Set<String> = []
        repeat {
            let lines: [[UInt8]] = read()
            guard let last = lines.last else { break }
            people.formUnion(try FeedLine.erasures(in: lines).map(\.person))
            cursor = try JSONDecoder().decode(End.self, from: Data(last)).cursor
            if lines.count < ErasureWatch.fullLinesCount { break }
        } while ProcessInfo.processInfo.systemUptime < end
        return people
    }

    /// The complete lines of one response, from the first node that answers.
    private func read() -> [[UInt8]] {
        for address in doors.addresses {
            var bytes: [UInt8] = []
            do throws(ClientError) {
                try QuellClient(address: address, key: doors.key).changes(
                    after: cursor,
                    stream: stream,
                    waitSeconds: 0,
                    ofAllTenants: ofAllTenants
                ) { bytes += $0 }
            } catch { continue }
            return bytes.split(separator: 0x0A).map { Array($0) }
        }
        return []
    }
}
