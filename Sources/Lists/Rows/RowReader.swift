// What kind of list a text is, told from its first rows; then the reader for it.

internal import Wire

/// Where the sample of a text ends: behind its thousandth line, or its 256th KiB.
struct SampleEnd: Sendable {
    private var seen = 0
    private var lineFeeds = 0
    private var returns = 0

    /// Looks on in a text that grows; nil until there is enough of it.
    mutating func find(_ text: Span<UInt8>) -> Int? {
        while seen < text.count {
            let byte = text[seen]
            seen += 1
            if byte == 0x0A { lineFeeds += 1 }
            if byte == 0x0D { returns += 1 }
            if max(lineFeeds, returns) == ListLimits.sampleLines { return seen }
            if seen == ListLimits.sampleBytes { return seen }
        }
        return nil
    }
}

/// The reader that fits a list.
struct RowReader: Sendable {
    private var csv: CSVReader?
    private var json: JSONReader?
    /// The rows are inside a larger JSON value.
    private(set) var isWrapped: Bool = false
    private var rejectedCount = 0
    private var goodCount = 0
    /// What ends the list before its last row, and at which line.
    private(set) var stop: (fault: RowFault, line: Int)?

    /// The line that is read.
    var line: Int { csv?.line ?? json?.line ?? 1 }

    /// Looks at the first rows, which may be all of the list.
    ///
    /// `reading` has the encoding and gets the rest; `start` is set to where the first row of
    /// people begins.
    init(
        _ sample: Span<UInt8>,
        isWhole: Bool,
        _ options: ListOptions,
        _ reading: inout ListReading,
        _ start: inout Int
    ) throws(RowFault) {
        if Self.isWestern(sample, isWhole: isWhole) { reading.encoding = .windows1252 }
        try Self.checkIgnored(options)
        let people = PeopleReader(options)
        if options.format == .json || Self.isJSON(sample) {
            reading.format = .json
            if trimmed(sample, 0..<sample.count).isEmpty { throw .empty }
            let shape = try JSONShape(sample)
            isWrapped = shape.depth > 0
            json = JSONReader(shape, options, people)
            start = 0
        } else {
            reading.format = .csv
            let layout = try CSVLayout(sample, isWhole: isWhole, options, reading: &reading)
            csv = try CSVReader(layout, people)
            start = layout.start
        }
        observe(sample, from: start, isWhole: isWhole, &reading)
        if options.isSurvey {
            csv?.people.isObserving = true
            json?.people.isObserving = true
        } else if options.foresight == nil, var states = self.people?.states {
            if states.needsSurvey || states.isChosen || options.isStrict && options.isAudience {
                states = scout(sample, from: start, isWhole: isWhole).people?.states ?? states
                let foresight: ListForesight = states.foresight(isWhole: isWhole)
                csv?.people.states.foresee(foresight)
                json?.people.states.foresee(foresight)
            }
            if let refusal = states.refusal(isWhole: isWhole) { throw refusal }
        }
    }

    /// What turns the cells into people, with its counts.
    var people: PeopleReader? { csv?.people ?? json?.people }

    /// What the rows so far have told of the dates.
    var dates: ListDates? { csv?.people.dates ?? json?.people.dates }

    /// Reads some rows, at most up to the limit of a batch, or what stands between two.
    ///
    /// `start` is where to read on, and is set behind what was read. False if the row's end has not
    /// come; what was looked at is not looked at again.
    mutating func step(
        _ bytes: Span<UInt8>,
        from start: inout Int,
        isLast: Bool,
        limit: Int,
        into batch: inout ListBatch
    ) -> Bool {
        let before = (all: batch.count, rejected: batch.refusals.count)
        guard read(bytes, from: &start, isLast: isLast, limit: limit, into: &batch) else {
            return false
        }
        let rejected = batch.refusals.count - before.rejected
        rejectedCount += rejected
        goodCount += batch.count - before.all - rejected
        if let line = csv?.people.ambiguousLine ?? json?.people.ambiguousLine {
            stop = people?.states.question(isWhole: false).map { ($0, line) }
        } else if rejected > 0, rejectedCount > ListLimits.rejectedRows,
            rejectedCount > goodCount * ListLimits.rejectedPerGoodRow, people?.isObserving == false
        {
            stop = (.mostlyRejected, batch.refusals[batch.refusals.count - 1].line)
        }
        return true
    }

