// The file of what handlers keep: written over, pruned, damaged, removed.

import Foundation
import Suppression
import Testing

@testable import Storage

@Suite struct ExpiringFileTests {
    private func record(_ key: UInt8, _ value: UInt8) -> [UInt8] { [0, key, value] }

    private func write(
        _ file: ExpiringFile,
        _ records: [[UInt8]],
        from position: inout [UInt8],
        limit: Int = 100,
        isOver: ([UInt8]) -> Bool = { _ in false }
    ) throws {
        try file.write(
            records,
            keyBytes: 2,
            reaches: [7, UInt8(records.count)],
            lookingFrom: &position,
            limit: limit,
            isOver: isOver
        )
    }

    private func all(_ file: ExpiringFile) throws -> (records: [[UInt8]], reaches: [UInt8]) {
        var records: [[UInt8]] = []
        let reaches = try file.read { records.append($0) }
        return (records, reaches)
    }

    @Test("the last value of a key is there after a restart, with the last reaches")
    func persists() throws {
        let scratch = try Scratch()
        var position: [UInt8] = []
        do {
            let file = try ExpiringFile(directory: scratch.path, bytes: 1 << 20)
            #expect(try all(file).records.isEmpty)
            try write(file, [record(1, 1), record(2, 2)], from: &position)
            try write(file, [record(1, 3)], from: &position)
        }
        let again = try ExpiringFile(directory: scratch.path, bytes: 1 << 20)
        let (records, reaches) = try all(again)
        #expect(records == [record(1, 3), record(2, 2)])
        #expect(reaches == [7, 1])
    }

    @Test("what is over goes, some at a time, round and round")
    func prunes() throws {
        let scratch = try Scratch()
        let file = try ExpiringFile(directory: scratch.path, bytes: 1 << 20)
        var position: [UInt8] = []
        try write(file, (0..<10).map { record($0, $0 % 2) }, from: &position)
        var left: [Int] = []
        for _ in 0..<5 {
            try write(file, [], from: &position, limit: 3) { $0[2] == 1 }
            left.append(try all(file).records.count)
        }
        #expect(left == [9, 7, 6, 5, 5])
        #expect(try all(file).records.allSatisfy { $0[2] == 0 })
    }

    @Test("a full file refuses a write and keeps what it had")
    func full() throws {
        let scratch = try Scratch()
        let file = try ExpiringFile(directory: scratch.path, bytes: 1 << 17)
        var position: [UInt8] = []
        try write(file, [record(1, 1)], from: &position)
        let many = (0..<200).map { [9, $0] + [UInt8](repeating: 1, count: 1_000) }
        #expect(throws: StorageError.full) { try write(file, many, from: &position) }
        #expect(try all(file).records == [record(1, 1)])
    }

    @Test("a changed byte is found, and removing leaves nothing")
    func damage() throws {
        let scratch = try Scratch()
        var position: [UInt8] = []
        let value = [UInt8](repeating: 0xAB, count: 64)
        do {
            let file = try ExpiringFile(directory: scratch.path, bytes: 1 << 20)
            try write(file, [[0, 1] + value], from: &position)
        }
        let url = URL(fileURLWithPath: scratch.file(ExpiringFile.name))
        var bytes = try Data(contentsOf: url)
        let place = try #require(bytes.range(of: Data(value)))
        bytes[place.lowerBound] = 0
        try bytes.write(to: url)
        do {
            let file = try ExpiringFile(directory: scratch.path, bytes: 1 << 20)
            #expect(throws: StorageError.self) { try all(file) }
        }
        try ExpiringFile.remove(from: scratch.path)
        try ExpiringFile.remove(from: scratch.path)
        #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path).isEmpty)
    }
}
