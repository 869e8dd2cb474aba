// Checks the files that a configuration names, without opening a port or the data directory.

import Foundation
import Glibc
public import NodeConfig
import Servers

extension Config {
    /// The certificates that an ACME client has yet to issue, which needs this node to be running.
    var awaitedCertificates: [String] {
        guard acmeFolder != nil, let tls else { return [] }
        return tls.chains.filter { unsafe access($0, F_OK) != 0 && errno == ENOENT }
    }

    /// Settings that are valid but probably a mistake.
    var warnings: [String] {
        var found: [String] = []
        for kind in plainRemoteListeners where tls != nil && kind != .admin {
            found.append(
                "the \(kind.rawValue) listener is open to other hosts without TLS, although "
                    + "tls_cert is set"
            )
        }
        let command: String = backupUploadCommand.replacingOccurrences(of: "%%", with: "")
        if !command.isEmpty, !command.contains("%f") {
            found.append(
                "backup_upload_command has no %f; unless it keeps each file's name, every upload "
                    + "overwrites the last one"
            )
        }
        return found
    }

    /// Refuses an `acme_dir` that is no directory, which would fail every renewal unnoticed.
    func checkACMEFolder() throws(ConfigError) {
        guard let folder = acmeFolder, unsafe access(folder + "/.", X_OK) != 0 else { return }
        throw ConfigError("\(folder): acme_dir is not a directory that this user can enter")
    }
}

extension Node {
    /// Checks the certificates, the cluster key and the log files; changes nothing.
    ///
    /// - Returns: warnings about what does not prevent a start, or may be provided before it.
    public static func check(_ config: Config) throws(ConfigError) -> [String] {
        var warnings: [String] = try checkTLS(config, requiresValidDates: false)
        let logs: [(String, LogTarget)] = [
            ("access log", config.accessLog), ("decision log", config.decisionLog),
        ]
        for case (let name, .file(let path)) in logs {
            let exists: Bool = unsafe access(path, F_OK) == 0
            let target: String = exists ? path : (path as NSString).deletingLastPathComponent + "/."
            if unsafe access(target, F_OK) != 0, errno == ENOENT {
                throw ConfigError("\(path): the directory of the \(name) does not exist")
            }
            guard unsafe access(target, W_OK) == 0, unsafe access(path + "/.", F_OK) != 0 else {
                throw ConfigError("\(path): this user cannot write the \(name) there")
            }
        }
        let key: String = config.clusterKeyFile
        // systemd and Kubernetes give the key to the node alone.
        if unsafe access(key, R_OK) != 0 {
            let kind: String = config.isSite ? "site" : "cluster"
            warnings.append("\(KeyFile.spoken(key)): the \(kind) key is missing or not readable")
        } else if key != "/dev/stdin" {
            do { _ = try Keys.clusterKeys(config) } catch {
                guard case .configuration(let line) = error else { throw ConfigError("\(error)") }
                throw ConfigError(line)
            }
        }
        if config.hasEmptyFile { warnings.append("the configuration file has no settings") }
        if config.isAdminOpen {
            warnings.append("the admin listener is open to other hosts without TLS")
        }
        return warnings + config.warnings
    }

    /// The part of `check` that concerns certificates.
    ///
    /// A node runs with an expired certificate, so that need not be an error. A certificate with
    /// fewer than `warningDays` left gets a warning.
    public static func checkTLS(
        _ config: Config,
        requiresValidDates: Bool = true,
        warningDays: Int = 0
    ) throws(ConfigError) -> [String] {
        try config.checkACMEFolder()
        guard let tls = config.tls else { return [] }
        let missing: [String] = config.awaitedCertificates
        var warnings: [String] = missing.map {
            "\($0): does not exist; TLS handshakes for its names fail until it is issued"
        }
        guard let issued = tls.without(missing) else { return warnings }
        for certificate in try CertificateFiles(issued).context().certificates {
            guard let cause = certificate.validityFault else {
                let left: Int64 = certificate.notAfter - Int64(Date().timeIntervalSince1970)
                let days: Int = Int(max(0, left) / 86_400)
                if days < warningDays {
                    let path: String = certificate.file.path
                    let span: String = days == 1 ? "1 day" : "\(days) days"
                    warnings.append("\(path): the certificate ends in \(span): renew it")
                }
                continue
            }
            if requiresValidDates { throw ConfigError(cause) }
            warnings.append(cause)
        }
        return warnings
    }
}
