// After every reset, the whole memory equals the image, whichever pages the call wrote.

import CWasmtime
import FunctionKit
import Glibc
import Suppression
import Testing

@testable import FunctionHost

private let memoryBytes = 32 * 65_536

/// An instance whose guest fills eight bytes at each address of its request.
@safe private struct Scribbler: ~Copyable {
    private static let spec = FunctionSpec(
        name: "scribbler",
        kind: .link,
        isolation: .reset,
        artifactBytes: 81_920,
        memoryPages: memoryBytes / 65_536,
        deadlineMillis: 50
    )
    private let limits = CallLimits(spec)
    private let window: Window
    private let linkage: Linkage
    private let original: [UInt8]
    private let image: MemoryImage
    var instance: Instance

    init() throws {
        let wasm = try Rig.module(
            """
            (loop $next
              (memory.fill (i32.load offset=1024 (local.get $n)) (i32.const 171) (i32.const 8))
              (local.set $n (i32.add (local.get $n) (i32.const 4)))
              (br_if $next (i32.lt_u (local.get $n) (local.get $length))))
            (i32.const 0)
            """,
            memory: "32 32",
            before: "(data (i32.const 70000) \"\(String(repeating: "x", count: 20_000))\")"
        )
        let version = try Rig.version(wasm, Scribbler.spec)
        let linkage = try Linkage(version.module, Scribbler.spec, LogRing(), tables: [])
        let instance = try Instance(linkage, CallLimits(Scribbler.spec))
        (window, self.linkage) = (version.window, linkage)
        original = instance.image()
        image = MemoryImage(original)
        self.instance = instance
    }

    var isWatched: Bool {
        guard let written = instance.written else { return false }
        return unsafe quell_written_watched(written.notes) > 0
    }

    func write(at places: [Int]) throws(CallFailure) {
        let request = places.flatMap { place in (0..<4).map { UInt8(place >> (8 * $0) & 255) } }
        var values = [wasmtime_val_raw_t](repeating: wasmtime_val_raw_t(), count: 2)
        var response: [UInt8] = []
        unsafe try instance.call(0, request, window, limits, &values, into: &response)
    }

    /// One call and a reset; whether the memory equals the image afterwards.
    mutating func isRestored(after places: [Int]) throws -> Bool {
        try write(at: places)
        try instance.reset(to: image)
        return unsafe memcmp(instance.image(), original, memoryBytes) == 0
    }

    mutating func startWatching() throws {
        for _ in 0..<FunctionHost.Limits.unwatchedResetsCount { _ = try isRestored(after: [8]) }
    }
}

@Suite struct WrittenPagesTests {
    private let pageBytes = Int(getpagesize())

    @Test("no write survives a reset, while pages are learned, forgotten and learned again")
    func wholeMemory() throws {
        var one = try Scribbler()
        var dice = SplitMix(seed: 1)
        var (leaks, watched) = (0, 0)
        let calls = FunctionHost.Limits.watchResetsCount + 1_000
        for call in 0..<calls {
            // Most calls note at most two pages, often across their border. One ends the watch.
            let places = (0..<(call == 200 ? 400 : 1)).map { _ in
                let place = Int.random(in: 8_192..<memoryBytes - 8, using: &dice)
                return call % 3 == 0 ? place / pageBytes * pageBytes - 4 : place
            }
            if one.isWatched { watched += 1 }
            if try !one.isRestored(after: places) { leaks += 1 }
        }
        #expect(leaks == 0)
        #expect(watched > calls - 200 && watched < calls - FunctionHost.Limits.unwatchedResetsCount)
    }

    @Test("a page that becomes writable without a note fails the comparison")
    func forgottenPage() throws {
        var one = try Scribbler()
        try one.startWatching()
        let found = one.instance.written
        let written = try #require(found)
        let last = memoryBytes - pageBytes
        #expect(unsafe mprotect(written.base + last, pageBytes, PROT_READ | PROT_WRITE) == 0)
        let isRestored = try one.isRestored(after: [last])
        #expect(!isRestored)
    }

    @Test("calls that write more pages than one may fault on are learned in several watches")
    func manyPages() throws {
        var one = try Scribbler()
        let places = Array(stride(from: 8_192, to: memoryBytes, by: 8_192))
        var leaks = 0
        for _ in 0..<600 where try !one.isRestored(after: places) { leaks += 1 }
        let isWatched = one.isWatched
        #expect(leaks == 0 && isWatched)
    }

    @Test("a write outside a watched memory is still a trap, and its slot serves again")
    func outOfBounds() throws {
        for _ in 0..<3 {
            var one = try Scribbler()
            try one.startWatching()
            var failure: CallFailure?
            do { try one.write(at: [500_000, memoryBytes - 4]) } catch { failure = error }
            #expect(failure == .bounds)
        }
    }
}
