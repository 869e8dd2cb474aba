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

/// The bytes that hexadecimal digits stand for; nil for anything else.
public func bytesOfHex(_ text: some Collection<UInt8>) -> [UInt8]? {
    let halves = text.compactMap(\.hexValue)
    guard halves.count == text.count, halves.count % 2 == 0 else { return nil }
    return stride(from: 0, to: halves.count, by: 2).map { halves[$0] << 4 | halves[$0 + 1] }
}
