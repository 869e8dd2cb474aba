// Sorts the records of a ledger and of the nodes into parts that fit into memory, through a file.
//
// Each part has a small buffer, and a full buffer goes to the end of one temporary file. A part
// comes back in the order in which its records were added. One that is still too large is sorted
// again by further bits of its recipients' hash, so memory does not grow with the ledger.

import Client
import ClientProof
package import CommandSupport
import Scratch

/// Records of several sources, sorted into parts by recipient.
package final class RecordSpool {
    /// Records of one source that lie together in the file.
    private struct Block {
        let source: Int
        let bytes: Range<Int>
    }

    /// The records of one part: calls its argument with each source and block, in their order.
    package typealias Part = ((_ source: Int, _ records: [UInt8]) throws -> Void) throws -> Void

    private static let partBits: Int = 8
    /// Bytes of a part's buffer; all of them take 16 MiB.
    private static let blockBytes: Int = 64 << 10
    /// Bytes of a part that is compared at once: 276,000 records, in less than 150 MB.
    private static let partBytes: Int = 24 << 20

    private let depth: Int
    private let file: SpoolFile
    private var buffers: [[UInt8]] = Array(repeating: [], count: 1 << partBits)
    private var blocks: [[Block]] = Array(repeating: [], count: 1 << partBits)
    /// The source of what the buffers hold.
    private var source: Int = 0

    package init(depth: Int = 0) throws(Failure) {
        self.depth = depth
        file = try SpoolFile()
    }

    /// Adds whole records of a source.
    package func add(_ records: [UInt8], from source: Int) throws(Failure) {
        if source != self.source { try flushAll() }
        self.source = source
        let shift: UInt64 = UInt64(depth * RecordSpool.partBits)
        for start in stride(from: 0, to: records.count, by: LedgerRecords.recordBytes) {
            let group: UInt64 = LedgerRecords.group(ofRecordAt: start, in: records)
            let part: Int = Int((group >> shift) % UInt64(buffers.count))
            buffers[part] += records[start..<start + LedgerRecords.recordBytes]
            if buffers[part].count + LedgerRecords.recordBytes > RecordSpool.blockBytes {
                try flush(part)
            }
        }
    }

    /// Calls `body` with each part.
    package func forEachPart(_ body: (Part) throws -> Void) throws {
        try flushAll()
        buffers = []
        for blocks in blocks where !blocks.isEmpty {
            let part: Part = { [file] take in
                for block in blocks { try take(block.source, try file.read(block.bytes)) }
            }
            let bytesCount: Int = blocks.reduce(0) { $0 + $1.bytes.count }
            // A part that has all records of this spool is one recipient, and cannot be divided.
            guard bytesCount > RecordSpool.partBytes, bytesCount < file.bytesCount else {
                try body(part)
                continue
            }
            let finer: RecordSpool = try RecordSpool(depth: depth + 1)
            try part { try finer.add($1, from: $0) }
            try finer.forEachPart(body)
        }
    }

    private func flushAll() throws(Failure) {
        for part in buffers.indices where !buffers[part].isEmpty { try flush(part) }
    }

    private func flush(_ part: Int) throws(Failure) {
        let start: Int = file.bytesCount
        try file.append(buffers[part])
        blocks[part].append(Block(source: source, bytes: start..<file.bytesCount))
        buffers[part].removeAll(keepingCapacity: true)
    }
}
