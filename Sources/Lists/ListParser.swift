// People out of a list that comes in pieces of any size, whatever program has written it.
//
//     piece ──► text ──► held: the first 1,000 lines ──► what is in which column
//                │                                              │
//                │            row in this piece: read where it lies ──► batch
//                └──────────► row cut by its end: held until the rest has come
//
// What is read depends on the bytes and never on the cuts: all that is told from a sample is told
// from the same bytes, and the readers keep a position, not a view. Memory is bounded by the sample
// and one row, whatever the list is; a compressed one comes out as slowly as its rows are taken.
//
// A caller takes rows as fast as it likes, and knows that there are more by the bytes that it
// keeps: while text waits in here, the last byte of a piece is not yet consumed.

internal import Wire

/// Reads one list; a plain value.
public struct ListParser: Sendable {
    private let options: ListOptions
    private var source: ListText
    private var reader: RowReader?
    private var held: [UInt8] = []
    private var heldStart = 0
    /// People of a row that did not fit into a batch.
    private var spilled = ListBatch()
    private var spilledStart = 0
    /// The last byte of the piece before was read, and is offered again.
    private var isLastByteRead = false
    private var isSourceFinished = false
    /// What ends the list behind the rows that are held.
    private var sourceFault: RowFault?
    private var sample = SampleEnd()
    /// Nil unless `options.refusesDryRun`.
    private var dryRun: DryRunScan?

    /// True after a fatal refusal or `finish`: whatever still comes is not read.
    public private(set) var isEnded = false
    /// What is read of the list, and how.
    public private(set) var reading = ListReading()

    /// What the dates so far have told of their order; nil before the first rows were looked at.
    public var dates: ListDates? { reader?.dates }

    /// Whether a survey should read on: later rows may settle the dates or be ambiguous.
    public var needsSurvey: Bool {
        guard let people = reader?.people else { return true }
        return people.dates.isOpen || people.states.needsSurvey
    }

    /// After a survey: why no row of the list may be used.
    public var refusal: RowFault? { reader?.people?.states.refusal(isWhole: true) }

    /// After a survey: what it has found; nil unless it has read the whole list.
    public var foresight: ListForesight? {
        isEnded ? reader?.people?.states.foresight(isWhole: true) : nil
    }

    /// Which values decided the rows so far, and what the caller should know about them.
    public var report: ListReport { reader?.people?.report ?? ListReport() }

    /// Begins a list.
    public init(options: ListOptions = ListOptions()) {
        self.options = options
        source = ListText(encoding: options.encoding)
        if options.refusesDryRun { dryRun = DryRunScan() }
    }

    /// The list was refused for a true `dry_run`.
    public var asksForDryRun: Bool { dryRun?.isFound == true }

    /// The object around the rows has not ended, so a `dry_run` may follow them.
    private var mayBeDryRun: Bool { dryRun?.isOpen == true && reader?.isWrapped == true }

    /// No row comes out yet for that reason; the text is held, up to a bound of its own.
    private var withholdsRows: Bool {
        mayBeDryRun && dryRun?.readBytes ?? 0 < ListLimits.heldObjectBytes && !isSourceFinished
    }

    /// Whether the last batch ended between two records of one person.
    public var isWithinPerson: Bool {
        spilledStart < spilled.rows.count && spilled.rows[spilledStart].isContinuation
    }

    /// Bytes kept of text whose rows have not come out.
    public var heldBytes: Int { held.count - heldStart }

