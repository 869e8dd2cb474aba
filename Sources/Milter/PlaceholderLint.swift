// Finds placeholders in a message that has been sent, where each of them is a dead link.

/// Searches the decoded headers and text of a message.
package enum PlaceholderLint {
    /// One finding for the placeholder itself, and one for its first misspelling.
    ///
    /// - Parameters:
    ///   - message: the source of the message.
    ///   - distance: the edit distance between two words.
    /// - Returns: each word as `field`, and the rest of its sentence; both contain only ASCII.
    package static func findings(
        in message: [UInt8],
        distance: (String, String) -> Int
    ) -> [(field: String, text: String)] {
        let texts: [[UInt8]] = texts(of: message)
        let name: String = Placeholder.name
        let isLeft: Bool = texts.contains { Placeholder.occurs(in: $0) }
        var findings: [(field: String, text: String)] = []
        if isLeft {
            let text: String =
                "was not replaced, so its link is dead; Quell does not replace it in observe mode "
                + "or in a template that the provider stores"
            findings.append((name, text))
        }
        let right: String = name.lowercased()
        for text in texts {
            for bytes in text.split(whereSeparator: { !$0.isWordByte && $0 != UInt8(ascii: "-") })
            where (right.count / 2...right.count * 2).contains(bytes.count) {
                let word: String = bytes.lowered
                // A line break can split the placeholder, and URL encoding can lengthen it.
                if isLeft, right.contains(word) || word.contains(right) { continue }
                // The host name quell-unsubscribe is 5 edits away.
                guard word.contains("quell_unsu") || distance(word, right) <= 3 else { continue }
                let typo: String = String(decoding: bytes, as: UTF8.self)
                findings.append((typo, "looks like a mistyped placeholder; write \(name)"))
                return findings
            }
        }
        return findings
    }

    /// A message whose parts cannot be read is searched as it is.
    private static func texts(of message: [UInt8]) -> [[UInt8]] {
        // A saved message may begin with a byte order mark, or with the first line of an mbox.
        var start: Int = message.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0
        if message[start...].starts(with: "From ".utf8) {
            start = message.endOfLine(from: start, before: message.count)
        }
        guard let head = try? PartHeader(message, in: start..<message.count) else {
            return [message]
        }
        let body: [UInt8] = Array(message[head.range.upperBound...])
        guard let parts = try? MIMEParts(fields: head.fields, body: body) else { return [message] }
        let headers: [[UInt8]] = head.fields.map { HeaderText($0.value).bytes }
        // The clients leave attachments as they are, and those hold no footer.
        let leaves: [MIMEPart] = parts.leaves.filter {
            $0.type.hasPrefix("text/") && $0.obstacle != MIMEPart.attachment
        }
        return headers + leaves.map { $0.encoding.decode(body[$0.range]) }
    }
}
