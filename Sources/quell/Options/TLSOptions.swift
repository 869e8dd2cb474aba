// The private certificate authority and the client certificate with which a command connects.

import ArgumentParser
import Client
import CommandSupport
import Foundation

/// The options of every command that calls a node over TLS.
struct TLSOptions: ParsableArguments {
    @Option(
        name: .customLong("ca-file"),
        help: "PEM file of the authority that signed the nodes' certificates. (or QUELL_CA_FILE)"
    )
    var caFile: String?
    @Option(name: .long, help: "PEM file with a client certificate. (or QUELL_CLIENT_CERT)")
    var clientCert: String?
    @Option(name: .long, help: "PEM file with its key. (or QUELL_CLIENT_KEY)")
    var clientKey: String?

    /// Makes all clients of these nodes use the flags, else the variables, else what was saved.
    func apply(to nodes: Endpoints, saved: ClientTLS = ClientTLS()) throws(Failure) -> Endpoints {
        // Files that no connection needs must not fail a command.
        guard nodes.addresses.contains(where: { $0.hasPrefix("https://") }) else { return nodes }
        let variables = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }
        var tls: ClientTLS = saved
        // The installed node's own certificate need not name the address at which it is called.
        if let file = caFile ?? variables["QUELL_CA_FILE"] {
            if saved.isPinned { tls.unusedCAFile = file } else { tls.caFile = file }
        }
        let key: String? = clientKey ?? variables["QUELL_CLIENT_KEY"]
        if let file = clientCert ?? variables["QUELL_CLIENT_CERT"] {
            (tls.certificateFile, tls.keyFile) = (file, nil)
        }
        tls.keyFile = key ?? tls.keyFile
        do { try tls.check() } catch { throw Failure(error) }
        tls.register(for: nodes.addresses)
        return nodes
    }

    /// The flags with absolute paths, for a context to save.
    func checkedFlags() throws(Failure) -> ClientTLS {
        let tls = ClientTLS(
            caFile: caFile.map(DevCluster.absolute),
            certificateFile: clientCert.map(DevCluster.absolute),
            keyFile: clientKey.map(DevCluster.absolute)
        )
        do { try tls.check() } catch { throw Failure(error) }
        return tls
    }
}
