// The node loop's copy of cluster.key, and settings from peers that are not trusted yet.
//
// A fresh lease tells a forged setting from one that overtook the naming of its signer: that
// naming was acknowledged before anybody had the key.

import AdminAPI
import Cluster
import Glibc
import NodeCatalog
import NodeConfig
import Suppression
import Token

/// A plain value of the node loop.
struct KeyCoordinator {
    var file: ClusterKeyFile
    /// What was read last, good or not; nil before the first look.
    var text: [UInt8]?
    var readNanos: UInt64 = 0
    /// Settings of peers that did not count when they came.
    var doubted: [(register: Register, from: NodeID, nanos: UInt64)] = []
    /// The log has said that a peer goes by another recovery key.
    var hasToldRival = false

    init(_ file: ClusterKeyFile) { self.file = file }
}

extension NodeLoop {
    /// Once a tick.
    func keysTick(now: UInt64) {
        if now >= keyDesk.readNanos + AdminAPI.Limits.keyFileNanos {
            keyDesk.readNanos = now
            readKeyFile()
        }
        tellDoubted(before: provenNanos ?? 0)
        adminService.retryKeyChanges(now: self.now().running)
    }

    /// Takes up what the operator has put into cluster.key; a file that has gone changes nothing.
    func readKeyFile() {
        var about = stat()
        // A pipe was emptied at the start, and opening it again would wait for a writer.
        guard unsafe stat(config.clusterKeyFile, &about) == 0, about.st_mode & S_IFMT == S_IFREG,
            let text = KeyFile.read(config.clusterKeyFile), text != keyDesk.text
        else { return }
        keyDesk.text = text
        let file = ClusterKeyFile(text: text)
        guard file?.keys.map(\.id) != keyDesk.file.keys.map(\.id) else { return }
        let keys = file.map { ClusterKeys($0, catalog.registers(of: .cluster)) }
        guard let file, let keys, !keys.isRetired, keys.secret != nil || catalog.secret == nil
        else {
            return log.warning(
                "the cluster key file is not usable; the node keeps its current keys",
                ["help": "write one key per line, including the key in use"]
            )
        }
        keyDesk.file = file
        renewCatalog()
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
