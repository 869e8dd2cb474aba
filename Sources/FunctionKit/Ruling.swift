// A check function's answer with a reason.
//
// A reason travels as a 32-bit code of its name, like the time of a "not before". The node looks
// the code up among the manifest's `reasons`, so no other text can reach a response or a metric.
// `Permission` has no case for it, because a new case would break existing `switch` statements.

/// What a rule says about one message.
public struct Ruling: Equatable, Sendable {
    private let permission: Permission
    private var reasonCode: UInt32?

    /// The same answer as a permission.
    public init(_ permission: Permission) { self.permission = permission }

    /// Send it.
    public static var allow: Ruling { Ruling(.allow) }
    /// Do not send it.
    public static var deny: Ruling { Ruling(.deny) }

    /// Do not send it, for one of the `reasons` in function.yaml.
    public static func deny(because reason: StaticString) -> Ruling {
        var ruling: Ruling = Ruling(.deny)
        ruling.reasonCode = reason.withUTF8Buffer { unsafe Abi.reasonCode($0) }
        return ruling
    }

    /// Not before a time, in milliseconds since 1970.
    public static func notBefore(_ millis: UInt64) -> Ruling { Ruling(.notBefore(millis)) }

    /// A frequency cap, as `Permission.atMost`.
    public static func atMost(_ count: Int) -> Ruling { Ruling(.atMost(count)) }

    /// Writes the answer about an item into a response.
    func write(_ item: Int, with writer: inout PermissionWriter, to out: inout MutableSpan<UInt8>) {
        guard let reasonCode else { return writer.write(permission, item, into: &out) }
        out[item] = Abi.deniedWithReason
        writer.append(reasonCode, into: &out)
    }
}

extension Abi {
    /// A guest's byte for a denial whose reason's code follows the bytes.
    public static var deniedWithReason: UInt8 { 68 }

    /// Whether an item with this byte has a u32 after the bytes of all items.
    public static func hasNumber(_ byte: UInt8) -> Bool {
        byte == later || byte == deniedWithReason
    }

    /// The code of a reason: 32-bit FNV-1a of its name.
    public static func reasonCode(_ name: some Sequence<UInt8>) -> UInt32 {
        name.reduce(2_166_136_261) { ($0 ^ UInt32($1)) &* 16_777_619 }
    }
}
