// What the state keeps beside the marks, read at the start: the member book and the digest.
//
// The member book is bytes of the shell's, sealed with a checksum like every value here; the store
// does not read them. Each is a transaction of its own, made by the checkpointer's thread.

internal import Suppression

extension Checkpoint {
    /// Keeps the member book: bytes of the shell's, which the store does not read.
    ///
    /// Here, because this thread waits for the disk anyway and the node loop must not; and in the
    /// state, because a book of its own would be one more file to copy, check and leave behind.
    func keep(members: [UInt8]) throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        try transaction.put(
            Record(key: MetaName.members.key, value: members),
            in: tables.meta
        )
        try transaction.commit()
    }

    /// Keeps when each API key was last used; the store does not read the bytes.
    func keep(keyUses: [UInt8]) throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        try transaction.put(Record(key: MetaName.keyUses.key, value: keyUses), in: tables.meta)
        try transaction.commit()
    }

    /// Keeps the note of this life.
    func keep(_ note: LifeNote) throws(StorageError) {
        var value: [UInt8] = []
        value.append(bigEndian: note.wallMillis)
        value.append(bigEndian: note.wholeMillis)
        if let dark = note.dark {
            value.append(bigEndian: dark.wholeMillis)
            value.append(bigEndian: dark.endedMillis)
        }
        let transaction = try WriteTransaction(environment)
        try transaction.put(Record(key: MetaName.lastNote.key, value: value), in: tables.meta)
        try transaction.commit()
    }

    /// From now on the state is written in this format.
    func raise(to format: UInt64) throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        try transaction.set(.format, to: format, in: tables.meta)
        try transaction.commit()
    }

    /// The marks are whole, for this life and the next: the feed begins.
    mutating func joined() throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        try transaction.set(.joining, to: 0, in: tables.meta)
        if !isFed {
            try transaction.set(.feedStart, to: watermark, in: tables.meta)
            try transaction.set(.feedEnd, to: watermark, in: tables.meta)
        }
        try transaction.commit()
        isFed = true
    }
}

/// A time in which nobody watched, and which no operator has accepted yet.
public struct DarkTime: Equatable, Sendable {
    /// Everything that was acknowledged before this moment is there; 0 for not known.
    public let wholeMillis: UInt64
    /// When the node started again.
    public let endedMillis: UInt64

    /// Names both ends.
    public init(wholeMillis: UInt64, endedMillis: UInt64) {
        self.wholeMillis = wholeMillis
        self.endedMillis = endedMillis
    }
}

/// What a node writes down now and then, so that its next life knows how long nobody watched.
public struct LifeNote: Equatable, Sendable {
    /// The wall clock, in milliseconds since 1970.
    public let wallMillis: UInt64
    /// Everything that was acknowledged before this moment was on this disk; 0 for not known.
    public let wholeMillis: UInt64
    /// What waits to be accepted; nil for nothing.
    public let dark: DarkTime?

    /// Puts a note together.
    public init(wallMillis: UInt64, wholeMillis: UInt64, dark: DarkTime? = nil) {
        self.wallMillis = wallMillis
        self.wholeMillis = wholeMillis
        self.dark = dark
    }
}

extension StateFile {
    /// The last note; nil if there is none that can be read.
    func lastNote() throws(StorageError) -> LifeNote? {
        var buffer = Unsealed()
        let found = try Snapshot(environment).read(
            MetaName.lastNote.key,
            in: tables.meta,
            into: &buffer
        )
        guard found == .intact else { return nil }
        var cursor = buffer.cursor
        do throws(DecodeError) {
            let wallMillis = try cursor.u64(buffer.bytes.span)
            let wholeMillis = try cursor.u64(buffer.bytes.span)
            guard cursor.remaining(buffer.bytes.span) > 0 else {
                return LifeNote(wallMillis: wallMillis, wholeMillis: wholeMillis)
            }
            let dark = DarkTime(
                wholeMillis: try cursor.u64(buffer.bytes.span),
                endedMillis: try cursor.u64(buffer.bytes.span)
            )
            return LifeNote(wallMillis: wallMillis, wholeMillis: wholeMillis, dark: dark)
        } catch { return nil }
    }

    /// The sketch key and the digest that were written last; nil before a key was adopted.
    func writtenDigest() throws(StorageError) -> (key: SketchKey, MarkDigest)? {
        let transaction = try WriteTransaction(environment)
        guard let key = try transaction.sketchKey(in: tables.meta) else { return nil }
        return (key, try transaction.digest(in: tables.meta))
    }

    /// What `keep(keyUses:)` left; nil if there is nothing that can be read.
    func keyUses() throws(StorageError) -> [UInt8]? {
        var buffer = Unsealed()
        let key = MetaName.keyUses.key
        let found = try Snapshot(environment).read(key, in: tables.meta, into: &buffer)
        return found == .intact ? buffer.value : nil
    }

    /// The member book as it was kept last; nil if there is none, or it is damaged: a node finds
    /// its cluster again by `--join`, so this never keeps it from starting.
    func memberBook() throws(StorageError) -> [UInt8]? {
        var buffer = Unsealed()
        let found = try Snapshot(environment).read(
            MetaName.members.key,
            in: tables.meta,
            into: &buffer
        )
        return found == .intact ? buffer.value : nil
    }
}
