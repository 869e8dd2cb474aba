// The temporary file that holds a piped, downloaded or unpacked list.

import Glibc
public import Scratch

/// A list in `TMPDIR`; read it with `InputFile`.
public typealias ScratchFile = TemporaryFile<UnpackError>

extension UnpackError: TemporaryFileFault {
    /// The error for a folder that cannot hold the list.
    public init(temporaryFileIn folder: String, cause: String) {
        let remedy: String = "set TMPDIR to a writable directory with room"
        self = .system("cannot be unpacked into \(folder) (\(cause)); \(remedy)")
    }
}

extension TemporaryFile where Fault == UnpackError {
    /// Stores all of standard input.
    static func ofStandardInput() throws(UnpackError) -> ScratchFile {
        guard let input = InputFile("-") else { throw .system("cannot be read") }
        return try ScratchFile().filled(from: input)
    }

    /// Stores all of a pipe, which may be standard input (`-`); nil if the path is no pipe.
    package static func ofPipe(_ path: String) throws(UnpackError) -> ScratchFile? {
        guard let input = InputFile(path), input.offset == nil else { return nil }
        let copy: ScratchFile
        do { copy = try ScratchFile() } catch {
            // A container with a read-only root can still write there.
            guard let inMemory = try? ScratchFile(in: "/dev/shm") else { throw error }
            copy = inMemory
        }
        return try copy.filled(from: input)
    }

    private func filled(from input: InputFile) throws(UnpackError) -> ScratchFile {
        var block: [UInt8] = [UInt8](repeating: 0, count: Limits.blockBytes)
        while true {
            guard let count = input.read(into: &block) else { throw .system("cannot be read") }
            if count == 0 { break }
            try append(block[..<count])
        }
        try flush()
        return self
    }
}

/// The size of a regular file; nil for anything else.
func regularFileBytes(_ path: String) -> Int? {
    var status: stat = stat()
    guard unsafe stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
    return Int(status.st_size)
}
