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
        _ = try poll(digest, forMillis: millis, everyMillis: 100) { version in
            !(version?.caches ?? []).contains { ["absent", "preparing"].contains($0.state) }
        }
    }

    /// Reads a version until `isDone`; returns nil, or the milliseconds after which it gave up.
    ///
    /// While a slow node reports progress, the wait lasts 30 s longer, up to 30 minutes in all.
    func poll(
        _ digest: String,
        forMillis millis: Int,
        everyMillis pause: Int,
        until isDone: (VersionRow?) throws(Failure) -> Bool
    ) throws(Failure) -> Int? {
        var (limit, waited): (Int, Int) = (millis, 0)
        var transfers: [String] = []
        var nextNote: Int = 0
        for _ in Polling(pausingFor: .seconds(1_800), every: .milliseconds(pause)) {
            let listing = try doors.call { client throws(ClientError) in try client.functions() }
            let version: VersionRow? = listing.versions.first { $0.digest == digest }
            if try isDone(version) { return nil }
            if let reported: [String] = version?.transfers, reported != transfers {
                (transfers, limit) = (reported, max(limit, waited + 30_000))
                if waited >= nextNote, let first: String = reported.first {
                    note("waiting: \(first)")
                    nextNote = waited + 10_000
                }
            }
            guard waited < limit else { break }
            waited += pause
        }
        return waited
    }
}
