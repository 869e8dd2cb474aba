// Compares the hosts and addresses that a bounce names with its recipient.

extension BounceClassifier {
    /// Whether a failed DNS lookup was for a host other than the recipient's domain.
    ///
    /// Mail servers use the same words for a missing domain and for a missing host of its MX
    /// record. The second is a fault of a domain that exists, and so no hard bounce.
    ///
    /// - Parameters:
    ///   - diagnostic: the text of the bounce.
    ///   - recipient: the address, or a text that contains it.
    /// - Returns: false also if `recipient` has no address to compare.
    public static func blamesOtherHost(_ diagnostic: Span<UInt8>, recipient: Span<UInt8>) -> Bool {
        for at in diagnostic.indices where diagnostic.beginsName(at) {
            // Postfix, Sendmail, Gmail and qmail.
            guard
                let start = diagnostic.end(of: "name=", at: at)
                    ?? diagnostic.end(of: "name server: ", at: at)
                    ?? diagnostic.end(of: "lookup of ", at: at)
                    ?? diagnostic.end(of: "host named ", at: at)
            else { continue }
            let host: Span<UInt8> = diagnostic.extracting(start..<diagnostic.endOfName(start))
            guard host.has(0x2e), !host.has(0x40) else { continue }
            var isOwn: Bool = !recipient.has(0x40)
            for sign in recipient.indices where recipient[sign] == 0x40 {
                if recipient.hasName(host, at: sign + 1) { isOwn = true }
            }
            if !isOwn { return true }
        }
        return false
    }

    /// Whether a diagnostic contains this whole address, in any case.
    public static func names(_ address: Span<UInt8>, in diagnostic: Span<UInt8>) -> Bool {
        for at in diagnostic.indices where !address.isEmpty && diagnostic.beginsName(at) {
            if diagnostic.hasName(address, at: at) { return true }
        }
        return false
    }
}

extension Span<UInt8> {
    fileprivate func has(_ byte: UInt8) -> Bool {
        for at in indices where self[at] == byte { return true }
        return false
    }

    fileprivate func beginsName(_ at: Int) -> Bool { at == 0 || !isInName(at - 1) }

    /// The end of some lower-case words, if they begin at this position.
    fileprivate func end(of words: StaticString, at start: Int) -> Int? {
        let end: Int = start + words.utf8CodeUnitCount
        guard end <= count else { return nil }
        for at in start..<end where unsafe words.utf8Start[at - start] != self[at] | 0x20 {
            return nil
        }
        return end
    }

    /// The end of a host name or an address, without a final dot.
    fileprivate func endOfName(_ start: Int) -> Int {
        var end: Int = start
        while end < count, isInName(end) { end += 1 }
        while end > start, self[end - 1] == 0x2e { end -= 1 }
        return end
    }

    fileprivate func hasName(_ name: Span<UInt8>, at start: Int) -> Bool {
        guard start + name.count <= count else { return false }
        for at in name.indices where name[at] | 0x20 != self[start + at] | 0x20 { return false }
        return endOfName(start + name.count) == start + name.count
    }

    private func isInName(_ at: Int) -> Bool {
        switch self[at] {
        case 0x30...0x39, 0x40...0x5a, 0x61...0x7a, 0x2b, 0x2d, 0x2e, 0x5f, 0x80...: true
        default: false
        }
    }
}
