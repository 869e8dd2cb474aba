// cluster.key while the key is changed: one key a line, the newest last.
//
// A new key never travels between nodes, where the thief of the old one may be listening: the
// operator puts it into the file of each. A line that was retired may stay. It opens the disk of a
// node that was off meanwhile, which then learns that it counts no more.

/// The keys in one file.
public struct ClusterKeyFile: Sendable {
    /// The oldest first; never empty.
    public let keys: [ClusterKey]
    /// On a site: its key, which it has in place of the cluster's.
    public private(set) var site: SiteKeyFile?

    /// A site's stand-in, whose one key protects only the node's own code cache and sessions.
    public init(site: SiteKeyFile) {
        keys = [ClusterKey(bytes: SealingKey.bytes(site.preSharedKey, [], "quell-site-local-1"))]
        self.site = site
    }

    /// Reads the file's text; nil unless every line is a key.
    public init?(text: [UInt8]) {
        var keys: [ClusterKey] = []
        for line in text.split(whereSeparator: { [0x20, 0x09, 0x0a, 0x0d].contains($0) }) {
            guard let key = ClusterKey(hex: Array(line).span) else { return nil }
            if !keys.contains(where: { $0.id == key.id }) { keys.append(key) }
        }
        guard !keys.isEmpty else { return nil }
        self.keys = keys
    }

    /// The text of the file with one key more; nil if the file is full.
    public func text(adding key: ClusterKey) -> String? {
        guard keys.count < Limits.clusterKeysCount else { return nil }
        return (keys + [key]).map { $0.hex + "\n" }.joined()
    }
}

extension ClusterKey {
    /// What operators and registers call it; tells nothing of the key.
    public var id: UInt64 { derivedKey("id-1").prefix(8).reduce(0) { $0 << 8 | UInt64($1) } }
}
