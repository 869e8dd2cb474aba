// What a sender calls people, in the table `evidence` beside the proofs of their consents:
//
//     key     mark key 33 B
//     value   hybrid time u64 | reference, sealed
//
// One a mark, the latest: whoever opts out a hundred times by the links of a hundred mails has one.

public import Suppression

/// A reference that a change has told.
struct ToldRef {
    let key: MarkKey
    let ref: KeptRef
}

extension Checkpoint {
    /// References of some changes, in the order of the table.
    func references(_ changes: ArraySlice<LoggedChange>) -> [ToldRef] {
        var found: [ToldRef] = []
        for entry in changes {
            guard case .refs(let refs) = entry.change.body else { continue }
            for one in refs.entries where !one.isBlank {
                let ref = KeptRef(time: entry.change.time, sealed: one.sealed)
                found.append(ToldRef(key: one.key, ref: ref))
            }
        }
        found.sort { $0.key < $1.key }
        return found
    }

    /// Takes out the addresses of recipients whose erasure ends in these changes.
    ///
    /// - Returns: those written after that end, which can be kept once the records are merged.
    func takeAddressesAfterErasure(
        from refs: inout [ToldRef],
        _ changes: ArraySlice<LoggedChange>
    ) -> [ToldRef] {
        guard !refs.isEmpty else { return [] }
        var ends: [MarkKey: HybridTime] = [:]
        for entry in changes {
            guard case .consent(let key, _, _) = entry.change.body, key.reason == .erasure
            else { continue }
            let (address, time) = (key.person.addressKey, entry.change.time)
            ends[address] = max(ends[address] ?? time, time)
        }
        guard !ends.isEmpty else { return [] }
        defer { refs.removeAll { ends[$0.key] != nil } }
        return refs.filter { told in ends[told.key].map { told.ref.time > $0 } ?? false }
    }

    /// Keeps the references of a run, as its marks are merged: slice by slice; false when stopped.
    mutating func keepRun(
        _ refs: [ToldRef],
        _ stops: () -> Bool
    ) throws(StorageError) -> Bool {
        var rest = refs[...]
        while !rest.isEmpty {
            if stops() { return false }
            let slice = rest.prefix(sliceCount)
            rest = rest.dropFirst(slice.count)
            let transaction = try WriteTransaction(environment)
            for ref in slice { try keep(ref, transaction) }
            try transaction.commit()
        }
        return true
    }

    /// Keeps a reference, unless a later one is there.
    mutating func keep(
        _ told: ToldRef,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        guard try !transaction.isErased(told.key.person, tables) else { return }
        var key: [UInt8] = []
        told.key.encode(into: &key)
        let kept = told.ref
        if case .intact = try transaction.read(key, in: tables.evidence, into: &buffer),
            let before = KeptRef(buffer), !kept.wins(over: before)
        {
            return
        }
        record.begin { $0.append(contentsOf: key) }
        record.seal {
            $0.append(bigEndian: kept.time.raw)
            $0.append(contentsOf: kept.sealed)
        }
        try transaction.put(record, in: tables.evidence)
    }
}

extension KeptRef {
    /// What lies on the disk; nil when no version could have written it.
    init?(_ buffer: Unsealed) {
        do {
            let span = buffer.bytes.span
            var cursor = buffer.cursor
            let time = HybridTime(raw: try cursor.u64(span))
            self.init(time: time, sealed: try cursor.take(cursor.remaining(span), of: span))
        } catch { return nil }
    }
}

extension ReadTransaction {
    /// What the sender calls the person of a mark, if it has said; a damaged one counts as none.
    public func ref(of key: MarkKey) throws(StorageError) -> KeptRef? {
        var encoded: [UInt8] = []
        key.encode(into: &encoded)
        var buffer = Unsealed()
        let found = try read(encoded, in: tables.evidence, into: &buffer)
        return found == .intact ? KeptRef(buffer) : nil
    }
}
