// `quell init` without a folder: the configuration of one node, and keys beside it.
//
//     quell init                                          one node that founds a cluster
//     quell init --name n2 --voters n1=10.0.0.1,n2=...    one of several; the same words on each
//     quell init --name n4 --host 10.0.0.4 --join n1,n2   one more, for a cluster that runs
//
// Where the package has made /etc/quell, root writes there, which is what the unit reads; everybody
// else writes into the current folder. What is written has been read by `quell serve`'s own reader
// before, so that it starts.

import ArgumentParser
import CommandSupport
import Foundation
import Glibc
import Node
import NodeConfig
import Token

struct FirstConfiguration: ParsableArguments {
    @Option(name: .long, help: "Name of this node. (default: the first voter, or n1)")
    var name: String?
    @Option(
        name: .long,
        help: "The 1, 3 or 5 voters of a new cluster with their hosts: n1=10.0.0.1,n2=..."
    )
    var voters: String?
    @Option(name: .long, help: "Hosts of an existing cluster to join, separated by commas.")
    var join: String?
    @Option(
        name: .long,
        help: "Address or host name at which other nodes reach this node. (default: loopback only)"
    )
    var host: String?
    @Flag(
        name: .long,
        help: "With --join: configure a cache node, which stores no full copy of the data."
    )
    var cache = false
    @Option(
        name: .long,
        help: "With --join: configure a cache node with this file from `quell site-key add`."
    )
    var siteKey: String?
    @Option(
        name: .long,
        help: "Failure domain of this node, such as an availability zone. (default: z1)"
    )
    var zone: String?
    @Option(name: .long, help: "Region of this node, such as a site's city. (default: local)")
    var region: String?
    @Option(
        name: .long,
        help: "Base URL of unsubscribe links, such as https://u.example.com; required."
    )
    var publicURL: String?
    @Option(name: .long, help: "PEM file with the node's certificate chain; turns on TLS.")
    var tlsCert: String?
    @Option(name: .long, help: "PEM file with the certificate's key.")
    var tlsKey: String?
    @Flag(name: .long, help: "Let other machines reach the HTTP and RESP ports without TLS.")
    var insecureListen: Bool = false
    @Option(
        name: .long,
        help: "Configuration file to write. (default: /etc/quell/quell.yaml or ./quell.yaml)"
    )
    var config: String?

    /// Writes the keys, where there are none, and the configuration; says how to start.
    func write() throws(Failure) {
        let hosts = try hostsByName()
        try checkJoining()
        let own = name ?? hosts.first?.name ?? "n1"
        if !hosts.isEmpty, !hosts.contains(where: { $0.name == own }) {
            throw Failure(.usage, "--name: \(own) is not one of the voters; add it to --voters")
        }
        let place = absolute(self.config ?? defaultPath)
        let folder = (place as NSString).deletingLastPathComponent
        let isPackage = folder == InstalledNode.folder
        // The node rereads a site key, so that cannot be among the files that only root can read.
        let keys = siteKey == nil ? folder + "/keys" : folder + "/site.key"
        let settings = try settings(
            own,
            hosts,
            directory: isPackage ? InstalledNode.dataDirectory : folder + "/quell-data",
            keyFile: siteKey == nil ? keys + "/cluster.key" : keys
        )
        let config: Config
        do {
            config = try Config(
                file: nil,
                environment: [:],
                flags: Dictionary(uniqueKeysWithValues: settings)
            )
            _ = try Node.checkTLS(config)
        } catch { throw Failure(.usage, error.description) }
        guard !FileManager.default.fileExists(atPath: place) else {
            throw Failure(
                .configuration,
                "\(place): exists; remove it, or write another with --config FILE"
            )
        }
        let founder = join.flatMap { Target.addresses($0).first } ?? hosts.first?.name ?? own
        let files: FoundingFiles = FoundingFiles(config, file: place)
        do throws(ConfigError) { if config.isFounder { try files.requireNoLostCluster() } } catch {
            throw Failure(.configuration, error.description)
        }
        if let siteKey {
            try copySiteKey(siteKey, to: keys, isPackage: isPackage)
        } else {
            try makeKeys(in: keys, founder: founder, own)
        }
        do throws(ConfigError) {
            if !config.isCache { try files.createFolder(for: isPackage ? "quell" : nil) }
            if config.isFounder { try files.authorize() }
        } catch { throw Failure(.configuration, error.description) }
        let lines = settings.map { "\($0.rawValue): \(FirstConfiguration.yaml($1))" }
        let text = (FirstConfiguration.head + lines).joined(separator: "\n") + "\n"
        try Files.create(place, Array(text.utf8), mode: 0o644)
        // The mask of root's shell must not hide it from the node's own user.
        guard unsafe chmod(place, 0o644) == 0 else {
            throw Failure(.configuration, "\(place): its mode cannot be set; check the directory")
        }
        print("This node's configuration is in \(place), and its keys are in \(keys).\nNext:")
        if FileManager.default.fileExists(atPath: keys + "/recovery.key") {
            print("- Move \(keys)/recovery.key to a safe place off the nodes. It decrypts backups.")
        }
        for other in hosts where other.name != own && own == hosts.first?.name {
            let name = other.name
            print(
                "- Copy \(keys)/cluster.key to \(name), and run the same command there with "
                    + "--name \(name) and its own --zone"
            )
        }
        let hasUnit = isPackage && FileManager.default.fileExists(atPath: "/run/systemd/system")
        let start: String =
            hasUnit ? "systemctl enable --now quell" : "quell serve --config \(place)"
        print("- Start the node: \(start)")
    }

