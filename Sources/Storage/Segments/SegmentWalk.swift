// Reads the log: returns the acknowledged records in order, and reports any that are missing.
//
// Reading has three stages. `SegmentSurvey` inspects each segment alone, for its generation and its
// position in the log. `SegmentStep` orders the segments, and takes each one's end from the headers
// of the later ones. `SegmentWalk` then reads the groups of records in each segment.
//
// These are pure functions of bytes, so that tests and the fuzzer can truncate and corrupt them.
//
// The writer starts a group only after the previous one is flushed. An invalid sector before the
// last group is therefore damage. An unwritten sector in or after the last group is just the end of
// the log, perhaps after an interrupted write, and is not reported. There is no other way to
// distinguish the two cases, so the writer must never have two groups in flight.

internal import Suppression

/// The result of inspecting one segment file by itself: its position in the log, and any damage.
struct SegmentSurvey: Equatable {
    /// The number in the segment's file name.
    let file: Int
    let byteCount: Int
    /// The highest generation of any valid sector; 0 if no sector is valid.
    private(set) var generation: UInt64 = 0
    /// The run of the node (its epoch) that wrote the segment's header; nil if the header is
    /// damaged.
    private(set) var life: UInt64?
    /// The last log number before this segment, taken from the segment's header or, if that is
    /// damaged, derived from its first record.
    private(set) var after: UInt64?
    /// Whether the file contains only zeros, so that it was never used.
    private(set) var isBlank: Bool
    /// Whether there is any data after the first block.
    private(set) var hasGroups: Bool
    /// The ID of the store to which the segment belongs, if that is not this store.
    private(set) var foreignStore: UInt64?
    /// A description of the segment's damage; nil if the survey found none.
    private(set) var doubt: String?

    /// Inspects every sector of a segment.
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

/// A segment, with its place in the order of reading.
struct SegmentStep: Equatable {
    let survey: SegmentSurvey
    /// The last valid log number in this segment; higher numbers are ignored, because a later
    /// segment continues from here.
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

/// Reads the segments in order, oldest first, and keeps track of missing records.
struct SegmentWalk {
    private let store: UInt64
    /// The size with which every segment is created; a shorter file was truncated.
    private let segmentBytes: Int
    private let watermark: UInt64
    /// The log number up to which every record has been read, skipped as refused, or counted as
    /// lost.
    private(set) var last: UInt64
    /// The highest log number found so far.
    private(set) var highest: UInt64 = 0
    /// The number of records that were once on disk and can no longer be read.
    private(set) var lostCount: UInt64 = 0
    /// The first reason to suspect that records are missing.
    private(set) var doubt: String?
    /// Whether the last group is incomplete, because its write was interrupted.
    private(set) var isTorn = false
    private var payload: [UInt8] = []

    /// Starts a walk after `watermark`, the last log number that is already in state.mdb.
    init(after watermark: UInt64, _ store: UInt64, segmentBytes: Int) {
        self.store = store
        self.segmentBytes = segmentBytes
        self.watermark = watermark
        last = watermark
    }

    /// Checks that the set of segments is complete, before any of them is read.
    ///
    /// `newest` is the newest generation according to log.mdb.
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

    /// Counts any records missing before the given segment as lost, and returns whether the segment
    /// must be read.
    mutating func enters(_ step: SegmentStep) -> Bool {
        if let after = step.survey.after, after < Limits.sequencesEnd {
            highest = max(highest, after)
            if after > last {  // no segment has the records in between
                lose(
                    through: after,
                    "the log begins at \(after + 1), but the records end at \(last)"
                )
            }
        }
        return step.until > last || step.isNewest
    }

    /// Reads one segment, and calls `take` with the log number and bytes of each change.
    mutating func read(
        _ step: SegmentStep,
        _ bytes: Span<UInt8>,
        _ take: (UInt64, Span<UInt8>) -> Void
    ) {
        let lostBefore = lostCount
        let found = readGroups(step, bytes, take)
        // Report damage only if records were lost or this is the last segment. For an older
        // segment, the next segment's header reveals any missing record.
        if lostCount > lostBefore || step.until == .max { doubt = doubt ?? found }
    }

    /// Finishes reading, and sets `doubt` if the log ends before the last record that is already in
    /// state.mdb.
    mutating func end() {
        guard highest < watermark else { return }
        doubt = doubt ?? "the log ends at \(highest), state.mdb at \(watermark)"
    }

    private mutating func lose(through number: UInt64, _ why: String) {
        lostCount += number - last
        last = number
        doubt = doubt ?? why
    }

    /// Reads the segment's groups, and returns a description of the first damage, if any.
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
        // Find the sector at which the last write to this segment began.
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

    /// Reads the records in consecutive valid sectors of one group.
    ///
    /// The first record begins at `offset` in the first sector's payload.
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
            // Stops at the end of the group, or of its readable part.
            guard length > 0, length <= payload.count - at - 12 else { break }
            let value = (at + 12)..<(at + 12 + length)
            at = value.upperBound
            // Stop at a record above `until`. A later segment continues the log from that number,
            // so this record was refused or never acknowledged.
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
