// Which links and sealed mailboxes of ours a mail names.
//
// A link is what stands behind `/u/` in a URL, behind `u1.` in a subject, and in CFBL-Feedback-ID
// (RFC 9477), which providers give back. They black out the person's address, and the sealed link
// stays. It is cut long, not exactly: the node undoes what mail programs do to links, and a text
// that is none does not open. Some give back no more than the return path, or the mailto: address.

extension Letter {
    /// In the mail's own subject first, then in the headers of what it quotes, then in texts.
    ///
    /// Other sites have `/u/` in their URLs, too: what does not begin as a token does comes last.
    var links: [[UInt8]] {
        var likely: [[UInt8]] = []
        var others: [[UInt8]] = []
        var tokens: Set<ArraySlice<UInt8>> = []
        func take(_ text: [UInt8], behind mark: [UInt8]) {
            var at = 0
            while likely.count < Limits.linksCount, let next = text.place(of: mark, from: at) {
                at = next + mark.count
                let link = text[at...].prefix(Limits.linkCharacters)
                guard link.count >= 80 else { return }
                if let token = link.token {
                    if tokens.insert(token).inserted { likely.append(Array(link)) }
                } else if others.count < Limits.linksCount {
                    others.append(Array(link))
                }
            }
        }
        // The others as they stand in a link that a gateway has wrapped.
        let paths = ["/u/", "%2Fu%2F", "%2fu%2f"].map { Array($0.utf8) }
        take(value("subject"), behind: StopWords.tokenMark)
        for field in quotedFields + parts.flatMap(\.reportFields) {
            switch field.name {
            case "cfbl-feedback-id": take([0x20] + field.value, behind: [0x20])
            case "list-unsubscribe": take(field.value, behind: paths[0])
            default: break
            }
        }
        for text in parts.map(\.text) + quotedTexts {
            for path in paths { take(text, behind: path) }
        }
        return Array((likely + others).prefix(Limits.linksCount))
    }

    /// In what the mail quotes; those for opting out first, as they know the topic.
    var mailboxes: [[UInt8]] {
        var found: [[UInt8]] = []
        for text in quotedFields.map(\.value) + parts.map(\.text) + quotedTexts {
            for one in text.sealedMailboxes where found.count < Limits.linksCount {
                if !found.contains(one) { found.append(one) }
            }
        }
        return found.filter { $0[0] == 0x75 } + found.filter { $0[0] != 0x75 }
    }
}

extension LetterPart {
    /// CFBL's reports may repeat the id among their own fields.
    fileprivate var reportFields: [LetterField] {
        type == "message/feedback-report" ? Array(LetterField.blocks(text).joined()) : []
    }
}

extension UInt8 {
    /// Of ASCII.
    var isLetterOrDigit: Bool { 0x61...0x7a ~= self | 0x20 || 0x30...0x39 ~= self }
}

extension ArraySlice<UInt8> {
    /// What tells this link from others, if it begins with the version of a token in base64.
    fileprivate var token: ArraySlice<UInt8>? {
        let run = prefix { $0.isLetterOrDigit || $0 == 0x2d || $0 == 0x5f }
        guard run.count >= 2 else { return nil }
        // Versions 4 to 7 begin with `B`. After `A` or `C`, the letters `A` to `P` mean 0 or 8.
        let isEarly: Bool = 0x41...0x50 ~= run[run.startIndex + 1]
        guard run.first == 0x42 || run.first == (isEarly ? 0x43 : 0x41) else { return nil }
        // One that is folded goes on behind the fold.
        return run.count >= 80 ? run : self
    }
}

extension [UInt8] {
    /// Words that have the form of a sealed mailbox, in lower case.
    var sealedMailboxes: [[UInt8]] {
        split { !$0.isLetterOrDigit }
            .filter { word in
                word.count == Limits.mailboxCharacters
                    || word.count == Limits.labelledPathCharacters
                        && word[word.startIndex] | 0x20 == 0x62
            }
            .map { word in word.map { $0 | 0x20 } }
            .filter { word in
                (word[0] == 0x75 || word[0] == 0x62)
                    && word.allSatisfy { $0 >= 0x61 || 0x32...0x37 ~= $0 }
            }
    }

    /// Where these bytes stand next; nil for nowhere.
    func place(of wanted: [UInt8], from start: Int = 0) -> Int? {
        guard start + wanted.count <= count else { return nil }
        return (start...(count - wanted.count)).first { at in
            self[at] == wanted[0] && self[at..<at + wanted.count].elementsEqual(wanted)
        }
    }
}
