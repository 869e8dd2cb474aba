// A mark as bytes: the value in the named database `marks`, and what peers send each other.
//
//     version u8 = 1 | |U| u16 | |C| u16 | U entries | C entries
//     U entry  kind u8 | node u64 | epoch u64 | seq u64 | length u16 | payload
//     payload of kind 1   hlc u64 | source u8 | evidence u64 | expires u64
//                         since format 4, if either is needed: repeats since u64 | replaced writes,
//                         each seq u64 | import ID u64 | expires u64
//                         since format 4, if it has one: label u32
//     C entry  node u64 | epoch u64 | seq u64
//
// Both lists are sorted by origin, so equal marks are equal bytes and sketches may hash them. On
// disk a checksum over key and value follows (`sealed`): LMDB has none of its own, and a value that
// moved to another key must not pass.

extension Mark {
    static let version: UInt8 = 1
    static let payloadBytes = 25

    /// Appends the canonical bytes.
    public func encode(into out: inout [UInt8]) {
        out.append(Mark.version)
        out.append(bigEndian: UInt16(suppressions.count))
        out.append(bigEndian: UInt16(covered.count))
        for entry in suppressions {
            out.append(entry.kind)
            entry.dot.encode(into: &out)
            entry.encodePayload(into: &out)
        }
        for dot in covered { dot.encode(into: &out) }
    }

    /// Reads canonical bytes; anything that `encode` could not have written is refused.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        self.init()
        guard try cursor.u8(bytes) == Mark.version else { throw .malformed }
        let suppressionCount = Int(try cursor.u16(bytes))
        let coveredCount = Int(try cursor.u16(bytes))
        guard suppressionCount <= Limits.markOriginsCount,
            coveredCount <= Limits.markOriginsCount
        else { throw .malformed }
        if suppressionCount == 1, coveredCount == 0 {
            self = Mark(try SuppressingDot(bytes, at: &cursor))
            return
        }
        var entries = Mark()
        var replacedCount = 0
        for _ in 0..<suppressionCount {
            let suppression = try SuppressingDot(bytes, at: &cursor)
            replacedCount += suppression.replaced.count
            entries.add(suppression)
        }
        var dots: [Dot] = []
        for _ in 0..<coveredCount { dots.append(try Dot(bytes, at: &cursor)) }
        entries.merge(Mark(covering: dots))
        guard entries.suppressions.count == suppressionCount,
            entries.covered.count == coveredCount,
            entries.suppressions.reduce(0, { $0 + $1.replaced.count }) == replacedCount
        else { throw .malformed }
        self = entries
    }

    /// Appends the value for the disk: canonical bytes and a checksum over key and bytes.
    ///
    /// - Parameter key: the encoded key, 33 bytes.
    public func seal(under key: [UInt8], into out: inout [UInt8]) {
        let start = out.count
        encode(into: &out)
        var sealed = key
        sealed.append(contentsOf: out[start...])
        out.append(bigEndian: SipHash.checksum.hash(sealed.span))
    }

    /// Reads a value from the disk.
    ///
    /// - Parameters:
    ///   - key: the encoded key, 33 bytes.
    ///   - value: what lies under it.
    /// - Throws: `.corrupt` when the checksum fails; the caller must read that as suppressed.
    public init(unsealing value: Span<UInt8>, under key: Span<UInt8>) throws(DecodeError) {
        guard value.count > 8 else { throw .corrupt }
        let checksum = SipHash.checksum.hash(key, then: value, count: value.count - 8)
        var tail = ByteCursor(at: value.count - 8)
        guard try tail.u64(value) == checksum else { throw .corrupt }
        var cursor = ByteCursor()
        try self.init(value, at: &cursor)
        guard cursor.offset == value.count - 8 else { throw .malformed }
    }
}

