// Testimony where others can write: in a file, the head of a backup, a cursor.
//
//     testimony | in a backup: the held set that it covers | tag u64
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
    }

    private let hash: SipHash
    private let clusterID: UInt64

    /// Takes the first 16 bytes of a key.
    init(key: [UInt8], clusterID: UInt64) {
        hash = SipHash(
            k0: key[0..<8].reduce(0) { $0 << 8 | UInt64($1) },
            k1: key[8..<16].reduce(0) { $0 << 8 | UInt64($1) }
        )
        self.clusterID = clusterID
    }

    func seal(_ testimony: Testimony, held: HeldSet? = nil) -> [UInt8] {
        var out: [UInt8] = []
        testimony.encode(into: &out)
        held?.encode(into: &out)
        let sum = tag(out)
        out.append(bigEndian: sum)
        return out
    }

    /// Nil for anything that this cluster has not sealed.
    func open(_ bytes: [UInt8]) -> Kept? {
        let body = Array(bytes.dropLast(8))
        let said = bytes.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        guard said == tag(body) else { return nil }
        do throws(DecodeError) {
            var cursor = ByteCursor()
            let testimony = try Testimony(body.span, at: &cursor)
            guard cursor.offset < body.count else { return Kept(testimony: testimony, held: nil) }
            return Kept(testimony: testimony, held: try HeldSet(body.span, at: &cursor))
        } catch { return nil }
    }

    private func tag(_ body: [UInt8]) -> UInt64 {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: clusterID)
        bytes.append(contentsOf: body)
        return hash.hash(bytes.span)
    }
}

extension [UInt8] {
    /// Reads pairs of hexadecimal digits; nil for anything else.
    init?(hexadecimal text: ArraySlice<UInt8>) {
        let digits = text.compactMap(\.hexValue)
        guard digits.count == text.count, digits.count.isMultiple(of: 2) else { return nil }
        self = (0..<digits.count / 2).map { digits[2 * $0] << 4 | digits[2 * $0 + 1] }
    }
}
