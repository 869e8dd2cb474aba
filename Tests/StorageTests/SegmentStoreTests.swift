// The store on a log of segments: what CrashTests, OpeningTests and FormatTests say of the log in
// `log.mdb`, and how a directory gets from one to the other.

import Foundation
import Suppression
import Testing

@testable import Storage

/// A new directory is written in segments, small ones, and checkpointed only when asked.
private var segmented: StoreOptions {
    var options = lazyOptions
    options.movesLog = true
    options.segmentBytes = 1 << 18
    // Opening a store looks for every segment that would fit into the log.
    options.logMapBytes = 1 << 28
    return options
}

@Suite(.serialized) struct SegmentStoreTests {
    private func segments(_ scratch: Scratch) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: scratch.path)
            .filter { $0.hasSuffix(".log") }.sorted()
    }

    /// Makes writes to an open file fail.
    private func fault(_ path: String, by other: String, _ flags: Int32) throws -> WriteFault {
        let files = FileManager.default
        for name in try files.contentsOfDirectory(atPath: "/proc/self/fd") {
            let descriptor = "/proc/self/fd/" + name
            // Another test may close its descriptor at any time.
            let target: String
            do { target = try files.destinationOfSymbolicLink(atPath: descriptor) } catch {
                continue
            }
            guard target == path, let number = Int32(name) else { continue }
            return WriteFault(number, path: other, flags: flags)
        }
        throw StorageError.unsupported("\(path) is not open")
    }

    @Test("every acknowledged change is there after a crash, over several segments")
    func replay() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let first = try scratch.open(recorder, options: segmented)
        #expect(first.created)
        for round in 0..<UInt64(60) {
            #expect(first.store.append(optOuts((round * 100 + 1)...(round * 100 + 100))))
            try #require(recorder.waitCommitted(round * 100 + 100))
        }
        #expect(!first.store.close(deadlineMillis: 0))
        #expect(try segments(scratch).count >= 3)

        for life in 1...3 {
            let again = try scratch.open(options: segmented)
            #expect(again.restored == nil && again.damage.isEmpty, "\(again.restored ?? "")")
            #expect(again.watermark == 6_000 && again.marksCount == 6_000)
            #expect(again.nextLocalSequence == 6_001)
            #expect(again.store.close(deadlineMillis: life == 1 ? 0 : 10_000))
        }
    }

    @Test("segments that the marks show are written over, and numbers go on")
    func recycled() throws {
        let scratch = try Scratch()
        for life in 0..<UInt64(3) {
            let recorder = Recorder()
            let opened = try scratch.open(recorder, options: segmented)
            #expect(opened.nextLocalSequence == life * 8_000 + 1)
            for round in 0..<UInt64(8) {
                let first = life * 8_000 + round * 1_000 + 1
                #expect(opened.store.append(optOuts(first...(first + 999))))
                try #require(recorder.waitCommitted(first + 999))
                opened.store.requestCheckpoint()
                try #require(recorder.waitCheckpointed(first + 999))
            }
            #expect(opened.store.close(deadlineMillis: life == 1 ? 0 : 10_000))
        }
        #expect(try segments(scratch).count <= 4)
        let again = try scratch.open(options: segmented)
        #expect(again.restored == nil && again.marksCount == 24_000)
        _ = again.store.close(deadlineMillis: 0)
    }

    @Test("what a full disk refused never comes back, and a trial says when it ends")
    func fullDisk() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder, options: segmented)
        #expect(opened.store.append(optOuts(1...5)))
        try #require(recorder.waitCommitted(5))
        let full = try fault(scratch.file("1.log"), by: "/dev/full", O_RDWR)
        #expect(opened.store.append(optOuts(6...9)))
        try #require(recorder.wait { $0 == .refused(sequences: 6...9, .full) })
        full.restore()
        // Whatever arrived of them is void before the refusal is said: a head ends the log at 5.
        let ends = try segments(scratch).map { name in
            let bytes = Array(try Data(contentsOf: URL(filePath: scratch.file(name))).prefix(512))
            return bytes.count == 512 ? bytes.span.number(at: 39, width: 8) : 0
        }
        #expect(ends.contains(5))
        opened.store.tryLog()
        try #require(recorder.wait { $0 == .writable })
        #expect(opened.store.append(optOuts(10...12)))
        try #require(recorder.waitCommitted(12))
        _ = opened.store.close(deadlineMillis: 0)
        let again = try scratch.open(options: segmented)
        #expect(again.restored == nil && again.damage.isEmpty, "the gap is written down")
        #expect(again.nextLocalSequence == 13)
        for n in 1...UInt64(12) { #expect(try again.suppresses(n) == !(6...9).contains(n)) }
        _ = again.store.close(deadlineMillis: 0)
    }

    @Test("without room for another segment writes are refused, and go on once marks are merged")
    func bound() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        var options = segmented
        options.logMapBytes = 4 * options.segmentBytes
        let opened = try scratch.open(recorder, options: options)
        var next: UInt64 = 1
        while !recorder.isRefused, next < 100_000 {
            try #require(opened.store.append(optOuts(next...(next + 99))))
            next += 100
            try #require(recorder.waitAnswered(next - 1))
        }
        #expect(recorder.isRefused)
        opened.store.requestCheckpoint()
        try #require(recorder.waitCheckpointed(next - 101))
        #expect(opened.store.append(optOuts(next...next)))
        try #require(recorder.waitCommitted(next))
        _ = opened.store.close(deadlineMillis: 0)
        let again = try scratch.open(options: options)
        #expect(again.restored == nil && again.marksCount == Int(next) - 100)
        _ = again.store.close(deadlineMillis: 0)
    }

    @Test("any other error latches, and nothing acknowledged is lost")
    func latch() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder, options: segmented)
        #expect(opened.store.append(optOuts(1...5)))
        try #require(recorder.waitCommitted(5))
        let broken = try fault(scratch.file("1.log"), by: scratch.file("log.mdb"), O_RDONLY)
        #expect(opened.store.append(optOuts(6...9)))
        try #require(recorder.waitFailed())
        broken.restore()
        #expect(!opened.store.append(optOuts(10...12)), "a healthy disk does not lift the latch")
        #expect(!opened.store.close(deadlineMillis: 10_000))
        let again = try scratch.open(options: segmented)
        for n in 1...UInt64(5) { #expect(try again.suppresses(n)) }
        _ = again.store.close(deadlineMillis: 0)
    }

    @Test("a checkpoint that fell behind reads the segments")
    func behind() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder, options: segmented)
        let full = try WriteFault(opened.state.environment, path: "/dev/full", flags: O_RDWR)
        #expect(opened.store.append(optOuts(1...5_000)))
        try #require(recorder.waitCommitted(5_000))
        opened.store.requestCheckpoint()
        try #require(recorder.wait { $0 == .checkpointRefused(.full) })
        full.restore()
        opened.store.requestCheckpoint()
        try #require(recorder.waitCheckpointed(5_000))
        for n in 1...UInt64(5_000) { #expect(try opened.suppresses(n)) }
        #expect(opened.store.close(deadlineMillis: 10_000))
    }

    @Test("a start moves a log that still lies in log.mdb, and loses nothing")
    func moved() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        #expect(opened.store.append(optOuts(1...500)))
        try #require(recorder.waitCommitted(500))
        _ = opened.store.close(deadlineMillis: 0)
        #expect(try segments(scratch).isEmpty)
        for life in 0..<UInt64(2) {
            let again = try scratch.open(recorder, options: segmented)
            #expect(again.restored == nil && again.damage.isEmpty, "\(again.restored ?? "")")
            #expect(again.marksCount == 500 + 100 * Int(life))
            #expect(again.store.append(optOuts((501 + 100 * life)...(600 + 100 * life))))
            try #require(recorder.waitCommitted(600 + 100 * life))
            #expect(again.store.close(deadlineMillis: 10_000 * life) == (life == 1))
            #expect(try !segments(scratch).isEmpty)
        }
        let last = try scratch.open(options: segmented)
        #expect(try last.log.extremes() == nil && last.marksCount == 700)
        _ = last.store.close(deadlineMillis: 0)
    }

    @Test("a switch that was broken off leaves nothing behind; a newer log is laid aside and said")
    func brokenOff() throws {
        let scratch = try Scratch()
        var options = segmented
        options.movesLog = false
        let opened = try scratch.open(options: options)
        _ = try SegmentWriter(opened.log, after: 0)
        _ = opened.store.close(deadlineMillis: 0)
        #expect(try segments(scratch) == ["1.log"])
        let again = try scratch.open(options: options)
        #expect(try again.restored == nil && segments(scratch).isEmpty)

        do {
            var writer = try SegmentWriter(again.log, after: 0)
            var group = SegmentGroup()
            group.add(1) { suppress(1, dot(1)).encode(into: &$0) }
            try writer.append(group, through: 1, committed: 1)
        }
        _ = again.store.close(deadlineMillis: 0)
        let doubting = try scratch.open(options: options)
        #expect(doubting.restored != nil)
        #expect(FileManager.default.fileExists(atPath: scratch.file("1.log.unused")))
        _ = doubting.store.close(deadlineMillis: 0)
    }

    @Test(
        "a segment that is gone, cut, garbage or another store's puts the directory in doubt",
        arguments: ["gone", "cut", "garbage", "foreign", "older"]
    )
    func doubts(what: String) throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder, options: segmented)
        #expect(opened.store.append(optOuts(1...50)))
        try #require(recorder.waitCommitted(50))
        let path = URL(fileURLWithPath: scratch.file("1.log"))
        let old = try Data(contentsOf: URL(fileURLWithPath: scratch.file("log.mdb")))
        _ = opened.store.close(deadlineMillis: 0)
        switch what {
        case "gone": try FileManager.default.removeItem(at: path)
        case "cut": try Data(contentsOf: path).prefix(8_192).write(to: path)
        case "garbage": try Data(repeating: 0x5A, count: segmented.segmentBytes).write(to: path)
        case "foreign":
            let theirs = try Scratch()
            _ = try theirs.open(options: segmented).store.close(deadlineMillis: 0)
            try Data(contentsOf: URL(fileURLWithPath: theirs.file("1.log"))).write(to: path)
        default:
            _ = try scratch.open(options: segmented).store.close(deadlineMillis: 0)
            try old.write(to: URL(fileURLWithPath: scratch.file("log.mdb")))
        }
        for _ in 1...2 {
            let again = try scratch.open(recorder, options: segmented)
            #expect(again.restored != nil)
            let first = again.nextLocalSequence
            #expect(again.store.append(optOuts(first...first)))
            #expect(again.store.close(deadlineMillis: 10_000), "it goes on, in doubt")
        }
    }

    @Test(
        "the newest segment is missed when it is gone, empty, or as it was before",
        arguments: ["gone", "empty", "before"]
    )
    func newestMissing(what: String) throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let newest = URL(fileURLWithPath: scratch.file("2.log"))
        var before = Data()
        for life in 0..<UInt64(2) {
            if life == 1 { before = try Data(contentsOf: newest) }
            let opened = try scratch.open(recorder, options: segmented)
            #expect(opened.restored == nil)
            #expect(opened.store.append(optOuts((life * 50 + 1)...(life * 50 + 50))))
            try #require(recorder.waitCommitted(life * 50 + 50))
            _ = opened.store.close(deadlineMillis: 0)
        }
        #expect(try Data(contentsOf: newest) != before, "the second life wrote there")
        switch what {
        case "gone": try FileManager.default.removeItem(at: newest)
        case "empty": try Data().write(to: newest)
        default: try before.write(to: newest)
        }
        let again = try scratch.open(options: segmented)
        #expect(again.restored == "the newest segment of the log is missing")
        #expect(again.marksCount == 50)
        _ = again.store.close(deadlineMillis: 0)
    }

    // No power cut of a test reaches the cache of a drive, where a write without it would lie.
    @Test("every write to a segment is flushed: the kernel says how the file is open")
    func flushed() throws {
        let path = "\(NSTemporaryDirectory())/quell-\(UUID().uuidString)"
        defer {
            do { try FileManager.default.removeItem(atPath: path) } catch { print("left: \(path)") }
        }
        let opened = try Store.open(directory: path, options: segmented) { _ in }
        defer { _ = opened.store.close(deadlineMillis: 0) }
        let name = URL(filePath: path).lastPathComponent
        var flags: [Int32] = []
        for number in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") {
            let file = URL(filePath: "/proc/self/fd/\(number)").resolvingSymlinksInPath()
            guard file.path.contains(name), file.pathExtension == "log" else { continue }
            flags.append(fcntl(try #require(Int32(number)), F_GETFL))
        }
        #expect(flags.contains { $0 & O_DSYNC != 0 })
    }

    @Test("where the file system refuses to pass the page cache, the log works through it")
    func buffered() throws {
        let path = "/dev/shm/quell-\(UUID().uuidString)"
        defer {
            do { try FileManager.default.removeItem(atPath: path) } catch { print("left: \(path)") }
        }
        let recorder = Recorder()
        let opened = try Store.open(directory: path, options: segmented, sink: recorder.sink)
        #expect(opened.store.append(optOuts(1...50)))
        try #require(recorder.waitCommitted(50))
        _ = opened.store.close(deadlineMillis: 0)
        let again = try Store.open(directory: path, options: segmented, sink: recorder.sink)
        #expect(again.restored == nil && again.marksCount == 50)
        _ = again.store.close(deadlineMillis: 0)
    }
}
