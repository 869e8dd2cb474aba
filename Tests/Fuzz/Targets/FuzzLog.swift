// The log after anything has happened to its disk: no record that was not written, and none of the
// acknowledged ones missing without a word.
//
//     input as a segment   read, whatever it is
//     input as program     4 bytes each: what happens, where (2 bytes), with what
//
// Silence is right in one case: where the last group looks as if it had never been written.

import Suppression

@testable import Storage

enum FuzzLog {
    private static let store: UInt64 = 0x51_75_65_6C_6C
    private static let fileBytes = 6 * Sector.blockBytes
    private static let sectors = fileBytes / Sector.byteCount
    /// Records of each group; the last group of each segment is the larger one.
    private static let groups = [1, 2, 1, 3]
    private static let perSegment = UInt64(groups.reduce(0, +))

    private static func generation(_ file: Int) -> UInt64 { UInt64(file + 1) << 32 | 0xABCD }

    /// Two segments, the second behind the first.
    private static let files: [[UInt8]] = (0..<2).map { at in
        let generation = FuzzLog.generation(at)
        let after = UInt64(at) * perSegment
        var bytes = SegmentHead(generation: generation, life: 1, after: after).sealed(store)
        var number = after
        for count in groups {
            var group = SegmentGroup()
            for _ in 0..<count {
                number += 1
                group.add(number) { $0 += value(number) }
            }
            bytes += group.sealed(store, generation, at: bytes.count / Sector.byteCount)
        }
        return bytes + [UInt8](repeating: 0, count: fileBytes - bytes.count)
    }

    private static func value(_ number: UInt64) -> [UInt8] {
        let count = number % 3 == 0 ? 700 : 150
        return [1] + (1..<count).map { UInt8(truncatingIfNeeded: $0 &* Int(number) &* 0x9D >> 3) }
    }

    static func finding(_ bytes: [UInt8]) -> String? {
        let padded = bytes + [UInt8](repeating: 0, count: Sector.blockBytes)
        guard read([bytes, padded], newest: 0).records.isEmpty else {
            return "a record in bytes that prove nothing"
        }
        return program(bytes)
    }

    private static func program(_ bytes: [UInt8]) -> String? {
        var hurt = files
        for step in stride(from: 0, to: min(bytes.count - 3, 256), by: 4) {
            let place = Int(bytes[step + 1]) << 8 | Int(bytes[step + 2])
            let (file, with) = (place & 1, bytes[step + 3])
            let offset = (place >> 1) % fileBytes
            let sector = offset / Sector.byteCount * Sector.byteCount
            guard offset < hurt[file].count else { continue }
            switch bytes[step] % 8 {
            case 0:  // a sector that belongs elsewhere
                guard sector + Sector.byteCount <= hurt[file].count else { continue }
                let from = Int(with) % sectors * Sector.byteCount
                let other = files[Int(with) >> 7][from..<(from + Sector.byteCount)]
                hurt[file].replaceSubrange(sector..<(sector + Sector.byteCount), with: other)
            case 1:  // a sector that was never written
                guard sector + Sector.byteCount <= hurt[file].count else { continue }
                let zeros = repeatElement(UInt8(0), count: Sector.byteCount)
                hurt[file].replaceSubrange(sector..<(sector + Sector.byteCount), with: zeros)
            case 2 where with == 0xFF: hurt[file].removeSubrange(offset...)
            default: hurt[file][offset] ^= with
            }
        }
        let found = read(hurt, newest: generation(1))
        if found.isDisordered { return "records out of order" }
        for (number, said) in found.records where said != value(number) {
            return "\(number) says what nobody wrote"
        }
        let lastGroup = 2 * perSegment - UInt64(groups[groups.count - 1])
        let lost = (1...(2 * perSegment)).first { found.records[$0] == nil }
        if let lost, found.doubt == nil, lost <= lastGroup { return "\(lost) is lost in silence" }
        return nil
    }

    private struct Found {
        var records: [UInt64: [UInt8]] = [:]
        var isDisordered = false
        var doubt: String?
    }

    /// As a start reads them.
    private static func read(_ files: [[UInt8]], newest: UInt64) -> Found {
        var found = Found()
        let surveys = files.enumerated().map { file, bytes in
            SegmentSurvey(bytes.span, file: file, store)
        }
        let steps = SegmentStep.all(of: surveys)
        var walk = SegmentWalk(after: 0, store, segmentBytes: fileBytes)
        walk.begin(surveys, steps, newest: newest)
        var before: UInt64 = 0
        for step in steps {
            guard walk.enters(step) else { continue }
            let bytes = files[step.survey.file]
            walk.read(step, bytes.span) { number, value in
                if number <= before { found.isDisordered = true }
                before = number
                found.records[number] = value.indices.map { value[$0] }
            }
        }
        walk.end()
        found.doubt = walk.doubt
        return found
    }
}
