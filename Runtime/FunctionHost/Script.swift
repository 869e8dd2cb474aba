// A JavaScript bundle after its top level has run: the memory image that every call starts from.
//
//     bundle ─► an instance of the shipped engine evaluates it ─► memory image ─► each loop's Guest
//
// The artifact holds source code, not the engine, so an upgrade of Quell also updates the engine
// under every function. Evaluation has no clock and no randomness, so all nodes build the same
// image. It runs inside the sandbox and under a deadline, like any call.
// Runtime/JavaScriptEngine/engine.c is the other side.

import Crypto
import FunctionKit

/// A loaded script; all loops share it.
struct Script: Sendable {
    /// The kind that makes the engine load `quell:test`; no request on a node has it.
    static let testKind: Int32 = 255
    /// What the engine returns when the script threw an exception.
    static let threw: Int32 = -5

    let image: MemoryImage
    /// SHA-256 of the memory, in hexadecimal digits.
    let digest: String
    let window: Window
    private let reportAddress: Int
    private let lines: SourceLines

    /// Evaluates the top level of a bundle; `testFlags` are what a test's `message()` shows.
    init(
        _ bundle: [UInt8],
        _ engine: CompiledModule,
        _ spec: FunctionSpec,
        kind: Int32,
        tables: [LookupTable],
        testFlags: UInt8 = 0
    ) throws(LoadError) {
        let (source, lines) = SourceLines.split(bundle)
        let linkage = try Linkage(engine, spec, LogRing(), tables: tables)
        let calls = engine.engine.ticker.watch()
        defer { engine.engine.ticker.forget(calls) }
        calls.bump()
        let loaded: Loaded
        do throws(CallFailure) {
            loaded = try Loaded(source, linkage, spec, kind: kind, testFlags: testFlags)
        } catch {
            let why = error == .deadline ? "it does not finish in time" : error.word
            throw .script("the top level of the script failed: \(why)")
        }
        if let report = loaded.report { throw .script(ScriptException(report, lines).withMessage) }
        image = MemoryImage(loaded.memory)
        digest = hexText(Array(SHA256.hash(data: loaded.memory)))
        window = try Window(loaded.memory.span, at: loaded.tableAddress)
        reportAddress = loaded.reportAddress
        self.lines = lines
    }

    /// The exception of a call that has just returned `threw`.
    func exception(in instance: borrowing Instance) -> ScriptException {
        ScriptException(instance.bytes(at: reportAddress, most: Limits.scriptReportBytes), lines)
    }

    /// A line that the script logs, with the author's files and lines.
    ///
    /// While the engine logs an error, its report holds that error's frames, and is otherwise
    /// empty.
    func logLine(_ text: [UInt8], memory: UnsafeBufferPointer<UInt8>) -> [UInt8] {
        var report: [UInt8] = []
        for at in reportAddress..<reportAddress + Limits.scriptReportBytes {
            guard at >= 0, at < memory.count, unsafe memory[at] != 0 else { break }
            unsafe report.append(memory[at])
        }
        let frames: [Substring] = String(decoding: report, as: UTF8.self).split(separator: "\n")
        return lines.replacingPositions(in: text, isCut: text.count >= Limits.logLineBytes)
            + Array(lines.place(ofFrames: frames[...]).utf8)
    }

    /// The results of the calls that load a script.
    private struct Loaded {
        var memory: [UInt8] = []
        var tableAddress = 0
        var reportAddress = 0
        /// The engine's description of an exception; nil if the top level finished.
        var report: [UInt8]?

        init(
            _ source: ArraySlice<UInt8>,
            _ linkage: Linkage,
            _ spec: FunctionSpec,
            kind: Int32,
            testFlags: UInt8
        ) throws(CallFailure) {
            let limits = CallLimits(spec).lasting(millis: Limits.scriptLoadMillis)
            let instance = try Instance(linkage, limits)
            reportAddress = Int(try instance.number("quell_report", limits))
            let sizes = [spec.requestBytes, spec.responseBytes, source.count].map { Int32($0) }
            let place = Int(try instance.number("quell_prepare", limits, sizes))
            guard place > 0, instance.write(source, at: place) else {
                report = Array("InternalError\nout of memory\n".utf8)
                return
            }
            if testFlags != 0 {
                _ = try instance.number("quell_test_flags", limits, [Int32(testFlags)])
            }
            let mayLog: Int32 = spec.capabilities.contains(.log) ? 1 : 0
            let hasCrypto: Int32 = spec.capabilities.contains(.hmac) ? 1 : 0
            let arguments = [kind, mayLog, Int32(limits.memoryBytes), hasCrypto]
            guard try instance.number("quell_load", limits, arguments) == 0 else {
                report = instance.bytes(at: reportAddress, most: Limits.scriptReportBytes)
                return
            }
            tableAddress = Int(try instance.number("quell_io", limits))
            memory = instance.image()
        }
    }
}
