// Authenticates testimony: a list of durable writes, with which nodes detect rolled-back disks.
// Testimony is stored where others could change it: in the witness file, a backup's header or a
// feed cursor.
//
// The encoding starts with the testimony and ends with an authentication tag (u64). Between them, a
// backup stores the IDs of its writes, the public recovery key and, if the list of IDs was
// shortened, a hash (u64) of the omitted IDs. After a purge, the byte 1 and a hash (u64) of the
// purged tenants follow.
//
// False testimony would stop all mail, so only nodes must be able to create it. The tag is a
// SipHash-2-4 of the cluster's ID and the preceding bytes. Its key is derived from the cluster
// secret and the setting `cluster/secret`, which stores that secret encrypted. Key rotation changes
// neither, so a disk from before a rotation can verify later testimony. A restore replaces that
// setting, so the backups of a practice restore cannot stop the real cluster.

package import Cluster
package import NodeCatalog
import Suppression
import Token

/// Adds and verifies the authentication tag on a cluster's list of durable writes.
package struct WitnessSeal: Sendable {
    /// The decoded fields, after their authentication tag was verified.
    package struct Kept: Equatable {
        package let testimony: Testimony
        /// The writes in a backup and its ancestors; nil if no increment can build on it.
        package let held: BackupCoverage?
        /// The public recovery key for which the backup is encrypted.
        var lock: [UInt8] = []
        /// The hash of the purges that were finished before the chain's full backup; 0 for none.
        var purges: UInt64 = 0
    }

    /// The size of the public recovery key in bytes; backups of early releases omit the key.
    private static let lockBytes: Int = 32

    private let hash: SipHash
    private let clusterID: UInt64

    /// Creates an authenticator that uses the first 16 bytes of `key`.
    package init(key: [UInt8], clusterID: UInt64) {
        let k0: UInt64 = key[0..<8].reduce(0) { $0 << 8 | UInt64($1) }
        let k1: UInt64 = key[8..<16].reduce(0) { $0 << 8 | UInt64($1) }
        hash = SipHash(k0: k0, k1: k1)
        self.clusterID = clusterID
    }

    /// Derives the authentication key from the replicated settings; nil until the cluster's secret
    /// is known.
    package init?(_ catalog: Catalog) {
        let name = Setting.clusterSecret(sealed: []).registerName
        guard let secret = catalog.secret, let founding = catalog.registers[name] else {
            return nil
        }
        var digest = FileDigest()
        digest.update(secret.derivedKey("witness-1") + founding.value)
        self.init(key: digest.bytes, clusterID: catalog.clusterID)
    }

    package func seal(
        _ testimony: Testimony,
        held: BackupCoverage? = nil,
        lock: [UInt8] = [],
        purges: UInt64 = 0
    ) -> [UInt8] {
        var out: [UInt8] = []
        testimony.encode(into: &out)
        held?.named.encode(into: &out)
        if held != nil { out.append(contentsOf: lock) }
        if let earlierRuns = held?.earlierRuns { out.append(bigEndian: earlierRuns) }
        if held != nil, purges != 0 {
            out.append(1)
            out.append(bigEndian: purges)
        }
        let sum = tag(out)
        out.append(bigEndian: sum)
        return out
    }

    /// Verifies and decodes a list of durable writes; nil if this cluster did not create it.
    package func open(_ bytes: [UInt8]) -> Kept? {
        let body = Array(bytes.dropLast(8))
        let said = bytes.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        guard said == tag(body) else { return nil }
        do throws(DecodeError) {
            var cursor = ByteCursor()
            let testimony = try Testimony(body.span, at: &cursor)
            guard cursor.offset < body.count else { return Kept(testimony: testimony, held: nil) }
            let named = try HeldSet(body.span, at: &cursor)
            let lockBytes: Int = min(body.count - cursor.offset, WitnessSeal.lockBytes)
            let lock: [UInt8] = try cursor.take(lockBytes, of: body.span)
            // The byte before the hash of the purges makes the length of the rest odd.
            let restBytes: Int = body.count - cursor.offset
            let hasPurges: Bool = !restBytes.isMultiple(of: 2)
            let hasRuns: Bool = restBytes > (hasPurges ? 9 : 0)
            let earlierRuns: UInt64? = hasRuns ? try cursor.u64(body.span) : nil
            if hasPurges { _ = try cursor.u8(body.span) }
            let purges: UInt64 = hasPurges ? try cursor.u64(body.span) : 0
            let held: BackupCoverage = BackupCoverage(named: named, earlierRuns: earlierRuns)
            return Kept(testimony: testimony, held: held, lock: lock, purges: purges)
        } catch { return nil }
    }

    private func tag(_ body: [UInt8]) -> UInt64 {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: clusterID)
        bytes.append(contentsOf: body)
        return hash.hash(bytes.span)
    }
}
