// One node's request counts, and their bytes (Docs/internals/formats.md, notice 104).

public import Suppression

/// What a node has served since its start, for the console's Traffic page.
public struct TrafficReport: Equatable, Sendable {
    /// The first version of the peer protocol in which a site's upstream node accepts this report.
    public static let firstFormat: UInt16 = 10

    /// The node that has counted.
    public var node: NodeID
    /// Random for each process, because a member keeps its ID when its counts restart at 0.
    public let run: UInt64
    /// The newest format of the node's release.
    public let format: UInt16
    /// One count for each series of `GET /v1/traffic`, in their order.
    public var totals: [UInt64]

    /// Puts a report together.
    public init(node: NodeID, run: UInt64, format: UInt16, totals: [UInt64]) {
        self.node = node
        self.run = run
        self.format = format
        self.totals = totals
    }

    func encode(into out: inout [UInt8]) {
        out.append(bigEndian: node.raw)
        out.append(bigEndian: run)
        out.append(bigEndian: format)
        out.append(UInt8(totals.count))
        for total in totals { out.append(bigEndian: total) }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        node = NodeID(raw: try cursor.u64(bytes))
        run = try cursor.u64(bytes)
        format = try cursor.u16(bytes)
        totals = []
        for _ in 0..<(try cursor.u8(bytes)) { totals.append(try cursor.u64(bytes)) }
    }
}
