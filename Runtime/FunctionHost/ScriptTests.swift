// Runs the tests of a `*.test.ts` bundle in the engine that nodes use, for `quell fn test`.
//
// Each test is one call that starts from the image, so tests cannot affect each other. The protocol
// is described in Runtime/JavaScriptEngine/library/testing.ts.

import Foundation
import FunctionKit

extension Workshop {
    /// Runs every test of a bundle; `log` receives what each one wrote to the console.
    package func testOutcomes(
        of bundle: [UInt8],
        memoryPages: Int,
        tables: [LookupTable],
        for manifest: Manifest,
        log: (String) -> Void
    ) throws(LoadError) -> [SmokeOutcome] {
        let spec = FunctionSpec(
            name: "test",
            kind: .http,
            isolation: .reset,
            artifactBytes: Limits.moduleBytes,
            memoryPages: memoryPages + Limits.scriptTestPagesCount,
            deadlineMillis: Limits.deadlineMillis,
            responseBytes: 4 * FunctionKit.Limits.responseBytes,
            hostCalls: Limits.logLinesCount,
            logBytes: Limits.logBytes,
            capabilities: Capability.used(by: bundle, isScript: true).union([.log])
        )
        let engine = try scriptEngine()
        let flags: UInt8 = manifest.kind == .check ? manifest.grants.seesFlags : .max
        let version = try FunctionVersion(
            engine,
            spec,
            digest: "test",
            smoke: [],
            methods: [],
            failure: .closed,
            script: try Script(
                bundle,
                engine,
                spec,
                kind: Script.testKind,
                tables: tables,
                testFlags: flags
            ),
            tables: tables
        )
        let guest = try Guest(version, deadlineMillis: Limits.scriptLoadMillis)
        var names: [UInt8] = []
        if let problem = guest.runTest(0, into: &names) { throw .script(problem) }
        var outcomes: [SmokeOutcome] = []
        for (index, name) in names.split(separator: 0x0a).enumerated() {
            let before = version.log.lines.last?.number
            var report: [UInt8] = []
            let started = nanosecondsNow()
            let problem = guest.runTest(index + 1, into: &report)
            outcomes.append(
                SmokeOutcome(
                    name: String(decoding: name, as: UTF8.self),
                    problem: problem,
                    responseBytes: 0,
                    nanoseconds: nanosecondsNow() - started,
                    warnings: problem == nil ? Guest.warnings(in: report) : []
                )
            )
            for line in version.log.lines where before.map({ line.number > $0 }) ?? true {
                log(line.text)
            }
        }
        return outcomes
    }
}

extension Guest {
    /// Runs one test; returns why it failed.
    fileprivate func runTest(_ number: Int, into response: inout [UInt8]) -> String? {
        var request = Abi.emptyCheckHeader
        Abi.writeCheckHeader(count: number, nowMillis: Limits.scriptTestMillis, into: &request)
        do throws(CallFailure) {
            try call(request, .reset, tenant: 0, into: &response)
            return nil
        } catch {
            return exception?.withMessage
                ?? (error == .deadline ? "it does not finish in time" : error.word)
        }
    }
}
