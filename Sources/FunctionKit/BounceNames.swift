// Compares the hosts and addresses that a bounce names with its recipient.

extension BounceClassifier {
    /// Whether a failed DNS lookup was for a host other than the recipient's domain.
    ///
    /// Mail servers use the same words for a missing domain and for a missing host of its MX
    /// record, or the sender's own relay. Those say nothing about the recipient.
    ///
    /// - Parameters:
    ///   - diagnostic: the text of the bounce.
    ///   - recipient: the address, or a text that contains it.
    /// - Returns: false also if `recipient` has no address to compare.
    public static func blamesOtherHost(_ diagnostic: Span<UInt8>, recipient: Span<UInt8>) -> Bool {
        blamesOtherHost(diagnostic, recipient, isExact: false)
    }

    /// Whether a bounce without another cause says that the sender's relay did not resolve.
    ///
    /// It is stricter than `blamesOtherHost`, and needs a mail server's exact wording. Gmail's "MX
    /// lookup of" does not count, because it always names a recipient's domain.
    public static func blamesRelay(_ diagnostic: Span<UInt8>, recipient: Span<UInt8>) -> Bool {
        guard blamesOtherHost(diagnostic, recipient, isExact: true) else { return false }
        for at in diagnostic.indices {
            if diagnostic.end(of: "mx lookup of ", at: at) != nil { return false }
            if diagnostic.end(of: "mx' lookup of ", at: at) != nil { return false }
        }
        return true
    }

    private static func blamesOtherHost(
        _ diagnostic: Span<UInt8>,
        _ recipient: Span<UInt8>,
        isExact: Bool
    ) -> Bool {
        for at in diagnostic.indices where diagnostic.beginsName(at) {
            guard let place = diagnostic.failedHost(at: at, isExact) else { continue }
            let host: Span<UInt8> = diagnostic.extracting(place)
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

    /// The host in a report of a failed lookup that begins at this position.
    fileprivate func failedHost(at: Int, _ isExact: Bool) -> Range<Int>? {
        // Postfix in three wordings, Sendmail, Exim plain and in JSON, Gmail, and qmail.
        if let found = host(after: "name=", at, "type=", isExact) { return found }
        if let found = host(after: "service error for ", at, ":", isExact) { return found }
        if let found = host(after: "look up host ", at, ":", isExact) { return found }
        if let found = host(after: "name server: ", at, ":", isExact) { return found }
        if let found = host(after: "lookup of host \"", at, "", isExact) { return found }
        if let found = host(after: "lookup of host \\\"", at, "", isExact) { return found }
        if let found = host(after: "lookup of ", at, "responded", isExact) { return found }
        return host(after: "host named ", at, "", isExact)
    }

    /// A word is a host if it has brackets, if `suffix` follows, or, unless `isExact`, by its dot.
    private func host(
        after words: StaticString,
        _ at: Int,
        _ suffix: StaticString,
        _ isExact: Bool
    ) -> Range<Int>? {
        guard var start = end(of: words, at: at), start < count else { return nil }
        let hasBrackets: Bool = self[start] == 0x5b
        if hasBrackets { start += 1 }
        let place: Range<Int> = start..<endOfName(start)
        guard !place.isEmpty, !extracting(place).has(0x40) else { return nil }
        if hasBrackets || !isExact && extracting(place).has(0x2e) { return place }
        var next: Int = place.upperBound
        while next < count, self[next] == 0x2e || self[next] <= 0x20 { next += 1 }
        return end(of: suffix, at: next) == nil ? nil : place
    }

    /// The end of some lower-case words, if they begin at this position.
    fileprivate func end(of words: StaticString, at start: Int) -> Int? {
        let end: Int = start + words.utf8CodeUnitCount
        guard end <= count else { return nil }
        for at in start..<end where unsafe words.utf8Start[at - start] | 0x20 != self[at] | 0x20 {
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
