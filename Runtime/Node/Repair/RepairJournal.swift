// Keeps a node's `RepairRecord` in the file `repair.json` of its data directory.
//
// The file is apart from the database, so that it survives the damage that it records. It only
// informs operators, so a file that cannot be read or written is no failure.

import AdminAPI
import Cluster
import Disk
import Foundation
import NodeConfig
import NodeShared
import Storage
import Suppression
import Wire

extension Limits {
    /// Findings less than an hour apart count as the same damage, as they do across a restart.
    fileprivate static let sameDamageMillis: UInt64 = 3_600_000
    /// For how long a note reports damage: 30 days, so that a monthly review sees it.
    fileprivate static let damageNoteMillis: UInt64 = 30 * 86_400_000
}

/// Records the results of repair; the node loop's own.
final class RepairJournal {
    private unowned let node: NodeLoop
    private(set) var record: RepairRecord
    private var stored: RepairRecord
    private var findingsCount: UInt64 = 0
    private let startMillis: UInt64
    private let path: String
    /// Writes the file, because the node loop must not wait for the disk.
    private let writer: DispatchQueue = DispatchQueue(label: "repair-journal")

    init(on node: NodeLoop) {
        self.node = node
        startMillis = node.now().wallMillis
        path = node.config.dataDirectory + "/repair.json"
        let text: Data = FileManager.default.contents(atPath: path) ?? Data()
        record = (try? JSONDecoder().decode(RepairRecord.self, from: text)) ?? RepairRecord()
        stored = record
    }

    func comparedEqual(with peer: NodeID) {
        let known: Set<String> = Set(node.repairPeers.map { hexText($0.node.raw) })
        record.equalMillis = record.equalMillis.filter { known.contains($0.key) }
        record.equalMillis[hexText(peer.raw)] = node.now().wallMillis
    }

    func mended(_ count: Int) {
        noticeDamage()
        record.mendedCount += count
    }

    /// Once a tick.
    func tick() {
        noticeDamage()
        let now: UInt64 = node.now().wallMillis
        let last: UInt64 = record.equalMillis.values.max() ?? startMillis
        let hasPeers: Bool = !node.config.isCache && node.voters.slots.count > 1
        node.metrics.repairCleanAge.set(hasPeers ? Int((now - min(now, last)) / 1_000) : 0)
        guard record != stored, let text: Data = try? JSONEncoder().encode(record) else { return }
        stored = record
        writer.async { [path] in try? DurableFile.replace(path, with: Array(text), mode: 0o600) }
    }

    /// Every kind of damage raises one counter, wherever the node finds it.
    private func noticeDamage() {
        guard node.metrics.corruptionFound.total > findingsCount else { return }
        findingsCount = node.metrics.corruptionFound.total
        let now: UInt64 = node.now().wallMillis
        if now - min(now, record.damageMillis) > Limits.sameDamageMillis { record.mendedCount = 0 }
        record.damageMillis = now
    }

    /// The note about recent damage, which every node shows.
    var findings: [HealthFinding] {
        let (now, name): (UInt64, String) = (node.now().wallMillis, node.config.name)
        guard now - min(now, record.damageMillis) < Limits.damageNoteMillis else { return [] }
        let count: Int = record.mendedCount
        let problem: String =
            "\(name) found damage on its disk at \(Timestamp.text(millis: record.damageMillis))"
            + (count > 0 ? ", and mended \(count) record\(count == 1 ? "" : "s")" : "")
        let next: String = "check that disk with `journalctl -k` on \(name)"
        return [HealthFinding(.note, "damage_found", node: name, problem, next: next)]
    }
}
