// A disk of segments in memory: written as the log writer does, crashed at any sector, read back.

import Suppression

@testable import Storage

/// What a start reads from segments.
struct SegmentReading {
    var records: [UInt64: [UInt8]] = [:]
    /// Numbers that came twice, or after a later one.
    var isDisordered = false
    var last: UInt64 = 0
    var lostCount: UInt64 = 0
    var doubt: String?
    var isTorn = false

    /// Reads files that are numbered from 1 on, as `SegmentShelf.replay` does.
    init(
        _ files: [[UInt8]],
        after watermark: UInt64,
        newest: UInt64,
        store: UInt64,
        fileBytes: Int
    ) {
        let surveys = files.enumerated().map { at, bytes in
            SegmentSurvey(bytes.span, file: at + 1, store)
        }
        let steps = SegmentStep.all(of: surveys)
        var walk = SegmentWalk(after: watermark, store, segmentBytes: fileBytes)
        walk.begin(surveys, steps, newest: newest)
        var before = watermark
        for step in steps {
            guard walk.enters(step) else { continue }
            let bytes = files[step.survey.file - 1]
            walk.read(step, bytes.span) { number, value in
                if number <= before { isDisordered = true }
                before = number
                records[number] = value.indices.map { value[$0] }
            }
        }
        walk.end()
        last = walk.last
        lostCount = walk.lostCount
        doubt = walk.doubt
        isTorn = walk.isTorn
    }
}

/// Segments, and what was said of each number.
struct SegmentDisk {
    /// What became of a number.
    struct Said {
        let value: [UInt8]
        var isAcknowledged = false
        var isRefused = false
        var file = 0
        var sectors = 0..<0
    }

    /// What a write leaves.
    enum Outcome {
        case flushed
        /// A full disk refuses it, and any of its sectors may be there.
        case refused
        /// The power goes, and any of its sectors may be there.
        case cut
    }

    static let store: UInt64 = 0x51_7E_11
    let fileBytes: Int
    var files: [[UInt8]]
    /// Each file as it was when its present generation began.
    var before: [[UInt8]]
    var said: [UInt64: Said] = [:]
    /// The last number that is acknowledged, or was read back.
    var last: UInt64 = 0
    var watermark: UInt64 = 0
    private var next: UInt64 = 1
    private var refusedFrom: UInt64?
    private var generations: [UInt64]
    /// What log.mdb says of them.
    private var begun: UInt64 = 0
    private var tops: [UInt64]
    private var counter: UInt64 = 0
    private var life: UInt64 = 1
    private var current: Int?
    private var place = 0
    private var dice: SplitMix

    init(files count: Int, of fileBytes: Int, seed: UInt64) {
        self.fileBytes = fileBytes
        files = Array(repeating: [UInt8](repeating: 0, count: fileBytes), count: count)
        before = files
        generations = Array(repeating: 0, count: count)
        tops = generations
        dice = SplitMix(seed: seed)
    }

    mutating func below(_ bound: Int) -> Int { Int.random(in: 0..<bound, using: &dice) }

    /// What a number shall say in a life; some are long, and some of these are zeros for long.
    static func value(_ number: UInt64, _ life: UInt64) -> [UInt8] {
        var random = SplitMix(seed: number &* 0x9E37_79B9 &+ life)
        let count = Int.random(in: 0..<8, using: &random) == 0 ? 1_700 : 140
        let isEmpty = Bool.random(using: &random)
        return [1]
            + (1..<count).map { at in
                isEmpty && at > 20 ? 0 : UInt8.random(in: 0...255, using: &random)
            }
    }

    /// Reads everything back.
    func read() -> SegmentReading {
        SegmentReading(
            files,
            after: watermark,
            newest: begun,
            store: Self.store,
            fileBytes: fileBytes
        )
    }

    /// Whether a sector is neither written nor unwritten; beyond the end of a file it is.
    func isBroken(_ file: Int, _ sector: Int) -> Bool {
        guard (sector + 1) * Sector.byteCount <= files[file].count else { return true }
        let bytes = files[file]
        let state = Sector.state(bytes.span, at: sector, Self.store, generations[file])
        return state == .broken
    }

    /// Writes a group of so many numbers.
    mutating func write(_ count: Int, _ outcome: Outcome) {
        var group = SegmentGroup()
        let numbers = next..<(next + UInt64(count))
        if let refusedFrom { group.add(gap: refusedFrom...(next - 1)) }
        var sectors: [Range<Int>] = []
        let values = numbers.map { Self.value($0, life) }
        for (number, value) in zip(numbers, values) {
            let first = group.sectorCount
            group.add(number) { $0 += value }
            sectors.append(max(first - 1, 0)..<group.sectorCount)
        }
        if current == nil || place + group.paddedCount > fileBytes / Sector.byteCount { rotate() }
        guard let file = current else { preconditionFailure("rotated") }
        for (number, (value, sectors)) in zip(numbers, zip(values, sectors)) {
            said[number] = Said(
                value: value,
                isAcknowledged: outcome == .flushed,
                isRefused: outcome == .refused,
                file: file,
                sectors: (sectors.lowerBound + place)..<(sectors.upperBound + place)
            )
        }
        next = numbers.upperBound
        let bytes = group.sealed(Self.store, generations[file], at: place)
        let mode = below(3)
        let cut = below(bytes.count / Sector.byteCount + 1)
        for sector in 0..<(bytes.count / Sector.byteCount) {
            let arrives = mode == 0 ? below(2) == 0 : mode == 1 ? sector < cut : sector != cut
            guard outcome == .flushed || arrives else { continue }
            let from = sector * Sector.byteCount
            let to = place * Sector.byteCount + from
            files[file].replaceSubrange(
                to..<(to + Sector.byteCount),
                with: bytes[from..<(from + Sector.byteCount)]
            )
        }
        switch outcome {
        case .cut: break
        case .refused:
            refusedFrom = refusedFrom ?? numbers.lowerBound
            rotate()
        case .flushed:
            place += bytes.count / Sector.byteCount
            last = numbers.upperBound - 1
            tops[file] = last
            refusedFrom = nil
            if below(5) == 0 { watermark += UInt64(below(Int(last - watermark) + 1)) }
        }
    }

    /// Begins another segment; on the way the marks may have to catch up.
    private mutating func rotate() {
        let newest = generations.indices.max { generations[$0] < generations[$1] }
        func free(_ disk: SegmentDisk) -> [Int] {
            disk.files.indices.filter { $0 != newest && disk.tops[$0] <= disk.watermark }
        }
        if free(self).isEmpty { watermark = last }
        let all = free(self)
        let file = all[below(all.count)]
        counter += 1
        let head = SegmentHead(
            generation: counter << 32 | UInt64(below(1 << 30)),
            life: life,
            after: last
        )
        files[file].replaceSubrange(0..<Sector.blockBytes, with: head.sealed(Self.store))
        before[file] = files[file]
        generations[file] = head.generation
        begun = head.generation
        tops[file] = last
        current = file
        place = Sector.perBlock
    }

    /// A start: merges what was read, and goes on behind it in a new generation.
    mutating func start(_ reading: SegmentReading) {
        for number in reading.records.keys where number > last {
            said[number]?.isAcknowledged = true  // merged now, as if it had been
        }
        last = reading.last
        watermark = last
        next = last + 1
        refusedFrom = nil
        life += 1
        tops = tops.map { _ in 0 }
        current = nil
    }
}
