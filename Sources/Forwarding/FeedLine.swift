// A line of the feed, as far as a destination must understand it.

import Foundation

/// What holds for one mark.
struct FeedLine: Decodable {
    let person: String
    /// Nil for one that was deleted.
    let stream: String?
    let topic: String?
    let reason: String
    let suppressed: Bool
    let source: String?
    /// The domain of a domain rule.
    let domain: String?

    init(_ bytes: [UInt8]) throws {
        self = try JSONDecoder().decode(FeedLine.self, from: Data(bytes))
    }

    /// The erasures among some lines, including those that a consent has since removed.
    static func erasures(in lines: [[UInt8]]) throws -> [FeedLine] {
        let reason: [UInt8] = Array(#","reason":"erasure""#.utf8)
        return try lines.filter { !$0.occurrences(of: reason).isEmpty }.map(FeedLine.init)
    }

    /// Removes `ref` from the lines that precede an active erasure of their recipient.
    ///
    /// Later lines are left alone: a `ref` in them was set after a new sign-up.
    static func removingErasedRefs(from lines: [[UInt8]]) throws -> [[UInt8]] {
        var people: Set<String> = []
        var cleaned: [[UInt8]] = lines
        for at in lines.indices.reversed() {
            if let line = try erasures(in: [lines[at]]).first, line.suppressed {
                people.insert(line.person)
            }
            cleaned[at] = removingRefs(of: people, from: lines[at])
        }
        return cleaned
    }

    /// Sets `ref` to null in every entry of these recipients, and keeps all other bytes.
    ///
    /// A node writes `ref` directly after `person`. The text need not be valid JSON: a crash may
    /// have cut off a dead letter.
    static func removingRefs(of people: Set<String>, from text: [UInt8]) -> [UInt8] {
        guard !people.isEmpty else { return text }
        let name: [UInt8] = Array(#"","ref":"#.utf8)
        let quote: UInt8 = UInt8(ascii: "\"")
        var out: [UInt8] = []
        var copied: Int = 0
        for start in text.occurrences(of: name + [quote]) where start >= copied {
            let person: String = String(decoding: text[..<start].suffix(32), as: UTF8.self)
            guard people.contains(person) else { continue }
            var end: Int = start + name.count + 1
            while end < text.count, text[end] != quote, text[end] != 0x0A {
                end += text[end] == UInt8(ascii: "\\") ? 2 : 1
            }
            out += text[copied..<start]
            out += name + Array("null".utf8)
            copied = end < text.count && text[end] == quote ? end + 1 : min(end, text.count)
        }
        out += text[copied...]
        return out
    }
}

extension [UInt8] {
    /// Where some bytes begin; they must not be empty.
    fileprivate func occurrences(of part: [UInt8]) -> [Int] {
        var found: [Int] = []
        var at: Int = 0
        while at + part.count <= count {
            if self[at] == part[0], self[at...].starts(with: part) { found.append(at) }
            at += 1
        }
        return found
    }
}
