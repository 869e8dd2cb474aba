// The settings in effect, as a table that `HistoryRepair` can compare with a peer's.
//
//     position   0x80 | hash of the name u64 | hash of the signed bytes u64
//     value      the setting with its signature
//
// The table is built from memory, because nodes store the same setting under different names.

public import Suppression

/// A sorted copy of `Signatories.believed`.
struct SettingsTable: HistoryTables, Sendable {
    private struct Entry: Sendable {
        let nameHash: UInt64
        let checksum: UInt64
        let register: Register

        var position: [UInt8] {
            var bytes: [UInt8] = [HistoryRow.settingsTable]
            bytes.append(bigEndian: nameHash)
            bytes.append(bigEndian: checksum)
            return bytes
        }
    }

    /// Every write from which a setting in effect can stem.
    var shown: HeldSet = HeldSet()
    /// Whether the node has the settings of all writes that it holds.
    var isWhole: Bool = true
    private var entries: [Entry] = []

    /// Reads the settings of these names again.
    mutating func update(_ names: Set<[UInt8]>, from believed: [[UInt8]: Register]) {
        guard !names.isEmpty else { return }
        var added: [Entry] = []
        var removed: Set<[UInt8]> = []
        for name in names {
            let nameHash: UInt64 = SipHash.checksum.hash(name.span)
            let first: Int = count { $0.nameHash < nameHash }
            let place: Int? = entries[first...].prefix { $0.nameHash == nameHash }
                .firstIndex { $0.register.name == name }
            guard let register = believed[name] else {
                if place != nil { removed.insert(name) }
                continue
            }
            let signed: [UInt8] = register.signedBytes()
            let checksum: UInt64 = SipHash.checksum.hash(signed.span)
            let entry: Entry = Entry(nameHash: nameHash, checksum: checksum, register: register)
            if let place { entries[place] = entry } else { added.append(entry) }
        }
        if !removed.isEmpty { entries.removeAll { removed.contains($0.register.name) } }
        entries += added
        entries.sort { ($0.nameHash, $0.checksum) < ($1.nameHash, $1.checksum) }
    }

    func historySummary(
        of range: HistoryRange,
        rowsCount: Int
    ) -> (summary: HistorySummary, hasDamage: Bool) {
        let all: ArraySlice<Entry> = entries[index(of: range.start)..<index(of: range.end)]
        let read: ArraySlice<Entry> = all.prefix(rowsCount)
        let end: [UInt8] = all.dropFirst(rowsCount).first?.position ?? range.end
        let digest: UInt64 = read.reduce(0) { $0 &+ $1.checksum }
        let covered: HistoryRange = HistoryRange(start: range.start, end: end)
        return (HistorySummary(range: covered, count: read.count, digest: digest), false)
    }

    func historyRows(
        in range: HistoryRange,
        bytes: Int
    ) -> (rows: [HistoryRow], end: [UInt8], hasDamage: Bool) {
        var rows: [HistoryRow] = []
        var left: Int = bytes
        for entry in entries[index(of: range.start)..<index(of: range.end)] {
            guard left > 0 else { return (rows, entry.position, false) }
            var value: [UInt8] = []
            entry.register.encode(into: &value)
            let row: HistoryRow = HistoryRow(position: entry.position, value: value)
            rows.append(row)
            left -= row.byteCount
        }
        return (rows, range.end, false)
    }

    func checkpointedWrites() -> HeldSet { shown }

    /// The earliest possible time if the settings are whole, and the latest if they are damaged.
    ///
    /// So a comparison ends with the effect `extend` if only the peer's settings are whole, and the
    /// peer holds every write that this node holds.
    func historyFromMillis() -> UInt64? { isWhole ? 1 : UInt64.max }

    /// The first entry at or after a position.
    private func index(of position: [UInt8]) -> Int {
        count { $0.position.lexicographicallyPrecedes(position) }
    }

    /// The number of entries before a place in their order, by binary search.
    private func count(before isBefore: (Entry) -> Bool) -> Int {
        var (low, high): (Int, Int) = (0, entries.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if isBefore(entries[middle]) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }
}

extension Core {
    /// Every write whose setting may be in effect here, also before it counts as held.
    public var shownOrArriving: HeldSet {
        var all: HeldSet = heldOrArriving
        all.formUnion(visible)
        return all
    }
}
