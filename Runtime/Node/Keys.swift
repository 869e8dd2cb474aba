// Key files, and the first registers that a new cluster is made of.

import Cluster
import Foundation
import FunctionHost
import NodeCatalog
import NodeConfig
import Storage
import Suppression
import Token

enum Keys {
    /// Reads the cluster key, or says how to make one.
    static func clusterKeys(_ config: Config) throws(NodeFailure) -> ClusterKeyFile {
        let path = config.clusterKeyFile
        if config.isSite {
            guard let site = KeyFile.read(path).flatMap({ SiteKeyFile(text: $0) }) else {
                throw .configuration(
                    "\(KeyFile.spoken(path)): no readable site key; store the output of "
                        + "`quell site-key add NAME` there"
                )
            }
            return ClusterKeyFile(site: site)
        }
        guard let bytes = KeyFile.read(path) else {
            throw .configuration(
                "\(KeyFile.spoken(path)): no cluster key; run `quell init D` and pass "
                    + "--cluster-key D/cluster.key"
            )
        }
        guard SiteKeyFile(text: bytes) == nil else {
            throw .configuration("\(KeyFile.spoken(path)): is a site key; pass it as --site-key")
        }
        // The systemd unit passes this word in place of a missing file, because a site has none.
        guard !bytes.starts(with: "none".utf8) else {
            throw .configuration(
                "no cluster key: systemd did not find /etc/quell/keys/cluster.key; copy it from "
                    + "another node, or set `site_key`"
            )
        }
        guard let key = ClusterKeyFile(text: bytes) else {
            throw .configuration("\(KeyFile.spoken(path)): no cluster key; expected 64 hex digits")
        }
        return key
    }

    /// The registers of a new cluster; empty when the directory already belongs to one.
    static func firstRegisters(
        _ config: Config,
        _ opened: Opened,
        _ keys: ClusterKeys
    ) throws(NodeFailure) -> [Register] {
        if opened.damage.registers > 0 { return [] }  // repair fetches them
        if !opened.registers.isEmpty { return try unlocked(config, opened, keys) }
        guard opened.restored == nil || !config.join.isEmpty else {
            throw .configuration(
                "\(config.dataDirectory): was restored and has no replicated settings; use an "
                    + "empty directory"
            )
        }
        guard config.bootstrap || !config.join.isEmpty else {
            throw .configuration(
                "\(config.dataDirectory): is empty; pass --join HOST:PORT to join a cluster, "
                    + "or --bootstrap to create a new one"
            )
        }
        guard config.isFounder else { return [] }
        // Otherwise ClusterBootstrap decides, once peers have had the time to connect.
        guard Founding(config).step(Founding.Peers(), listenedNanos: 0) == .found else {
            if FoundingFiles(config).evidence.hasUnusedKeys { _ = try adminKey(config) }
            return []
        }
        let slot = VoterSlot(
            name: config.name,
            node: opened.nodeID,
            lowestEpoch: opened.epoch,
            zone: config.zone
        )
        return try founding(config, [slot], keys.current, format: config.release.format)
    }

    private static func adminKey(_ config: Config) throws(NodeFailure) -> AdminKey {
        let path = config.adminKeyFile
        guard let bytes = KeyFile.read(path), let admin = AdminKey(text: bytes.span) else {
            throw .configuration(
                "\(KeyFile.spoken(path)): no admin key; `quell init DIR` makes one beside "
                    + "cluster.key"
            )
        }
        return admin
    }

    /// The deployer key that `quell init` has put beside the admin key; nil without one.
    private static func deployerKey(_ config: Config) -> DeployerKey? {
        let folder = (config.adminKeyFile as NSString).deletingLastPathComponent
        return KeyFile.read(folder + "/deployer.key").flatMap(DeployerKey.init(hex:))
    }

    /// The public half of the recovery key, likewise.
    private static func recoveryLock(_ config: Config) -> RecoveryLock? {
        let folder = (config.adminKeyFile as NSString).deletingLastPathComponent
        return KeyFile.read(folder + "/recovery.pub").flatMap(RecoveryLock.init(hex:))
    }

    /// What a new cluster of these voters begins with.
    ///
    /// - Parameter format: the newest one that every voter runs.
    static func founding(
        _ config: Config,
        _ slots: [VoterSlot],
        _ clusterKey: ClusterKey,
        format: UInt16
    ) throws(NodeFailure) -> [Register] {
        let admin = try adminKey(config)
        var settings: [Setting] = [
            .clusterSecret(sealed: clusterKey.seal(ClusterSecret.random())),
            .admin(publicKey: admin.publicKey, hash: admin.hash),
            .voters(VoterSet(generation: 1, slots: slots)),
            .format(format),
        ]
        // Whoever founds the cluster may deploy to it; others are added later.
        if let key = deployerKey(config) {
            settings.append(.deployer(publicKey: key.publicKey, name: "first"))
        }
        // Without it nobody can back the cluster up before an operator names one.
        if let lock = recoveryLock(config) {
            settings.append(.recovery(after: admin.publicKey, key: lock.bytes))
        }
        return settings.map { setting in
            admin.signed(
                name: setting.registerName,
                generation: 1,
                final: false,
                value: setting.value
            )
        }
    }

    /// A directory of another cluster must not be served under this key.
    private static func unlocked(
        _ config: Config,
        _ opened: Opened,
        _ keys: ClusterKeys
    ) throws(NodeFailure) -> [Register] {
        guard !keys.isRetired else {
            throw .configuration(
                "\(config.clusterKeyFile): its key was retired; copy the file of another node"
            )
        }
        // One that was stopped while it joined may lack the secret under a later key as yet.
        guard keys.secret != nil || !keys.isSealed || opened.isJoining else {
            throw .configuration(
                "\(config.clusterKeyFile): does not decrypt \(config.dataDirectory); it belongs to "
                    + "another cluster, or lacks the key that this node had when it stopped"
            )
        }
        return []
    }
}
