// The node loop's copy of cluster.key, and settings from peers that are not trusted yet.
//
// A fresh lease tells a forged setting from one that overtook the naming of its signer: that
// naming was acknowledged before anybody had the key.
//
// A node that missed a rotation cannot tell the new key file from a wrong one, because neither
// decrypts the secret in its settings. It keeps its keys, and also tries the file's keys on its
// peers. The right key brings newer settings, which it decrypts; only then does the file count.

import AdminAPI
import Cluster
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token

/// A plain value of the node loop.
struct KeyCoordinator {
    var file: ClusterKeyFile
    /// A newer file whose keys do not decrypt the cluster secret so far.
    var unconfirmed: ClusterKeyFile?
    /// What was read last, good or not; nil before the first look.
    var text: [UInt8]?
    let watched: WatchedKeyFile
    /// Settings of peers that did not count when they came.
    var doubted: [(register: Register, from: NodeID, nanos: UInt64)] = []
    /// The log has said that a peer goes by another recovery key.
    var hasToldRival = false

    init(_ file: ClusterKeyFile, path: String) {
        self.file = file
        watched = WatchedKeyFile(path: path, periodNanos: AdminAPI.Limits.keyFileNanos)
    }
}

extension NodeLoop {
    /// Once a tick.
    func keysTick() {
        adoptKeyFile()
        tellDoubted(before: provenNanos ?? 0)
        // A new signature alone renews no catalog, and must not pile up for one later turn.
        if signatories.review() { renewCatalog() }
        adminService.retryChanges()
    }

    /// Takes up what the operator has put into cluster.key; a file that has gone changes nothing.
    private func adoptKeyFile() {
        guard let text = keyDesk.watched.bytes, text != keyDesk.text else { return }
        keyDesk.text = text
        if config.isSite { return holders?.takeSiteKey(text) ?? () }
        let file = ClusterKeyFile(text: text)
        if keyDesk.unconfirmed.take() != nil { acceptPeerKeys() }
        guard file?.keys.map(\.id) != keyDesk.file.keys.map(\.id) else { return }
        let keys = file.map { ClusterKeys($0, catalog.registers(of: .cluster)) }
        guard let file, let keys, !keys.isRetired else {
            return log.warning(
                "the cluster key file is not usable; the node keeps its current keys",
                ["help": "write one key per line, including the key in use"]
            )
        }
        guard keys.secret != nil || catalog.secret == nil else {
            keyDesk.unconfirmed = file
            acceptPeerKeys()
            return log.warning(
                "the cluster key file lacks the key in use; the node keeps its current keys",
                ["help": "after a missed rotation, wait for a peer to confirm the new key"]
            )
        }
        keyDesk.file = file
        renewCatalog()
    }

    /// Switches to the unconfirmed key file if the new catalog shows that it is the cluster's.
    ///
    /// - Returns: whether the catalog must be built again with that file.
    func confirmKeyFile() -> Bool {
        guard let file: ClusterKeyFile = keyDesk.unconfirmed else { return false }
        let keys: ClusterKeys = ClusterKeys(file, catalog.registers(of: .cluster))
        if keys.isRetired {
            keyDesk.unconfirmed = nil
            acceptPeerKeys()
        }
        guard !keys.isRetired, keys.secret != nil else { return false }
        (keyDesk.file, keyDesk.unconfirmed) = (file, nil)
        return true
    }

    /// Gives the peer connections the keys in use, and those of an unconfirmed file.
    func acceptPeerKeys() {
        var keys: PeerKeys = catalog.clusterKeys.links
        if let file: ClusterKeyFile = keyDesk.unconfirmed {
            let known: [UInt64] = catalog.clusterKeys.accepted.map(\.id)
            keys.unconfirmed = ClusterKeys(file, catalog.registers(of: .cluster)).accepted
                .filter { !known.contains($0.id) }.map(\.link)
        }
        peers.accept(keys)
        holders?.accept(keys)
    }

    /// A peer has a second successor of a recovery key; each node keeps the first that it heard.
    func tellRival(_ register: Register) {
        guard !keyDesk.hasToldRival, case .recovery(_, let key)? = register.setting else { return }
        keyDesk.hasToldRival = true
        let rival = RivalKeys(here: catalog.recoveryLocks.first?.id, there: RecoveryLock(key)?.id)
        log.error("nodes use different recovery keys", rival)
    }
}

/// Two keys that were named at once, by their ids.
private struct RivalKeys: Error, CustomStringConvertible {
    let here: String?
    let there: String?

    var description: String {
        "this node encrypts backups for \(here ?? "none"), and a peer for \(there ?? "none"); keep "
            + "both keys, and see Docs/operating/key-rotation.md"
    }
}
