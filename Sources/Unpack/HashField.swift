// MD5 and SHA-256 hashes of addresses, as suppression files write them: hexadecimal digits in
// either case, perhaps after the `0x` or `\x` that databases print.

import Suppression

/// The first 128 bits of a hash, and which kind it is.
struct AddressHash: Hashable {
    private var high: UInt64 = 0
    private var low: UInt64 = 0
    let isMD5: Bool

    /// Takes the 16 bytes of an MD5 hash or the 32 bytes of a SHA-256 hash.
    init(_ bytes: [UInt8]) {
        isMD5 = bytes.count == 16
        for at in 0..<8 {
            high = high << 8 | UInt64(bytes[at])
            low = low << 8 | UInt64(bytes[at + 8])
        }
    }
}

/// A field of a row that is a hash.
struct HashField {
    let place: Range<Int>
    let hash: AddressHash

    /// The hashes in a row.
    ///
    /// Hexadecimal digits inside an address or a URL are not a field.
    static func all(in row: [UInt8]) -> [HashField] {
        var found: [HashField] = []
        var start: Int = 0
        for end in 0...row.count where end == row.count || isBoundary(row[end]) {
            if end - start >= 32, let hash = hash(row[start..<end]) {
                found.append(HashField(place: start..<end, hash: hash))
            }
            start = end + 1
        }
        return found
    }

    /// White space, separators and quotes.
    static func isBoundary(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x09, 0x0A, 0x0D, 0x20, 0x22, 0x27, 0x2C, 0x3B, 0x7C: true
        default: false
        }
    }

    private static func hash(_ field: ArraySlice<UInt8>) -> AddressHash? {
        let isPrefixed: Bool = field.starts(with: "0x".utf8) || field.starts(with: "\\x".utf8)
        let digits: ArraySlice<UInt8> = field.dropFirst(isPrefixed ? 2 : 0)
        guard digits.count == 32 || digits.count == 64 else { return nil }
        var bytes: [UInt8] = []
        for at in stride(from: digits.startIndex, to: digits.endIndex, by: 2) {
            guard let high = digits[at].hexValue, let low = digits[at + 1].hexValue else {
                return nil
            }
            bytes.append(high << 4 | low)
        }
        return AddressHash(bytes)
    }
}
