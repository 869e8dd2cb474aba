// Zeroed memory for a large hash table, in huge pages where the kernel provides them.

internal import Glibc
internal import Suppression

/// An anonymous mapping, whose pages the kernel allocates when they are first touched.
struct TableMemory: ~Copyable, Sendable {
    /// A number, because a pointer is not Sendable.
    let address: UInt
    /// The requested size; from one huge page upward, rounded up to whole huge pages.
    let bytes: Int
    private let mappedBytes: Int

    /// `purpose` names the table in an error.
    init(bytes: Int, for purpose: String) throws(StorageError) {
        let huge: Int = Limits.hugePageBytes
        let wanted: Int = (bytes + huge - 1) / huge * huge
        // One page more than needed, so that an aligned start can be cut out of it.
        let flags: Int32 = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE
        guard let mapped = unsafe mmap(nil, wanted + huge, PROT_READ | PROT_WRITE, flags, -1, 0),
            unsafe mapped != MAP_FAILED
        else { throw systemError("mmap", path: purpose) }
        let skipped: Int = (huge - Int(bitPattern: mapped) % huge) % huge
        if skipped > 0 { unsafe munmap(mapped, skipped) }
        unsafe munmap(mapped + skipped + wanted, huge - skipped)
        // Advice only: without huge pages each probe costs a TLB miss more.
        if bytes >= huge { unsafe madvise(mapped + skipped, wanted, MADV_HUGEPAGE) }
        address = UInt(bitPattern: mapped) + UInt(skipped)
        mappedBytes = wanted
        self.bytes = bytes < huge ? bytes : wanted
    }

    deinit { unsafe munmap(UnsafeMutableRawPointer(bitPattern: address), mappedBytes) }
}