    /// Reads on until the bytes are used up or the batch is full.
    ///
    /// Call it again with the bytes that were not consumed, as long as there are any. The first
    /// rows come out when 1,000 lines, or 256 KiB, have gone in. Returns early, with room in the
    /// batch, after `ListLimits.callBytes` of text: a caller that shares its thread counts calls as
    /// well as rows.
    /// - Parameters:
    ///   - bytes: some of the list.
    ///   - limit: people, refusals and skipped rows of the batch at which to stop, for instance
    ///     1,000; what the batch holds already counts.
    ///   - batch: gets the rows.
    /// - Returns: how many bytes were consumed.
    public mutating func parse(
        _ bytes: Span<UInt8>,
        limit: Int,
        into batch: inout ListBatch
    ) -> Int {
        if bytes.isEmpty { return 0 }
        var consumed = isLastByteRead ? 1 : 0
        var textBytes = 0
        isLastByteRead = false
        while !isEnded, batch.count < limit, textBytes < ListLimits.callBytes {
            if takeSpilled(limit, &batch) || stepHeld(isLast: false, limit, &batch) { continue }
            if let fault = reader?.stop?.fault ?? sourceFault {
                fail(fault, &batch)
            } else if consumed == bytes.count, !source.hasMore {
                return consumed
            } else if reader == nil || !source.isPassing || mayBeDryRun {
                textBytes += fill(bytes, from: &consumed, &batch)
            } else if heldStart < held.count {
                consumed += holdLine(bytes, from: consumed)
            } else {
                forgetHeld()
                consumed = read(bytes, from: consumed, limit, &batch)
            }
        }
        if isEnded {
            forgetHeld()
            return bytes.count
        }
        let isWaiting =
            heldStart < held.count || spilledStart < spilled.rows.count || source.hasMore
        guard isWaiting, consumed == bytes.count else { return consumed }
        isLastByteRead = true
        return consumed - 1
    }

    /// Reads what is held as the end of the list, and ends.
    ///
    /// - Parameters:
    ///   - limit: as for `parse`.
    ///   - batch: gets the last rows: all of a list that is shorter than the sample.
    /// - Returns: true if the list has ended; false if the batch was full: call it again.
    @discardableResult
    public mutating func finish(limit: Int = .max, into batch: inout ListBatch) -> Bool {
        while !isEnded {
            if batch.count >= limit { return false }
            // What is behind a damage may be half a row.
            let isLast = isSourceFinished && sourceFault == nil
            if takeSpilled(limit, &batch) || stepHeld(isLast: isLast, limit, &batch) { continue }
            if let fault = reader?.stop?.fault ?? sourceFault {
                fail(fault, &batch)
            } else if isSourceFinished {
                reader?.end(&batch)
                isEnded = true
            } else {
                finishSource(&batch)
            }
        }
        forgetHeld()
        return true
    }

    /// Reads rows where they lie.
    private mutating func read(
        _ bytes: Span<UInt8>,
        from start: Int,
        _ limit: Int,
        _ batch: inout ListBatch
    ) -> Int {
        var at = start
        while batch.count < limit, reader?.stop == nil {
            guard reader?.step(bytes, from: &at, isLast: false, limit: limit, into: &batch) ?? false
            else {
                held.append(bytes.extracting(at..<bytes.count))
                return bytes.count
            }
            spill(limit, &batch)
        }
        return at
    }

    /// Reads some rows of what is held; the buffer is moved out and back, not copied.
    private mutating func stepHeld(
        isLast: Bool,
        _ limit: Int,
        _ batch: inout ListBatch
    ) -> Bool {
        guard reader != nil, reader?.stop == nil, heldStart < held.count else { return false }
        if withholdsRows { return false }
        var taken: [UInt8] = []
        swap(&taken, &held)
        defer { swap(&taken, &held) }
        let isRead =
            reader?.step(taken.span, from: &heldStart, isLast: isLast, limit: limit, into: &batch)
            ?? false
        if isRead { spill(limit, &batch) }
        return isRead
    }

    /// Takes back what is beyond the limit of a batch: one row may name many people.
    private mutating func spill(_ limit: Int, _ batch: inout ListBatch) {
        guard batch.count > limit else { return }
        let first = max(batch.rows.count - (batch.count - limit), 0)
        batch.moveRows(from: first, to: &spilled)
    }

    private mutating func takeSpilled(_ limit: Int, _ batch: inout ListBatch) -> Bool {
        guard spilledStart < spilled.rows.count else { return false }
        let end = min(spilled.rows.count, spilledStart + limit - batch.count)
        for row in spilled.rows[spilledStart..<end] { batch.append(row, spilled.text.span) }
        spilledStart = end
        if end == spilled.rows.count {
            spilled.removeAll()
            spilledStart = 0
        }
        return true
    }

