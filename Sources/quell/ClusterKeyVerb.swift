// `quell cluster-key`: the key that nodes share, changed while they serve.

import ArgumentParser
import Client
import Foundation
import Glibc
import Token

struct ClusterKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster-key",
        abstract: "Change the key that nodes share.",
        discussion: """
            A new key goes from you to each node, never from node to node: copy the file to all \
            of them, cache nodes too. They read it within a second, and no link ends.

            EXAMPLE
              quell cluster-key add keys/cluster.key
              quell cluster-key use 91cc01aa5d2f01c4
              quell cluster-key rm 5d2f01c4aa90be17
            """,
        subcommands: [Add.self, List.self, Use.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Add a new key to a cluster.key, and print its id; asks no node."
        )
        @Argument(help: "The file cluster.key.") var file: String

        func run() throws {
            let path = URL(filePath: file).resolvingSymlinksInPath().path
            var about = stat()
            guard unsafe stat(path, &about) == 0, about.st_mode & S_IFMT == S_IFREG,
                let keys = ClusterKeyFile(text: try Given.keyFile(path, in: "FILE"))
            else { throw Failure(.configuration, "FILE: no cluster key; name cluster.key") }
            let key = ClusterKey.random()
            try Files.replace(path, Array(keys.text(adding: key).utf8), mode: about.st_mode & 0o777)
            // Written by root, it must stay readable for the node.
            if unsafe chown(path, about.st_uid, about.st_gid) != 0 {
                note("note: the file is yours now; see that the node can still read it")
            }
            let digits = String(key.id, radix: 16)
            let id = String(repeating: "0", count: 16 - digits.count) + digits
            print(id)
            note("copy the file to every node, then: quell cluster-key use \(id)")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List keys, and who is not known to have them."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.call { client throws(ClientError) in try client.clusterKeys() }
            options.list(states: rows)
        }
    }

    struct Use: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Seal with a key from now on; the one before is still accepted."
        )
        @Argument(help: "The key, as `add` printed it.") var id: String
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
            abstract: "Accept a key no more, for ever, once every node has the one in use."
        )
        @Argument(help: "The key, as `list` shows it.") var id: String
        @Flag(
            name: .long,
            help: "At once: whoever lacks the key in use is cut off until it has it."
        )
        var leaked = false
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.retireClusterKey(id: id, isLeaked: leaked)
            }
            let names = done.lacking.joined(separator: ", ")
            let rest = names.isEmpty ? "" : "; not known to have the key in use: \(names)"
            options.say(done, "key \(id) is accepted no more" + rest)
        }
    }
}
