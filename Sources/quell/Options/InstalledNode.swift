// The node that the package runs on this machine: its operator has the admin key beside the
// configuration, so no variable is needed to look after it.

import Client
import CommandSupport
import Foundation
import Node
import NodeConfig

enum InstalledNode {
    /// What the unit file starts the node with.
    static let folder = "/etc/quell"
    static let configuration = folder + "/quell.yaml"
    /// Where the unit file keeps its data.
    static let dataDirectory = "/var/lib/quell"

    /// The admin listener; nil without such a node, and for who may not read its admin key.
    static func admin() throws(Failure) -> (nodes: Endpoints, tls: ClientTLS)? {
        let path: String = folder + "/keys/admin.key"
        guard FileManager.default.isReadableFile(atPath: path),
            let config = try? Config(file: configuration, environment: [:], flags: [:]),
            let key = try? Given.key("@" + path, in: path)
        else { return nil }
        guard let bound = config.adminHost else {
            throw Failure(
                .configuration,
                "\(configuration): admin_listen is off; name another node with QUELL_ADMIN_URL"
            )
        }
        let host: String = bound == "0.0.0.0" ? "127.0.0.1" : bound
        let address: String = (host.contains(":") ? "[\(host)]" : host) + ":\(config.adminPort)"
        // The certificate rarely names this address, but the node's own file proves the node.
        var tls = ClientTLS(caFile: config.tls?.chains.first)
        tls.isPinned = true
        let url: String = config.usesTLS(.admin) ? "https://" + address : address
        return (Endpoints(addresses: [url], key: key, tenant: nil), tls)
    }
}
