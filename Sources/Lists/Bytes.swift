// Steps over bytes that every reader here takes.

internal import Wire

/// A space, a tab or a line end.
func isBlank(_ byte: UInt8) -> Bool {
    byte == 0x20 || byte == 0x09 || byte == 0x0A || byte == 0x0D
}

/// The range without the blanks at its ends.
func trimmed(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Range<Int> {
    var start = range.lowerBound
    var end = range.upperBound
    while start < end, isBlank(bytes[start]) { start += 1 }
    while start < end, isBlank(bytes[end - 1]) { end -= 1 }
    return start..<end
}

/// UTF-8 text without the white space and invisible characters at its ends.
///
/// Spreadsheets add no-break spaces, and concatenated files have byte order marks inside.
func unpadded(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard text.contains(where: { $0 >= 0x80 }) else { return text }
    var scalars: Substring.UnicodeScalarView = Substring(decoding: text, as: UTF8.self)
        .unicodeScalars
    func isPadding(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.isWhitespace || scalar == "\u{FEFF}" || scalar == "\u{200B}"
    }
    while scalars.first.map(isPadding) ?? false { scalars = scalars.dropFirst() }
    while scalars.last.map(isPadding) ?? false { scalars = scalars.dropLast() }
    return ArraySlice(Substring(scalars).utf8)
}

extension [UInt8] {
    /// Appends borrowed bytes.
    mutating func append(_ bytes: Span<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { unsafe append(contentsOf: $0) }
    }
}

extension Span<UInt8> {
    /// True if both have the same bytes.
    func isSame(as other: Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        for at in indices where self[at] != other[at] { return false }
        return true
    }

    /// True if the bytes begin with these.
    func begins(with start: [UInt8]) -> Bool {
        guard count >= start.count else { return false }
        for at in start.indices where self[at] != start[at] { return false }
        return true
    }

    /// True if this byte is among them.
    func contains(_ byte: UInt8) -> Bool {
        for at in indices where self[at] == byte { return true }
        return false
    }

    /// The bytes as a string; what is no UTF-8 becomes U+FFFD.
    var string: String {
        unsafe withUnsafeBufferPointer { unsafe String(decoding: $0, as: UTF8.self) }
    }

    /// True if all of it is well-formed UTF-8.
    var isUTF8: Bool {
        var at = 0
        while at < count {
            let step = self[at] < 0x80 ? 1 : UTF8Piece.length(self, at: at)
            guard step > 0 else { return false }
            at += step
        }
        return true
    }
}
