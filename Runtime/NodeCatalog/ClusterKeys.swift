// Which of the keys in cluster.key count, by what the registers say of them.
//
//     added      in the file of a node         accepted on links, beside the one in use
//     used       cluster-key/ID, signed        seals hellos, log-ins and the cluster secret
//     retired    that register, final          accepted no more, wherever it still stands
//
// Two are accepted at a time. A node that knows no registers yet takes the last two of its file.

import Cluster
package import Servers
package import Suppression
package import Token

/// The cluster keys of one node; a plain value.
package struct ClusterKeys: Sendable {
    /// All that the file has, the oldest first.
    package let held: [ClusterKey]
    /// What the cluster goes by; nil where this node cannot tell.
    package let usedID: UInt64?
    /// Since when the latest is in use; 0 for the first.
    package let usedMillis: UInt64
    /// Those that registers name.
    package let named: [UInt64]
    package let retired: Set<UInt64>
    /// When each leaked key was retired; its final setting has that time in `usedMillis`.
    package let leakedMillis: [UInt64: UInt64]
    /// One or two, the one that seals first.
    package let accepted: [ClusterKey]
    /// The registers have a secret.
    package let isSealed: Bool
    /// Nil while none of the keys opens it.
    package let secret: ClusterSecret?

    package init(_ file: ClusterKeyFile, _ believed: some Sequence<Register>) {
        let held = file.keys
        var later: [(id: UInt64, millis: UInt64, sealed: [UInt8])] = []
        var retired: Set<UInt64> = []
        var leaked: [UInt64: UInt64] = [:]
        var first: [UInt8]?
        for register in believed where register.name.starts(with: "cluster".utf8) {
            switch register.setting {
            case .clusterSecret(let sealed, _)?: first = sealed
            case .clusterKey(let id, let millis, _)? where register.final:
                retired.insert(id)
                if millis > 0 { leaked[id] = millis }
            case .clusterKey(let id, let millis, let sealed)?: later.append((id, millis, sealed))
            default: break
            }
        }
        later.sort { ($0.millis, $0.id) < ($1.millis, $1.id) }
        let opened = ((first.map { [$0] } ?? []) + later.map(\.sealed)).flatMap { sealed in
            held.compactMap { key -> (id: UInt64, secret: ClusterSecret)? in
                do { return (key.id, try key.open(sealed)) } catch { return nil }
            }
        }
        let usedID = later.last?.id ?? opened.first?.id
        let usable = held.filter { !retired.contains($0.id) }
        if let used = usable.first(where: { $0.id == usedID }) {
            accepted = [used] + usable.filter { $0.id != usedID }.prefix(1)
        } else {
            accepted = Array((usable.isEmpty ? held : usable).reversed().prefix(2))
        }
        self.held = held
        self.usedID = usedID
        self.retired = retired
        leakedMillis = leaked
        usedMillis = later.last?.millis ?? 0
        named = later.map(\.id) + retired.sorted()
        isSealed = first != nil
        secret = opened.first?.secret
    }

    /// What this node seals with.
    package var current: ClusterKey { accepted[0] }

    /// Every key of the file was retired.
    package var isRetired: Bool { retired.contains(current.id) }

    /// For the links of this node.
    package var links: PeerKeys {
        let (one, other) = (current.link, accepted.dropFirst().first?.link)
        return PeerKeys(current: one, other: other?.id == one.id ? nil : other)
    }
}

extension ClusterKey {
    /// What links are sealed under.
    package var link: PeerSecret { PeerSecret(bytes: derivedKey("links-1")) }
}
