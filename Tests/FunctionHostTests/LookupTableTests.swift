// Lookup tables: what they find, their limits, and their place in a signed artifact.

import FunctionKit
import Testing

@testable import FunctionHost

@Suite struct LookupTableTests {
    private func table(
        _ keys: TableKeys,
        _ rows: [(key: String, value: String)]
    ) throws -> LookupTable {
        var builder = TableBuilder(name: "t", keys: keys, hasValues: true)
        for (at, row) in rows.enumerated() {
            try builder.add(key: Array(row.key.utf8), value: Array(row.value.utf8), line: at + 1)
        }
        return try builder.table()
    }

    private func get(_ table: LookupTable, _ key: String) -> String? {
        let bytes: [UInt8] = Array(key.utf8)
        return table.slot(of: bytes.span).flatMap(table.value(in:)).map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    private func artifact(_ table: LookupTable, kind: FunctionKind = .check) -> Artifact {
        let spec = FunctionSpec(
            name: "rule",
            kind: kind.abi,
            isolation: .reset,
            artifactBytes: 8_192,
            deadlineMillis: 5
        )
        let manifest = Manifest(spec: spec, kind: kind, version: "1", failure: .closed, methods: [])
        return Artifact(manifest: manifest, wasm: [0], smoke: [], tables: [table])
    }

    @Test("each key is found with its value, and no other key", arguments: [0, 1, 2, 5_000])
    func finding(count: Int) throws {
        let made = try table(.text, (0..<count).map { ("key \($0)", "value \($0 % 7)") })
        #expect(made.keysCount == count)
        #expect((0..<count).allSatisfy { get(made, "key \($0)") == "value \($0 % 7)" })
        #expect((0...count).allSatisfy { get(made, "Key \($0)") == nil })
    }

    @Test("addresses and domains are found in every spelling that a check accepts")
    func spellings() throws {
        let addresses = try table(.address, [("Zoë@Müller.de", "1"), ("ada@example.com", "2")])
        for key in ["zoë@xn--mller-kva.de", "ZOE\u{308}@MÜLLER.DE"] {
            #expect(get(addresses, key) == "1")
        }
        for key in [
            "<ada@example.com>", "ada@example.com.", "\"ada\"@example.com", " Ada@example.com",
        ] {
            #expect(get(addresses, key) == "2")
        }
        for key in ["ada+x@example.com", "example.com", ""] { #expect(get(addresses, key) == nil) }
        let domains = try table(.domain, [("@Müller.de", "1")])
        for key in ["xn--mller-kva.de", "MÜLLER.de.", "a@xn--mller-kva.de", "\"a@b\"@müller.de"] {
            #expect(get(domains, key) == "1")
        }
        #expect(get(domains, "mail.müller.de") == nil)
    }

    @Test("the same rows give the same bytes, which contain no key")
    func sameBytes() throws {
        let one = try table(.address, [("ada@example.com", "x"), ("bob@example.com", "y")])
        let other = try table(
            .address,
            [("BOB@example.com", "y"), ("ada@example.com", "x"), ("bob@example.com", "y")]
        )
        #expect(one.entry == other.entry)
        #expect(one.bytes.firstRange(of: "example".utf8) == nil)
        let more = try table(.address, [("ada@example.com", "x"), ("eve@example.com", "y")])
        #expect(one.bytes.prefix(16) != more.bytes.prefix(16), "the salt follows the keys")
    }

    @Test("a conflict names the earlier line, and a row that can match nothing is refused")
    func faults() {
        #expect(throws: TableFault.conflict(line: 1)) {
            try table(.address, [("a@example.com", "1"), ("A@example.com", "2")])
        }
        for key in ["*.example.com", "com", "ada@example.com", "https://example.com/"] {
            #expect(throws: TableFault.invalidKey(.domain)) { try table(.domain, [(key, "")]) }
        }
        #expect(throws: TableFault.control) { try table(.text, [("a", "\u{1b}[2J")]) }
        #expect(throws: TableFault.tooLong) {
            try table(.text, [("a", String(repeating: "x", count: 1_025))])
        }
    }

    @Test("the signature covers every byte of a table")
    func signed() throws {
        let key = try #require(DeployerKey(seed: [UInt8](repeating: 1, count: 32)))
        let made = try table(.text, [("a", "1"), ("b", "2")])
        var whole = artifact(made)
        try whole.sign(key)
        let bytes: [UInt8] = whole.bytes
        let read = try Artifact(bytes: bytes)
        try read.verify(trusting: [key.publicKey])
        #expect(get(read.tables[0], "b") == "2" && read.bytesCount == bytes.count)
        let start: Int = bytes.count - made.entry.bytesCount
        #expect(try Artifact(head: Array(bytes[..<start])).digest == whole.digest)
        for at in start..<bytes.count {
            var changed: [UInt8] = bytes
            changed[at] ^= 1
            #expect(throws: LoadError.self) { try Artifact(bytes: changed) }
            #expect(throws: LoadError.self) { try Artifact(bytes: Array(bytes[..<at])) }
        }
        #expect(artifact(try table(.text, [("a", "1"), ("b", "3")])).digest != whole.digest)
    }

    @Test("a manifest that announces too many bytes is refused without its tables")
    func oversized() throws {
        let made = try table(.text, [("a", "1")])
        for (kind, most) in [(FunctionKind.check, 24 << 20), (.forward, 131_072)] {
            let text = String(
                decoding: artifact(made, kind: kind).manifest.canonical,
                as: UTF8.self
            )
            func sized(_ count: Int) -> [UInt8] {
                Array(text.replacing("text \(made.entry.bytesCount) ", with: "text \(count) ").utf8)
            }
            #expect(try Manifest(canonical: sized(most)).tablesBytes == most)
            #expect(throws: LoadError.self) { try Manifest(canonical: sized(most + 1)) }
        }
    }
}
