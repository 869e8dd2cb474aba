// Makes sure that the nodes which a command was given belong to the same cluster.
//
// Otherwise the result would depend on which node responds first.

import Client
import Foundation
import Synchronization

/// The addresses that reported each cluster ID.
private final class ClusterIDs: Sendable {
    let addresses: Mutex<[String: [String]]> = Mutex([:])
}

extension Endpoints {
    /// Throws if two nodes report different cluster IDs.
    ///
    /// A node is left out if it is down or stalled, or is still empty.
    package func requireOneCluster() throws(Failure) {
        guard addresses.count > 1 else { return }
        let ids: ClusterIDs = ClusterIDs()
        let finished: DispatchSemaphore = DispatchSemaphore(value: 0)
        for address in addresses {
            Thread.detachNewThread {
                let client = try? QuellClient(address: address, key: "", limits: Endpoints.probing)
                if let id = try? client?.clusterID() {
                    ids.addresses.withLock { $0[id, default: []].append(address) }
                }
                finished.signal()
            }
        }
        for _ in addresses { finished.wait() }
        let found: [String: [String]] = ids.addresses.withLock { $0 }
        guard found.count > 1 else { return }
        let groups: [String] = found.map {
            "\($0.value.sorted().joined(separator: ", ")) in cluster \($0.key)"
        }
        throw Failure(
            .configuration,
            "the nodes belong to different clusters (\(groups.sorted().joined(separator: "; "))): "
                + "correct the addresses, or stop the node that created a second cluster and see "
                + "\"Nodes belong to different clusters\" in the troubleshooting guide"
        )
    }
}
