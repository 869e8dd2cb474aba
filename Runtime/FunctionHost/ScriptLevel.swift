// Finds the lowest level of the JavaScript API that a bundle needs, from its text.
//
// The level only keeps a version from nodes of an older release. The engine offers a script
// whatever it names, so a use that this file misses still works on this release.

import Foundation

/// What a bundle uses of level 2.
struct ScriptLevel {
    private let bundle: Data

    init(_ code: [UInt8]) { bundle = Data(code) }

    var number: Int { importsPublicKey || needsFromHex ? 2 : 1 }

    /// A script that also tests for the method, or assigns its own, works without it.
    private var needsFromHex: Bool {
        let uses: [Data] = texts(after: "Uint8Array.fromHex")
        return !uses.isEmpty && uses.allSatisfy { $0.first == UInt8(ascii: "(") }
    }

    /// A library such as jose names every algorithm, also where it imports only HMAC keys.
    var importsPublicKey: Bool {
        let names: [String] = ["Ed25519", "ECDSA", "RSASSA-PKCS1"]
        guard names.contains(where: { !texts(after: $0).isEmpty }) else { return false }
        return texts(after: ".importKey(").contains { (rest: Data) -> Bool in
            var depth: Int = 1
            let arguments: Data = rest.prefix { (byte: UInt8) -> Bool in
                depth += byte == UInt8(ascii: "(") ? 1 : byte == UInt8(ascii: ")") ? -1 : 0
                return depth > 0
            }
            return arguments.range(of: Data("HMAC".utf8)) == nil
        }
    }

    /// The rest of the bundle after each occurrence of a word.
    private func texts(after word: String) -> [Data] {
        var found: [Data] = []
        while let range = (found.last ?? bundle).range(of: Data(word.utf8)) {
            found.append(bundle[range.upperBound...])
        }
        return found
    }
}
