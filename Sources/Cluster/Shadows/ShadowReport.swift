// One node's counts for one shadow, and their bytes (Docs/internals/formats.md, notice 104).

public import Suppression

/// One shadow of one function.
public struct ShadowKey: Hashable, Sendable {
    /// The function's name.
    public let function: String
    /// The generation of the activation that began the shadow.
    public let generation: UInt64

    /// Creates a key.
    public init(function: String, generation: UInt64) {
        self.function = function
        self.generation = generation
    }
}

/// What one process has compared since a shadow began.
public struct ShadowReport: Equatable, Sendable {
    /// The node.
    public let node: NodeID
    /// Random for each process, because a member keeps its ID and loses its counts in a restart.
    public let run: UInt64
    /// The node's name.
    public let name: String
    /// False for a member.
    public let isCache: Bool
    /// What was compared.
    public var shadow: ShadowKey = ShadowKey(function: "", generation: 0)
    /// Rises with each report of the process.
    public var sequence: UInt64 = 0
    /// The node is stopping in order.
    public var isStopping: Bool = false
    /// The counts since the shadow began.
    public var counts: ShadowTally = ShadowTally()

    /// A report without a function.
    public init(node: NodeID, run: UInt64, name: String, isCache: Bool) {
        self.node = node
        self.run = run
        self.name = name
        self.isCache = isCache
    }

    func encode(into out: inout [UInt8]) {
        for number in [node.raw, run] { out.append(bigEndian: number) }
        for text in [name, shadow.function] { out.append(field: Array(text.utf8)) }
        for flag in [isCache, isStopping] { out.append(flag ? 1 : 0) }
        for number in [shadow.generation, sequence] { out.append(bigEndian: number) }
        for total in ShadowTally.totals { out.append(bigEndian: counts[keyPath: total]) }
        for (change, difference) in counts.sorted {
            let example: ShadowTally.Example = difference.example
            for text in [change.name, change.direction.rawValue, example.field] {
                out.append(field: Array(text.utf8))
            }
            for number in [difference.count, example.atMillis] { out.append(bigEndian: number) }
            for status in [example.activeStatus, example.newStatus] {
                out.append(bigEndian: status)
            }
            for count in [example.activeCount, example.newCount] { out.append(bigEndian: count) }
        }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        node = NodeID(raw: try cursor.u64(bytes))
        run = try cursor.u64(bytes)
        name = try cursor.name(bytes)
        let function: String = try cursor.name(bytes)
        isCache = try cursor.flag(bytes)
        isStopping = try cursor.flag(bytes)
        shadow = ShadowKey(function: function, generation: try cursor.u64(bytes))
        sequence = try cursor.u64(bytes)
        for total in ShadowTally.totals { counts[keyPath: total] = try cursor.u64(bytes) }
        while cursor.offset < bytes.count {
            let kind: String = try cursor.name(bytes)
            guard let direction = OutcomeChange.Direction(rawValue: try cursor.name(bytes)),
                counts.differences.count < Limits.outcomeChangesCount
            else { throw .malformed }
            let field: String = try cursor.name(bytes)
            counts.differences[OutcomeChange(name: kind, direction: direction)] = .init(
                count: try cursor.u64(bytes),
                example: ShadowTally.Example(
                    atMillis: try cursor.u64(bytes),
                    activeStatus: try cursor.u16(bytes),
                    newStatus: try cursor.u16(bytes),
                    activeCount: try cursor.u32(bytes),
                    newCount: try cursor.u32(bytes),
                    field: field
                )
            )
        }
    }
}
