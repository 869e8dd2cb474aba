// Finds status codes and known phrases in a diagnostic text.
//
//     550-5.1.1 <ada@example.com>: User doesn't exist at mx.example.com
//     reply, status, and the words:  @  user  doesnt  exist  at  .
//
// An address or host name is one word, so `quota@example.com` says nothing about a quota. Codes are
// not words, because a multi-line reply repeats them in the middle of its sentences. The longest
// phrase at each position wins. The buffers are reused: a wasm function never frees memory.

/// Scans diagnostic texts.
struct BounceScanner: Sendable {
    private let phrases = BouncePhrases()
    /// The text in lower-case ASCII, without apostrophes.
    private var text = [UInt8](repeating: 0, count: Limits.diagnosticBytes)
    private var textCount = 0
    private var words = [UInt64](repeating: 0, count: Limits.diagnosticBytes)
    private var wordCount = 0

    mutating func scan(_ bytes: Span<UInt8>) -> BounceEvidence {
        var evidence = BounceEvidence()
        normalize(bytes)
        split(into: &evidence)
        match(into: &evidence)
        return evidence
    }

    private mutating func normalize(_ bytes: Span<UInt8>) {
        textCount = 0
        var at = 0
        while at < bytes.count, textCount < Limits.diagnosticBytes {
            var character = UInt32(bytes[at])
            at += 1
            if character == 0x5c, at < bytes.count {
                let escape = bytes[at]
                at += 1
                character = escape == 0x2f ? 0x2f : 0x20
                if escape == 0x75, at + 4 <= bytes.count {
                    character = 0
                    for digit in at..<at + 4 {
                        character = character << 4 | UInt32(Percent.digit(bytes[digit]) ?? 0)
                    }
                    at += 4
                }
            }
            guard character < 0x80, character != 0x27 else { continue }
            let byte = UInt8(truncatingIfNeeded: character)
            text[textCount] = byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : max(byte, 0x20)
            textCount += 1
        }
    }

    private mutating func split(into evidence: inout BounceEvidence) {
        wordCount = 0
        var at = 0
        var followsReply = true
        while at < textCount {
            let byte = text[at]
            guard byte.isWordByte else {
                // An empty name, as in `550 : User unknown`.
                if byte == 0x3a, followsReply, at == 0 || text[at - 1] == 0x20 || isAt("<>", at - 2)
                {
                    append(BouncePhrases.word(0x3a))
                    followsReply = false
                }
                at += 1
                continue
            }
            let end = endOfName(from: at)
            followsReply = false
            if isAt("://", end) {
                at = takeURL(from: end, into: &evidence)
            } else if let sign = index(of: 0x40, at, end) {
                // A server that verifies the sender repeats Quell's own return path.
                if sign - at == Limits.returnPathCharacters { evidence.add(.sender) }
                // Replies name the postmaster as a contact.
                if !isAt("postmaster@", at) { evidence.add(mailbox: hashOfAddress(at, end)) }
                append(BouncePhrases.word(0x40))
                at = end
            } else {
                followsReply = takeName(at, end, into: &evidence)
                at = end
            }
        }
        if wordCount > 0 { evidence.add(.words) }
    }

    /// The end of a run of words that signs join into an address or a host name.
    private func endOfName(from start: Int) -> Int {
        var end = start
        while end < textCount {
            let byte = text[end]
            let joins =
                byte == 0x2d || byte == 0x5f || byte == 0x2b || byte == 0x40
                || byte == 0x2e && end + 1 < textCount && text[end + 1].isWordByte
                    && text[end - 1] != 0x2e
            guard byte.isWordByte || joins else { break }
            end += 1
        }
        return end
    }

    /// The FNV-1a hash of an address, without the `550-` of a reply's line before it; never 0.
    private func hashOfAddress(_ start: Int, _ end: Int) -> UInt64 {
        let hasCode: Bool =
            end - start > 4 && text[start + 3] == 0x2d && number(start, start + 3) >= 400
        var hash: FNV1a = FNV1a()
        for at in (hasCode ? start + 4 : start)..<end { hash.add(text[at]) }
        return hash.value | 1 << 63
    }

    /// Takes codes, plain words or a host name; returns whether it ends with a reply code.
    private mutating func takeName(
        _ start: Int,
        _ end: Int,
        into evidence: inout BounceEvidence
    ) -> Bool {
        var at = start
        var isReply = false
        while at < end {
            var stop = at
            while stop < end, text[stop].isWordByte || text[stop] == 0x2e { stop += 1 }
            let value = number(at, stop)
            let isCode = stop - at == 3 && value >= 400 && value < 580
            if stop > at { isReply = isCode }
            if isCode {
                evidence.add(reply: value)
            } else if stop > at, !takeStatus(at, stop, into: &evidence) {
                guard index(of: 0x2e, at, end) == nil else {
                    findBlocklist(at, end, into: &evidence)
                    append(BouncePhrases.word(0x2e))
                    return false
                }
                let isLongNumber = value >= 0 && stop - at >= 8
                append(isLongNumber ? BouncePhrases.word(0x23) : word(at, stop))
            }
            at = stop + 1
        }
        return isReply
    }

