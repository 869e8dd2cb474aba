// Which links of ours a mail names, and who says that its author is real.
//
// A link is what stands behind `/u/` in a URL, behind `u1.` in a subject, and in CFBL-Feedback-ID
// (RFC 9477), which providers give back. They black out the person's address, and the sealed link
// stays. It is cut long, not exactly: the node undoes what mail programs do to links, and a text
// that is none does not open.

extension Letter {
    /// In the mail's own subject first, then in the headers of what it quotes, then in texts.
    var links: [[UInt8]] {
        var found: [[UInt8]] = []
        func take(_ text: [UInt8], behind mark: [UInt8]) {
            var at = 0
            while found.count < Limits.linksCount, let next = text.place(of: mark, from: at) {
                at = next + mark.count
                let link = Array(text[at...].prefix(Limits.linkCharacters))
                if link.count >= 80, !found.contains(link) { found.append(link) }
            }
        }
        let path = Array("/u/".utf8)
        take(value("subject"), behind: StopWords.tokenMark)
        for field in quotedFields + parts.flatMap(\.reportFields) {
            switch field.name {
            case "cfbl-feedback-id": take([0x20] + field.value, behind: [0x20])
            case "list-unsubscribe": take(field.value, behind: path)
            default: break
            }
        }
        for text in parts.map(\.text) + quotedTexts { take(text, behind: path) }
        return found
    }

    /// Servers whose check has found the author's domain to be the sender's (RFC 8601).
    ///
    /// Only the fields on top may be the operator's own server's, and it removes others that bear
    /// its name; so whoever is not asked for is not believed.
    var vouchers: [[UInt8]] {
        guard let at = author.lastIndex(of: 0x40) else { return [] }
        let domain = String(decoding: author[(at + 1)...], as: UTF8.self).lowercased()
        var found: [[UInt8]] = []
        for field in fields where field.name == "authentication-results" {
            let results = Authentication(field.value)
            let server = Array(results.server.utf8)
            if results.proves(domain), !server.isEmpty, server.count <= Limits.addressBytes,
                found.count < Limits.vouchersCount
            {
                found.append(server)
            }
        }
        return found
    }
}

/// One Authentication-Results.
struct Authentication {
    /// Who says so, in lower case.
    let server: String
    private let results: [[String]]

    init(_ value: [UInt8]) {
        var depth = 0
        var bare: [UInt8] = []
        for byte in value {
            if byte == 0x28 { depth += 1 }
            if depth == 0 { bare.append(byte) }
            if byte == 0x29, depth > 0 { depth -= 1 }
        }
        let text = String(decoding: bare, as: UTF8.self).lowercased()
        let pieces = text.split(separator: ";", omittingEmptySubsequences: false).map { piece in
            piece.split { " \t\r\n".contains($0) }.map(String.init)
        }
        server = pieces.first?.first ?? ""
        results = Array(pieces.dropFirst())
    }

    /// Whether a signature, or the envelope, belongs to this domain or one above it.
    func proves(_ domain: String) -> Bool {
        results.contains { words in
            func names(_ properties: String...) -> Bool {
                words.contains { word in
                    let parts = word.split(separator: "=", maxSplits: 1)
                    guard parts.count == 2, properties.contains(String(parts[0])) else {
                        return false
                    }
                    let named = parts[1].split(separator: "@").last ?? ""
                    return domain == named || domain.hasSuffix(".\(named)") && named.contains(".")
                }
            }
            switch words.first {
            case "dmarc=pass": return names("header.from")
            case "dkim=pass": return names("header.d", "header.i")
            case "spf=pass": return names("smtp.mailfrom", "smtp.mail")
            default: return false
            }
        }
    }
}

extension LetterPart {
    /// CFBL's reports may repeat the id among their own fields.
    fileprivate var reportFields: [LetterField] {
        type == "message/feedback-report" ? Array(LetterField.blocks(text).joined()) : []
    }
}

extension [UInt8] {
    /// Where these bytes stand next; nil for nowhere.
    fileprivate func place(of wanted: [UInt8], from start: Int) -> Int? {
        guard start + wanted.count <= count else { return nil }
        return (start...(count - wanted.count)).first { at in
            self[at] == wanted[0] && self[at..<at + wanted.count].elementsEqual(wanted)
        }
    }
}
