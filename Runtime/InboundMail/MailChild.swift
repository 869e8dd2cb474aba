// Both ends of the pipes to the process that reads mails.
//
//     child says first     length u32 | nothing, or why it cannot
//     node                 length u32 | from nobody u8 | mail
//     child                length u32 | reading (Mail's codec)
//
// The node's end has a deadline for each mail, and begins another process after one that missed it,
// ended, or has read some thousand.

import ChildProcess
import Cluster
import EventLoop
import Foundation
import Glibc
import Mail
import NodeShared

/// The process, as the thread that waits for it sees it.
struct MailChild {
    /// The hidden verb that is the other end.
    static let verb = "mail-child"

    /// Why it cannot read at all; nil while it can.
    private(set) var complaint: String?
    private var process: (pid: pid_t, toChild: Int32, fromChild: Int32)?
    private var readCount = 0

    /// What a mail means; nil if it cannot be read now.
    mutating func read(_ mail: [UInt8], isFromNobody: Bool) -> MailReading? {
        if readCount >= Limits.mailsPerChildCount { end() }
        if process == nil { start() }
        guard let process else { return nil }
        readCount += 1
        let frame = MailPipe.frame([isFromNobody ? 1 : 0] + mail)
        let deadline: PipeDeadline = PipeDeadline()
        guard MailPipe.write(frame, to: process.toChild, until: deadline),
            let answer = MailPipe.read(from: process.fromChild, until: deadline)
        else {
            end()
            return nil
        }
        do { return try MailReading(decoding: answer.span) } catch { return nil }
    }

    private mutating func start() {
        complaint = "cannot create a pipe"
        var down: [Int32] = [0, 0]
        var up: [Int32] = [0, 0]
        guard unsafe pipe(&down) == 0 else { return }
        guard unsafe pipe(&up) == 0 else { return down.forEach { close($0) } }
        for file in down + up { _ = fcntl(file, F_SETFD, FD_CLOEXEC) }
        let program = "/proc/self/exe"
        let pid: pid_t? = try? ChildProcess.start(
            program,
            arguments: ["quell", MailChild.verb],
            streams: .pipes(input: down[0], output: up[1])
        )
        close(down[0])
        close(up[1])
        guard let pid else {
            close(down[1])
            close(up[0])
            complaint = "\(program) cannot be started as a child process"
            return
        }
        for file in [down[1], up[0]] { _ = fcntl(file, F_SETFL, O_NONBLOCK) }
        process = (pid, down[1], up[0])
        readCount = 0
        let deadline: PipeDeadline = PipeDeadline()
        let first = MailPipe.read(from: up[0], until: deadline)
        complaint = first.map { String(decoding: $0, as: UTF8.self) } ?? "its process ended"
        if first?.isEmpty == true { complaint = nil } else { end() }
    }

    mutating func end() {
        guard let process else { return }
        close(process.toChild)
        close(process.fromChild)
        kill(process.pid, SIGKILL)
        var status: Int32 = 0
        _ = unsafe waitpid(process.pid, &status, 0)
        self.process = nil
    }
}

/// What the hidden verb does, until its node closes the pipe.
public enum MailWork {
    /// Reads mails from standard input, and answers on standard output.
    ///
    /// - Returns: why it cannot; nil once nobody asks any more.
    public static func run() -> String? {
        // The node's sockets and files are none of ours; what is not open is not closed.
        for descriptor in 3..<1_024 as Range<Int32> { close(descriptor) }
        do throws(MailError) {
            try LetterReader.open()
        } catch {
            switch error {
            case .library(let why):
                _ = MailPipe.write(MailPipe.frame(Array(why.utf8)), to: 1, until: nil)
                return why
            }
        }
        LetterReader.confine()
        guard MailPipe.write(MailPipe.frame([]), to: 1, until: nil) else { return nil }
        while let order = MailPipe.read(from: 0, until: nil), let first = order.first {
            let content = Array(order.dropFirst())
            let letter = LetterReader.read(content) ?? Letter(text: content)
            let reading = MailReading(letter, isFromNobody: first == 1).encoded
            guard MailPipe.write(MailPipe.frame(reading), to: 1, until: nil) else { break }
        }
        return nil
    }
}

/// The time that the child process has for one mail; a pause of the node does not count.
private struct PipeDeadline {
    private let clock: RunningClock
    private let deadline: Deadline

    init() {
        let clock: RunningClock = RunningClock()
        self.clock = clock
        deadline = Deadline(after: Limits.mailReadNanos, from: clock.now)
    }

    var hasPassed: Bool { deadline.hasPassed(at: clock.now) }
}

/// Frames over a pipe.
private enum MailPipe {
    static func frame(_ bytes: [UInt8]) -> [UInt8] {
        var frame: [UInt8] = []
        for shift in [24, 16, 8, 0] {
            frame.append(UInt8(truncatingIfNeeded: bytes.count >> shift))
        }
        return frame + bytes
    }

    /// False where the other end has gone, or takes too long.
    static func write(_ bytes: [UInt8], to file: Int32, until deadline: PipeDeadline?) -> Bool {
        var at = 0
        while at < bytes.count {
            guard wait(file, POLLOUT, until: deadline) else { return false }
            let written = unsafe bytes.withUnsafeBytes { buffer in
                unsafe Glibc.write(file, buffer.baseAddress?.advanced(by: at), bytes.count - at)
            }
            if written < 0, errno != EAGAIN, errno != EINTR { return false }
            at += max(0, written)
        }
        return true
    }

    /// A frame; nil where none comes.
    static func read(from file: Int32, until deadline: PipeDeadline?) -> [UInt8]? {
        guard let head = read(4, from: file, until: deadline) else { return nil }
        let count = head.reduce(0) { $0 << 8 | Int($1) }
        guard count <= Limits.mailFrameBytes else { return nil }
        return read(count, from: file, until: deadline)
    }

    private static func read(_ count: Int, from file: Int32, until deadline: PipeDeadline?)
        -> [UInt8]?
    {
        var bytes = [UInt8](repeating: 0, count: count)
        var at = 0
        while at < count {
            guard wait(file, POLLIN, until: deadline) else { return nil }
            let came = unsafe bytes.withUnsafeMutableBytes { buffer in
                unsafe Glibc.read(file, buffer.baseAddress?.advanced(by: at), count - at)
            }
            if came == 0 || came < 0 && errno != EAGAIN && errno != EINTR { return nil }
            at += max(0, came)
        }
        return bytes
    }

    private static func wait(_ file: Int32, _ events: Int32, until deadline: PipeDeadline?) -> Bool
    {
        guard let deadline else { return true }
        var entry = pollfd(fd: file, events: Int16(events), revents: 0)
        while !deadline.hasPassed {
            if unsafe poll(&entry, 1, Int32(RunningClock.periodMilliseconds)) != 0 { return true }
        }
        return false
    }
}
