// A recipient's address inside a link: length u8, the address, and zeros up to a whole block.
//
// The padding keeps the length of a link from revealing the length of the address.

import Suppression

enum PaddedAddress {
    /// Bytes of a block; most addresses fit in one.
    static let blockBytes: Int = 32
    /// Blocks of the longest address.
    static let blocksCount: Int = 8
    static let mostBytes: Int = blocksCount * blockBytes

    static func put(_ address: [UInt8], into out: inout ByteWriter) {
        out.put(byte: UInt8(address.count))
        out.put(address.span)
        for _ in 0..<padding(after: address.count) { out.put(byte: 0) }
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
