// Turns text in a named charset into UTF-8, with the C library's iconv.

internal import Glibc

/// Decodes text that arrives in pieces of any size.
///
/// Readers are copied, so it owns no descriptor and opens one for each piece. A charset with shift
/// states, such as ISO-2022-JP, must therefore arrive in one piece.
package struct CharsetDecoder: Sendable {
    private let name: String
    /// The beginning of a character that the next piece completes.
    private var incomplete: [UInt8] = []

    /// Nil if iconv does not know the charset.
    package init?(_ name: String) {
        // An empty name means the locale's charset, and a slash begins iconv's options.
        guard !name.isEmpty, !name.contains("/"), let descriptor = unsafe Self.open(name)
        else { return nil }
        unsafe iconv_close(descriptor)
        self.name = name
    }

    /// Appends the complete characters; bytes that are no character become U+FFFD.
    package mutating func read(_ bytes: Span<UInt8>, into text: inout [UInt8]) {
        var input: [UInt8] = incomplete
        unsafe bytes.withUnsafeBufferPointer { unsafe input.append(contentsOf: $0) }
        guard let descriptor = unsafe Self.open(name) else { return incomplete = input }
        defer { unsafe iconv_close(descriptor) }
        let unitBytes: Int = name.lowercased().hasPrefix("utf-16") ? 2 : 1
        var output: [UInt8] = [UInt8](repeating: 0, count: 4_096)
        var at: Int = 0
        var fault: Int32 = 0
        while at < input.count, fault != EINVAL {
            fault = unsafe Self.convert(descriptor, &input, from: &at, &output, into: &text)
            guard fault == EILSEQ else { continue }
            text.append(contentsOf: "\u{FFFD}".utf8)
            at = min(at + unitBytes, input.count)
        }
        incomplete = Array(input[at...])
        // Without input, iconv gives out a letter that it has held back for a combining mark.
        (input, at) = ([], 0)
        _ = unsafe Self.convert(descriptor, &input, from: &at, &output, into: &text)
    }

    /// The text has ended, so an incomplete character becomes U+FFFD.
    package mutating func end(into text: inout [UInt8]) {
        if !incomplete.isEmpty { text.append(contentsOf: "\u{FFFD}".utf8) }
        incomplete = []
    }

    /// Decodes a whole text.
    package func decoded(_ bytes: [UInt8]) -> [UInt8] {
        var (decoder, text): (CharsetDecoder, [UInt8]) = (self, [])
        decoder.read(bytes.span, into: &text)
        decoder.end(into: &text)
        return text
    }

    private static func open(_ name: String) -> iconv_t? {
        let descriptor: iconv_t? = unsafe iconv_open("UTF-8", name)
        return unsafe Int(bitPattern: descriptor) == -1 ? nil : descriptor
    }

    /// Converts as much as fits into `output`, and returns iconv's `errno`, or 0.
    private static func convert(
        _ descriptor: iconv_t,
        _ input: inout [UInt8],
        from at: inout Int,
        _ output: inout [UInt8],
        into text: inout [UInt8]
    ) -> Int32 {
        var (left, room): (Int, Int) = (input.count - at, output.count)
        let fault: Int32 = unsafe input.withUnsafeMutableBytes { source in
            unsafe output.withUnsafeMutableBytes { target in
                var from: UnsafeMutablePointer<CChar>? =
                    unsafe left == 0
                    ? nil : source.baseAddress?.advanced(by: at).assumingMemoryBound(to: CChar.self)
                var to: UnsafeMutablePointer<CChar>? =
                    unsafe target.baseAddress?.assumingMemoryBound(to: CChar.self)
                return unsafe iconv(descriptor, &from, &left, &to, &room) == -1 ? errno : 0
            }
        }
        at = input.count - left
        text.append(contentsOf: output.dropLast(room))
        return fault
    }
}
