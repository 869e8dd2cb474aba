// On which disks a write is, by name: for the few answers that say so.

internal import Suppression

extension Core {
    /// The voters that have said that their logs hold all of these writes.
    public func voters(holding dots: DotRange) -> [String] {
        let slots = gate.voters.slots
        return slots.indices.filter { gate.heldBySlot[$0].contains(dots) }.map { slots[$0].name }
    }
}
