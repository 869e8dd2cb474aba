// A function's own lines, which `quell fn logs NAME` shows. Its manifest must say `capabilities:
// {log: true}`; without that the module is refused when it is built. A log is read by whoever looks
// after the function, so no address, token or key belongs into it.

#if arch(wasm32)
    @_extern(c, "quell_log")
    private func hostLog(_ level: Int32, _ text: UnsafePointer<UInt8>?, _ count: Int32) -> Int32
#endif

/// How much a line matters; the word stands before it.
public enum LogLevel: Int32 {
    /// What helps to find a fault.
    case debug = 0
    /// What happened.
    case note = 1
    /// Somebody should look.
    case warning = 2
    /// Something was not done.
    case error = 3
}

/// Writes a line into the function's log; beyond `log_bytes` or `host_calls` of the manifest it is
/// left out.
public func log(_ line: [UInt8], _ level: LogLevel = .note) {
    #if arch(wasm32)
        unsafe line.withUnsafeBufferPointer {
            _ = unsafe hostLog(level.rawValue, $0.baseAddress, Int32($0.count))
        }
    #endif
}

/// The same for constant text.
public func log(_ line: StaticString, _ level: LogLevel = .note) {
    var bytes: [UInt8] = []
    bytes.append(line)
    log(bytes, level)
}
