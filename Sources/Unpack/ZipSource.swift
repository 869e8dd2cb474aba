// Gives libzip the bytes of an `InputFile`, because an archive may be an encrypted temporary file.

import CUnpack
import Glibc
import Scratch

/// A source for libzip, which must outlive its archive.
final class ZipSource {
    private static let commands: [zip_source_cmd_t] = [
        ZIP_SOURCE_OPEN, ZIP_SOURCE_READ, ZIP_SOURCE_CLOSE, ZIP_SOURCE_STAT, ZIP_SOURCE_ERROR,
        ZIP_SOURCE_FREE, ZIP_SOURCE_SEEK, ZIP_SOURCE_TELL, ZIP_SOURCE_SUPPORTS,
    ]

    private let file: InputFile
    private let size: UInt64
    private var offset: Int64 = 0
    private var failure: (code: Int32, errno: Int32) = (0, 0)

    /// Nil unless the path is a regular file that can be read.
    init?(_ path: String) {
        guard let bytes = regularFileBytes(path), let opened = InputFile(path) else { return nil }
        file = opened
        size = UInt64(bytes)
    }

    /// The archive; nil if the file is not a valid archive.
    func open() -> OpaquePointer? {
        let source: OpaquePointer? = unsafe zip_source_function_create(
            { unsafe Unmanaged<ZipSource>.fromOpaque($0!).takeUnretainedValue().run($3, $1, $2) },
            Unmanaged.passUnretained(self).toOpaque(),
            nil
        )
        let archive: OpaquePointer? = unsafe zip_open_from_source(source, ZIP_RDONLY, nil)
        if unsafe archive == nil { unsafe zip_source_free(source) }
        return unsafe archive
    }

    private func fail(_ code: Int32) -> Int64 {
        failure = (code, code == ZIP_ER_READ ? errno : 0)
        return -1
    }

    /// Runs a command as zip_source_function(3) defines it.
    private func run(
        _ command: zip_source_cmd_t,
        _ buffer: UnsafeMutableRawPointer?,
        _ count: UInt64
    ) -> Int64 {
        switch command {
        case ZIP_SOURCE_OPEN: offset = 0
        case ZIP_SOURCE_READ:
            guard let bytes = file.read(upTo: Int(count), at: Int(offset)) else {
                return fail(ZIP_ER_READ)
            }
            unsafe UnsafeMutableRawBufferPointer(start: buffer, count: bytes.count)
                .copyBytes(from: bytes)
            offset += Int64(bytes.count)
            return Int64(bytes.count)
        case ZIP_SOURCE_STAT:
            unsafe buffer?.assumingMemoryBound(to: zip_stat_t.self).pointee.size = size
            unsafe buffer?.assumingMemoryBound(to: zip_stat_t.self).pointee.valid |= .init(
                ZIP_STAT_SIZE
            )
        case ZIP_SOURCE_SEEK:
            let next: Int64 =
                unsafe zip_source_seek_compute_offset(UInt64(offset), size, buffer, count, nil)
            guard next >= 0 else { return fail(ZIP_ER_INCONS) }
            offset = next
        case ZIP_SOURCE_TELL: return offset
        case ZIP_SOURCE_ERROR:
            var error: zip_error_t = unsafe zip_error_t()
            unsafe (error.zip_err, error.sys_err) = failure
            return unsafe zip_error_to_data(&error, buffer, count)
        case ZIP_SOURCE_SUPPORTS: return ZipSource.commands.reduce(0) { $0 | 1 << $1.rawValue }
        default: break
        }
        return 0
    }
}
