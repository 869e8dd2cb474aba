// How much memory this process has, from /proc/self/statm (proc_pid_statm(5)).

internal import Glibc

/// The memory of this process at one moment.
package struct ProcessMemory {
    /// The address space.
    package let virtualBytes: Int
    package let residentBytes: Int
    /// The resident memory that no file backs, which the kernel cannot reclaim.
    package let anonymousBytes: Int

    /// Nil if `/proc` cannot be read.
    package init?() {
        let descriptor: Int32 = unsafe open("/proc/self/statm", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { _ = close(descriptor) }
        var text: [UInt8] = [UInt8](repeating: 0, count: 128)
        let count: Int = unsafe read(descriptor, &text, 128)
        // In pages: all, resident, and resident ones that belong to files.
        let pages: [Int] = text.prefix(max(count, 0)).split(separator: 0x20).compactMap {
            Int(String(decoding: $0, as: UTF8.self))
        }
        guard pages.count >= 3 else { return nil }
        let pageBytes: Int = Int(getpagesize())
        virtualBytes = pages[0] * pageBytes
        residentBytes = pages[1] * pageBytes
        anonymousBytes = (pages[1] - pages[2]) * pageBytes
    }
}
