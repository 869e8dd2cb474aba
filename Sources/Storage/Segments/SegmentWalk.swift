// Reading the log back: what was acknowledged, in order, and a word for all that is missing.
//
//     survey    each segment by itself: since when it is used, what lay before it
//     steps     by generation; a later head voids what an older segment says of later numbers
//     read      the groups of one segment
//
// Pure functions over bytes, so that tests can cut and flip them, and a fuzzer can do worse.
//
// One group is in flight at a time, and is answered when its write has returned. So whatever lies
// before the group that began last had been flushed, and a sector that is not written there is
// damage; behind it the log just ends, torn or not, and nothing is said. That is the only way to
// tell rot from a tear, and the writer must never break it.

internal import Suppression

/// What one segment says of itself.
struct SegmentSurvey: Equatable {
    /// Its file's number.
    let file: Int
    let byteCount: Int
    /// The highest that any of its sectors proves; 0 for none.
    private(set) var generation: UInt64 = 0
    /// The life that began it, if its head says so.
    private(set) var life: UInt64?
    /// The last number before it, by its head or else its first record.
    private(set) var after: UInt64?
    /// Nothing but zeros: prepared, or half prepared, and never begun.
    private(set) var isBlank: Bool
    /// Something follows the first block.
    private(set) var hasGroups: Bool
    /// The store that it belongs to, if that is another one.
    private(set) var foreignStore: UInt64?
    /// What is wrong with it.
    private(set) var doubt: String?

    /// Looks at every sector.
    init(_ bytes: Span<UInt8>, file: Int, _ store: UInt64) {
        self.file = file
        byteCount = bytes.count
        hasGroups =
            bytes.count > Sector.blockBytes && !bytes.isZero(Sector.blockBytes..<bytes.count)
        isBlank = !hasGroups && bytes.isZero(0..<min(bytes.count, Sector.blockBytes))
        let head = SegmentHead(bytes, store)
        generation = head?.generation ?? 0
        for place in 0..<(bytes.count / Sector.byteCount) {
            let at = place * Sector.byteCount + Sector.generationOffset
            guard bytes.number(at: at, width: 8) > generation else { continue }
            generation = Sector.provenGeneration(bytes, at: place, store) ?? generation
        }
        guard generation > 0 else {
            if isBlank, bytes.count % Sector.blockBytes == 0 { return }
            foreignStore = SegmentHead.foreignStore(bytes, store)
            doubt =
                foreignStore == nil
                ? "\(file).log cannot be read" : "\(file).log belongs to another store"
            return
        }
        if let head, head.generation == generation {
            life = head.life
            after = head.after
            return
        }
        doubt = "the head of \(file).log is damaged"
        let first = Sector.perBlock
        guard bytes.count > Sector.blockBytes + Sector.byteCount,
            Sector.state(bytes, at: first, store, generation) == .written,
            Sector.index(bytes, first) == 0
        else { return }
        let number = Sector.blockBytes + Sector.payloadOffset + 4
        after = bytes.number(at: number, width: 8) &- 1
    }
}

/// A segment in its turn.
struct SegmentStep: Equatable {
    let survey: SegmentSurvey
    /// What it says of numbers above this one is void.
    let until: UInt64
    let isNewest: Bool

    /// Puts segments in the order in which they were used.
    static func all(of surveys: [SegmentSurvey]) -> [SegmentStep] {
        let used = surveys.filter { $0.generation > 0 }.sorted { $0.generation < $1.generation }
        return used.indices.map { at in
            let later = used[(at + 1)...].compactMap(\.after)
            return SegmentStep(
                survey: used[at],
                until: later.min() ?? .max,
                isNewest: at == used.count - 1
            )
        }
    }
}

/// A walk through the segments, oldest first.
struct SegmentWalk {
    private let store: UInt64
    /// What a segment has from its first day on.
    private let segmentBytes: Int
    private let watermark: UInt64
    /// Every number up to here was delivered, is a gap, or is counted as lost.
    private(set) var last: UInt64
    /// The highest number that the log has seen.
    private(set) var highest: UInt64 = 0
    /// Numbers that lay on the disk once and cannot be read.
    private(set) var lostCount: UInt64 = 0
    /// The first reason to think that something is missing.
    private(set) var doubt: String?
    /// The last group is not whole, and never was.
    private(set) var isTorn = false
    private var payload: [UInt8] = []

    /// Begins behind what the marks show already.
    init(after watermark: UInt64, _ store: UInt64, segmentBytes: Int) {
        self.store = store
        self.segmentBytes = segmentBytes
        self.watermark = watermark
        last = watermark
    }

    /// Takes in what the heads say of all segments, before the first is read; `newest` is the
    /// newest generation that is written down elsewhere.
    mutating func begin(_ surveys: [SegmentSurvey], _ steps: [SegmentStep], newest: UInt64) {
        for survey in surveys { doubt = doubt ?? survey.doubt }
        for (step, next) in zip(steps, steps.dropFirst())
        where step.survey.generation == next.survey.generation {
            doubt =
                doubt
                ?? "\(step.survey.file).log and \(next.survey.file).log have the same generation"
        }
        if steps.isEmpty { doubt = doubt ?? "no segment of the log is left" }
        if let found = steps.last?.survey.generation, found < newest {
            doubt = doubt ?? "the newest segment of the log is missing"
        }
    }

