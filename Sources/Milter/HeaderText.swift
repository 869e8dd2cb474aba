// Header values as a reader sees them: encoded words (RFC 2047) decoded, and addresses bare.

internal import Charsets

/// A decoded header value, with each run of white space between its words as one space.
struct HeaderText {
    /// How well the encoded words were understood, best first.
    enum Charset: Comparable {
        case utf8
        /// Converted to UTF-8.
        case converted
        case unknown
    }

    /// Names that mail programs write, and that iconv knows only by another name.
    private static let iconvNames: [String: String] = [
        "ks_c_5601-1987": "CP949", "ks_c_5601-1989": "CP949", "gb_2312-80": "GBK",
        "iso-8859-6-e": "ISO-8859-6", "iso-8859-6-i": "ISO-8859-6",
        "iso-8859-8-e": "ISO-8859-8", "iso-8859-8-i": "ISO-8859-8",
    ]

    private(set) var bytes: [UInt8] = []
    /// The worst of its words.
    private(set) var charset: Charset = .utf8

    /// Also decodes words that touch other text, such as quotes, as mail programs do.
    init(_ value: [UInt8]) {
        var rest: ArraySlice<UInt8> = value[...]
        var (followsEncoded, followsBlank): (Bool, Bool) = (false, false)
        while let byte = rest.first {
            let word: [UInt8]? = decodeWord(&rest)
            if word == nil { rest.removeFirst() }
            if !byte.isBlank {
                if followsBlank, word == nil || !followsEncoded { bytes.append(0x20) }
                if let word { bytes += word } else { bytes.append(byte) }
                followsEncoded = word != nil
            }
            followsBlank = byte.isBlank
        }
    }

    /// Removes and decodes `=?CHARSET?B?TEXT?=`, if the text begins with that.
    private mutating func decodeWord(_ rest: inout ArraySlice<UInt8>) -> [UInt8]? {
        guard rest.starts(with: "=?".utf8) else { return nil }
        let pieces: [ArraySlice<UInt8>] = rest.split(
            separator: UInt8(ascii: "?"),
            maxSplits: 4,
            omittingEmptySubsequences: false
        )
        guard pieces.count == 5, pieces[4].first == UInt8(ascii: "=") else { return nil }
        let word: [UInt8]
        switch pieces[2].lowered {
        case "b": word = TransferEncoding.base64.decode(pieces[3])
        case "q":
            let spaced: [UInt8] = pieces[3].map { $0 == UInt8(ascii: "_") ? 0x20 : $0 }
            word = TransferEncoding.quotedPrintable.decode(spaced[...])
        default: return nil
        }
        rest = pieces[4].dropFirst()
        // A language may follow the name (RFC 2231, 5).
        let name: String = pieces[1].prefix { $0 != UInt8(ascii: "*") }.lowered
        if ["utf-8", "utf8", "us-ascii"].contains(name) { return word }
        let decoder: CharsetDecoder? = CharsetDecoder(HeaderText.iconvNames[name] ?? name)
        charset = max(charset, decoder == nil ? .unknown : .converted)
        return decoder?.decoded(word) ?? word
    }

    /// The text as rules compare it; equal characters may differ in Unicode normalization.
    var folded: [Character] {
        let text: String = String(decoding: bytes, as: UTF8.self).lowercased()
        let words: [Substring] = text.split(whereSeparator: \.isWhitespace)
        let joined: String = words.joined(separator: " ")
        // `lowercased` never produces a final sigma.
        return joined.map { $0 == "ς" ? "σ" : $0 }
    }
}

extension HeaderField {
    /// The addresses in the value, without display names and comments.
    var addresses: [[UInt8]] {
        var plain: [UInt8] = []
        var (depth, isQuoted, isEscaped): (Int, Bool, Bool) = (0, false, false)
        for byte in value {
            switch Unicode.Scalar(byte) {
            case _ where isEscaped: isEscaped = false
            case "\\": isEscaped = true
            case "\"" where depth == 0: isQuoted.toggle()
            case _ where isQuoted: break
            case "(": depth += 1
            case ")" where depth > 0: depth -= 1
            default: if depth == 0 { plain.append(byte) }
            }
        }
        // An unbalanced quote or parenthesis is part of a name.
        if isQuoted || depth > 0 { plain = value }
        let entries: [ArraySlice<UInt8>] = plain.split { ",;:".utf8.contains($0) }
        return entries.compactMap { (entry: ArraySlice<UInt8>) -> [UInt8]? in
            let start: Int = entry.lastIndex(of: UInt8(ascii: "<")) ?? entry.startIndex
            let words: [ArraySlice<UInt8>] = entry[start...].split {
                $0.isBlank || "<>".utf8.contains($0)
            }
            return words.first { $0.contains(UInt8(ascii: "@")) }.map { Array($0) }
        }
    }
}
