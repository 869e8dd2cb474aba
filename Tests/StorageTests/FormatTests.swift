// In which format a directory is written, who may raise it, and who refuses it then.

import Foundation
import Suppression
import Testing

@testable import Storage

@Suite(.serialized) struct FormatTests {
    private func open(
        _ scratch: Scratch,
        _ recorder: Recorder = Recorder(),
        as format: UInt16 = Format.newest
    ) throws -> Opened {
        var options = lazyOptions
        options.format = format
        return try scratch.open(recorder, options: options)
    }

    /// What a pull brought, in the form that the format in force gives it.
    private func pulled(_ n: UInt64) -> Change {
        let own = dot(n)
        guard case .suppress(let key, let suppression) = suppress(n, own).body else {
            preconditionFailure("a suppression")
        }
        return .note(.merged(Merged(.mark(key, Mark(suppression)), dots: [own])))
    }

    private func append(_ opened: Opened, _ recorder: Recorder, _ change: Change, at: UInt64) throws
    {
        #expect(opened.store.append(LogBatch(firstSequence: at, changes: [change])))
        try #require(recorder.waitCommitted(at))
    }

    /// Writes a number into one of the two files, as another release or a cut-off life leaves it.
    private func write(_ format: UInt16, into file: StoreFile, of opened: Opened) throws {
        let environment = file == .log ? opened.log.environment : opened.state.environment
        let meta = file == .log ? opened.log.tables.meta : opened.state.tables.meta
        let transaction = try WriteTransaction(environment)
        try transaction.set(.format, to: UInt64(format), in: meta)
        try transaction.commit()
    }

    private func formats(_ scratch: Scratch) throws -> [UInt64?] {
        try [Opening.stateFile, Opening.logFile].map {
            try PageFile.open($0, in: scratch.path)?.format()
        }
    }

    @Test("a directory begins in the oldest live format, and stays there until it is raised")
    func first() throws {
        let scratch = try Scratch()
        for release in [Format.newest, Format.newest, Format.oldestLive] {
            let opened = try open(scratch, as: release)
            #expect(opened.format == UInt64(Format.oldestLive))
            _ = opened.store.close(deadlineMillis: 0)
        }
    }

    @Test(
        "a start raises both files of an old format, or the one that a crash left behind",
        arguments: 1..<Format.oldestLive,
        [[StoreFile.state, .log], [.log]]
    )
    func migrated(format: UInt16, files: [StoreFile]) throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let old = try open(scratch, recorder)
        try append(old, recorder, pulled(1), at: old.nextLocalSequence)
        for file in files { try write(format, into: file, of: old) }
        _ = old.store.close(deadlineMillis: 0)
        let opened = try open(scratch)
        #expect(opened.marksCount == 1 && opened.restored == nil && opened.damage.isEmpty)
        let eventsFrom = try WriteTransaction(opened.state.environment)
            .number(.eventsFrom, in: opened.state.tables.meta)
        #expect((eventsFrom != nil) == (format < 4 && files.contains(.state)))
        _ = opened.store.close(deadlineMillis: 0)
        #expect(try formats(scratch) == [9, 9])
    }

    @Test("a log that may not move stays in its file in the newest format, until it may")
    func unmoved() throws {
        let scratch = try Scratch()
        let newest = UInt64(Format.newest)
        for n in 1...2 as ClosedRange<UInt64> {
            let recorder = Recorder()
            let opened = try open(scratch, recorder)
            opened.store.raise(to: newest)
            try #require(recorder.wait { $0 == .raised(file: .log, newest) })
            try append(opened, recorder, pulled(n), at: opened.nextLocalSequence)
            _ = opened.store.close(deadlineMillis: 0)
            #expect(!FileManager.default.fileExists(atPath: scratch.file("1.log")))
        }
        let moved = try scratch.open(options: StoreOptions())
        #expect(moved.marksCount == 2 && moved.restored == nil)
        #expect(FileManager.default.fileExists(atPath: scratch.file("1.log")))
        _ = moved.store.close(deadlineMillis: 0)
    }

    @Test("the version before refuses what was raised, in either file, with both numbers")
    func refused() throws {
        let newest = UInt64(Format.newest)
        for file in [StoreFile.state, .log] {
            let scratch = try Scratch()
            let opened = try open(scratch)
            try write(Format.newest, into: file, of: opened)
            _ = opened.store.close(deadlineMillis: 0)
            let refusal = StorageError.newerFormat(
                found: UInt32(Format.newest),
                supported: UInt32(Format.newest - 1)
            )
            #expect(throws: refusal) { try open(scratch, as: Format.newest - 1) }
            // A life that ended between the two files: raised once more by the next.
            let recorder = Recorder()
            let again = try open(scratch, recorder)
            #expect(again.format == UInt64(Format.oldestLive))
            again.store.raise(to: newest)
            try #require(recorder.wait { $0 == .raised(file: .state, newest) })
            try #require(recorder.wait { $0 == .raised(file: .log, newest) })
            _ = again.store.close(deadlineMillis: 0)
            #expect(try formats(scratch) == [newest, newest])
        }
    }

    @Test("a directory that began empty joins until it is said to be whole")
    func joining() throws {
        let scratch = try Scratch()
        for _ in 0..<2 {
            let opened = try open(scratch)
            #expect(opened.isJoining)
            _ = opened.store.close(deadlineMillis: 0)
        }
        let recorder = Recorder()
        let opened = try open(scratch, recorder)
        opened.store.joined()
        opened.store.requestCheckpoint()
        try #require(recorder.waitCheckpointed(opened.watermark))
        _ = opened.store.close(deadlineMillis: 10_000)
        let again = try open(scratch)
        #expect(!again.isJoining)
        _ = again.store.close(deadlineMillis: 0)
    }
}
