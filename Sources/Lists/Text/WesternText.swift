// Windows-1252, in which Quell reads a cell that is not UTF-8.

internal import Charsets

/// Windows-1252, of which Latin-1 is a part.
enum WesternText {
    /// The UTF-8 of each byte, because opening iconv for each cell would be slow.
    private static let characters: [[UInt8]] = (UInt8.min...UInt8.max).map { (byte: UInt8) in
        CharsetDecoder("Windows-1252")?.decoded([byte]) ?? Array("\u{FFFD}".utf8)
    }

    /// Appends one character.
    static func append(_ byte: UInt8, to text: inout [UInt8]) {
        if byte < 0x80 { text.append(byte) } else { text += characters[Int(byte)] }
    }
}
