// The table that repair compares must not depend on the order in which settings changed.

import Suppression
import Testing

@testable import Cluster

@Suite struct SettingsTableTests {
    private func rows(_ table: SettingsTable) -> [[UInt8]] {
        table.historyRows(in: .settings, bytes: .max).rows.map { $0.position + $0.value }
    }

    @Test("added, replaced and removed settings give the same rows as a new table")
    func updates() {
        var random: SplitMix = SplitMix(seed: 1)
        var believed: [[UInt8]: Register] = [:]
        var table: SettingsTable = SettingsTable()
        for generation: UInt64 in 1...30 {
            let names: Set<[UInt8]> = Set((0..<8).map { _ in [UInt8(random.next() % 40)] })
            for name in names {
                let register: Register = Register(
                    name: name,
                    generation: generation,
                    final: false,
                    value: [],
                    author: [],
                    signature: []
                )
                believed[name] = (UInt64(name[0]) + generation) % 4 == 0 ? nil : register
            }
            table.update(names, from: believed)
            var fresh: SettingsTable = SettingsTable()
            fresh.update(Set(believed.keys), from: believed)
            #expect(rows(table) == rows(fresh) && rows(table).count == believed.count)
        }
    }
}
