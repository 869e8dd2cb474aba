// Values by name: headers of a request, and the variables and secrets that the manifest names.
//
//     each: bytes of the name u8 | of the value u16 | name | value
//
// They lie here as they travel, so that a handler that reads none carries no code for them.

/// Some names with their values; few, so a look-up walks over all.
public struct NamedValues: Equatable, Sendable {
    /// As they travel.
    public let bytes: [UInt8]

    /// None.
    public init() { bytes = [] }

    /// Takes over what has travelled; it is believed no further than it reaches.
    init(travelled bytes: [UInt8]) { self.bytes = bytes }

    /// Puts some together; a name beyond 255 bytes or a value beyond 65,535 is left out.
    public init(_ pairs: [(name: [UInt8], value: [UInt8])]) {
        var bytes: [UInt8] = []
        for (name, value) in pairs {
            guard let count = UInt8(exactly: name.count), let length = UInt16(exactly: value.count)
            else { continue }
            bytes.append(count)
            bytes.append(littleEndian: length)
            bytes.append(contentsOf: name)
            bytes.append(contentsOf: value)
        }
        self.bytes = bytes
    }

    /// The value of a name, whose letters may be of either case; nil for one that is not here.
    public subscript(name: StaticString) -> [UInt8]? {
        var at = 0
        while let (found, value) = next(&at) {
            if found.count == name.utf8CodeUnitCount, isNamed(name, at: found.lowerBound) {
                return Array(bytes[value])
            }
        }
        return nil
    }

    /// All of them, for the host.
    public var pairs: [(name: [UInt8], value: [UInt8])] {
        var pairs: [(name: [UInt8], value: [UInt8])] = []
        var at = 0
        while let (name, value) = next(&at) {
            pairs.append((Array(bytes[name]), Array(bytes[value])))
        }
        return pairs
    }

    private func next(_ at: inout Int) -> (name: Range<Int>, value: Range<Int>)? {
        guard bytes.count - at >= 3 else { return nil }
        let name = at + 3..<at + 3 + Int(bytes[at])
        let length = Int(bytes[at + 1]) + Int(bytes[at + 2]) * 256
        let value = name.upperBound..<name.upperBound + length
        guard value.upperBound <= bytes.count else { return nil }
        at = value.upperBound
        return (name, value)
    }

    private func isNamed(_ name: StaticString, at start: Int) -> Bool {
        name.withUTF8Buffer { letters in
            for index in 0..<letters.count {
                let letter = unsafe letters[index]
                guard NamedValues.lower(letter) == NamedValues.lower(bytes[start + index]) else {
                    return false
                }
            }
            return true
        }
    }

    private static func lower(_ byte: UInt8) -> UInt8 {
        byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte
    }
}

extension Abi {
    /// The flag of a batch of checks that ends with the rule's variables.
    public static var variablesFlag: UInt8 { 32 }
    /// Where the header of such a batch has their offset and their length, each a u16.
    public static var variablesPlaceOffset: Int { 56 }
}
