// Splits an export into lines, parses its hashes, and writes lines to standard output.

import CommandSupport
import Foundation
import Lists
import Suppression
import Wire

extension [UInt8] {
    init(_ bytes: Span<UInt8>) {
        self = []
        append(bytes)
    }

    mutating func append(_ bytes: Span<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { unsafe append(contentsOf: $0) }
    }

    /// Calls `body` with each line that is not empty, without its line feed.
    @inline(__always)
    func forEachLine(_ body: (Span<UInt8>) -> Void) {
        let bytes: Span<UInt8> = span
        var start: Int = 0
        while start < bytes.count {
            let end: Int = bytes.offset(of: 0x0A, from: start) ?? bytes.count
            if end > start { body(bytes.extracting(start..<end)) }
            start = end + 1
        }
    }
}

extension UInt128 {
    /// A recipient hash; nil unless the text is 32 hexadecimal digits.
    init?(hash digits: Span<UInt8>) {
        guard let hash = Recipient(hex: digits) else { return nil }
        self = UInt128(hash.high) << 64 | UInt128(hash.low)
    }
}

extension Terminal {
    /// Writes whole lines to standard output.
    static func write(lines: [UInt8]) throws(Failure) {
        do { try FileHandle.standardOutput.write(contentsOf: escaped(lines: lines)) } catch {
            throw Failure(.configuration, "standard output cannot be written")
        }
    }
}