    /// Begins a segment; false when nothing in it is still to be read.
    mutating func enters(_ step: SegmentStep) -> Bool {
        if let after = step.survey.after, after < Limits.sequencesEnd {
            highest = max(highest, after)
            if after > last {  // nobody has these
                lose(
                    through: after,
                    "the log begins at \(after + 1), but the records end at \(last)"
                )
            }
        }
        return step.until > last || step.isNewest
    }

    /// Reads one segment; `take` gets each number with its change.
    mutating func read(
        _ step: SegmentStep,
        _ bytes: Span<UInt8>,
        _ take: (UInt64, Span<UInt8>) -> Void
    ) {
        let lostBefore = lostCount
        let found = readGroups(step, bytes, take)
        // Else the next head tells whether anything is missing.
        if lostCount > lostBefore || step.until == .max { doubt = doubt ?? found }
    }

    /// Ends the walk.
    mutating func end() {
        guard highest < watermark else { return }
        doubt = doubt ?? "the log ends at \(highest), state.mdb at \(watermark)"
    }

    private mutating func lose(through number: UInt64, _ why: String) {
        lostCount += number - last
        last = number
        doubt = doubt ?? why
    }

    /// Returns what is damaged, if anything is.
    private mutating func readGroups(
        _ step: SegmentStep,
        _ bytes: Span<UInt8>,
        _ take: (UInt64, Span<UInt8>) -> Void
    ) -> String? {
        let (store, generation) = (store, step.survey.generation)
        let count = bytes.count / Sector.byteCount
        var damage: String?
        var states = [Sector.State?](repeating: nil, count: count)
        func state(_ place: Int, _ bytes: Span<UInt8>) -> Sector.State {
            if let known = states[place] { return known }
            let found = Sector.state(bytes, at: place, store, generation)
            states[place] = found
            return found
        }
        // Where the group begins that began last.
        var newest = 0
        var place = Sector.perBlock
        while place < count {
            let at = place * Sector.byteCount + Sector.generationOffset
            if bytes.number(at: at, width: 8) == generation, state(place, bytes) == .written {
                newest = max(newest, place - Sector.index(bytes, place))
            }
            place += 1
        }
        place = Sector.perBlock
        isTorn = false
        while place < count, last < step.until {
            let found = state(place, bytes)
            guard found == .written else {
                if found != .broken, place >= newest {
                    isTorn = place == newest
                    break
                }
                damage = damage ?? "\(step.survey.file).log is damaged in sector \(place)"
                place += 1
                continue
            }
            let begin = place - Sector.index(bytes, place)
            let end = begin + Sector.count(bytes, place)
            var reached = place
            while reached < min(end, count), state(reached, bytes) == .written { reached += 1 }
            var from = place
            if place != begin {
                while from < reached, Sector.firstRecord(bytes, from) == Sector.noRecord {
                    from += 1
                }
            }
            if from < reached {
                let offset = place == begin ? 0 : Sector.firstRecord(bytes, from)
                let why = readRun(bytes, from..<reached, offset, step.until, take)
                damage = damage ?? why
            }
            if reached == end {
                place = (end + Sector.perBlock - 1) / Sector.perBlock * Sector.perBlock
                continue
            }
            place = reached
            if begin == newest, reached < count, state(reached, bytes) != .broken {
                isTorn = true
                break
            }
        }
        if bytes.count < segmentBytes, last < step.until {
            damage = damage ?? "\(step.survey.file).log is truncated"
        }
        return damage
    }

    /// Reads the records in proven sectors of one group, from an offset of the first payload on.
    private mutating func readRun(
        _ bytes: Span<UInt8>,
        _ places: Range<Int>,
        _ offset: Int,
        _ until: UInt64,
        _ take: (UInt64, Span<UInt8>) -> Void
    ) -> String? {
        payload.removeAll(keepingCapacity: true)
        payload.reserveCapacity(places.count * Sector.payloadCount)
        for place in places {
            let start = place * Sector.byteCount + Sector.payloadOffset
            for at in start..<(start + Sector.payloadCount) { payload.append(bytes[at]) }
        }
        var damage: String?
        var at = offset
        while at + 12 <= payload.count {
            let length = Int(payload.span.number(at: at, width: 4))
            let number = payload.span.number(at: at + 4, width: 8)
            // The end of the group, or of what is left of it.
            guard length > 0, length <= payload.count - at - 12 else { break }
            let value = (at + 12)..<(at + 12 + length)
            at = value.upperBound
            // Refused, or never answered: a later segment says so.
            guard number <= until else { break }
            let isGap = payload[value.lowerBound] == 0 && length == 9
            let through =
                isGap ? payload.span.number(at: value.lowerBound + 1, width: 8) : number
            guard through >= number, through < Limits.sequencesEnd else {
                damage = damage ?? "a record of the log has the number \(number)"
                break
            }
            highest = max(highest, through)
            guard through > last else { continue }
            if number > last + 1 {
                lose(through: number - 1, "the log has lost the records before \(number)")
            }
            if !isGap { take(number, payload.span.extracting(value)) }
            last = through
        }
        return damage
    }
}
