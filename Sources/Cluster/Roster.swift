// Who signs: the word of the recovery key, which lies on no node.
//
//     cluster/secret     by the founder F     F signs, and those that a restore has named in it
//     recovery/F         by F                 the first recovery key R
//     recovery/R         by R                 the next one, and so on; each is written once
//     signers/F          by one of those      from now on these sign, and those never again
//
// No admin can say who signs, or its thief would retire the others. The roster of the latest
// recovery key that has signed one is in force, so a key that was replaced has no say once its
// successor has spoken. The name binds it to one founder: a restored cluster has none of before.

public import Suppression

/// The admin keys that sign.
public struct Roster: Equatable, Sendable {
    /// Of the cluster that it is meant for.
    public let founder: [UInt8]
    /// Public keys.
    public var admins: [[UInt8]]
    /// Those that have been among them, the latest last.
    public var retired: [[UInt8]] = []
    /// Author and signature of the signed voters that were in force.
    ///
    /// Voters cannot be signed again without choosing them again, so that one register outlives its
    /// author.
    public var charter: [UInt8] = []

    /// One that has retired nobody.
    public init(founder: [UInt8], admins: [[UInt8]]) {
        self.founder = founder
        self.admins = admins
    }

    /// The same with one more.
    public func adding(_ key: [UInt8]) -> Roster {
        var next = self
        if !admins.contains(key) { next.admins.append(key) }
        return next
    }

    /// The same without one; whoever was retired too long ago is a stranger, and no more believed.
    public func retiring(_ key: [UInt8]) -> Roster {
        var next = self
        next.admins.removeAll { $0 == key }
        next.retired = (retired.filter { $0 != key } + [key]).suffix(Limits.rosterKeysCount)
        return next
    }

    /// Appends it.
    public func encode(into out: inout [UInt8]) {
        out.append(field: founder)
        out.append(keys: admins)
        out.append(keys: retired)
        out.append(field: charter)
    }

    /// Reads what `encode` wrote.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        founder = try cursor.secret(bytes)
        admins = try cursor.keys(bytes)
        retired = try cursor.keys(bytes)
        charter = try cursor.secret(bytes)
    }
}

extension [UInt8] {
    mutating func append(keys: [[UInt8]]) {
        append(UInt8(keys.count))
        for key in keys { append(field: key) }
    }
}

extension ByteCursor {
    mutating func keys(_ bytes: Span<UInt8>) throws(DecodeError) -> [[UInt8]] {
        let count = Int(try u8(bytes))
        guard count <= Limits.rosterKeysCount else { throw .malformed }
        var keys: [[UInt8]] = []
        for _ in 0..<count { keys.append(try secret(bytes)) }
        return keys
    }
}
