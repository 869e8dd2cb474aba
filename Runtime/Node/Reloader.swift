// Reloads the configuration on SIGHUP, and the certificates whenever their files change.
//
// It runs on a thread of its own, so a slow file system delays no request. A reload first reads and
// checks everything, and only then changes anything: one that fails leaves the node as it was.
//
// The files are compared by content. That also notices a replaced symbolic link, which is how
// certbot and Kubernetes renew them, and works on network file systems.

import EventLoop
import Foundation
import Glibc
import NodeConfig
import NodeShared
import Servers
import Synchronization

/// Turns SIGHUP into a flag, from the start of the node to its exit.
///
/// A libuv signal handle would leave the default action, which ends the process, in place while the
/// node replays its log and while it writes its last checkpoint.
enum Hangup {
    private static let isPending = Atomic<Bool>(false)

    static func listen() {
        _ = take()  // initializes the flag outside of the handler
        _ = signal(SIGHUP) { _ in Hangup.isPending.store(true, ordering: .relaxed) }
    }

    /// Whether the signal has arrived since the last call.
    static func take() -> Bool { isPending.exchange(false, ordering: .relaxed) }
}

/// Keeps a node's `LiveConfig` up to date.
struct Reloader: Sendable {
    private let live: LiveConfig
    private let metrics: ListenerMetrics
    /// What the listeners use now; nil without TLS, and before the first certificate.
    private var loaded: (files: CertificateFiles, context: TLSContext)?
    /// What the last poll of the files found, if that was not what is loaded.
    private var pending: CertificateFiles?
    /// The error of the last poll, and whether it was logged.
    private var fault: (text: String, isLogged: Bool)?

    /// Loads the certificates for the first time.
    init(_ live: LiveConfig, metrics: ListenerMetrics) throws(ConfigError) {
        self.live = live
        self.metrics = metrics
        let config: Config = live.config
        guard let tls = config.tls else { return }
        guard let issued = issuedTLS(of: config, warns: true) else { return }
        let files = try CertificateFiles(issued)
        let context: TLSContext = try files.context()
        // The node must start all the same: it votes, and it serves the challenge for the renewal.
        for case let cause? in context.certificates.map(\.validityFault) {
            live.log.warning("clients will refuse a certificate", ["cause": cause])
        }
        use(files, context, under: tls)
    }

    /// Starts the thread, which runs until the process exits.
    func start() {
        Thread { [self] in
            nameThread("reload")
            var reloader: Reloader = self
            while true {
                Thread.sleep(forTimeInterval: Limits.reloadPollSeconds)
                if Hangup.take() { reloader.reload() }
                reloader.watchCertificates()
            }
        }.start()
    }

    private mutating func reload() {
        let result: ConfigReload
        do {
            result = try live.config.reread()
            let config: Config = result.config
            var certificates: (files: CertificateFiles, context: TLSContext)?
            if let issued = issuedTLS(of: config, warns: true) {
                let files = try CertificateFiles(issued)
                certificates = (files, try checked(files))
            }
            try live.adopt(config)
            if let (files, context) = certificates, let tls = config.tls {
                use(files, context, under: tls)
            }
        } catch {
            metrics.reloadFailed.set(1)
            return live.log.error("the reload failed; the node keeps its configuration", error)
        }
        metrics.reloadFailed.set(0)
        metrics.restartKeys.set(result.needRestart.count)
        func names(_ keys: [ConfigKey]) -> [String: String] {
            ["keys": keys.isEmpty ? "none" : keys.map(\.rawValue).joined(separator: ",")]
        }
        if !result.needRestart.isEmpty {
            live.log.warning("changed keys need a restart", names(result.needRestart))
        }
        if !result.overridden.isEmpty {
            live.log.warning("a flag or variable overrides changed keys", names(result.overridden))
        }
        live.log.notice("reloaded the configuration", names(result.applied))
    }

    /// Acts only on what two polls in a row have found: a renewal writes several files.
    private mutating func watchCertificates() {
        let config: Config = live.config
        guard let tls = config.tls, let issued = issuedTLS(of: config, warns: false) else { return }
        do {
            let files = try CertificateFiles(issued)
            if files != loaded?.files {
                guard files == pending else { return pending = files }
                use(files, try checked(files), under: tls)
                live.log.notice("loaded new certificates", ["files": "\(issued.chains.count)"])
            }
            (pending, fault) = (nil, nil)
            metrics.certificatesFailed.set(0)
        } catch {
            guard fault?.text == error.description else {
                return fault = (error.description, false)
            }
            guard fault?.isLogged == false else { return }
            fault?.isLogged = true
            metrics.certificatesFailed.set(1)
            live.log.error(
                "the changed TLS files cannot be used; the node keeps its current certificates",
                error
            )
        }
    }

    /// The TLS settings without the certificates that are yet to be issued; nil if none is left.
    ///
    /// A certificate in use is never left out: if its file is gone, loading fails and it stays.
    private func issuedTLS(of config: Config, warns: Bool) -> TLSConfig? {
        let inUse: [String] = loaded?.context.certificates.map(\.file.path) ?? []
        let missing: [String] = config.awaitedCertificates.filter { !inUse.contains($0) }
        guard let tls = config.tls else { return nil }
        for path in missing where warns {
            live.log.warning(
                "waiting for a certificate; TLS handshakes for its names fail until it exists",
                ["file": path]
            )
        }
        // A node that has certificates must not report success for a list without any.
        return tls.without(missing) ?? (loaded == nil ? nil : tls)
    }

    /// Refuses a new certificate that is not valid now.
    ///
    /// One that is already in use may have expired without blocking the renewal of the others.
    private func checked(_ files: CertificateFiles) throws(ConfigError) -> TLSContext {
        let context: TLSContext = try files.context()
        let inUse: [PEMFile] = loaded?.context.certificates.map(\.file) ?? []
        for certificate in context.certificates where !inUse.contains(certificate.file) {
            if let cause = certificate.validityFault { throw ConfigError(cause) }
        }
        return context
    }

    private mutating func use(_ files: CertificateFiles, _ context: TLSContext, under: TLSConfig) {
        loaded = (files, context)
        live.use(context, under: under)
        let expiries: [(String, Int64)] = context.certificates.map { ($0.file.path, $0.notAfter) }
        metrics.expiries.withLock { $0 = Dictionary(expiries, uniquingKeysWith: min) }
    }
}
