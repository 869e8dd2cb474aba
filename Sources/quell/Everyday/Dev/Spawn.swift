// Starting and stopping node processes that outlive the command that started them.
//
// A node gets its own process session, stdin from /dev/null, a log file for its output and none of
// the caller's descriptors: a shell that waits for its pipes to close must not wait for the node.

import ChildProcess
import Client
import CommandSupport
import Foundation
import Glibc
import Node
import NodeConfig

enum Spawn {
    /// Starts a process.
    ///
    /// - Parameters:
    ///   - command: full argv; the first is an absolute path.
    ///   - logPath: where output goes, appended.
    /// - Returns: the process id.
    static func start(_ command: [String], logPath: String) throws(Failure) -> Int32 {
        // The nodes run as the same release, and with the same engine, as this command.
        let names: [String] = [Release.variable, "QUELL_WASM_ENGINE", "QUELL_WASM_ENGINE_SHA256"]
        let inherited: [String] = names.compactMap { name in
            ProcessInfo.processInfo.environment[name].map { "\(name)=\($0)" }
        }
        do {
            return try ChildProcess.start(
                command[0],
                arguments: command,
                environment: inherited + ["\(Variables.devNode)=1"],
                streams: .appending(to: logPath),
                inNewSession: true
            )
        } catch { throw Failure(.internal, "\(command[0]) cannot be started: \(error)") }
    }

    /// The exit status of a child that has ended; nil while it runs.
    static func ended(_ pid: Int32) -> Int32? {
        var status: Int32 = 0
        let found = unsafe waitpid(pid, &status, WNOHANG)
        if found == 0 { return nil }
        if found < 0 { return -1 }
        return status & 0x7f == 0 ? (status >> 8) & 0xff : 128 + (status & 0x7f)
    }

    /// The process that holds a data directory, by its owner lock; nil when nobody does.
    static func owner(of directory: String) -> Int32? {
        let path = directory + "/owner.lock"
        let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        if flock(descriptor, LOCK_SH | LOCK_NB) == 0 { return nil }
        guard let text = FileManager.default.contents(atPath: path) else { return nil }
        let digits = String(decoding: text, as: UTF8.self).prefix { $0.isNumber }
        return Int32(digits)
    }

    /// Ends the owner of a data directory: SIGTERM, also if it is stopped, then SIGKILL.
    ///
    /// - Returns: false when it had to be killed.
    static func stop(owner pid: Int32, of directory: String) -> Bool {
        kill(pid, SIGTERM)
        kill(pid, SIGCONT)
        // As in the systemd unit: two minutes for queued function calls, and the checkpoint.
        for _ in Polling(for: .seconds(135), every: .milliseconds(50)) {
            if owner(of: directory) == nil { return true }
            _ = ended(pid)
        }
        kill(pid, SIGKILL)
        for _ in Polling(for: .seconds(2), every: .milliseconds(20)) {
            if owner(of: directory) == nil { break }
            _ = ended(pid)
        }
        return false
    }
}
