// `quell config check`: validates a node's configuration without starting the node.

import ArgumentParser
import CommandSupport
import Foundation
import Node
import NodeConfig
import Wire

struct ConfigVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config",
        abstract: "Validate a node's configuration file.",
        subcommands: [ConfigCheck.self]
    )
}

struct ConfigCheck: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Validate a configuration file and its certificates without starting a node.",
        discussion: """
            Reads the file and the QUELL_ variables as `quell serve` does, and lists the \
            listeners. It opens no port and does not touch the data directory, so it is safe to \
            run beside a node. Run it as the node's user to also check file permissions.

            Exit code 0: the configuration is valid. 78: it is not.

            A missing cluster key and an expired certificate are only warnings.

            With --json, the result has file, warnings and listeners, each with name, address and \
            encryption.

            EXAMPLE
              quell config check /etc/quell/quell.yaml && systemctl reload quell
            """
    )

    @Argument(help: "The YAML file. (default: /etc/quell/quell.yaml, else ./quell.yaml)")
    var file: String?
    @Option(name: .long, help: "The YAML file, as an alternative to the argument.")
    var config: String?
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        guard file == nil || config == nil else {
            throw Failure(.usage, "name the file once, with or without --config")
        }
        let isInstalled: Bool = FileManager.default.fileExists(atPath: InstalledNode.configuration)
        let path: String =
            file ?? config ?? (isInstalled ? InstalledNode.configuration : "quell.yaml")
        let read: Config
        let warnings: [String]
        do {
            read = try Config(
                file: path,
                environment: ProcessInfo.processInfo.environment,
                flags: [:]
            )
            warnings = try Node.check(read)
        } catch { throw Failure(.configuration, error.description) }
        let rows: [(name: String, address: String, encryption: String)] = read.listeners.map {
            let host: String = $0.host.contains(":") ? "[\($0.host)]" : $0.host
            let tls: String = read.usesTLS($0.kind) ? "tls" : "plain"
            return ($0.kind.rawValue, "\(host):\($0.port)", $0.kind == .peer ? "encrypted" : tls)
        }
        guard json else {
            for line in warnings { note("warning: \(line)") }
            print("\(path) is valid")
            var table: Table = Table(["Listener", "Address", "Encryption"])
            let words: [String: String] = ["resp": "resp (Redis protocol)", "plain": "none"]
            for row in rows {
                let cells: [String] = [row.name, row.address, row.encryption]
                table.add(cells.map { words[$0] ?? $0 }, piped: cells.joined(separator: "\t"))
            }
            return table.write()
        }
        let listeners: [JSONValue] = rows.map {
            JSONValue(members: [
                ("name", .string($0.name)), ("address", .string($0.address)),
                ("encryption", .string($0.encryption)),
            ])
        }
        print(
            JSONValue(members: [
                ("file", .string(path)), ("listeners", .array(listeners)),
                ("warnings", .texts(warnings)),
            ]).text
        )
    }
}
