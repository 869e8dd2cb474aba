// A write of references in the index: whom it names, and not what it calls them.
//
// The index leads from a write to people and never back, so nobody could find a reference there in
// order to erase it. It lies in `evidence` alone, and is put back into the write when a peer pulls
// that. The peer may get a later reference under an earlier write; it gets the later write too.

package import Suppression

extension RefList.Entry {
    /// What stands in the place of a reference; no sealed one is so short.
    package static let blank: [UInt8] = [0]

    /// The donor had none any more.
    var isBlank: Bool { sealed == RefList.Entry.blank }
}

extension Change {
    /// The same write, with these references for its people.
    fileprivate func replacing(_ entries: [RefList.Entry]) -> Change {
        let list: RefList = RefList(entries, isAmendment: refs?.isAmendment ?? false)
        return Change(dot: dot, time: time, request: request, body: .refs(list))
    }

    /// The write as the index keeps it.
    var withoutRefs: Change {
        guard let refs else { return self }
        return replacing(
            refs.entries.map { RefList.Entry(key: $0.key, sealed: RefList.Entry.blank) }
        )
    }
}

extension ReadTransaction {
    /// An entry of the index, with the references that are kept now.
    func withRefs(_ target: DotTarget) throws(StorageError) -> DotTarget {
        // The second byte is the kind: lists are long, and are not read here.
        guard case .whole(let bytes) = target, bytes.count > 1, bytes[1] == 8 else { return target }
        let change: Change
        do { change = try Change(decoding: bytes.span) } catch { return .damaged }
        guard let refs = change.refs else { return target }
        var entries: [RefList.Entry] = []
        for entry in refs.entries {
            let kept: [UInt8] = try ref(of: entry.key)?.sealed ?? []
            let isRef = (1...entry.key.sealedTextBytes).contains(kept.count)
            entries.append(
                RefList.Entry(key: entry.key, sealed: isRef ? kept : RefList.Entry.blank)
            )
        }
        var filled: [UInt8] = []
        change.replacing(entries).encode(into: &filled)
        return .whole(filled)
    }
}
