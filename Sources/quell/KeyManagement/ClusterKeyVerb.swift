// `quell cluster-key`: the key that nodes share, changed while they serve.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Glibc
import Suppression
import Token
import Wire

struct ClusterKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster-key",
        abstract: "Rotate the cluster key, which all nodes share.",
        discussion: """
            Nodes never send the cluster key to each other. After adding a key, copy the file to \
            every node, including cache nodes. Each node reloads it within a second and keeps its \
            peer connections open.

            EXAMPLE
              quell cluster-key add keys/cluster.key
              quell cluster-key use 91cc01aa5d2f01c4
              quell cluster-key rm 5d2f01c4aa90be17
            """,
        subcommands: [Add.self, List.self, Use.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Add a new key to a local cluster.key file and print its ID.",
            discussion: """
                With --json, the result has id.
                """
        )
        @Argument(help: "Path of the cluster.key file.")
        var file: String
        @Flag(name: .long, help: "Print the result as JSON.")
        var json = false

        func run() throws {
            let path = URL(filePath: file).resolvingSymlinksInPath().path
            var about = stat()
            guard unsafe stat(path, &about) == 0, about.st_mode & S_IFMT == S_IFREG,
                let keys = ClusterKeyFile(text: try Given.keyFile(path, in: "FILE"))
            else {
                throw Failure(
                    .configuration,
                    "FILE: not a cluster key; pass the path of cluster.key"
                )
            }
            let key = ClusterKey.random()
            guard let text: String = keys.text(adding: key) else {
                throw Failure(
                    .configuration,
                    "FILE: already has \(keys.keys.count) keys; delete the lines before the key "
                        + "in use, once every node has run with that key"
                )
            }
            try Files.replace(path, Array(text.utf8), mode: about.st_mode & 0o777)
            // Written by root, it must stay readable for the node.
            if unsafe chown(path, about.st_uid, about.st_gid) != 0 {
                note("note: you now own the file; make sure that the node can still read it")
            }
            let id = hexText(key.id)
            print(json ? JSONValue(members: [("id", .string(id))]).text : id)
            note("copy the file to every node, then: quell cluster-key use \(id)")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List cluster keys and the nodes that may still lack each one."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            options.list(states: try options.rows("cluster_keys", at: "/v1/cluster-keys"))
        }
    }

    struct Use: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "use",
            abstract: "Encrypt with this key from now on; nodes still accept the old key."
        )
        @Argument(help: "ID of the key, as printed by `quell cluster-key add`.")
        var id: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.useClusterKey(id: id)
            }
            options.say(done, "key \(id) is in use")
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Revoke a key permanently, once every node has the current key."
        )
        @Argument(help: "ID of the key, from `quell cluster-key list`.")
        var id: String
        @Flag(
            name: .long,
            help: """
                Revoke immediately. A node that lacks the current key is disconnected until it has \
                it.
                """
        )
        var leaked = false
        @OptionGroup var options: RegisterOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            try confirmation.require(
                "This will permanently revoke the cluster key \(id)."
                    + (leaked ? " Nodes that lack the current key will be disconnected." : ""),
                on: options.target
            )
            let done = try options.call { client throws(ClientError) in
                try client.retireClusterKey(id: id, isLeaked: leaked)
            }
            let names = done.lacking.joined(separator: ", ")
            let rest = names.isEmpty ? "" : "; not known to have the key in use: \(names)"
            options.say(done, "revoked the cluster key \(id)\(rest)")
            guard leaked else { return }
            note(
                "next: replace the link secret, with which the attacker can still remove any "
                    + "suppression. Run `quell link-secret add` and `quell backup --to DIR`, then "
                    + "`quell link-secret rm ID` for each older secret in `quell link-secret "
                    + "list`."
            )
        }
    }
}
