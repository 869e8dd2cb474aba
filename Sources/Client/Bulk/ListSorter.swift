// A long list, sorted on its way to a node so that the node passes over its marks once.
//
//     piece ──► POST /v1/import/order ──► a bucket for each plain row
//           ├─► plain rows ──► 256 buffers ──► chunks in a nameless file ──► pieces, by bucket
//           └─► the rest, sent at once: rejected rows, second spellings, rows of an export
//
// Rows of one bucket keep their order, so those of one person do. What comes out depends on the
// rows and the tenant alone: an import that was cut off sorts again, and goes on where it was.

public import Client
internal import Scratch
internal import Suppression
internal import Wire

extension ListPiece {
    /// Calls `body` with each row that may wait: its number, its bytes, and those of its address.
    ///
    /// A row stays with its second spelling or its objection, and one in quotes is rare.
    fileprivate func forEachPlainRow(_ body: (Int, Range<Int>, Range<Int>) -> Void) {
        let spelled = Set(spellings.lines + objections.lines)
        let bytes = addresses.bytes.span
        for row in addresses.lines.indices {
            let place = addresses.place(of: row)
            guard bytes[place.lowerBound] != 0x22 else { continue }
            if !spelled.isEmpty, spelled.contains(addresses.lines[row]) { continue }
            var end = place.lowerBound
            while bytes[end] != 0x2C, bytes[end] != 0x0A { end += 1 }
            body(row, place, place.lowerBound..<end)
        }
    }

    /// A sum over the rows of its people, in any order: tells whether two runs sent the same.
    ///
    /// Over their bytes, since all rows of a JSON array may stand in one line.
    public var rowsSum: UInt64 {
        var sum = exported.lines.isEmpty ? 0 : SipHash.checksum.hash(exported.bytes.span)
        for row in addresses.lines.indices {
            sum &+= SipHash.checksum.hash(addresses.bytes.span, in: addresses.place(of: row))
        }
        return sum
    }
}

extension QuellClient {
    /// The bucket of each plain row of a piece; nil if there is none, or the node refuses.
    public func importOrder(_ piece: ListPiece) throws(ClientError) -> [UInt8]? {
        var request = Request(.post, "/v1/import/order")
        var body: [UInt8] = []
        var count = 0
        piece.forEachPlainRow { _, _, address in
            body.append(contentsOf: piece.addresses.bytes[address])
            body.append(0x0A)
            count += 1
        }
        guard count > 0 else { return nil }
        request.body = body
        request.contentType = "text/plain"
        let answer = try exchange(request)
        if answer.status == 429 || answer.status >= 500 { throw refusal(answer, of: request) }
        // The order only saves time: whatever else is wrong, the import itself says.
        guard answer.status == 200 else { return nil }
        let digits = Array((try json(answer)["buckets"]?.string ?? "").utf8)
        guard digits.count == 2 * count else { throw unexpected("buckets") }
        return (0..<count).map { nibble(digits[2 * $0]) << 4 | nibble(digits[2 * $0 + 1]) }
    }

    private func nibble(_ digit: UInt8) -> UInt8 { (digit & 15) + (digit > 0x39 ? 9 : 0) }
}

/// Holds rows back, and gives them out by bucket.
public struct ListSorter: ~Copyable {
    /// Bytes of a bucket that are written at once: 16 MiB of memory for all.
    private static let chunkBytes: Int = 65_536

    private var file: TemporaryFile<ListFault>?
    /// Of each bucket: where its chunks lie, and the rows behind them.
    ///
    /// A row is line u64 | columns u7 | has an opt-out date u1 | length u32 | its bytes.
    private var chunks: [[Range<Int>]] = Array(repeating: [], count: 256)
    private var buffers: [[UInt8]] = Array(repeating: [], count: 256)
    /// What is given out now.
    private var bucket: Int = 0
    private var chunk: [UInt8] = []
    private var cursor: ByteCursor = ByteCursor()

    /// What was left out of the rows that are held; the first of them take it along.
    private var datesLeftOut: LeftOut = LeftOut()
    private var reasonsLeftOut: LeftOut = LeftOut()

    /// Why no more rows are held back; nil while they are.
    public private(set) var obstacle: String?

    /// Creates a file in `TMPDIR`, which is deleted with this sorter.
    public init() {
        do { file = try TemporaryFile() } catch { obstacle = error.description }
    }

    /// Takes the plain rows of a piece, each into its bucket; returns the others.
    public mutating func hold(_ piece: ListPiece, buckets: [UInt8]) -> ListPiece {
        guard obstacle == nil else { return piece }
        let rows = piece.addresses
        var isHeld = [Bool](repeating: false, count: rows.lines.count)
        var next = 0
        piece.forEachPlainRow { row, place, _ in
            let bucket = Int(buckets[next])
            next += 1
            isHeld[row] = true
            let dated: UInt8 = rows.optOutDateRows.contains(row) ? 1 : 0
            buffers[bucket].append(bigEndian: UInt64(rows.lines[row]))
            buffers[bucket].append(UInt8(rows.width) << 1 | dated)
            buffers[bucket].append(bigEndian: UInt32(place.count))
            buffers[bucket].append(contentsOf: rows.bytes[place])
        }
        for bucket in buffers.indices where buffers[bucket].count >= ListSorter.chunkBytes {
            write(bucket)
        }
        var rest = piece
        rest.addresses = rows.subset { !isHeld[$0] }
        if rest.count == 0 {
            datesLeftOut.add(piece.datesLeftOut)
            reasonsLeftOut.add(piece.reasonsLeftOut)
        }
        return rest
    }

    /// What cannot be written stays in memory, and nothing joins it.
    private mutating func write(_ bucket: Int) {
        guard obstacle == nil, let file else { return }
        let start: Int = file.bytesCount
        do { try file.append(buffers[bucket]) } catch {
            obstacle = error.description
            return
        }
        chunks[bucket].append(start..<file.bytesCount)
        buffers[bucket] = []
    }

    /// The next rows, once all are held; nil behind the last.
    public mutating func next() throws(ListFault) -> ListPiece? {
        var piece = ListPiece()
        swap(&piece.datesLeftOut, &datesLeftOut)
        swap(&piece.reasonsLeftOut, &reasonsLeftOut)
        while piece.addresses.lines.count < ListReader.pieceRowsCount {
            if cursor.offset >= chunk.count, try !readChunk() { break }
            let bytes = chunk
            do throws(DecodeError) {
                let line = Int(try cursor.u64(bytes.span))
                let form = Int(try cursor.u8(bytes.span))
                let count = Int(try cursor.u32(bytes.span))
                try cursor.skip(count, of: bytes.span)
                let row = bytes[(cursor.offset - count)..<cursor.offset]
                let isDated: Bool = form & 1 == 1
                piece.addresses.append(written: row, line: line, width: form >> 1, isDated: isDated)
            } catch { throw ListFault(description: "the sorted rows in TMPDIR are damaged") }
        }
        return piece.count > 0 ? piece : nil
    }

    /// False behind the last.
    private mutating func readChunk() throws(ListFault) -> Bool {
        while bucket < buffers.count, chunks[bucket].isEmpty, buffers[bucket].isEmpty {
            bucket += 1
        }
        guard bucket < buffers.count else { return false }
        cursor = ByteCursor()
        guard let file, !chunks[bucket].isEmpty else {
            chunk = buffers[bucket]
            buffers[bucket] = []
            return true
        }
        chunk = try file.read(chunks[bucket].removeFirst())
        return true
    }
}
