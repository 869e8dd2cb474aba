// Reads a small regular file, without waiting for a pipe or reading a huge file by mistake.

import Glibc

/// Files that are read whole, such as certificates and ACME challenges.
package enum SmallFile {
    /// The file's bytes; the error names the file and the cause.
    package static func read(_ path: String, mostBytes: Int) throws(ConfigError) -> [UInt8] {
        let file: Int32 = unsafe open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else { throw failure(path, "cannot be read") }
        defer { close(file) }
        var status = stat()
        guard unsafe fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw ConfigError("\(path): is not a regular file")
        }
        guard status.st_size <= mostBytes else {
            throw ConfigError("\(path): is larger than \(mostBytes / 1_024) KiB")
        }
        var bytes = [UInt8](repeating: 0, count: status.st_size)
        let count: Int = unsafe Glibc.read(file, &bytes, bytes.count)
        guard count >= 0 else { throw failure(path, "cannot be read") }
        bytes.removeLast(bytes.count - count)
        return bytes
    }

    /// The error for the system call that has just failed.
    static func failure(_ path: String, _ what: String) -> ConfigError {
        let cause: String = unsafe String(cString: strerror(errno))
        return ConfigError("\(path): \(what): \(cause)")
    }
}
