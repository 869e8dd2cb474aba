// Writes the table `registers`, and verifies that it has what this node wrote.
//
// An outdated or missing row has no wrong checksum. So since format 5, the table `meta` has the sum
// of the checksums of all settings, which changes in the same transaction as they do.

public import Suppression

/// What repair does to the stored settings; each is answered by `settingsStored`, in order.
public enum SettingsChange: Sendable {
    /// Only counts the damage.
    case verify
    /// Stores settings from a peer; damage that the table has stays detectable.
    case add([Register])
    /// Rewrites the table from its intact rows and these settings, and declares it correct.
    case rewrite([Register])

    /// Returns the damage that `verify` has found.
    func run(_ state: StateFile) throws(StorageError) -> Int {
        let tables: StateTables = state.tables
        let transaction = try WriteTransaction(state.environment)
        var damagedCount: Int = 0
        var registers: [Register] = []
        switch self {
        case .verify:
            let sum: UInt64? = try transaction.settingsSum(tables)
            damagedCount = try transaction.cursor(tables.registers).settings().damage(sum: sum)
        case .add(let added): registers = added
        case .rewrite(let known):
            registers = try transaction.cursor(tables.registers).settings().registers + known
            // A corrupt key is out of order, so it cannot be looked up and deleted.
            try transaction.empty(tables.registers)
            try transaction.delete(MetaName.settingsSum.key, in: tables.meta)
        }
        for register in registers { _ = try transaction.merge(register, tables) }
        try transaction.commit()
        return damagedCount
    }
}

/// The contents of the table.
struct StoredSettings {
    var registers: [Register] = []
    var corruptCount: Int = 0
    var sum: UInt64 = 0

    /// The least number of rows that are corrupt, outdated or missing.
    func damage(sum written: UInt64?) -> Int { max(corruptCount, (written ?? sum) == sum ? 0 : 1) }

    /// The sum in a row of `meta`; a corrupt one matches no table.
    static func sum(_ found: Found, _ buffer: Unsealed) -> UInt64? {
        do { return try metaNumber(found, buffer, .settingsSum) } catch { return UInt64.max }
    }

    mutating func add(key: Span<UInt8>, value: Span<UInt8>) {
        var buffer: Unsealed = Unsealed()
        do { try buffer.open(key: key, value: value) } catch { return corruptCount += 1 }
        guard let register = decodedRegister(buffer) else { return corruptCount += 1 }
        registers.append(register)
        sum &+= value.word(at: value.count - 8)
    }
}

extension Cursor {
    fileprivate func settings() throws(StorageError) -> StoredSettings {
        var stored: StoredSettings = StoredSettings()
        func take(_ key: Span<UInt8>, _ value: Span<UInt8>) { stored.add(key: key, value: value) }
        var isThere: Bool = try first(take)
        while isThere { isThere = try next(take) }
        return stored
    }
}

extension StateFile {
    /// Every readable setting.
    func registers(_ damage: inout Damage) throws(StorageError) -> [Register] {
        let snapshot = try Snapshot(environment)
        let stored: StoredSettings = try snapshot.cursor(tables.registers).settings()
        var buffer: Unsealed = Unsealed()
        let found = try snapshot.read(MetaName.settingsSum.key, in: tables.meta, into: &buffer)
        damage.registers += stored.damage(sum: StoredSettings.sum(found, buffer))
        return stored.registers
    }
}

extension ReadTransaction {
    /// Whether the stored settings are known to be the ones that this node wrote.
    public func hasIntactSettings() throws(StorageError) -> Bool {
        guard let sum = try number(.settingsSum) else { return false }
        var stored: StoredSettings = StoredSettings()
        _ = try walk(\.registers, after: []) { key, value in
            stored.add(key: key, value: value)
            return true
        }
        return stored.damage(sum: sum) == 0
    }
}

extension WriteTransaction {
    /// Stores a setting unless the stored one wins; returns whether it replaced a corrupt row.
    func merge(_ register: Register, _ tables: StateTables) throws(StorageError) -> Bool {
        // LMDB has no empty keys, and no author of ours makes an empty name.
        guard !register.name.isEmpty else { return false }
        var buffer: Unsealed = Unsealed()
        let found: Found = try read(register.name, in: tables.registers, into: &buffer)
        let stored: Register? = found == .intact ? decodedRegister(buffer) : nil
        if let stored, !register.wins(over: stored) { return false }
        var value: [UInt8] = []
        register.encode(into: &value)
        var sum: UInt64 = try settingsSum(tables)
        let (old, new): ([UInt8], [UInt8]) = (buffer.bytes, register.name + value)
        if stored != nil { sum &-= SipHash.checksum.hash(old.span) }
        sum &+= SipHash.checksum.hash(new.span)
        try set(.settingsSum, to: sum, in: tables.meta)
        try put(Record(key: register.name, value: value), in: tables.registers)
        return found != .absent && stored == nil
    }

    /// The sum that the table must have; a directory without one gets it now.
    func settingsSum(_ tables: StateTables) throws(StorageError) -> UInt64 {
        var buffer: Unsealed = Unsealed()
        let found: Found = try read(MetaName.settingsSum.key, in: tables.meta, into: &buffer)
        if let sum = StoredSettings.sum(found, buffer) { return sum }
        let sum: UInt64 = try cursor(tables.registers).settings().sum
        try set(.settingsSum, to: sum, in: tables.meta)
        return sum
    }
}
