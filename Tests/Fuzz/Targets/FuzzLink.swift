// Mangled links: few texts to try, whatever comes; and what a mail program may do to a link, in any
// mixture, is undone.
//
//     input as text       a bounded number of texts, each of a token's length and letters
//     input as program    24 bytes for a token, then what happens to it, a byte each

import Token

enum FuzzLink {
    private static let letters = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8
    )
    private static let folds = [" ", "%20", "%0D%0A%20", "%0d%0a\t", "=%0D%0A", "%250A%2520"]
    private static let tails = [
        "/", ".", ")", "%3E", "%3e", "]", ",", ";", "'", "\"", "%20", "=", "%3D", "&amp;x=1",
        "%3Futm_source=a", "%2520",
    ]

    static func finding(_ bytes: [UInt8]) -> String? {
        let found = MangledLink.candidates(bytes.span)
        let most: Int = MangledLink.candidatesCount * Set(found.map(\.count)).count
        if found.count > most { return "\(found.count) texts to try" }
        for text in found {
            let bare: [Int] = [LinkToken.characterCount, LinkToken.longCharacterCount]
            let forAddress: [Int] = [0, 43, 86, 128, 171, 214, 256, 299, 342]
            var lengths: [Int] = []
            for base in bare {
                for added in forAddress {
                    let count: Int = base + added
                    lengths.append(count)
                    lengths.append(count + LinkToken.tagCharacterCount)
                }
            }
            let isToken = lengths.contains(text.count) && text.allSatisfy(letters.contains)
            if !isToken { return "a text to try that is no token" }
            if text == bytes { return "the text itself is tried again" }
            if !MangledLink.candidates(text.span).isEmpty { return "a whole token is repaired" }
        }
        return bytes.count > 24 ? program(bytes) : nil
    }

    private static func program(_ bytes: [UInt8]) -> String? {
        // The second letter says how long it is.
        let isLong = bytes[0] > 127
        let count = isLong ? LinkToken.longCharacterCount : LinkToken.characterCount
        let token =
            Array((isLong ? "Ag" : "AQ").utf8)
            + (2..<count).map {
                letters[Int(bytes[$0 % 24] &+ UInt8($0)) % letters.count]
            }
        var parts = token.map { [$0] }
        for byte in bytes[24...].prefix(4) {
            let place = 1 + Int(byte) % (token.count - 2)
            switch byte >> 6 {
            case 0: parts[place] = Array("%\(String(token[place], radix: 16))".utf8)
            case 1: parts[place] = Array("%25\(String(token[place], radix: 16))".utf8)
            case 2: parts[place] += Array(folds[Int(byte) % folds.count].utf8)
            default: if isLost(token[token.count - 1]) { parts[token.count - 1] = [] }
            }
        }
        let tail = Array(tails[Int(bytes[24]) % tails.count].utf8)
        let text = parts.flatMap { $0 } + tail
        return MangledLink.candidates(text.span).contains(token)
            ? nil : "not undone: \(String(decoding: text, as: UTF8.self))"
    }

    private static func isLost(_ letter: UInt8) -> Bool { letter == 0x2D || letter == 0x5F }
}