    private var defaultPath: String {
        let isThere = FileManager.default.fileExists(atPath: InstalledNode.folder)
        return geteuid() == 0 && isThere
            ? InstalledNode.folder + "/quell.yaml" : "quell.yaml"
    }

    private static let head = [
        "# One Quell node, written by `quell init`. Every other key has its default, which",
        "# quell.example.yaml explains.",
    ]

    /// `n1=10.0.0.1,n2=10.0.0.2`, in its order.
    private func hostsByName() throws(Failure) -> [(name: String, host: String)] {
        var found: [(name: String, host: String)] = []
        for item in (voters ?? "").split(separator: ",") {
            let parts = item.split(separator: "=", maxSplits: 1).map {
                $0.trimmingCharacters(in: .whitespaces)
            }
            guard parts.count == 2, parts.allSatisfy({ !$0.isEmpty }) else {
                throw Failure(
                    .usage,
                    "--voters: `\(item)` is not a valid voter; write n1=10.0.0.1,n2=..."
                )
            }
            guard parts[1].count(where: { $0 == ":" }) != 1 else {
                throw Failure(
                    .usage,
                    "--voters: `\(item)` has a port; give hosts without ports (on one "
                        + "machine, use 127.0.0.11, 127.0.0.12 and so on)"
                )
            }
            found.append((parts[0], parts[1]))
        }
        return found
    }

    /// What differs from the defaults, in the order of the file.
    private func settings(
        _ own: String,
        _ hosts: [(name: String, host: String)],
        directory: String,
        keyFile: String
    ) throws(Failure) -> [(ConfigKey, String)] {
        var settings: [(ConfigKey, String)] = [
            (.name, own), (.zone, zone ?? "z1"), (.dataDirectory, directory),
            (siteKey == nil ? .clusterKey : .siteKey, keyFile),
        ]
        if let region { settings.append((.region, region)) }
        var others = hosts.filter { $0.name != own }.map(\.host)
        if let join {
            others = Target.addresses(join)
            if cache || siteKey != nil { settings.append((.holds, "cache")) }
        } else {
            settings.append((.bootstrap, "once"))
        }
        if !hosts.isEmpty {
            settings.append((.voters, hosts.map(\.name).joined(separator: ",")))
        }
        if !others.isEmpty {
            let links = others.map {
                FirstConfiguration.link($0, port: siteKey == nil ? 8103 : 8109)
            }
            settings.append((.join, links.joined(separator: ",")))
        }
        if let host = host ?? hosts.first(where: { $0.name == own })?.host {
            settings += try doors(at: host)
        }
        if insecureListen { settings.append((.insecureListen, "true")) }
        for case (let key, let paths?) in [(ConfigKey.tlsCert, tlsCert), (.tlsKey, tlsKey)] {
            let files: [String] = paths.split(separator: ",").map { absolute(String($0)) }
            settings.append((key, files.joined(separator: ",")))
        }
        guard let publicURL else {
            throw Failure(
                .usage,
                "--public-url: give the URL at which recipients open unsubscribe links, such as "
                    + "https://unsubscribe.example.com; use the same on every node"
            )
        }
        return settings + [(.publicURL, publicURL)]
    }

