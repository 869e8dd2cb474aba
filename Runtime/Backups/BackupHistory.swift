// A history is the life of a cluster from its creation, or from one `quell restore`.
//
// A restored cluster keeps its ID, so the ID cannot tell a drill's backups from production's. The
// time of the restore does. The restore stores that time in the generation of `cluster/secret`, a
// setting that only a restore replaces, and each backup repeats it in its header.
//
// `quell recover` also opens an era (Era.swift), but continues the history.

import Cluster
package import NodeCatalog
import Suppression
import Wire

extension Limits {
    /// The most eras that a backup's header lists; each is one `quell recover` by an operator.
    fileprivate static let historyErasCount: Int = 64
}

/// Identifies the restore from which a cluster's data descends.
public struct BackupHistory: Equatable, Sendable {
    /// The name of the history that no restore has begun.
    private static let originalName: String = "original"

    /// The time of the restore, in milliseconds since 1970; 0 for the original history.
    let beganMillis: UInt64
    /// The latest eras of this history, by which headers without a history are assigned to it.
    let eras: [Era]

    init(beganMillis: UInt64, eras: [Era] = []) {
        self.beganMillis = beganMillis
        self.eras = eras
    }

    /// Assumes that a restore opened this era, at the end of the era's second.
    init(openedBy era: Era) {
        self.init(beganMillis: BackupHistory.beganMillis(generation: era.base + 1))
    }

    /// Reads a running node's history; nil until the node knows the cluster's secret.
    package init?(_ catalog: Catalog) { self.init(catalog.eras) { catalog.registers[$0] } }

    /// Reads a history from replicated settings; nil if they lack the cluster's secret.
    init?(_ eras: Eras, setting: (_ name: [UInt8]) -> Register?) {
        guard let secret: Register = setting(Setting.clusterSecret(sealed: []).registerName)
        else { return nil }
        let own: [Era] = eras.known.filter { $0 >= Era(of: secret.generation) }
        self.init(
            beganMillis: BackupHistory.beganMillis(generation: secret.generation),
            eras: own.sorted().suffix(Limits.historyErasCount)
        )
    }

    /// Parses a history's `name`.
    public init?(name: String) {
        guard let millis: UInt64 = name == BackupHistory.originalName ? 0 : Timestamp.parse(name)
        else { return nil }
        self.init(beganMillis: millis)
    }

    /// The value for `quell restore --history`: `original`, or the time of the restore.
    public var name: String {
        beganMillis == 0 ? BackupHistory.originalName : Timestamp.text(millis: beganMillis)
    }

    /// Returns the generation of `cluster/secret` for a restore that opens `era` now.
    ///
    /// Its low half counts the milliseconds that are left of the era's second, from 1 to 1,000.
    static func generation(opening era: Era, nowMillis: UInt64) -> UInt64 {
        era.base + 1_000 - nowMillis % 1_000
    }

    private static func beganMillis(generation: UInt64) -> UInt64 {
        let era: Era = Era(of: generation)
        guard era.number > 0 else { return 0 }
        return UInt64(era.number) * 1_000 + 1_000 - min(generation - era.base, 1_000)
    }

    /// Whether this history includes `other`, which may be known only by one of its eras.
    func includes(_ other: BackupHistory) -> Bool {
        beganMillis == other.beganMillis
            || eras.contains { BackupHistory(openedBy: $0).beganMillis == other.beganMillis }
                && other.eras.isEmpty
    }

    func encode(into out: inout [UInt8]) {
        out.append(bigEndian: beganMillis)
        out.append(UInt8(eras.count))
        for era in eras { out.append(bigEndian: era.number) }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        let began: UInt64 = try cursor.u64(bytes, below: Limits.backupMillisEnd)
        var eras: [Era] = []
        for _ in 0..<(try cursor.u8(bytes)) { eras.append(Era(number: try cursor.u32(bytes))) }
        self.init(beganMillis: began, eras: eras)
    }
}
