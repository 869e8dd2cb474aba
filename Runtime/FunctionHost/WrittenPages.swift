// Resets one instance's memory, and decides when to watch it for writes (written.c).
//
// While the memory is watched, a reset restores only the noted pages. Otherwise it restores all.
// Only the speed of a reset depends on the counts here (decision 0036).

import CWasmtime
import Glibc

extension Limits {
    /// Full resets before a memory is watched; learning its pages costs about as much as 50.
    static let unwatchedResetsCount: Int = 32
    /// A watch this short was ended by ordinary calls, not by a rare large one.
    static let shortWatchResetsCount: Int = 128
    /// Resets after which the pages are learned anew, so that a large request is forgotten.
    static let watchResetsCount: Int = 4_096
}

@safe final class WrittenPages {
    let notes: OpaquePointer
    let base: UnsafeMutablePointer<UInt8>
    private var watchedResets: Int = 0
    private var unwatchedResets: Int = 0
    private var pauseResets: Int = Limits.unwatchedResetsCount

    init?(_ base: UnsafeMutablePointer<UInt8>) {
        guard let notes = unsafe quell_written_new(base) else { return nil }
        unsafe self.notes = unsafe notes
        unsafe self.base = unsafe base
    }

    deinit { unsafe free(UnsafeMutableRawPointer(notes)) }

    /// Makes the whole memory writable, which it must be before the pool clears it.
    func stop() { unsafe quell_written_stop(notes) }

    /// Makes a memory of this size equal to the image.
    func reset(to image: MemoryImage, bytesCount: Int) {
        var (start, part): (Int, Int) = (0, 0)
        // Wasmtime changes the protection of a memory that grows, so that also ends a watch.
        guard unsafe quell_written_watched(notes) == bytesCount else {
            stop()
            unsafe image.restore(0..<bytesCount, of: base, part: &part)
            unwatchedResets += 1
            if unwatchedResets >= pauseResets { watch(bytesCount) }
            return
        }
        while start < bytesCount {
            let end: Int = unsafe quell_written_next(notes, &start)
            if start < end { unsafe image.restore(start..<end, of: base, part: &part) }
            start = end
        }
        watchedResets += 1
        if watchedResets >= Limits.watchResetsCount { watch(bytesCount) }
    }

    // After a short watch, the next one keeps its notes, and so learns a handler whose calls write
    // more pages than one call may fault on. The pauses grow, in case it never succeeds.
    private func watch(_ bytesCount: Int) {
        let wasShort: Bool = watchedResets < Limits.shortWatchResetsCount
        pauseResets =
            wasShort ? min(2 * pauseResets, Limits.watchResetsCount) : Limits.unwatchedResetsCount
        (watchedResets, unwatchedResets) = (0, 0)
        unsafe quell_written_watch(notes, bytesCount, wasShort)
    }
}
