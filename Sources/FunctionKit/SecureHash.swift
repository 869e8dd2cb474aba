// Hashes and HMAC (RFC 2104), for functions that verify signatures. The node computes them, so
// they add no code to a module.

/// A hash algorithm; the raw value is its number in the ABI.
public enum SecureHash: Int32, Sendable {
    /// SHA-1, for the signatures of older systems.
    case sha1 = 1
    /// SHA-256.
    case sha256
    /// SHA-384.
    case sha384
    /// SHA-512.
    case sha512
}

#if arch(wasm32)
    @_extern(c, "quell_digest")
    private func hostDigest(
        _ algorithm: Int32,
        _ message: UnsafePointer<UInt8>?,
        _ count: Int32,
        _ result: UnsafeMutablePointer<UInt8>?
    ) -> Int32

    @_extern(c, "quell_hmac")
    private func hostHMAC(
        _ algorithm: Int32,
        _ key: UnsafePointer<UInt8>?,
        _ keyCount: Int32,
        _ message: UnsafePointer<UInt8>?,
        _ count: Int32,
        _ result: UnsafeMutablePointer<UInt8>?
    ) -> Int32

    extension SecureHash {
        /// Room for the longest result, that of SHA-512.
        private var buffer: [UInt8] { [UInt8](repeating: 0, count: 64) }

        /// The hash of a message.
        public func digest(of message: [UInt8]) -> [UInt8] {
            var result: [UInt8] = buffer
            let count: Int32 = unsafe hostDigest(rawValue, message, Int32(message.count), &result)
            result.removeLast(result.count - Int(count))
            return result
        }

        /// The HMAC of a message.
        public func hmac(of message: [UInt8], key: [UInt8]) -> [UInt8] {
            var result: [UInt8] = buffer
            let count: Int32 = unsafe hostHMAC(
                rawValue,
                key,
                Int32(key.count),
                message,
                Int32(message.count),
                &result
            )
            result.removeLast(result.count - Int(count))
            return result
        }

        /// Whether a signature is the HMAC of a message, compared in constant time.
        ///
        /// It is false for an empty key, with which anybody could sign.
        public func verify(_ signature: [UInt8], of message: [UInt8], key: [UInt8]) -> Bool {
            let expected: [UInt8] = hmac(of: message, key: key)
            guard !key.isEmpty, signature.count == expected.count else { return false }
            var difference: UInt8 = 0
            for at in expected.indices { difference |= expected[at] ^ signature[at] }
            return difference == 0
        }
    }

    extension [UInt8] {
        /// Decodes hexadecimal digits in either case; nil for any other text.
        public init?(hexadecimal text: [UInt8]) {
            guard text.count % 2 == 0 else { return nil }
            self = []
            for at in stride(from: 0, to: text.count, by: 2) {
                guard let high = Percent.digit(text[at]), let low = Percent.digit(text[at + 1])
                else { return nil }
                append(high << 4 | low)
            }
        }

        /// Decodes base64 or base64url, with or without padding; nil for any other text.
        public init?(base64 text: [UInt8]) {
            var end: Int = text.count
            while end > 0, end > text.count - 2, text[end - 1] == 0x3d { end -= 1 }
            guard end % 4 != 1 else { return nil }
            self = []
            var bits: UInt32 = 0
            for at in 0..<end {
                let value: UInt8
                switch text[at] {
                case 0x41...0x5a: value = text[at] - 0x41
                case 0x61...0x7a: value = text[at] - 0x61 + 26
                case 0x30...0x39: value = text[at] - 0x30 + 52
                case 0x2b, 0x2d: value = 62
                case 0x2f, 0x5f: value = 63
                default: return nil
                }
                bits = bits << 6 | UInt32(value)
                if at % 4 > 0 { append(UInt8(truncatingIfNeeded: bits >> (6 - 2 * (at % 4)))) }
            }
        }
    }
#endif
