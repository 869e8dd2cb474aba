// The key of one temporary file.
//
// A stream cipher keeps every size and offset, so readers can seek as they do in a plain file. A
// file only grows, so no part of the key stream is used for two different texts.

import CCipher
import Synchronization

struct FileKey: Sendable {
    /// The keys of this process's temporary files; `-` is standard input.
    static let byPath: Mutex<[String: FileKey]> = Mutex([:])

    private let words: [UInt64] = (0..<4).map { _ in UInt64.random(in: .min ... .max) }

    /// Encrypts or decrypts the first `count` bytes, whose place in the file is `offset`.
    func apply(to bytes: inout [UInt8], count: Int, at offset: Int) {
        precondition(count <= bytes.count)
        unsafe quell_cipher_stream(words, UInt64(offset), &bytes, count)
    }
}
