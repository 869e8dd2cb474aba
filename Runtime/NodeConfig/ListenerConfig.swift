// Which listeners a node opens, where, and which of them use TLS.

import EventLoop
import Foundation

/// The listeners that have an address key of their own; the raw value is their name in
/// `tls_listeners`, logs and metrics.
public enum ListenerKind: String, CaseIterable, Sendable {
    case http, admin, resp, metrics, acme, peer, policy, socketmap, lmtp, milter, site

    /// Those that can use TLS.
    ///
    /// Peers have their own encryption, and ACME requires plain HTTP.
    static let securable: [ListenerKind] = [.http, .admin, .resp, .metrics]

    /// The key of its address.
    var key: ConfigKey {
        switch self {
        case .http: .httpListen
        case .admin: .adminListen
        case .resp: .respListen
        case .metrics: .metricsListen
        case .acme: .acmeListen
        case .peer: .peerListen
        case .policy, .socketmap: .mailListen
        case .lmtp: .lmtpListen
        case .milter: .milterListen
        case .site: .siteListen
        }
    }

    /// Whether keys or email addresses can be read on the network unless it uses TLS.
    var carriesSecrets: Bool { ![.metrics, .acme, .peer, .site].contains(self) }
}

/// The files and settings of TLS.
public struct TLSConfig: Equatable, Sendable {
    /// Absolute paths of the certificate chains; the first is the default.
    public let chains: [String]
    /// The key of each chain.
    let keys: [String]
    /// The authorities of client certificates.
    let clientAuthorities: String?
    /// The listeners that use TLS.
    let listeners: Set<ListenerKind>
    /// The listeners that require a client certificate.
    let authenticating: Set<ListenerKind>
    let requiresTLS13: Bool

    /// The same without these chains and their keys; nil if none is left.
    package func without(_ skipped: [String]) -> TLSConfig? {
        let kept: [Int] = chains.indices.filter { !skipped.contains(chains[$0]) }
        guard !kept.isEmpty else { return nil }
        return TLSConfig(
            chains: kept.map { chains[$0] },
            keys: kept.map { keys[$0] },
            clientAuthorities: clientAuthorities,
            listeners: listeners,
            authenticating: authenticating,
            requiresTLS13: requiresTLS13
        )
    }
}

extension ConfigReader {
    /// An address to bind; nil for `off`.
    ///
    /// Helm and Ansible turn an unquoted `off` into `false`.
    func host(_ key: ConfigKey, default fallback: String?) throws(ConfigError) -> String? {
        guard let host = values[key]?.text else { return fallback }
        guard !isOff(key) else { return nil }
        guard isNumericHost(host) else {
            throw ConfigError(
                "\(place(key)): `\(host)` is not an IP address; use an address of this machine, "
                    + "0.0.0.0 or off, without a port, and put the host name in advertise"
            )
        }
        return host
    }

    func isOff(_ key: ConfigKey) -> Bool {
        ["off", "false"].contains(text(key, default: "off").lowercased())
    }

    /// An absolute path; nil if the key is not set or empty.
    func path(_ key: ConfigKey) -> String? {
        let path: String = text(key, default: "")
        return path.isEmpty ? nil : absolute(path)
    }

    /// Nil without a certificate.
    func tls() throws(ConfigError) -> TLSConfig? {
        let chains: [String] = list(.tlsCert, default: []).map(absolute)
        guard !chains.isEmpty else {
            let others: [ConfigKey] = [.tlsKey, .tlsListeners, .tlsClientCA, .tlsClientAuth]
            guard let key = others.first(where: { path($0) != nil }) else { return nil }
            throw ConfigError("\(place(key)): has no effect without tls_cert; set tls_cert too")
        }
        guard chains.count <= Limits.certificatesCount else {
            throw ConfigError(
                "\(place(.tlsCert)): lists more than \(Limits.certificatesCount) certificates"
            )
        }
        let keys: [String] = list(.tlsKey, default: chains).map(absolute)
        guard keys.count == chains.count else {
            throw ConfigError(
                "\(place(.tlsKey)): lists \(keys.count) keys for \(chains.count) certificates; "
                    + "give one for each file of tls_cert, in the same order"
            )
        }
        let secured = try listeners(.tlsListeners, among: ListenerKind.securable)
        guard secured?.isEmpty != true else {
            throw ConfigError("\(place(.tlsListeners)): is empty; name a listener, or remove TLS")
        }
        let all: [ListenerKind] = ListenerKind.securable.filter { secured?.contains($0) ?? true }
        let authenticating: Set<ListenerKind> = try listeners(.tlsClientAuth, among: all) ?? []
        let authorities: String? = path(.tlsClientCA)
        guard authenticating.isEmpty == (authorities == nil) else {
            throw ConfigError(
                "\(place(authorities == nil ? .tlsClientAuth : .tlsClientCA)): client certificates "
                    + "need both tls_client_ca and tls_client_auth, such as [admin, resp]"
            )
        }
        return TLSConfig(
            chains: chains,
            keys: keys,
            clientAuthorities: authorities,
            listeners: Set(all),
            authenticating: authenticating,
            requiresTLS13: try choice(.tlsMinVersion, default: "1.2", ["1.2": false, "1.3": true])
        )
    }

