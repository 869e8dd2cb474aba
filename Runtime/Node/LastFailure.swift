// Keeps the cause of a node's exit in its data directory, where `quell doctor` reads it.

import Foundation
import Glibc

/// The file `last-failure`, which exists from a failure until the next successful start.
package struct LastFailure {
    private let directory: String

    package init(in directory: String) { self.directory = directory }

    private var path: String { directory + "/last-failure" }

    /// The message with which the node exited.
    package var cause: String? { text(of: path) }

    /// Deletes the file.
    package func clear() { unsafe unlink(path) }

    /// Stores the cause if the disk permits; the log has it in any case.
    func record(_ cause: String) {
        // Only a writable directory that a node has used, and that no other process uses now.
        var about = stat()
        guard unsafe stat(directory, &about) == 0, about.st_mode & S_IWUSR != 0,
            FileManager.default.fileExists(atPath: directory + "/state.mdb")
        else { return }
        let owner: Int32 = text(of: directory + "/owner.lock").flatMap { Int32($0) } ?? 0
        if owner > 0, owner != getpid(), kill(owner, 0) == 0 { return }
        clear()
        let file: Int32 = unsafe open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { return }
        _ = unsafe write(file, cause, cause.utf8.count)
        close(file)
    }

    private func text(of path: String) -> String? {
        let bytes: Data = FileManager.default.contents(atPath: path) ?? Data()
        let lines: [Substring] = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        return lines.isEmpty ? nil : lines.joined(separator: " ")
    }
}