extension Mark {
    /// Whether an encoded mark suppresses until a consent names it, read without decoding the rest:
    /// some surviving dot never expires. False for bytes that no version writes.
    ///
    /// A start reads 10 M marks; two arrays each would cost a second.
    public static func deniesForEver(encoded bytes: Span<UInt8>) -> Bool {
        do {
            var cursor = ByteCursor()
            guard try cursor.u8(bytes) == version else { return false }
            let count = Int(try cursor.u16(bytes))
            _ = try cursor.u16(bytes)
            for _ in 0..<count {
                let kind = try cursor.u8(bytes)
                guard kind == SuppressingDot.currentKind else { return true }
                try cursor.skip(Dot.encodedBytes, of: bytes)
                let length = Int(try cursor.u16(bytes))
                guard length >= payloadBytes else { return false }
                try cursor.skip(payloadBytes - 8, of: bytes)
                if try cursor.u64(bytes) == 0 { return true }
                try cursor.skip(length - payloadBytes, of: bytes)
            }
            return false
        } catch {
            return false
        }
    }
}

extension SuppressingDot {
    /// Bytes of the payload beyond the 25 that every format has.
    public var extraBytes: Int { repeatBytes + label.byteCount }

    private var repeatBytes: Int {
        if repeatsSinceMillis == 0, replaced.isEmpty { return 0 }
        return 8 + replaced.count * SuppressingWrite.encodedBytes
    }

    func encodePayload(into out: inout [UInt8]) {
        guard kind == SuppressingDot.currentKind else { return out.append(field: opaque) }
        out.append(atMost: 2 + Mark.payloadBytes) { out in
            out.put(bigEndian: UInt16(Mark.payloadBytes + extraBytes))
            out.put(bigEndian: time.raw)
            out.put(byte: storedSource.raw)
            out.put(bigEndian: evidence)
            out.put(bigEndian: expiresSeconds)
        }
        defer { label.encode(into: &out) }
        guard repeatBytes > 0 else { return }
        out.append(bigEndian: repeatsSinceMillis)
        for write in replaced {
            out.append(bigEndian: write.sequence)
            out.append(bigEndian: write.importID?.raw ?? 0)
            out.append(bigEndian: write.expiresSeconds)
        }
    }

    /// Reads kind, dot and payload.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        let kind = try cursor.u8(bytes)
        let dot = try Dot(bytes, at: &cursor)
        guard kind == SuppressingDot.currentKind else {
            let opaque = try cursor.field(bytes, limit: Limits.changeBytes)
            self.init(dot: dot, kind: kind, opaque: opaque)
            return
        }
        let extra = Int(try cursor.u16(bytes)) - Mark.payloadBytes
        guard extra >= 0 else { throw .malformed }
        // The other extras come in multiples of 8 bytes, and the label follows them.
        let labelBytes: Int = extra % 8 == 4 ? 4 : 0
        var end = ByteCursor(at: cursor.offset + Mark.payloadBytes + extra - labelBytes)
        self.init(
            dot: dot,
            time: HybridTime(raw: try cursor.u64(bytes)),
            source: Source(raw: try cursor.u8(bytes)),
            evidence: try cursor.u64(bytes),
            expiresSeconds: try cursor.u64(bytes),
            repeatsSinceMillis: extra > labelBytes ? try cursor.u64(bytes) : 0,
            label: labelBytes > 0 ? try CountLabel(bytes, at: &end) : CountLabel()
        )
        guard extra > 0 else { return }
        for _ in 0..<min(extra / SuppressingWrite.encodedBytes, Limits.replacedWritesCount) {
            let sequence = try cursor.sequence(bytes)
            let raw = try cursor.u64(bytes)
            let write = SuppressingWrite(
                sequence: sequence,
                importID: ImportID(raw: raw),
                expiresSeconds: try cursor.u64(bytes)
            )
            guard write.importID?.raw ?? 0 == raw else { throw .malformed }
            replaced.append(write)
        }
        try cursor.skip(labelBytes, of: bytes)
        guard extraBytes == extra, canonical(replaced) == replaced else { throw .malformed }
    }
}

extension Dot {
    /// Bytes of an encoded dot.
    public static let encodedBytes = 24

    /// Appends node, epoch and sequence.
    public func encode(into out: inout [UInt8]) {
        out.append(atMost: Dot.encodedBytes) { out in
            out.put(bigEndian: origin.node.raw)
            out.put(bigEndian: origin.epoch.raw)
            out.put(bigEndian: sequence)
        }
    }

    /// Reads node, epoch and sequence.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        let node = NodeID(raw: try cursor.u64(bytes))
        let epoch = Epoch(raw: try cursor.u64(bytes))
        self.init(origin: Origin(node: node, epoch: epoch), sequence: try cursor.sequence(bytes))
    }
}