    /// Takes a status such as `5.1.1`; returns false for anything else.
    private func takeStatus(_ start: Int, _ end: Int, into evidence: inout BounceEvidence) -> Bool {
        guard end - start >= 5, end - start <= 7, text[start + 1] == 0x2e, text[start + 3] == 0x2e
        else { return false }
        let kind = number(start, start + 1)
        let subject = number(start + 2, start + 3)
        let detail = number(start + 4, end)
        guard kind == 4 || kind == 5, subject >= 0, detail >= 0 else { return false }
        evidence.add(code: BounceSign(subject: subject, detail: detail))
        evidence.add(status: kind * 10_000 + subject * 1_000 + detail)
        if kind == 4 { evidence.add(code: .temporaryCode) }
        return true
    }

    /// Skips the rest of a URL and returns its end.
    private func takeURL(from start: Int, into evidence: inout BounceEvidence) -> Int {
        let end = index(of: 0x20, start, textCount) ?? textCount
        findBlocklist(start, end, into: &evidence)
        return end
    }

    /// Some replies consist only of a blocklist's host name or URL.
    private func findBlocklist(_ start: Int, _ end: Int, into evidence: inout BounceEvidence) {
        var at = start
        while at < end {
            var stop = at
            while stop < end, text[stop].isWordByte { stop += 1 }
            if stop > at, phrases.find(BouncePhrases.join(0, word(at, stop))) == .blocklist {
                evidence.add(.blocklist)
            }
            at = stop + 1
        }
    }

    /// Finds the phrases, and joins each predicate to its nearest subject.
    private func match(into evidence: inout BounceEvidence) {
        var subject = BounceSign.otherSubject
        // Words since the subject, without qualifiers, addresses and host names.
        var gap = 0
        var followsAddress = false
        var last = BounceSign.plain
        // The sign before this one, without qualifiers.
        var previous = BounceSign.plain
        var at = 0
        while at < wordCount {
            let (sign, end) = longestPhrase(from: at)
            let isAddress = sign == .plain && words[at] == BouncePhrases.word(0x40)
            let isName = isAddress || sign == .plain && words[at] == BouncePhrases.word(0x2e)
            var absent = BounceSign.otherSubject
            switch sign {
            case .user, .recipient, .domain, .otherSubject:
                if previous == .noSuch || previous == .bad || previous == .unknown { absent = sign }
                (subject, gap) = (sign, 0)
            case .recipientRejected:
                (subject, gap) = (.user, Limits.adjectiveGapCount + 1)
                evidence.add(.refusal)
            case .missing, .nonexistent:
                if gap <= Limits.predicateGapCount { absent = subject }
                if followsAddress, absent == .otherSubject { absent = .user }
            case .unknown:
                // With words on both sides, it probably describes the next one.
                if gap <= (end == wordCount ? Limits.adjectiveGapCount : 0) { absent = subject }
                if end == wordCount, followsAddress || last == .recipientRejected { absent = .user }
            case .qualifier: break
            default:
                evidence.add(sign)
                if !isName { gap += end - at }
            }
            if absent == .user || absent == .recipient || sign == .noSuchUser {
                evidence.add(.noUser)
                let isExplicit = absent == .recipient || sign == .nonexistent || previous == .noSuch
                // The gap in "user does not exist" is one word.
                let isAdjacent = absent == subject && gap <= (sign == .nonexistent ? 1 : 0)
                if isExplicit, isAdjacent { evidence.add(.noSuchUser) }
            }
            if absent == .domain { evidence.add(.someDomainMissing) }
            if sign != .qualifier {
                previous = sign
                followsAddress = isAddress
            }
            if sign != .ignored, !isName { last = sign }
            at = end
        }
        if last == .recipientRejected { evidence.add(.endsWithRecipientRejected) }
    }

    private func longestPhrase(from start: Int) -> (sign: BounceSign, end: Int) {
        var best = (sign: BounceSign.plain, end: start + 1)
        var hash: UInt64 = 0
        for at in start..<wordCount {
            hash = BouncePhrases.join(hash, words[at])
            guard let sign = phrases.find(hash) else { break }
            if sign != .plain { best = (sign, at + 1) }
        }
        return best
    }

    private mutating func append(_ word: UInt64) {
        words[wordCount] = word
        wordCount += 1
    }

    private func word(_ start: Int, _ end: Int) -> UInt64 {
        var word: UInt64 = 0
        for at in start..<end { word = BouncePhrases.word(text[at], after: word) }
        return word
    }

    /// The value of a run of digits, capped at 1,000; -1 for anything else.
    private func number(_ start: Int, _ end: Int) -> Int {
        var value = start < end ? 0 : -1
        for at in start..<end {
            guard text[at] >= 0x30, text[at] <= 0x39 else { return -1 }
            value = min(value * 10 + Int(text[at] - 0x30), 1_000)
        }
        return value
    }

    private func index(of byte: UInt8, _ start: Int, _ end: Int) -> Int? {
        for at in start..<end where text[at] == byte { return at }
        return nil
    }

    private func isAt(_ wanted: StaticString, _ offset: Int) -> Bool {
        offset + wanted.utf8CodeUnitCount <= textCount && text.holds(wanted, at: offset)
    }
}

extension UInt8 {
    fileprivate var isWordByte: Bool {
        self >= 0x61 && self <= 0x7a || self >= 0x30 && self <= 0x39
    }
}
