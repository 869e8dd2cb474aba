// Runs the operator's `backup_upload_command` for one file.
//
// The shell gets its own process group, so that a timeout also stops the programs that it started.
// Its output goes to a file, of which the last line explains a failure.

import ChildProcess
import EventLoop
import Foundation
import Glibc

/// Why a file was not uploaded.
struct UploadFailure: Error, CustomStringConvertible {
    let description: String
    /// Whether the failure concerns only this file, so that other files can still be uploaded.
    var isAboutFile: Bool = false
}

/// A shell command with `%p` for a file's path and `%f` for its name.
struct UploadCommand: Sendable {
    let template: String
    /// The fixed part of an upload's timeout; the rest is proportional to the file's size.
    let timeoutNanos: UInt64
    /// The path of the file that receives the command's output.
    var outputPath: String

    /// Returns the command with `%p`, `%f` and `%%` expanded; other sequences, such as `date +%Y`,
    /// stay unchanged.
    func text(path: String, name: String) -> String {
        template.components(separatedBy: "%%").map { (part: String) -> String in
            part.components(separatedBy: "%p")
                .map { $0.replacingOccurrences(of: "%f", with: name) }.joined(separator: path)
        }.joined(separator: "%")
    }

    /// Runs the command and waits until it exits or times out.
    ///
    /// `started` gets the process group, which the caller may kill.
    func run(path: String, started: (Int32) -> Void) throws(UploadFailure) {
        let name: String = BackupFolder.fileName(path)
        // Refuse special characters, because the name is passed to a shell and another program may
        // have chosen it.
        guard name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) })
        else {
            throw UploadFailure(
                description: "its name may contain only letters, digits and `._-`; rename the file",
                isAboutFile: true
            )
        }
        var about = stat()
        let bytes: UInt64 = unsafe stat(path, &about) == 0 ? UInt64(about.st_size) : 0
        let allowedNanos: UInt64 = timeoutNanos + bytes * Limits.uploadNanosPerByte
        let deadline: UInt64 = Clock.kernelNanoseconds() + allowedNanos
        unsafe unlink(outputPath)
        let pid: Int32
        do {
            pid = try ChildProcess.start(
                "/bin/sh",
                arguments: ["sh", "-c", text(path: path, name: name)],
                environment: UploadCommand.environment,
                streams: .creating(outputPath),
                inNewSession: true
            )
        } catch { throw UploadFailure(description: "the command cannot be started: \(error)") }
        started(pid)
        var status: Int32 = 0
        while Clock.kernelNanoseconds() < deadline {
            let ended: Int32 = unsafe waitpid(pid, &status, WNOHANG)
            if ended == pid, status == 0 { return }
            guard ended == 0 else { throw failure(status) }
            usleep(Limits.uploadPollMicros)
        }
        kill(-pid, SIGKILL)
        _ = unsafe waitpid(pid, &status, 0)
        throw UploadFailure(
            description: "the command was stopped after \(allowedNanos / 1_000_000_000) s; check "
                + "the connection, or raise `backup_upload_timeout`"
        )
    }

    /// The environment for the upload command: the node's own, without `QUELL_*` (which may hold
    /// keys) and systemd's `NOTIFY_SOCKET`.
    private static var environment: [String] {
        ProcessInfo.processInfo.environment
            .filter { !$0.key.hasPrefix("QUELL_") && $0.key != "NOTIFY_SOCKET" }
            .map { "\($0.key)=\($0.value)" }
    }

    private func failure(_ status: Int32) -> UploadFailure {
        let signal: Int32 = status & 0x7f
        let how: String = signal == 0 ? "exited with \(status >> 8)" : "got signal \(signal)"
        return UploadFailure(description: "the command \(how)" + (lastLine.map { ": \($0)" } ?? ""))
    }

    private var lastLine: String? {
        guard let file = FileHandle(forReadingAtPath: outputPath), let end = try? file.seekToEnd(),
            (try? file.seek(toOffset: end - min(end, Limits.uploadOutputBytes))) != nil,
            let tail: Data = try? file.read(upToCount: Int(Limits.uploadOutputBytes))
        else { return nil }
        let lines: [Data] = tail.split { $0 == 0x0a || $0 == 0x0d }
        return lines.last.map { String(decoding: $0.map { max($0, 0x20) }, as: UTF8.self) }
    }
}