    /// Holds one more line, but never more than shows that a row is too long.
    private mutating func holdLine(_ bytes: Span<UInt8>, from start: Int) -> Int {
        forgetRead()
        let limit = min(bytes.count, start + ListLimits.rowBytes + 2 - held.count)
        var end = start
        while end < limit {
            end += 1
            if bytes[end - 1] == 0x0A || bytes[end - 1] == 0x0D { break }
        }
        held.append(bytes.extracting(start..<end))
        return end - start
    }

    /// Turns some bytes into text, and decides what it is when there is enough.
    ///
    /// - Returns: bytes of text that have come.
    private mutating func fill(
        _ bytes: Span<UInt8>,
        from start: inout Int,
        _ batch: inout ListBatch
    ) -> Int {
        forgetRead()
        let before = held.count
        do { try source.read(bytes, from: &start, into: &held) } catch { sourceFault = error }
        let textBytes = held.count - before
        refuseDryRun(from: before, &batch)
        if reader == nil, !isEnded { openIfEnough(&batch) }
        return textBytes
    }

    /// Examines the text that has just been added to `held`.
    private mutating func refuseDryRun(from start: Int, _ batch: inout ListBatch) {
        guard var scan = dryRun, scan.isOpen, reader == nil || mayBeDryRun else { return }
        scan.read(held.span.extracting(start..<held.count))
        dryRun = scan
        if scan.isFound { fail(.needsChoice(DryRunScan.refusal), &batch) }
    }

    private mutating func finishSource(_ batch: inout ListBatch) {
        forgetRead()
        let (before, wasWithholding): (Int, Bool) = (held.count, withholdsRows)
        isSourceFinished = true
        do {
            var none = 0
            while source.hasMore { try source.read([UInt8]().span, from: &none, into: &held) }
            try source.finish(into: &held)
        } catch {
            sourceFault = error
        }
        refuseDryRun(from: before, &batch)
        // The part that is missing may have had the `dry_run`.
        if wasWithholding, mayBeDryRun { fail(sourceFault ?? .cutOff, &batch) }
        if reader == nil, !isEnded, sourceFault == nil || !held.isEmpty {
            open(0..<held.count, isWhole: sourceFault == nil, &batch)
        }
    }

    private mutating func openIfEnough(_ batch: inout ListBatch) {
        // Moved out and back: the span must not depend on this value.
        var text: [UInt8] = []
        swap(&text, &held)
        let end = sample.find(text.span)
        swap(&text, &held)
        if let end {
            open(0..<end, isWhole: false, &batch)
        } else if sourceFault != nil, !held.isEmpty {
            open(0..<held.count, isWhole: false, &batch)
        }
    }

    /// Decides what the list is, from the same bytes however they came.
    private mutating func open(_ range: Range<Int>, isWhole: Bool, _ batch: inout ListBatch) {
        reading.encoding = source.encoding
        reading.namedEncoding = source.namedEncoding
        reading.isCompressed = source.isCompressed
        var text: [UInt8] = []
        swap(&text, &held)
        defer { swap(&text, &held) }
        do {
            reader = try RowReader(
                text.span.extracting(range),
                isWhole: isWhole,
                options,
                &reading,
                &heldStart
            )
        } catch {
            isEnded = true
            batch.refuse(error, line: 1, isFatal: true)
        }
    }

    private mutating func fail(_ fault: RowFault, _ batch: inout ListBatch) {
        isEnded = true
        batch.refuse(fault, line: reader?.stop?.line ?? reader?.line ?? 1, isFatal: true)
    }

    private mutating func forgetRead() {
        if heldStart > 0 {
            held.removeSubrange(0..<heldStart)
            heldStart = 0
        }
    }

    private mutating func forgetHeld() {
        held.removeAll(keepingCapacity: true)
        heldStart = 0
    }
}
