// `quell init`: the keys of a new cluster, alone or with a configuration.

import ArgumentParser
import CommandSupport
import Foundation
import Glibc
import Node
import Suppression
import Token

struct Init: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Create the configuration file and keys for a node.",
        discussion: """
            With a directory argument, the command creates only the keys. It never overwrites a \
            file.

            EXAMPLE
              quell init --public-url https://unsubscribe.example.com
              quell serve --config quell.yaml
            """
    )

    @Argument(help: "Create only the keys, in this directory.")
    var directory: String?
    @Flag(
        name: .long,
        help: "With a directory: create only a recovery key, for a cluster that has none."
    )
    var recovery = false
    @OptionGroup var first: FirstConfiguration

    func run() throws {
        if recovery {
            guard let directory else {
                throw Failure(.usage, "--recovery: name the directory for the key")
            }
            try KeyFiles.create(KeyFiles.recovery(), in: directory)
            print("\(directory)/recovery.key  opens backups; move it away from every node, now")
            print("\(directory)/recovery.pub  for `quell recover lock \(directory)/recovery.pub`")
            return
        }
        guard let directory else { return try first.write() }
        try KeyFiles.create(in: directory)
        print("\(directory)/cluster.key   opens the cluster's secrets; every node needs it")
        print("\(directory)/admin.key     manages tenants, streams, topics and keys; for operators")
        print("\(directory)/deployer.key  signs functions; for whoever deploys them")
        print("\(directory)/recovery.key  opens backups; move it away from every node, now")
        print("\(directory)/recovery.pub  its public half, for the node that founds the cluster")
        print("Without recovery.key no backup can be read. Keep it away from all nodes.")
    }
}

enum KeyFiles {
    /// Creates cluster.key, admin.key, deployer.key and the recovery key.
    static func create(in directory: String) throws(Failure) {
        let files = [
            ("cluster.key", ClusterKey.random().hex), ("admin.key", AdminKey.random().text),
            ("deployer.key", deployer()),
        ]
        try create(files + recovery(), in: directory)
        FoundingFiles.noteUnusedKeys(in: directory)
    }

    /// The text of a new deployer key: an Ed25519 seed is 32 random bytes (RFC 8032, 5.1.5).
    static func deployer() -> String { hexText((0..<32).map { _ in UInt8.random(in: 0...255) }) }

    /// Both halves of a new recovery key.
    static func recovery() -> [(String, String)] {
        let key = RecoveryKey.random()
        return [("recovery.key", key.text), ("recovery.pub", key.lock.hex)]
    }

    /// Creates files of one line, each 0600; refuses to overwrite any of them.
    static func create(
        _ files: [(String, String)],
        in directory: String
    ) throws(Failure) {
        do {
            try FileManager.default.createDirectory(
                atPath: directory,
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700]
            )
        } catch {
            throw Failure(.configuration, "\(directory): cannot be created; choose another place")
        }
        for (name, _) in files where unsafe access("\(directory)/\(name)", F_OK) == 0 {
            throw Failure(
                .configuration,
                "\(directory)/\(name): exists; choose another directory or remove it"
            )
        }
        for (name, text) in files {
            try Files.create("\(directory)/\(name)", Array((text + "\n").utf8), mode: 0o600)
        }
    }
}
