// The table `meta` of each environment: who this directory is and how far it got.
//
//     name (ASCII)  ->  number u64 | checksum        (`restored`, `born`: text | checksum;
//                             `own_*`, `members`, `last_note`, `key_uses`,
//                             `feed_late`, `feed_cuts`: bytes | checksum)
//
// Both environments carry store id, node id and epoch, so that each can tell whether the other is
// its own, and whether one of them was put back from a copy.

internal import Suppression

/// Names in the table `meta`.
enum MetaName: String {
    /// Layout of everything else in this environment.
    case format
    /// Random, the same in both.
    case storeID = "store"
    /// This node.
    case nodeID = "node"
    /// The present life; in the log, the life that last opened both.
    case epoch
    /// State only: what the log said when this life began.
    case logEpoch = "log_epoch"
    /// State only: changes up to here are merged.
    case watermark
    /// State only: records of the log that could not be read back.
    case lost
    /// State only: why this directory counts as restored.
    case restored
    /// State only: the two words of the cluster's sketch key, under which marks are hashed.
    case sketchKey0 = "sketch_key_0"
    /// See `sketchKey0`.
    case sketchKey1 = "sketch_key_1"
    /// State only: the digest of the marks as they were written, both halves.
    case digestSum = "digest_sum"
    /// See `digestSum`.
    case digestCheck = "digest_check"
    /// State only: the sum of the checksums in `registers`. Since format 5.
    case settingsSum = "settings_sum"
    /// State only: what this node promised and accepted for the next generation of the voters.
    case ballot = "own_ballot"
    /// State only: the binding for which this node has caught up.
    case seat = "own_seat"
    /// State only: the writes that this node has acknowledged as `local`.
    case local = "own_local"
    /// State only: which files these are, as the file system numbers them.
    case born
    /// State only: 1 once the files were found to be copies.
    case copied
    /// State only: 1 until a directory that began empty was found whole by others.
    case joining
    /// State only: when this node last said that it lives, and what it had by then.
    case lastNote = "last_note"
    /// State only: 1 while a directory is filled from a backup, and absent before and after.
    case filling
    /// State only: the member book, bytes of the shell's.
    case members
    /// State only: when each API key was last used, bytes of the shell's. Since format 4.
    case keyUses = "key_uses"
    /// State only: the feed has what came after this number.
    case feedStart = "feed_start"
    /// State only: the feed has what came up to here.
    case feedEnd = "feed_end"
    /// State only: the feed's index has what came after this number. Since format 7.
    case feedIndexStart = "feed_index_start"
    /// State only: consents of which readers of the feed are still to be told.
    case feedLate = "feed_late"
    /// State only: where readers of other nodes go on, bytes of the shell's.
    case feedCuts = "feed_cuts"
    /// State only: since when every change was seen here by itself.
    case historyFrom = "history_from"
    /// State only: how far back `historyFrom` may return. Since format 7.
    case historyFloor = "history_floor"
    /// State only: when the index of events began, if the directory is older than the index.
    case eventsFrom = "events_from"
    /// State only: retention may have deleted first suppressions up to this time. Since format 8.
    case countsExpired = "counts_expired"
    /// State only: rises whenever the index may have got an entry of an erased recipient.
    case erasures
    /// State only: the value of `erasures` up to which the index has been swept.
    case erasuresSwept = "erasures_swept"
    /// State only: `erasures` when the present sweep began, and the last write that it has read.
    case erasuresSweep = "erasures_sweep"
    /// State only: for which marks the table `prints` is whole.
    case prints
    /// State only: the XOR of the checksums in `feed`. Since format 5.
    case feedSum = "feed_sum"
    /// State only: the same for `counts`.
    case countsSum = "counts_sum"
    /// Log only: the highest number ever deleted.
    case trimmed
    /// Log only: the newest generation of the segments; there since new records go to them.
    case segments

    var key: [UInt8] { Array(rawValue.utf8) }

    /// Where a note of the node to itself lies.
    init(_ kind: OwnNote.Kind) {
        switch kind {
        case .ballot: self = .ballot
        case .seat: self = .seat
        case .local: self = .local
        case .doubt: self = .restored
        }
    }
}

extension Format {
    /// Refuses what a newer version wrote; every older format is read.
    static func admit(_ found: UInt64, newest: UInt16) throws(StorageError) {
        guard found > 0 else { throw .corrupt("the data has the invalid disk format 0") }
        let number = UInt32(truncatingIfNeeded: found)
        let ours = UInt32(truncatingIfNeeded: newest)
        guard found <= newest else { throw .newerFormat(found: number, supported: ours) }
    }
}

extension WriteTransaction {
    /// A number, or nil when it was never written.
    func number(_ name: MetaName, in table: Table) throws(StorageError) -> UInt64? {
        var buffer = Unsealed()
        return try metaNumber(try read(name.key, in: table, into: &buffer), buffer, name)
    }

    /// A text, or nil when it was never written.
    func text(_ name: MetaName, in table: Table) throws(StorageError) -> String? {
        var buffer = Unsealed()
        switch try read(name.key, in: table, into: &buffer) {
        case .absent: return nil
        case .intact: return String(decoding: buffer.value, as: UTF8.self)
        case .damaged: return "the field '\(name.rawValue)' is damaged"
        }
    }

    /// Writes a number.
    func set(_ name: MetaName, to number: UInt64, in table: Table) throws(StorageError) {
        var value: [UInt8] = []
        value.append(bigEndian: number)
        try put(Record(key: name.key, value: value), in: table)
    }

    /// Writes a text.
    func set(_ name: MetaName, to text: String, in table: Table) throws(StorageError) {
        try put(Record(key: name.key, value: Array(text.utf8)), in: table)
    }
}

/// Reads the number in an opened seal.
func metaNumber(
    _ found: Found,
    _ buffer: Unsealed,
    _ name: MetaName
) throws(StorageError) -> UInt64? {
    guard found != .absent else { return nil }
    do {
        guard found == .intact else { throw DecodeError.corrupt }
        var cursor = buffer.cursor
        // What is counted on from has the range of all such numbers.
        let isCounted = [.watermark, .lost, .trimmed].contains(name)
        return isCounted
            ? try cursor.sequence(buffer.bytes.span) : try cursor.u64(buffer.bytes.span)
    } catch {
        throw .corrupt("the field '\(name.rawValue)' of the data directory is damaged")
    }
}
