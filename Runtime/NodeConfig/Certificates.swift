// Reads the files that the TLS configuration names, and turns them into a context for listeners.

import Foundation
package import Servers
import Wire

/// The contents of all TLS files at one moment; equal contents need no reload.
package struct CertificateFiles: Equatable, Sendable {
    private let config: TLSConfig
    private var chains: [PEMFile] = []
    private var keys: [PEMFile] = []
    private var authorities: PEMFile?

    package init(_ config: TLSConfig) throws(ConfigError) {
        self.config = config
        for path in config.chains { chains.append(try CertificateFiles.read(path)) }
        for path in config.keys { keys.append(try CertificateFiles.read(path)) }
        if let path = config.clientAuthorities { authorities = try CertificateFiles.read(path) }
    }

    /// Parses and checks the files.
    package func context() throws(ConfigError) -> TLSContext {
        do {
            return try TLSContext(
                chains: chains,
                keys: keys,
                clientAuthorities: authorities,
                requiresTLS13: config.requiresTLS13
            )
        } catch { throw ConfigError(error.description) }
    }

    private static func read(_ path: String) throws(ConfigError) -> PEMFile {
        // The key itself may have been given in place of its file, and must not reach a log.
        guard !path.contains("-----BEGIN") else {
            throw ConfigError("tls_cert, tls_key and tls_client_ca take file names, not PEM text")
        }
        return PEMFile(path: path, bytes: try SmallFile.read(path, mostBytes: Limits.pemFileBytes))
    }
}

extension TLSContext.Certificate {
    /// Why clients refuse the certificate now; nil while it is valid.
    package var validityFault: String? {
        func text(_ seconds: Int64) -> String {
            Timestamp.text(millis: UInt64(clamping: seconds) * 1_000)
        }
        let now = Int64(Date().timeIntervalSince1970)
        let which: String = isCutShort ? "an intermediate certificate" : "the certificate"
        if now > notAfter { return "\(file.path): \(which) expired at \(text(notAfter))" }
        guard now < notBefore else { return nil }
        return "\(file.path): the certificate is not valid before \(text(notBefore))"
    }
}

/// The certificates of a local development cluster.
package enum LocalCertificates {
    /// PEM for a new authority, a certificate for localhost that it has signed, and its key.
    package static func create() -> (authority: [UInt8], chain: [UInt8], key: [UInt8])? {
        TLSContext.createLocal()
    }

    /// Whether the files hold a certificate that is valid now, and its key.
    package static func areValid(chain: String, key: String) -> Bool {
        let reader = ConfigReader(values: [
            .tlsCert: ConfigValue(text: chain, place: ""),
            .tlsKey: ConfigValue(text: key, place: ""),
        ])
        do {
            guard let config = try reader.tls() else { return false }
            return try CertificateFiles(config).context().certificates[0].validityFault == nil
        } catch { return false }
    }
}