    /// Where the node listens, and what others dial.
    private func doors(at host: String) throws(Failure) -> [(ConfigKey, String)] {
        // A name is dialed and not bound: the node then listens at every address.
        let isName = !host.contains(":") && host.contains { !$0.isNumber && $0 != "." }
        var doors: [(ConfigKey, String)] = [(.listen, isName ? "0.0.0.0" : host)]
        if isName { doors.append((.advertise, host)) }
        // Several nodes on one machine have an address of 127.0.0.0/8 each, for all ports.
        if tlsCert == nil, !host.hasPrefix("127."), host != "::1" {
            guard insecureListen else {
                throw Failure(
                    .usage,
                    "\(voters == nil ? "--host" : "--voters"): other machines would send API keys "
                        + "and addresses to \(host) unencrypted; pass --tls-cert and --tls-key, or "
                        + "on a private network --insecure-listen"
                )
            }
            doors.append((.adminListen, "127.0.0.1"))
        }
        return doors
    }

    /// Where a node takes links: its host with the usual port, unless one is written.
    private static func link(_ host: String, port: Int) -> String {
        let colons = host.count { $0 == ":" }
        if host.hasPrefix("[") || colons == 1 { return host }
        return colons == 0 ? "\(host):\(port)" : "[\(host)]:\(port)"
    }

    /// What `--join` needs, and what makes no sense without it.
    private func checkJoining() throws(Failure) {
        guard join != nil else {
            guard !cache, siteKey == nil else {
                let flag: String = cache ? "--cache" : "--site-key"
                throw Failure(.usage, "\(flag): list the upstream nodes with --join")
            }
            guard host == nil || voters == nil else {
                throw Failure(.usage, "--voters names this node's host already; leave out --host")
            }
            return
        }
        guard voters == nil else {
            throw Failure(
                .usage,
                "--voters creates a cluster and --join joins an existing one; use either, not both"
            )
        }
        guard name != nil else {
            throw Failure(.usage, "--name: a node that joins needs a unique name")
        }
        guard host != nil || cache || siteKey != nil else {
            throw Failure(.usage, "--host: give the address at which other nodes reach this node")
        }
    }

    private func copySiteKey(_ source: String, to path: String, isPackage: Bool) throws(Failure) {
        guard let key = SiteKeyFile(text: try Given.keyFile(source, in: "--site-key")) else {
            throw Failure(
                .configuration,
                "--site-key: not a site key; pass a file with the output of `quell site-key add`"
            )
        }
        let bytes: [UInt8] = Array((key.text + "\n").utf8)
        if KeyFile.read(path).flatMap({ SiteKeyFile(text: $0) }) == key {
            try Files.replace(path, bytes, mode: 0o600)
        } else {
            try Files.create(path, bytes, mode: 0o600)
        }
        guard isPackage, let account = unsafe getpwnam("quell") else { return }
        guard unsafe chown(path, account.pointee.pw_uid, account.pointee.pw_gid) == 0 else {
            throw Failure(.configuration, "\(path): cannot be given to the user quell; use sudo")
        }
    }

    /// One cluster key for all: only the first voter makes it.
    private func makeKeys(in folder: String, founder: String, _ own: String) throws(Failure) {
        if FileManager.default.fileExists(atPath: folder + "/cluster.key") { return }
        guard own == founder else {
            throw Failure(
                .configuration,
                "\(folder)/cluster.key: does not exist; copy it from \(founder), because "
                    + "all nodes share one cluster key"
            )
        }
        try KeyFiles.create(in: folder)
    }

    /// A list as YAML has it; anything else that YAML may take for something in quotes.
    private static func yaml(_ text: String) -> String {
        let plain = text.utf8.allSatisfy {
            ($0 | 0x20) >= 0x61 && ($0 | 0x20) <= 0x7a || (0x2d...0x3a).contains($0) || $0 == 0x5f
        }
        if plain, !text.hasPrefix("-"), !text.hasSuffix(":") { return text }
        if text.contains(","), !text.contains("\"") {
            let items = text.split(separator: ",").map { yaml(String($0)) }
            return "[\(items.joined(separator: ", "))]"
        }
        let escaped = text.map { $0 == "\"" || $0 == "\\" ? "\\\($0)" : String($0) }
        return "\"\(escaped.joined())\""
    }

    private func absolute(_ path: String) -> String {
        path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
    }
}
