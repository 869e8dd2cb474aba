// What a check function learns about a message only if its manifest asks with `sees`.
//
//     header   flags, at 48: 1 addresses follow the items, 2 names follow them
//     item     at 25: bytes of the local part u8 | of the domain u8 | 0 u8 |
//                     offset of the address u16 | offset of the names u16
//     address  local part | "@" | domain
//     names    bytes of the stream's u8 | of the topic's u8 | stream | topic
//
// Offsets count from the start of the request.

/// The recipient's address and the names of stream and topic.
///
/// A part that the manifest does not list under `sees` is empty.
public struct CheckDetails: Equatable, Sendable {
    /// What precedes the `@`, in lower case; dots and a `+tag` are kept.
    public private(set) var localPart: [UInt8] = []
    /// What follows the `@`, in lower case and in ASCII (`xn--` for an international name).
    public private(set) var domain: [UInt8] = []
    /// The name of the stream.
    public private(set) var streamName: [UInt8] = []
    /// The name of the topic; empty if the check names none.
    public private(set) var topicName: [UInt8] = []

    /// All parts are empty.
    public init() {}

    /// Reads the details of one item of a batch whose count was read before.
    ///
    /// The arrays keep their room: a guest frees no memory during a call.
    public mutating func read(_ bytes: Span<UInt8>, item: Int) throws(AbiError) {
        let flags: UInt8 = bytes[Abi.flagsOffset]
        var cursor = AbiCursor(end: bytes.count)
        cursor.offset = Abi.requestHeaderBytes + item * Abi.checkItemBytes + 24
        let word: UInt64 = try cursor.number(bytes, 8)
        if flags & Abi.addressesFlag != 0 {
            cursor.offset = Int(word >> 32 & 0xffff)
            try cursor.read(bytes, Int(word >> 8 & 0xff), into: &localPart)
            cursor.offset += 1
            try cursor.read(bytes, Int(word >> 16 & 0xff), into: &domain)
        }
        if flags & Abi.namesFlag != 0 {
            cursor.offset = Int(word >> 48)
            let lengths: UInt64 = try cursor.number(bytes, 2)
            try cursor.read(bytes, Int(lengths & 0xff), into: &streamName)
            try cursor.read(bytes, Int(lengths >> 8), into: &topicName)
        }
    }
}

extension Abi {
    /// Where the flags are in the header of a request.
    public static var flagsOffset: Int { 48 }
    /// The flag of a batch that has addresses.
    public static var addressesFlag: UInt8 { 1 }
    /// The flag of a batch that has the names of streams and topics.
    public static var namesFlag: UInt8 { 2 }
}

extension AbiCursor {
    mutating func read(
        _ bytes: Span<UInt8>,
        _ count: Int,
        into text: inout [UInt8]
    ) throws(AbiError) {
        guard count <= end - offset else { throw .malformed }
        text.removeAll(keepingCapacity: true)
        for at in offset..<offset + count { text.append(bytes[at]) }
        offset += count
    }
}
