// `quell restore`: the first node of a cluster that has nothing left but a backup.

import ArgumentParser
import Backups
import CommandSupport
import Foundation
import Glibc
import Node
import Token
import Wire

struct RestoreVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Create a data directory from backups or surviving disks.",
        discussion: """
            A source is a backup file, a directory of backups, or the data directory of a stopped \
            node. From a directory of backups, the newest full backup and its increments are used. \
            All sources are merged. When root restores, the files get the owner of the data \
            directory, so that the service can open them.

            Each restore begins a new history, and two histories are never merged. The newest is \
            restored. If an older one has backups from after the newest began, as production has \
            after a drill, the command lists them, and you choose one with --history.

            Links, API keys and functions are preserved. The restored cluster gets a new cluster \
            key and a new admin key, so old nodes cannot connect to it. It may lack recent \
            opt-outs, so it fails closed until you run `quell recover accept`.

            Exit code 2: the data directory was created, but a backup is missing or unreadable, or \
            a data directory is damaged, so opt-outs may be missing. 65: a backup is \
            damaged or was encrypted for another recovery key; nothing was created.

            With --json, the result has data, marks, whole_until, name, zone, cluster_key_file, \
            admin_key_file, warnings and complete (false with exit code 2).

            EXAMPLE
              quell restore quell.qbk --data /var/lib/quell \\
                --recovery-key recovery.key --keys keys
              quell restore /mnt/n1/quell --data new --old-cluster-key cluster.key \\
                --keys keys
            """
    )

    @Argument(help: "Backup files, directories of backups, or data directories.")
    var sources: [String]
    @Option(
        name: .customLong("data"),
        help: "Data directory to create; it must be empty if it exists."
    )
    var directory: String
    @Option(
        name: .long,
        help: "File with the recovery key, needed for backups; - reads standard input."
    )
    var recoveryKey: String?
    @Option(name: .long, help: "File with the old cluster key, needed for data directories.")
    var oldClusterKey: String?
    @Option(name: .long, help: "Directory for the new cluster.key and admin.key.")
    var keys: String
    @Option(name: .long, help: "Name of the restored node.")
    var name = "n1"
    @Option(name: .long, help: "Failure domain of the restored node.")
    var zone = "z1"
    @Option(
        name: .long,
        help: "Use only backups made up to this time, such as 2026-12-22T14:30:00Z or 2h (ago).",
        transform: TimeArgument.past
    )
    var until: String?
    @Option(
        name: .long,
        help: "History to restore: original, or the time of the restore that began it."
    )
    var history: String?
    @Option(
        name: .long,
        help: "User, or UID:GID, that runs the node. (default: the owner of the data directory)"
    )
    var owner: String?
    @Flag(
        name: .long,
        help: "Permanently revoke all admin keys in the backup; use this if one has leaked."
    )
    var endAdminKeys = false
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func validate() throws {
        guard !sources.isEmpty else { throw ValidationError("Name a backup or a data directory.") }
    }

    func run() throws {
        let untilMillis: UInt64? = try until.map { (text: String) throws(Failure) -> UInt64 in
            guard let millis: UInt64 = RestoreOrder.untilMillis(text) else {
                throw Failure(
                    .usage,
                    "--until: `\(text)` is not a time with a zone; write 2026-12-22T14:30:00Z or "
                        + "2026-12-22T15:30:00+01:00"
                )
            }
            return millis
        }
        let chosen: BackupHistory? = history.flatMap(BackupHistory.init(name:))
        if let history, chosen == nil {
            throw Failure(
                .usage,
                "--history: `\(history)` is neither `original` nor a time; `quell backup --check` "
                    + "lists the histories"
            )
        }
        let named: RestoredOwner.IDs? = try owner.map(RestoredOwner.ids)
        let ofDirectory = RestoredOwner(of: directory, named: named)
        // An existing directory decides for itself: /etc/quell/keys stays root's.
        let ofKeys = RestoredOwner(of: keys, named: BackupFolder.isFolder(keys) ? nil : named)
        let recoveryKey = try self.recoveryKey.map { file throws(Failure) in
            try RecoveryKey(file: file, in: "--recovery-key")
        }
        let oldClusterKey = try self.oldClusterKey.map { file throws(Failure) in
            let text = try Given.keyFile(file, in: "--old-cluster-key")
            guard let key = ClusterKeyFile(text: text) else {
                throw Failure(
                    .configuration,
                    "--old-cluster-key: not a cluster key; pass the path of cluster.key"
                )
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
            endsAdminKeys: endAdminKeys,
            untilMillis: untilMillis,
            history: chosen
        )
        let done: Restored
        do throws(RestoreFailure) { done = try order.run() } catch {
            for (file, _) in files { unsafe unlink("\(keys)/\(file)") }
            throw Failure(error.isOfBackup ? .rejectedRows : .configuration, error.description)
        }
        for remark in done.remarks { note("quell: \(remark)") }
        try ofKeys.apply()
        try ofDirectory.apply()
        report(done, user: ofDirectory.ids?.user)
        warnIfUnitStartsOldNode()
        guard !done.isComplete else { return }
        note(
            "quell: the restore is incomplete: restore again with intact copies of the sources "
                + "named above, or import their opt-outs from another source"
        )
        finish(.unknown)
    }

    /// After such a restore, `systemctl start quell` would start the old node again.
    private func warnIfUnitStartsOldNode() {
        func resolved(_ path: String) -> String {
            URL(fileURLWithPath: path).resolvingSymlinksInPath().path
        }
        let installed: String = InstalledNode.dataDirectory
        guard sources.map(resolved).contains(resolved(installed)) else { return }
        note(
            "warning: the systemd unit still opens the old data in \(installed). To run the "
                + "restored node with systemd, follow \"Restore on a machine that has data\" in "
                + "Deploy/playbooks/restore.md"
        )
    }

    private func report(_ done: Restored, user: uid_t?) {
        if json {
            let members: [(String, JSONValue)] = [
                ("data", .string(directory)), ("marks", .count(done.marksCount)),
                ("whole_until", .time(done.wholeText)), ("name", .string(name)),
                ("zone", .string(zone)), ("cluster_key_file", .string(keys + "/cluster.key")),
                ("admin_key_file", .string(keys + "/admin.key")),
                ("warnings", .texts(done.remarks)), ("complete", .bool(done.isComplete)),
            ]
            return print(JSONValue(members: members).text)
        }
        print("restored \(Terminal.count(done.marksCount, "suppression record")) to \(directory)")
        print(
            "sending is blocked until you run `quell recover accept`, because opt-outs "
                + "made after \(Table.time(done.wholeText)) may be missing"
        )
        if let user {
            print("the files belong to user \(user): run the node as that user")
        } else if geteuid() == 0 {
            print("if the node does not run as root, first run: chown -R USER: \(directory)")
        }
        print(
            "start it with: quell serve --name \(name) --zone \(zone) --data \(directory) "
                + "--cluster-key \(keys)/cluster.key --public-url URL"
        )
        print(
            "then import newer opt-outs from your email provider, and run `quell recover "
                + "accept` with the new admin key in \(keys)"
        )
    }
}
