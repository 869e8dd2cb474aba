// Opens a possibly damaged data directory in a child process, so that a crash of LMDB does not
// crash the caller.
//
// The child is `quell storage-child`. It prints its result as lines of text. On failure it prints a
// message, and its exit code identifies the kind of error.

import ChildProcess
import Foundation
import Glibc
package import Storage

/// Starts `quell storage-child`, and implements the work of that child process.
package enum StorageChild {
    private static let corruptCode: Int32 = 65
    private static let fullCode: Int32 = 75

    /// Verifies a possibly damaged data directory and replays its log, in a child process.
    ///
    /// - Returns: the database tables that had to be rebuilt.
    package static func examine(_ directory: String, format: UInt16) throws(StorageError)
        -> [String]
    {
        try run(["examine", directory, String(format)])
    }

    /// Copies the intact rows of a damaged data directory to `target`, and returns a message for
    /// each table from which rows may be missing.
    static func salvage(_ directory: String, into target: String) throws(StorageError) -> [String] {
        try run(["salvage", directory, target])
    }

    /// Runs the `examine` or `salvage` command in `words` inside the child process, and returns the
    /// lines to print and the exit code.
    package static func work(_ words: [String]) -> (lines: [String], code: Int32) {
        do throws(StorageError) {
            if words.count == 3, words[0] == "examine", let format = UInt16(words[2]) {
                return (try SuspectDirectory(words[1]).examine(format: format), 0)
            }
            guard words.count == 3, words[0] == "salvage" else {
                return (["expected `examine DIR FORMAT` or `salvage DIR NEW_DIR`"], 64)
            }
            return (try SuspectDirectory(words[1]).salvage(into: words[2]), 0)
        } catch {
            if case .corrupt(let what) = error { return ([what], corruptCode) }
            return ([error.description], error == .full ? fullCode : 78)
        }
    }

    /// Moves a stopped node's data into a new subdirectory of `directory`, without opening a
    /// database, and returns the subdirectory's path.
    package static func setAside(_ directory: String) throws -> String {
        try SuspectDirectory(directory).setAside()
    }

    private static func run(_ words: [String]) throws(StorageError) -> [String] {
        var ends: [Int32] = [0, 0]
        guard unsafe pipe(&ends) == 0 else { throw .other(call: "pipe", code: errno) }
        let reader = FileHandle(fileDescriptor: ends[0], closeOnDealloc: true)
        let pid: Int32
        do {
            defer { close(ends[1]) }
            pid = try ChildProcess.start(
                "/proc/self/exe",
                arguments: ["quell", "storage-child"] + words,
                streams: .pipes(input: ends[0], output: ends[1])
            )
        } catch { throw .unsupported("/proc/self/exe cannot be started: \(error)") }
        let output = String(decoding: (try? reader.readToEnd()) ?? Data(), as: UTF8.self)
        let lines: [String] = output.split(separator: "\n").map { String($0) }
        var status: Int32 = 0
        while unsafe waitpid(pid, &status, 0) < 0 {
            guard errno == EINTR else { throw .other(call: "waitpid", code: errno) }
        }
        let (signal, code): (Int32, Int32) = (status & 0x7F, status >> 8 & 0xFF)
        if [SIGBUS, SIGSEGV, SIGILL, SIGTRAP, SIGFPE, SIGABRT].contains(signal) {
            throw .corrupt("the process that read the data crashed with signal \(signal)")
        }
        guard signal == 0 else { throw .other(call: "quell storage-child", code: EINTR) }
        switch code {
        case 0: return lines
        case corruptCode: throw .corrupt(lines.joined(separator: " "))
        case fullCode: throw .full
        default: throw .unsupported(lines.joined(separator: " "))
        }
    }
}
