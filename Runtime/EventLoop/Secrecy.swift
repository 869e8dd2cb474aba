// The process's memory as others may see it: not at all.
//
// A core dump holds addresses, tokens and keys. The limit of 0 ends dumps to files. One that goes
// to a program, as `|/usr/lib/systemd/systemd-coredump` in core_pattern, comes in spite of the
// limit; for a process that is not dumpable there is none. Nor may another process of the same user
// read its memory or its descriptors then, only root's (proc(5), ptrace(2)).

internal import CUV
internal import Glibc

/// Ends core dumps, and the reading of this process's memory by others, until the next exec.
///
/// Children inherit the limit alone.
public func keepMemorySecret() {
    var none = rlimit(rlim_cur: 0, rlim_max: 0)
    // Neither call can be refused: a limit may always be lowered.
    _ = unsafe setrlimit(__rlimit_resource_t(RLIMIT_CORE.rawValue), &none)
    _ = quell_hide_memory()
}
