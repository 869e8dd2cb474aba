// Recognizes Quell's keys by their form, in a header that a function must then not read.

/// The forms of API, admin, recovery and site keys.
package enum KeyForms {
    /// Each prefix, and the length of the whole key.
    private static let forms: [(prefix: [UInt8], count: Int)] = [
        (ApiKey.prefix, 46), (AdminKey.prefix, 46), (RecoveryKey.prefix, 46),
        (SiteKeyFile.prefix, 94),
    ]

    /// Whether a value of `Authorization` holds a key, also in the base64 of `Basic`.
    package static func occur(inAuthorization value: [UInt8]) -> Bool {
        let decoded: [[UInt8]] = value.split { $0 <= 0x20 || $0 == UInt8(ascii: ",") }.compactMap {
            let padding: [UInt8] = Array(repeating: UInt8(ascii: "="), count: -$0.count & 3)
            return ServiceSignature.decoded(base64: Array($0) + padding)
        }
        // Some JSON Web Tokens would have a prefix by chance, so there a key must be a whole word.
        let isToken: Bool = value.count { $0 == UInt8(ascii: ".") } >= 2
        return occur(in: value, asWord: isToken)
            || decoded.contains { occur(in: $0, asWord: false) }
    }

    private static func occur(in text: [UInt8], asWord: Bool) -> Bool {
        text.split { !isDigit($0) }.contains { (word: ArraySlice<UInt8>) -> Bool in
            forms.contains { (prefix: [UInt8], count: Int) -> Bool in
                guard !asWord else { return word.count == count && word.starts(with: prefix) }
                return word.indices.dropLast(count - 1).contains {
                    word[$0...].starts(with: prefix)
                }
            }
        }
    }

    /// Whether a byte is a digit of base64url.
    private static func isDigit(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x5f: true
        default: false
        }
    }
}