    private mutating func read(
        _ bytes: Span<UInt8>,
        from start: inout Int,
        isLast: Bool,
        limit: Int,
        into batch: inout ListBatch
    ) -> Bool {
        if csv != nil {
            return csv?.step(bytes, from: &start, isLast: isLast, limit: limit, into: &batch)
                ?? false
        }
        return json?.step(bytes, from: &start, isLast: isLast, into: &batch) ?? false
    }

    /// The text has ended.
    func end(_ batch: inout ListBatch) { json?.end(&batch) }

    /// A copy of this reader that has looked at the sample.
    private func scout(_ sample: Span<UInt8>, from start: Int, isWhole: Bool) -> RowReader {
        var scout = self
        scout.csv?.people.isObserving = true
        scout.json?.people.isObserving = true
        var batch = ListBatch()
        var at = start
        while scout.read(sample, from: &at, isLast: isWhole, limit: .max, into: &batch) {}
        return scout
    }

    /// Reads the sample once for its dates and its unfamiliar columns.
    ///
    /// `03/04` means a day only beside a `21/03`, and a column of any name may hold `unsubscribed`.
    private mutating func observe(
        _ sample: Span<UInt8>,
        from start: Int,
        isWhole: Bool,
        _ reading: inout ListReading
    ) {
        if let csv, !csv.hasDates, csv.people.states.active.isEmpty { return }
        let scout = scout(sample, from: start, isWhole: isWhole)
        if let seen = scout.csv?.people { csv?.people = seen }
        if let seen = scout.json {
            json?.learn(from: seen)
            reading.address = seen.addressName.map { ListReading.Column(name: $0, number: 0) }
        }
        csv?.people.states.settle()
        json?.people.states.settle()
        csv?.people.isObserving = false
        json?.people.isObserving = false
    }

    /// Refuses to ignore a column that another option names, or that has a row's scope.
    private static func checkIgnored(_ options: ListOptions) throws(RowFault) {
        let named: [String?] =
            [options.column, options.ref, options.streamColumn, options.topicColumn]
            + options.conditions.map(\.column)
        for name in options.ignoredColumns {
            if named.compactMap({ $0 }).contains(where: { CSVLayout.isSame($0, name) }) {
                throw .needsChoice("`\(name)` cannot be ignored: another option names it")
            }
            for scope in ["stream", "topic"]
            where !options.isAudience && CSVLayout.isSame(scope, name) {
                let option: String = options.spelled("\(scope)-column", ListOptions.noColumn)
                throw .needsChoice("to ignore `\(name)`, pass \(option) instead")
            }
        }
    }

    /// Text that begins as only JSON does, perhaps below comments.
    private static func isJSON(_ sample: Span<UInt8>) -> Bool {
        var text = trimmed(sample, 0..<sample.count)
        while !text.isEmpty, JSONReader.isComment(sample[text.lowerBound]) {
            var end = text.lowerBound
            while end < text.upperBound, sample[end] != 0x0A, sample[end] != 0x0D { end += 1 }
            text = trimmed(sample, end..<text.upperBound)
        }
        guard !text.isEmpty else { return false }
        let open = sample[text.lowerBound]
        guard open == UInt8(ascii: "{") || open == UInt8(ascii: "[") else { return false }
        let inner = trimmed(sample, text.lowerBound + 1..<text.upperBound)
        guard !inner.isEmpty else { return false }
        let next = sample[inner.lowerBound]
        if next == UInt8(ascii: "\"") { return true }
        return open == UInt8(ascii: "{")
            ? next == UInt8(ascii: "}")
            : [UInt8(ascii: "{"), UInt8(ascii: "["), UInt8(ascii: "]")].contains(next)
    }

    /// Whether most of the sample's characters beyond ASCII are no UTF-8; only reports show it.
    private static func isWestern(_ sample: Span<UInt8>, isWhole: Bool) -> Bool {
        var good = 0
        var bad = 0
        // The last character may be cut.
        let end = isWhole ? sample.count : sample.count - 3
        var at = 0
        while at < end {
            let step = sample[at] < 0x80 ? 1 : UTF8Piece.length(sample, at: at)
            if step > 1 { good += 1 } else if step < 1 { bad += 1 }
            at += max(step, 1)
        }
        return bad > good
    }
}
