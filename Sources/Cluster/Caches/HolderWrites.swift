// An upstream node assigns write IDs to the opt-outs of cache nodes.
//
// The node submits each write to `Core` under the request's ID, and reports whether it became
// durable. An answer can be lost, so a cache node repeats a write until it knows that the write is
// durable. The request's ID lets the upstream node recognize a repeat.

import Suppression

extension Holder {
    /// The connection that the effect `write` with this number came from.
    public func link(ofWrite number: UInt64) -> CacheLink? { handed[number]?.link }

    mutating func hand(
        _ write: HandedWrite,
        isAgain: Bool,
        _ link: CacheLink,
        _ effects: inout [HolderEffect]
    ) {
        handedCount += 1
        handed[handedCount] = (link, write)
        effects.append(.write(handedCount, write, isAgain: isAgain))
    }

    mutating func wrote(
        _ number: UInt64,
        _ outcome: HandedOutcome,
        _ effects: inout [HolderEffect]
    ) {
        guard let (link, write) = handed.removeValue(forKey: number) else { return }
        // Return no records for an import: the cache node needs only the write IDs, and the records
        // would be as large as the import.
        let isList = write.drafts.contains { if case .list = $0 { true } else { false } }
        var seen: Set<Person> = []
        let distinct: [Person] = isList ? [] : write.people.filter { seen.insert($0).inserted }
        let people: [Person] = Array(distinct.prefix(Limits.lookupPeopleCount))
        readWritten(write.id, outcome, people, link, &effects)
    }
}
