// The one reader of hexadecimal digits: of keys in files, of percent-codes, of chunk sizes.

extension UInt8 {
    /// The value of a hexadecimal digit of either case; nil for any other character.
    @inlinable public var hexValue: UInt8? {
        switch self {
        case 0x30...0x39: self - 0x30
        case 0x41...0x46: self - 0x37
        case 0x61...0x66: self - 0x57
        default: nil
        }
    }
}
