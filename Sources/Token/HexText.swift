// Keys, digests and signatures as text.

import Suppression

/// Lower-case digits of some bytes.
public func hexText(_ bytes: [UInt8]) -> String {
    let digits = Array("0123456789abcdef".utf8)
    return String(
        decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] },
        as: UTF8.self
    )
}

/// The bytes of hexadecimal digits, two for each; nil for any other text.
public func hexBytes(_ text: String) -> [UInt8]? {
    let digits: [UInt8] = text.utf8.compactMap(\.hexValue)
    guard digits.count == text.utf8.count, digits.count % 2 == 0 else { return nil }
    return (0..<digits.count / 2).map { digits[2 * $0] << 4 | digits[2 * $0 + 1] }
}
