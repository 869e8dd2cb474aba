// A recipient's address inside a link: length u8, the address, and zeros up to a whole block.
//
// The padding keeps the length of a link from revealing the length of the address.

import Suppression

enum PaddedAddress {
    /// Bytes of a block; most addresses fit in one.
    static let blockBytes: Int = 32
    /// Blocks of the longest address.
    static let blocksCount: Int = 8

    static func append(_ address: [UInt8], to plain: inout [UInt8]) {
        plain.append(UInt8(address.count))
        plain += address
        plain += repeatElement(0, count: padding(after: address.count))
    }

    static func read(_ plain: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError)
        -> [UInt8]
    {
        let count: Int = Int(try cursor.u8(plain))
        let address: [UInt8] = try cursor.take(count, of: plain)
        _ = try cursor.take(padding(after: count), of: plain)
        return address
    }

    private static func padding(after count: Int) -> Int { blockBytes - 1 - count % blockBytes }
}
