// A file or standard output, to which several threads write whole lines.

import Glibc

/// Where the access log or the decision log goes.
public enum LogTarget: Equatable, Sendable {
    case off, standardOutput
    /// An absolute path.
    case file(String)
}

/// What the node's log gets of the functions' logs.
public enum FunctionLogScope: Sendable {
    /// Nothing.
    case off
    /// Their failures, which contain nothing from a request.
    case failures
    /// Also their lines, which contain whatever their authors log, including addresses.
    case all
}

/// An open log destination; a file is closed with the last reference.
package final class LogOutput: Sendable {
    static let standard = LogOutput(descriptor: STDOUT_FILENO)
    private let descriptor: Int32

    private init(descriptor: Int32) { self.descriptor = descriptor }

    deinit { close(descriptor) }

    /// Opens a destination for appending, and creates its file if needed; nil for `off`.
    package static func open(_ target: LogTarget) throws(ConfigError) -> LogOutput? {
        guard case .file(let path) = target else { return target == .off ? nil : .standard }
        // O_NONBLOCK: opening a named pipe without a reader would wait.
        let flags: Int32 = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK
        let file: Int32 = unsafe Glibc.open(path, flags, 0o640)
        guard file >= 0 else { throw SmallFile.failure(path, "the log cannot be opened") }
        _ = fcntl(file, F_SETFL, O_APPEND)  // cannot fail for an open descriptor
        return LogOutput(descriptor: file)
    }

    /// Writes lines, in pieces that a pipe does not mix with those of another thread.
    ///
    /// - Returns: how many lines could not be written.
    func write(_ lines: [UInt8]) -> Int {
        var rest: ArraySlice<UInt8> = lines[...]
        while !rest.isEmpty {
            let last: Int? = rest.prefix(Int(PIPE_BUF)).lastIndex(of: 0x0A)
            let piece: ArraySlice<UInt8> = last.map { rest[...$0] } ?? rest
            let count: Int = unsafe piece.withUnsafeBytes {
                unsafe Glibc.write(descriptor, $0.baseAddress, $0.count)
            }
            if count < 0, errno != EINTR { return rest.count { $0 == 0x0A } }
            rest = rest.dropFirst(max(0, count))
        }
        return 0
    }
}
