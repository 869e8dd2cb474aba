// What a check function learns from the sender, if its manifest asks with `sees`.
//
//     header      flags, at 48: 4 the tenant, 8 the tag, 16 the attributes
//     after the items, with any of those flags: for each item the offset of its context u16
//     context     bytes of the tenant u8 | of the tag u8 | of the attributes u16 |
//                 tenant | tag | attributes
//     attribute   bytes of the name u8 | of the value u8 | name | value
//
// Offsets count from the start of the request.

/// Values that the sender passed with a message, such as the recipient's country.
public struct CheckAttributes: Equatable, Sendable {
    /// As they are encoded in a request.
    public fileprivate(set) var bytes: [UInt8] = []

    /// None.
    public init() {}

    /// Adds one; the name and the value have at most 255 bytes each.
    public mutating func append(name: [UInt8], value: [UInt8]) {
        bytes.append(UInt8(name.count))
        bytes.append(UInt8(value.count))
        bytes.append(contentsOf: name)
        bytes.append(contentsOf: value)
    }

    /// The value of an attribute, without allocating; nil if the sender did not pass it.
    public subscript(name: StaticString) -> ArraySlice<UInt8>? {
        firstValue { $0.equals(name) }
    }

    /// The value of the first attribute whose name matches.
    public func firstValue(where matches: (ArraySlice<UInt8>) -> Bool) -> ArraySlice<UInt8>? {
        var at: Int = 0
        while bytes.count - at >= 2 {
            let middle: Int = at + 2 + Int(bytes[at])
            let end: Int = middle + Int(bytes[at + 1])
            guard end <= bytes.count else { return nil }
            if matches(bytes[at + 2..<middle]) { return bytes[middle..<end] }
            at = end
        }
        return nil
    }
}

/// The tenant, and what the sender says about a message.
///
/// A part that the manifest does not list under `sees` is empty.
public struct CheckContext: Equatable, Sendable {
    /// The name of the tenant.
    public var tenant: [UInt8]
    /// The campaign tag; empty if the check has none.
    public var tag: [UInt8]
    /// The sender's attributes.
    public var attributes: CheckAttributes

    /// Puts a context together.
    public init(
        tenant: [UInt8] = [],
        tag: [UInt8] = [],
        attributes: CheckAttributes = CheckAttributes()
    ) {
        self.tenant = tenant
        self.tag = tag
        self.attributes = attributes
    }

    /// Reads the context of one item of a batch of `count`; the arrays keep their room.
    public mutating func read(_ bytes: Span<UInt8>, item: Int, of count: Int) throws(AbiError) {
        guard bytes[Abi.flagsOffset] & Abi.contextFlags != 0 else { return }
        var cursor: AbiCursor = AbiCursor(end: bytes.count)
        cursor.offset = Abi.requestHeaderBytes + count * Abi.checkItemBytes + 2 * item
        cursor.offset = Int(try cursor.number(bytes, 2))
        let lengths: UInt64 = try cursor.number(bytes, 4)
        try cursor.read(bytes, Int(lengths & 0xff), into: &tenant)
        try cursor.read(bytes, Int(lengths >> 8 & 0xff), into: &tag)
        try cursor.read(bytes, Int(lengths >> 16), into: &attributes.bytes)
    }

    /// Appends the parts that the flags of a request name.
    public func encode(_ flags: UInt8, into out: inout [UInt8]) {
        let tenant: [UInt8] = flags & Abi.tenantFlag == 0 ? [] : tenant
        let tag: [UInt8] = flags & Abi.tagFlag == 0 ? [] : tag
        let attributes: [UInt8] = flags & Abi.attributesFlag == 0 ? [] : attributes.bytes
        out.append(UInt8(tenant.count))
        out.append(UInt8(tag.count))
        out.append(littleEndian: UInt16(attributes.count))
        out.append(contentsOf: tenant)
        out.append(contentsOf: tag)
        out.append(contentsOf: attributes)
    }
}

extension Abi {
    /// The flag of a batch that has the tenant's name.
    public static var tenantFlag: UInt8 { 4 }
    /// The flag of a batch that has the campaign tag.
    public static var tagFlag: UInt8 { 8 }
    /// The flag of a batch that has the sender's attributes.
    public static var attributesFlag: UInt8 { 16 }
    /// With any of these, each item of a batch has a context.
    public static var contextFlags: UInt8 { tenantFlag | tagFlag | attributesFlag }
}

extension ArraySlice<UInt8> {
    /// Whether the bytes are exactly this text.
    public func equals(_ text: StaticString) -> Bool {
        text.withUTF8Buffer { letters in unsafe elementsEqual(letters) }
    }
}
