// What a running node takes from a changed configuration, and what has to wait for a restart.

/// Where a configuration came from, so that it can be read again.
struct ConfigSource: Sendable {
    var file: String?
    var environment: [String: String]
    var flags: [ConfigKey: String]
    /// What the file says, whether or not a variable or flag overrides it.
    var written: [ConfigKey: String] = [:]
    /// The texts in effect.
    var texts: [ConfigKey: String] = [:]
}

/// The result of reading the configuration again.
package struct ConfigReload: Sendable {
    /// The running configuration with the new values of the reloadable keys.
    package let config: Config
    /// Keys whose new values `config` has.
    package let applied: [ConfigKey]
    /// Keys that differ from the running node, and take effect at its next start.
    package let needRestart: [ConfigKey]
    /// Keys that changed in the file without effect, because a flag or variable sets them.
    package let overridden: [ConfigKey]
}

extension Config {
    private static let tlsKeys: Set<ConfigKey> = [
        .tlsCert, .tlsKey, .tlsClientCA, .tlsClientAuth, .tlsMinVersion,
    ]
    /// `reread` copies the value of each.
    private static let reloadable: Set<ConfigKey> = [
        .logLevel, .logFormat, .accessLog, .idleTimeout, .trustedProxies, .proxyProtocol,
        .massBounces, .repairInterval, .pullRate, .milterRules, .functionLog, .decisionLog,
    ]

    /// Reads the file again, under the same variables and flags, and validates all of it.
    package func reread() throws(ConfigError) -> ConfigReload {
        let new = try Config(
            file: source.file,
            environment: source.environment,
            flags: source.flags
        )
        var next: Config = self
        next.logLevel = new.logLevel
        next.logsJSON = new.logsJSON
        next.accessLog = new.accessLog
        next.decisionLog = new.decisionLog
        next.functionLog = new.functionLog
        next.idleMillis = new.idleMillis
        next.trustedProxies = new.trustedProxies
        next.proxyProtocol = new.proxyProtocol
        next.massBouncesCount = new.massBouncesCount
        next.repairIntervalNanos = new.repairIntervalNanos
        next.pullBytesPerSecond = new.pullBytesPerSecond
        next.milterRules = new.milterRules
        var keys: Set<ConfigKey> = Config.reloadable
        // An open listener cannot start or stop using TLS, and the other keys depend on that.
        if new.tls?.listeners == tls?.listeners {
            next.tls = new.tls
            keys.formUnion(Config.tlsKeys.union([.tlsListeners]))
        }
        let changed = ConfigKey.allCases.filter { new.source.texts[$0] != source.texts[$0] }
        for key in keys { next.source.texts[key] = new.source.texts[key] }
        next.source.written = new.source.written
        return ConfigReload(
            config: next,
            applied: changed.filter(keys.contains),
            needRestart: changed.filter { !keys.contains($0) },
            overridden: ConfigKey.allCases.filter {
                let written: String? = new.source.written[$0]
                return written != nil && written != source.written[$0]
                    && written != new.source.texts[$0]
            }
        )
    }
}
