// An encrypted temporary file.
//
// The blocks of a deleted file stay on the disk, and these may contain addresses. So each block is
// encrypted under a random key that only this process has.

package import CommandSupport
import Crypto
import Foundation

/// A nameless file in `TMPDIR`; it is deleted when this object is released.
package final class SpoolFile {
    /// Bytes that are encrypted together; a read of a part costs as much as one of the whole.
    static let blockBytes: Int = 16 << 10
    /// With the nonce and the tag.
    private static let sealedBytes: Int = 12 + blockBytes + 16

    private let file: FileHandle
    /// Not /tmp, which is memory on many machines.
    private let folder: String = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/var/tmp"
    private let key: SymmetricKey = SymmetricKey(size: .bits256)
    private var blocksCount: Int = 0
    /// The last bytes, which do not fill a block yet.
    private var tail: [UInt8] = []

    package var bytesCount: Int { blocksCount * Self.blockBytes + tail.count }

    package init() throws(Failure) {
        var name: [CChar] = Array((folder + "/quell-XXXXXX").utf8CString)
        let descriptor: Int32 = unsafe mkstemp(&name)
        guard descriptor >= 0 else { throw SpoolFile.failure(in: folder) }
        unsafe unlink(name)
        file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    }

    /// After a failure, the earlier bytes can still be read, but nothing may be appended.
    package func append(_ bytes: [UInt8]) throws(Failure) {
        var (block, count): ([UInt8], Int) = (tail, blocksCount)
        var rest: ArraySlice<UInt8> = bytes[...]
        while block.count + rest.count >= Self.blockBytes {
            let missing: Int = Self.blockBytes - block.count
            block += rest.prefix(missing)
            rest = rest.dropFirst(missing)
            do { try file.write(contentsOf: ChaChaPoly.seal(block, using: key).combined) } catch {
                throw SpoolFile.failure(in: folder)
            }
            block.removeAll(keepingCapacity: true)
            count += 1
        }
        (tail, blocksCount) = (block + rest, count)
    }

    package func read(_ range: Range<Int>) throws(Failure) -> [UInt8] {
        guard range.upperBound <= bytesCount else { throw SpoolFile.failure(in: folder) }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(range.count)
        while bytes.count < range.count {
            let offset: Int = range.lowerBound + bytes.count
            bytes += try block(offset / Self.blockBytes)
                .dropFirst(offset % Self.blockBytes).prefix(range.count - bytes.count)
        }
        return bytes
    }

    private func block(_ number: Int) throws(Failure) -> [UInt8] {
        guard number < blocksCount else { return tail }
        var sealed: [UInt8] = [UInt8](repeating: 0, count: Self.sealedBytes)
        let count: Int =
            unsafe pread(file.fileDescriptor, &sealed, Self.sealedBytes, number * Self.sealedBytes)
        guard count == Self.sealedBytes,
            let plain = try? ChaChaPoly.open(ChaChaPoly.SealedBox(combined: sealed), using: key)
        else { throw SpoolFile.failure(in: folder) }
        return [UInt8](plain)
    }

    private static func failure(in folder: String) -> Failure {
        Failure(
            .configuration,
            "\(folder): cannot hold a temporary file; set TMPDIR to a writable directory with room"
        )
    }
}
