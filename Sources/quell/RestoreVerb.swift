// `quell restore`: the first node of a cluster that has nothing left but a backup.

import ArgumentParser
import Foundation
import Glibc
import Node
import Token

struct RestoreVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Make a data directory from backups, and from disks that are left.",
        discussion: """
            Each SOURCE is a file of `quell backup`; a directory of them, for its newest full one \
            and the increments since; or the data directory of a node that does not \
            run any more, such as the last of three voters. All are merged. Links, API keys and \
            functions go on working. The cluster gets a new cluster key and a \
            new admin key, so that nothing of the old one reaches it. Nobody is allowed before \
            `quell recover accept`: whoever opted out after the backup is unknown to it. Exit code \
            65: the backup is damaged, or another key's.

            EXAMPLE
              quell restore quell.qbk --data /var/lib/quell --recovery-key recovery.key --keys keys
              quell restore /mnt/n1/quell --data new --old-cluster-key cluster.key --keys keys
            """
    )

    @Argument(help: "Backups, directories of them, data directories.") var sources: [String]
    @Option(name: .customLong("data"), help: "Data directory; empty, or created.")
    var directory: String
    @Option(name: .long, help: "File with the recovery key; - for standard input.")
    var recoveryKey: String?
    @Option(name: .long, help: "File with the cluster key of the directories.")
    var oldClusterKey: String?
    @Option(name: .long, help: "Directory for the new cluster.key and admin.key.")
    var keys: String
    @Option(name: .long, help: "The node's name. (default: n1)")
    var name = "n1"
    @Option(name: .long, help: "Its failure domain. (default: z1)")
    var zone = "z1"
    @Flag(name: .long, help: "End the admin keys of the backup for ever, as one has leaked.")
    var endAdminKeys = false

    func validate() throws {
        guard !sources.isEmpty else { throw ValidationError("Name a backup or a data directory.") }
    }

    func run() throws {
        let recoveryKey = try self.recoveryKey.map { file throws(Failure) in
            try RecoveryKey(file: file, in: "--recovery-key")
        }
        let oldClusterKey = try self.oldClusterKey.map { file throws(Failure) in
            let text = try Given.keyFile(file, in: "--old-cluster-key")
            guard let key = ClusterKeyFile(text: text) else {
                throw Failure(.configuration, "--old-cluster-key: no cluster key; name cluster.key")
            }
            return key
        }
        let clusterKey = ClusterKey.random()
        let adminKey = AdminKey.random()
        // First, because a directory without its key is lost.
        let files = [("cluster.key", clusterKey.hex), ("admin.key", adminKey.text)]
        try KeyFiles.create(files, in: keys)
        let order = RestoreOrder(
            sources: sources,
            directory: directory,
            recoveryKey: recoveryKey,
            oldClusterKey: oldClusterKey,
            clusterKey: clusterKey,
            adminKey: adminKey,
            name: name,
            zone: zone,
            endsAdminKeys: endAdminKeys
        )
        do throws(RestoreFailure) {
            let done = try order.run()
            for remark in done.remarks { note("quell: \(remark)") }
            print("restored \(done.marksCount) marks to \(directory)")
            print("opt-outs from \(done.wholeText) on may be missing: nobody is allowed yet")
            print(
                "start it with: quell serve --name \(name) --zone \(zone) --data \(directory) "
                    + "--cluster-key \(keys)/cluster.key"
            )
            print("then, once all is merged that still knows more: quell recover accept")
        } catch {
            for (file, _) in files { unsafe unlink("\(keys)/\(file)") }
            throw Failure(error.isOfBackup ? .rejectedRows : .configuration, error.description)
        }
    }
}
