// Who says that the author of a mail is real: Authentication-Results (RFC 8601).
//
//     mx.example.com; spf=pass (a comment) smtp.mailfrom="a b"@example.org; dkim=pass header.d=...
//
// A server copies what a stranger has chosen into its field, so comments and quoted strings are
// read as the RFC has them, and a field that does not parse says nothing. A stranger may also write
// whole fields under the server's name: those stand below the server's own.

extension Letter {
    /// Servers whose check has found the author's domain to be the sender's.
    ///
    /// Of each server, the fields count from its first down to the next `Received`, and none if it
    /// says anywhere that DMARC has failed.
    var vouchers: [[UInt8]] {
        guard let at = author.lastIndex(of: 0x40) else { return [] }
        let domain = String(decoding: author[(at + 1)...], as: UTF8.self).lowercased()
        var hop = 0
        var firstHops: [String: Int] = [:]
        var proving: [String] = []
        var denying: Set<String> = []
        for field in fields {
            if field.name == "received" { hop += 1 }
            guard field.name == "authentication-results" else { continue }
            let said = Authentication(field.value)
            let first = firstHops[said.server] ?? hop
            firstHops[said.server] = first
            if said.hasFailed { denying.insert(said.server) }
            if first == hop, said.proves(domain), !proving.contains(said.server) {
                proving.append(said.server)
            }
        }
        let servers = proving.filter { !denying.contains($0) }.map { Array($0.utf8) }
            .filter { !$0.isEmpty && $0.count <= Limits.addressBytes }
        return Array(servers.prefix(Limits.vouchersCount))
    }
}

/// One Authentication-Results.
private struct Authentication {
    /// Words between semicolons, in lower case, without comments and quotation marks.
    private var pieces: [[String]] = [[]]
    private var isWhole = true

    init(_ value: [UInt8]) {
        var word: [UInt8] = []
        var depth = 0
        var isQuoted = false
        var isEscaped = false
        for byte in value + [0x20] {
            let isBracket = byte == 0x28 || byte == 0x29
            if isEscaped {
                isEscaped = false
                if depth == 0 { word.append(byte) }
            } else if byte == 0x5c {
                isEscaped = true
            } else if byte == 0x22 {
                isQuoted.toggle()
            } else if isQuoted {
                // Where that comment ends depends on whether its writer has thought of this.
                if depth > 0, isBracket { isWhole = false }
                if depth == 0 { word.append(byte) }
            } else if isBracket {
                depth += byte == 0x28 ? 1 : -1
                if depth < 0 { isWhole = false }
            } else if depth == 0, byte <= 0x20 || byte == 0x3b {
                if !word.isEmpty {
                    let text = String(decoding: word, as: UTF8.self).lowercased()
                    pieces[pieces.count - 1].append(text)
                }
                word = []
                if byte == 0x3b { pieces.append([]) }
            } else if depth == 0 {
                word.append(byte)
            }
        }
        if depth != 0 || isQuoted || !word.isEmpty { isWhole = false }
    }

    /// Who says so.
    var server: String { pieces[0].first ?? "" }

    var hasFailed: Bool { pieces.dropFirst().contains { $0.first == "dmarc=fail" } }

    /// Whether a signature, or the envelope, belongs to this domain or one above it.
    func proves(_ domain: String) -> Bool {
        isWhole
            && pieces.dropFirst().compactMap(Authentication.proven).contains { named in
                domain == named || domain.hasSuffix(".\(named)") && named.contains(".")
            }
    }

    /// The domain for which a check has passed.
    private static func proven(by words: [String]) -> String? {
        // A stray word is the rest of an address that the server has not quoted.
        guard words.allSatisfy({ $0.contains("=") }) else { return nil }
        let properties: [String]
        switch words.first {
        case "dmarc=pass": properties = ["header.from="]
        case "dkim=pass": properties = ["header.d=", "header.i="]
        case "spf=pass": properties = ["smtp.mailfrom=", "smtp.mail="]
        default: return nil
        }
        for property in properties {
            let found = words.filter { $0.hasPrefix(property) }
            guard let word = found.first else { continue }
            guard found.count == 1 else { return nil }
            let parts = word.utf8.dropFirst(property.utf8.count)
                .split(separator: 0x40, omittingEmptySubsequences: false)
            return parts.last.map { String(decoding: $0, as: UTF8.self) }
        }
        return nil
    }
}
