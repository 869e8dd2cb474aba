// From the bytes of a file to its text:
//
//     bytes ──► gzip? unpacked ──► first 1,024 bytes: which encoding? ──► text in UTF-8
//
// Most lists are UTF-8 as they are; once that is known, their bytes are read where they lie.

internal import Charsets

extension ListEncoding {
    /// Whether iconv knows an encoding, and it has no shift states, which a piece's end would lose.
    public static func isSupported(_ name: String) -> Bool {
        let letters: String = name.lowercased().filter { $0.isLetter || $0.isNumber }
        return !letters.contains("2022") && !letters.contains("utf7") && CharsetDecoder(name) != nil
    }
}

/// Turns bytes into text, in pieces of any size.
struct ListText: Sendable {
    private var gunzip: Gunzip?
    /// Nil for UTF-8.
    private var decoder: CharsetDecoder?
    /// The first bytes, until they have told what they are.
    private var first: [UInt8] = []
    private var isPackingKnown = false
    private var isOpen = false
    private var unpacked: [UInt8] = []
    private(set) var encoding = ListEncoding.utf8
    /// The caller's encoding, unless the first bytes name one themselves.
    private(set) var namedEncoding: String?

    init(encoding: String? = nil) {
        let isUTF8: Bool = ["utf-8", "utf8", "us-ascii"].contains(encoding?.lowercased() ?? "")
        namedEncoding = isUTF8 ? nil : encoding
    }

    /// The bytes themselves are the text from here on.
    var isPassing: Bool { isOpen && gunzip == nil && decoder == nil }
    /// More text may come without more bytes.
    var hasMore: Bool { gunzip?.hasMore ?? false }
    var isCompressed: Bool { gunzip != nil }

    /// Appends some text, at most three times `ListLimits.blockBytes`, and sets `start` behind what
    /// was read.
    mutating func read(
        _ bytes: Span<UInt8>,
        from start: inout Int,
        into text: inout [UInt8]
    ) throws(RowFault) {
        if !isPackingKnown {
            while start < bytes.count, first.count < 2 {
                first.append(bytes[start])
                start += 1
            }
            if first.count < 2 { return }
            try openPacking(into: &text)
        }
        guard gunzip != nil else {
            let end = min(bytes.count, start + ListLimits.blockBytes)
            let piece = bytes.extracting(start..<end)
            start = end
            return try decode(piece, into: &text)
        }
        unpacked.removeAll(keepingCapacity: true)
        var fault: RowFault?
        do { try gunzip?.read(bytes, from: &start, into: &unpacked) } catch { fault = error }
        try decodeUnpacked(into: &text)
        if let fault { throw fault }
    }

    /// The bytes have ended: appends what is left.
    mutating func finish(into text: inout [UInt8]) throws(RowFault) {
        if !isPackingKnown { try openPacking(into: &text) }
        if !isOpen { try open(into: &text) }
        decoder?.end(into: &text)
        try gunzip?.finish()
    }

    private mutating func openPacking(into text: inout [UInt8]) throws(RowFault) {
        isPackingKnown = true
        let mark: [UInt8] = [0x1F, 0x8B]
        guard first == mark else { return }
        first.removeAll()
        var gunzip = Gunzip()
        var start = 0
        try gunzip.read(mark.span, from: &start, into: &unpacked)
        self.gunzip = gunzip
    }

    private mutating func decodeUnpacked(into text: inout [UInt8]) throws(RowFault) {
        // Moved out and back: the span must not depend on this value.
        var piece: [UInt8] = []
        swap(&piece, &unpacked)
        defer { swap(&piece, &unpacked) }
        try decode(piece.span, into: &text)
    }

    private mutating func decode(
        _ bytes: Span<UInt8>,
        into text: inout [UInt8]
    ) throws(RowFault) {
        if isOpen {
            if decoder == nil { text.append(bytes) } else { decoder?.read(bytes, into: &text) }
            return
        }
        first.append(bytes)
        if first.count >= ListLimits.openingBytes { try open(into: &text) }
    }

    /// Decides what the first bytes are, and reads them.
    private mutating func open(into text: inout [UInt8]) throws(RowFault) {
        var first: [UInt8] = []
        swap(&first, &self.first)
        let sample = first.span.extracting(0..<min(first.count, ListLimits.openingBytes))
        let opening = try ListOpening(sample)
        encoding = opening.encoding
        isOpen = true
        if encoding != .utf8 || opening.markBytes > 0 { namedEncoding = nil }
        if let name = encoding == .utf8 ? namedEncoding : encoding.rawValue {
            guard ListEncoding.isSupported(name) else { throw .unknownEncoding(name) }
            decoder = CharsetDecoder(name)
        }
        try decode(first.span.extracting(opening.markBytes..<first.count), into: &text)
    }
}