    private func listeners(
        _ key: ConfigKey,
        among known: [ListenerKind]
    ) throws(ConfigError) -> Set<ListenerKind>? {
        guard isSet(key) else { return nil }
        var found: Set<ListenerKind> = []
        for name in list(key, default: []) {
            guard let kind = ListenerKind(rawValue: name), known.contains(kind) else {
                throw ConfigError(
                    "\(place(key)): `\(name)` is not one of the TLS listeners: "
                        + known.map(\.rawValue).joined(separator: ", ")
                )
            }
            found.insert(kind)
        }
        return found
    }
}

extension Config {
    /// Where a listener binds; nil if it is off.
    public func address(of kind: ListenerKind) -> (host: String, port: Int)? {
        let (host, port): (String?, Int) =
            switch kind {
            case .http: (httpHost, httpPort)
            case .admin: (adminHost, adminPort)
            case .resp: (respHost, respPort)
            case .metrics: (metricsHost, metricsPort)
            case .acme: (acmeHost, acmePort)
            case .peer: (peerHost, peerPort)
            case .policy: (mailHost, policyPort)
            case .socketmap: (mailHost, socketmapPort)
            case .lmtp: (lmtpHost, lmtpPort)
            case .milter: (milterHost, milterPort)
            case .site: (siteHost, sitePort)
            }
        return host.map { ($0, port) }
    }

    /// The listeners that are on; a cache node has none for peers.
    public var listeners: [(kind: ListenerKind, host: String, port: Int)] {
        ListenerKind.allCases.filter { $0 != .peer || !isCache }.compactMap { kind in
            address(of: kind).map { (kind, $0.host, $0.port) }
        }
    }

    /// Whether a listener uses TLS.
    public func usesTLS(_ kind: ListenerKind) -> Bool { tls?.listeners.contains(kind) ?? false }

    /// Whether other machines reach the admin port without TLS, so that its keys can be read.
    package var isAdminOpen: Bool { !(adminHost.map(isLoopback) ?? true) && !usesTLS(.admin) }

    /// The listeners on which other machines send keys or email addresses without TLS.
    package var plainRemoteListeners: [ListenerKind] {
        listeners.filter { $0.kind.carriesSecrets && !usesTLS($0.kind) && !isLoopback($0.host) }
            .map { $0.kind }
    }

    /// The rules that concern several listeners.
    func checkListeners(_ reader: ConfigReader) throws(ConfigError) {
        let allowsPlain: Bool = try reader.flag(.insecureListen)
        for (index, (kind, host, port)) in listeners.enumerated() {
            let place: String = reader.place(reader.isSet(kind.key) ? kind.key : .listen)
            if kind.carriesSecrets, !usesTLS(kind), !isLoopback(host), !allowsPlain {
                let cure: String = tls == nil ? "set tls_cert" : "add it to tls_listeners"
                throw ConfigError(
                    "\(place): \(host) is not loopback, and the \(kind.rawValue) listener does not "
                        + "use TLS; " + (ListenerKind.securable.contains(kind) ? "\(cure), " : "")
                        + "set \(kind.key.rawValue) to 127.0.0.1 or off, or pass --insecure-listen"
                )
            }
            guard port <= UInt16.max else {
                throw ConfigError(
                    "\(place): the \(kind.rawValue) listener would use port \(port), but the "
                        + "highest port is 65535; lower base_port or set \(kind.rawValue)_port"
                )
            }
            for other in listeners[..<index] where other.port == port {
                guard other.host == host || isWildcard(host) || isWildcard(other.host) else {
                    continue
                }
                throw ConfigError(
                    "two listeners share a port (\(other.kind.rawValue) and \(kind.rawValue), "
                        + "\(port)); give each of the *_port keys its own"
                )
            }
        }
        if peerHost == nil, !isCache, voters.count > 1 || !join.isEmpty {
            throw ConfigError(
                "\(reader.place(reader.isSet(.peerListen) ? .peerListen : .listen)): a node of a "
                    + "cluster needs its peer listener; set peer_listen to an IP address"
            )
        }
        if siteHost != nil, isCache {
            throw ConfigError(
                "\(reader.place(.siteListen)): a cache node cannot serve sites; set site_listen on "
                    + "voters or replicas"
            )
        }
        if acmeHost != nil, acmeFolder == nil {
            throw ConfigError("\(reader.place(.acmeListen)): has nothing to serve; set acme_dir")
        }
    }
}
