// What `quell fn deploy` does differently for a version with large lookup tables.

import Client
import CommandSupport

extension Deployer {
    /// Milliseconds that nodes get on top of the usual time to fetch an artifact of this size.
    ///
    /// A node fetches 64 KiB in each round trip, which takes up to 250 ms between continents.
    static func transferMillis(bytes: Int) -> Int {
        bytes > QuellClient.artifactPieceBytes ? bytes / 65_536 * 250 : 0
    }

    /// Gives cache nodes time to fetch a large version before it is activated.
    ///
    /// A node that lacks an active rule postpones mail. A cache node that is late even so does not
    /// stop the deploy.
    func waitForCaches(toFetch digest: String, bytes: Int) throws(Failure) {
        let millis: Int = Deployer.transferMillis(bytes: bytes)
        guard millis > 0 else { return }
        _ = try wait(for: digest, millis: millis, everyMillis: 100) { version in
            let late: [VersionPlace] = (version?.caches ?? []).filter {
                ["absent", "preparing"].contains($0.state)
            }
            return late.isEmpty ? nil : late.map(\.node)
        }
    }

    /// Reads a version until `lateNodes` returns nil, and returns its last result.
    ///
    /// After `millis`, the wait continues while a late node has advanced within 30 seconds, until
    /// the deploy has taken 30 minutes.
    func wait(
        for digest: String,
        millis: Int,
        everyMillis pause: Int,
        lateNodes: (VersionRow?) throws(Failure) -> [String]?
    ) throws(Failure) -> [String]? {
        var seen: [String: String] = [:]
        var (extendedUntil, nextNote): (Int64, Int64) = (0, 0)
        var late: [String]?
        for (count, _) in Polling(every: .milliseconds(pause)).enumerated() {
            let listing = try doors.call { client throws(ClientError) in try client.functions() }
            let version: VersionRow? = listing.versions.first { $0.digest == digest }
            late = try lateNodes(version)
            guard let names: [String] = late else { break }
            let now: Int64 = self.millis
            for node in names {
                guard let text: String = version?.transfers[node], text != seen[node] else {
                    continue
                }
                (seen[node], extendedUntil) = (text, min(now + 30_000, 1_800_000))
                guard now >= nextNote else { continue }
                note("waiting: \(text)")
                nextNote = now + 10_000
            }
            // Only the pauses count toward `millis`, so that a distant node gets as many rounds.
            if count * pause >= millis, now >= extendedUntil { break }
        }
        return late
    }
}
