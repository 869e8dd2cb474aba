// cluster.json: how client verbs find the nodes of a local cluster, and `dev` finds it again
// (DESIGN 10.1). It holds the API key and the admin key, so it is 0600 and replaced atomically.

import CommandSupport
import Foundation

struct ClusterFile: Codable, Equatable, Sendable {
    struct Node: Codable, Equatable, Sendable {
        var name: String
        var pid: Int
        var http: String
        var admin: String
        var resp: String
        var peer: String
        var policy: String
        var socketmap: String
        /// Nil in a file of an earlier release.
        var lmtp: String?
        var directory: String
        /// `all` or `cache`; nil in a file of an earlier release, whose nodes hold all.
        var holds: String?
        /// The full argv of the node itself: foreground, from any directory, no secret in it.
        var command: [String]

        enum CodingKeys: String, CodingKey {
            case name, pid, http, admin, resp, peer, policy, socketmap, lmtp, holds, command
            case directory = "data"
        }
    }

    var tenant: String
    var apiKey: String
    var adminKey: String
    var nodes: [Node]
    /// The node of `quell dev --site`; commands do not use it, because it accepts no admin key.
    var site: Node?
    /// The authority of the nodes' certificate; nil unless their listeners use TLS.
    var caFile: String?

    enum CodingKeys: String, CodingKey {
        case tenant, nodes, site
        case apiKey = "api_key"
        case adminKey = "admin_key"
        case caFile = "ca_file"
    }

    /// The nodes and the site.
    var processes: [Node] { nodes + (site.map { [$0] } ?? []) }

    /// The address of an HTTP or admin listener, as a client takes it.
    func url(_ address: String) -> String { caFile == nil ? address : "https://" + address }

    /// The same for one listener of every node.
    func urls(_ listener: (Node) -> String) -> [String] { nodes.map { url(listener($0)) } }

    /// Reads and checks the file.
    static func read(_ path: String) throws(Failure) -> ClusterFile {
        let text: String = try Files.text(path, limitBytes: 1_048_576)
        let file: ClusterFile
        do {
            file = try JSONDecoder().decode(ClusterFile.self, from: Data(text.utf8))
        } catch {
            throw Failure(
                .configuration,
                "\(path): not a valid cluster.json; run `quell dev` again"
            )
        }
        guard !file.nodes.isEmpty, file.nodes.allSatisfy({ !$0.command.isEmpty }) else {
            throw Failure(.configuration, "\(path): lists no node; run `quell dev` again")
        }
        return file
    }

    /// Replaces the file, readable by its owner only.
    func write(_ path: String) throws(Failure) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.withoutEscapingSlashes]
        let text: Data
        do { text = try encoder.encode(self) } catch {
            throw Failure(.internal, "\(path): cannot be written as JSON: \(error)")
        }
        try Files.replace(path, Array(text) + [0x0a], mode: 0o600)
    }
}
