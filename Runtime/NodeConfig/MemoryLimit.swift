// How much memory this process may use before the kernel kills it: the lowest limit of its control
// group and of the groups above it. Containers and systemd's `MemoryMax` both set such a limit.

import Foundation

enum MemoryLimit {
    /// In bytes; 0 if there is no limit.
    static var ofThisProcess: UInt64 {
        bytes { FileManager.default.contents(atPath: $0) }
    }

    /// The same, from the files that `contents` returns by their paths.
    static func bytes(contents: (String) -> Data?) -> UInt64 {
        func lines(_ path: String) -> [Substring] {
            String(decoding: contents(path) ?? Data(), as: UTF8.self).split(separator: "\n")
        }
        var limits: [UInt64] = []
        // `0::PATH` in version 2 of cgroups, and `4:memory:PATH` in version 1.
        for line in lines("/proc/self/cgroup") {
            let fields: [Substring] =
                line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let isFirstVersion: Bool = fields[1].split(separator: ",").contains("memory")
            guard isFirstVersion || fields[1].isEmpty else { continue }
            let root: [Substring] = [isFirstVersion ? "/sys/fs/cgroup/memory" : "/sys/fs/cgroup"]
            let file: Substring = isFirstVersion ? "memory.limit_in_bytes" : "memory.max"
            let groups: [Substring] = fields[2].split(separator: "/")
            for depth in 0...groups.count {
                let path: String = (root + groups.prefix(depth) + [file]).joined(separator: "/")
                if let limit = lines(path).first.flatMap({ UInt64($0) }) { limits.append(limit) }
            }
        }
        // Version 1 writes "no limit" as a huge number.
        return limits.filter { $0 <= Limits.memoryLimitRange.upperBound }.min() ?? 0
    }
}
