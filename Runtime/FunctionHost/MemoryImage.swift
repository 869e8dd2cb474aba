// What an instance's memory held at its start, without the zeros, which are most of it.

import CWasmtime
import Glibc

struct MemoryImage {
    /// What `quell_clear_memory` looks at in one step.
    private static let blockBytes: Int = 512

    let bytesCount: Int
    /// The places that are not zero, in order, and where `bytes` has the content of each.
    private var parts: [(start: Int, end: Int, offset: Int)] = []
    private var bytes: [UInt8] = []

    init(_ memory: [UInt8]) {
        bytesCount = memory.count
        let zeros: [UInt8] = [UInt8](repeating: 0, count: MemoryImage.blockBytes)
        for place in stride(from: 0, to: memory.count, by: MemoryImage.blockBytes) {
            let block: ArraySlice<UInt8> = memory[place...].prefix(MemoryImage.blockBytes)
            let isZero: Bool = unsafe block.withUnsafeBytes { bytes in
                unsafe bytes.baseAddress.map { unsafe memcmp($0, zeros, bytes.count) == 0 } ?? true
            }
            if isZero { continue }
            if parts.last?.end != place { parts.append((place, place, bytes.count)) }
            parts[parts.count - 1].end += block.count
            bytes += block
        }
    }

    /// Puts back one range of a memory, and clears what is beyond the image.
    ///
    /// `part` is 0 for the first range of a reset, and the ranges must ascend.
    func restore(_ range: Range<Int>, of memory: UnsafeMutablePointer<UInt8>, part: inout Int) {
        var done: Int = range.lowerBound
        while part < parts.count, parts[part].start < range.upperBound {
            let (start, end, offset): (Int, Int, Int) = parts[part]
            let (first, last): (Int, Int) = (max(start, done), min(end, range.upperBound))
            if first < last {
                unsafe quell_clear_memory(memory + done, first - done)
                unsafe bytes.withUnsafeBufferPointer { bytes in
                    guard let from = bytes.baseAddress else { return }
                    unsafe memcpy(memory + first, from + (offset + first - start), last - first)
                }
                done = last
            }
            // The next range may need the rest of this part.
            if end > range.upperBound { break }
            part += 1
        }
        unsafe quell_clear_memory(memory + done, range.upperBound - done)
    }
}
