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
        for _ in Polling(pausingFor: .milliseconds(millis), every: .milliseconds(100)) {
            let listing = try doors.call { client throws(ClientError) in try client.functions() }
            let caches: [VersionPlace] =
                listing.versions.first { $0.digest == digest }?.caches ?? []
            guard caches.contains(where: { ["absent", "preparing"].contains($0.state) }) else {
                return
            }
        }
    }
}
