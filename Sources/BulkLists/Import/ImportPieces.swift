// The pieces of an import, in the order in which they are sent.
//
// The first million rows go as they stand: a node takes so many into its log at once. All behind
// them are sorted first (`ListSorter`), or each would cost a page of a large tree. That is done in
// rounds that grow with the tree, so the first millions need not wait for the last to be read.

import Client
import ClientBulk
import CommandSupport
import Foundation

struct ImportPieces: ~Copyable {
    /// A round ends at so many times the rows before it; it rewrites the pages of all of them.
    ///
    /// Nothing is sent while a round is read, which is five times as fast as a node merges: with a
    /// larger factor the node would rest longer than it has worked.
    private static let roundFactor: Int = 5

    private var reader: ListReader
    private let doors: Endpoints
    private let meter: Meter
    private let unsortedCount: Int
    private var sorter: ListSorter?
    /// Pieces whose buckets a node is asked for.
    private var asked: PieceSender<[UInt8]?>?
    private var isRead: Bool = false
    /// With so many rows read, what is sorted is given out.
    private var roundEnd: Int
    /// Of the list: rows and bytes that were read.
    private var readRows: Int = 0
    private var readBytes: Int = 0
    private var givenRows: Int = 0
    private var hasSaidObstacle: Bool = false
    /// Pieces that `readAhead` has read and `next` has not used yet.
    private var ahead: [ListPiece] = []

    /// Where the list is broken; all rows before that are given out.
    private(set) var fault: ListFault?

    init(
        _ reader: consuming ListReader,
        sortingBehind unsortedCount: Int,
        _ doors: Endpoints,
        _ meter: Meter
    ) {
        self.reader = reader
        self.unsortedCount = unsortedCount
        // With 0 the tree is large already.
        roundEnd = unsortedCount > 0 ? ImportPieces.round(after: unsortedCount) : .max
        self.doors = doors
        self.meter = meter
    }

    deinit { asked?.close() }

    /// What was read from which column.
    var summary: String { reader.reading.words() }
    /// Which values decided the rows.
    var decisions: ListDecisions { reader.decisions }

    /// Finds out which streams the rows name; call it before `next`.
    ///
    /// An address export is read until a row names `stream`, and any other list up to its first
    /// recipient. The pieces stay in memory, because standard input cannot be read twice.
    mutating func readAhead(for stream: String) -> (named: Set<String>, hasHashedScopes: Bool) {
        var named: Set<String> = []
        while !named.contains(stream), let piece = readFromList() {
            ahead.append(piece)
            if piece.usesRequestedStream { return ([], false) }
            named.formUnion(piece.namedStreams)
            if named.isEmpty, piece.peopleCount > 0 { return ([], piece.hasHashedScopes) }
        }
        return (named, false)
    }

    /// The next piece, counted as this run sends them; nil behind the last.
    mutating func next() throws -> ListPiece? {
        guard var piece = try nextUnsorted() ?? nextSorted() else {
            guard !isRead else { return nil }
            roundEnd = ImportPieces.round(after: roundEnd)
            sorter = ListSorter()
            return try next()
        }
        givenRows += piece.count
        piece.throughRow = givenRows
        piece.readBytes = Int(Double(readBytes) * Double(givenRows) / Double(readRows))
        return piece
    }

    /// Reads on until some rows cannot wait.
    private mutating func nextUnsorted() throws -> ListPiece? {
        if readRows < unsortedCount { return read() }
        let asked = self.asked ?? beginSorting()
        while true {
            while asked.hasRoom, readRows < roundEnd, let piece = read() { asked.send(piece) }
            guard let (piece, buckets) = try asked.next() else { return nil }
            meter.show(sorted: piece.throughRow, bytes: piece.readBytes)
            guard let buckets, let rest = sorter?.hold(piece, buckets: buckets) else {
                return piece
            }
            if let obstacle = sorter?.obstacle, !hasSaidObstacle {
                hasSaidObstacle = true
                meter.clear()
                note(
                    "\(obstacle); the remaining rows are sent unsorted, which is slower: "
                        + "set TMPDIR"
                )
            }
            if rest.count > 0 { return rest }
        }
    }

    private static func round(after rows: Int) -> Int {
        min(rows, .max / roundFactor) * roundFactor
    }

    private mutating func beginSorting() -> PieceSender<[UInt8]?> {
        sorter = ListSorter()
        let sender = PieceSender<[UInt8]?> { [doors] piece, client, isWanted throws(Failure) in
            try doors.insist(&client, while: isWanted) { open throws(ClientError) in
                try open.importOrder(piece)
            }
        }
        asked = sender
        return sender
    }

    private mutating func nextSorted() throws(Failure) -> ListPiece? {
        do throws(ListFault) { return try sorter?.next() } catch {
            throw Failure(.internal, error.description)
        }
    }

    private mutating func read() -> ListPiece? {
        guard !isRead else { return nil }
        guard let piece = ahead.isEmpty ? readFromList() : ahead.removeFirst() else {
            isRead = true
            return nil
        }
        readRows = piece.throughRow
        readBytes = piece.readBytes
        return piece
    }

    private mutating func readFromList() -> ListPiece? {
        guard fault == nil else { return nil }
        do throws(ListFault) { return try reader.next() } catch { fault = error }
        return nil
    }
}
