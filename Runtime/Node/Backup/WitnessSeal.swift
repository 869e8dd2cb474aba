// Testimony where others can write: in a file, the head of a backup, a cursor.
//
//     testimony | in a backup: the held set that it covers, its recovery key | tag u64
//
// One that is believed stops all mail, so only nodes may make one. The tag is SipHash-2-4 of the
// cluster's id and all before it, under a key from the cluster key: a restored copy of a cluster
// has another one, and what a drill leaves beside the backups accuses nobody.

import Cluster
import Suppression

/// Seals and opens testimony for one cluster.
struct WitnessSeal: Sendable {
    /// What was sealed.
    struct Kept: Equatable {
        let testimony: Testimony
        /// Every write in a backup and in those that it adds to.
        let held: HeldSet?
        /// The public key for which that backup is sealed.
        var lock: [UInt8] = []
    }

    /// The first one seals.
    private let hashes: [SipHash]
    private let clusterID: UInt64

    /// Takes the first 16 bytes of each key; `others` only open, while the cluster key changes.
    init(key: [UInt8], others: [[UInt8]] = [], clusterID: UInt64) {
        hashes = ([key] + others).map { key in
            let k0: UInt64 = key[0..<8].reduce(0) { $0 << 8 | UInt64($1) }
            let k1: UInt64 = key[8..<16].reduce(0) { $0 << 8 | UInt64($1) }
            return SipHash(k0: k0, k1: k1)
        }
        self.clusterID = clusterID
    }

    func seal(_ testimony: Testimony, held: HeldSet? = nil, lock: [UInt8] = []) -> [UInt8] {
        var out: [UInt8] = []
        testimony.encode(into: &out)
        held?.encode(into: &out)
        if held != nil { out.append(contentsOf: lock) }
        let sum = tag(out, hashes[0])
        out.append(bigEndian: sum)
        return out
    }

    /// Nil for anything that this cluster has not sealed.
    func open(_ bytes: [UInt8]) -> Kept? {
        let body = Array(bytes.dropLast(8))
        let said = bytes.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        guard hashes.contains(where: { said == tag(body, $0) }) else { return nil }
        do throws(DecodeError) {
            var cursor = ByteCursor()
            let testimony = try Testimony(body.span, at: &cursor)
            guard cursor.offset < body.count else { return Kept(testimony: testimony, held: nil) }
            let held = try HeldSet(body.span, at: &cursor)
            return Kept(testimony: testimony, held: held, lock: Array(body[cursor.offset...]))
        } catch { return nil }
    }

    private func tag(_ body: [UInt8], _ hash: SipHash) -> UInt64 {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: clusterID)
        bytes.append(contentsOf: body)
        return hash.hash(bytes.span)
    }
}
