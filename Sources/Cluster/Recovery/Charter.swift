// Voters that an operator names, after the majority is gone: the first of a new era.
//
//     generation  E * 2^32 + 1     signed by an admin, with the era that it opens
//                 E * 2^32 + 2 ... chosen by voters as ever; each carries that one, its charter
//
// The number is above all that the absent can have come to among themselves, so whoever meets them
// both goes by the era. Counted on, g + 1 would exist twice, and the digest might pick theirs.

import Suppression

extension Era {
    /// The era in which a generation of the voters was chosen.
    public init(of generation: UInt64) { number = UInt32(truncatingIfNeeded: generation >> 32) }
}

extension VoterSet {
    /// One node that goes on without the others.
    public static func alone(_ node: Candidate, in era: Era) -> VoterSet {
        let slot = VoterSlot(
            name: node.name,
            node: node.origin.node,
            lowestEpoch: node.origin.epoch,
            zone: node.zone
        )
        return VoterSet(generation: era.base + 1, slots: [slot])
    }

    /// The same seats, bound to the lives that are there; who is not there has to catch up first.
    ///
    /// Each of those that are there must hold all that any of them does.
    public func again(among present: [Candidate], in era: Era) -> VoterSet {
        let generation = era.base + 1
        let staying = slots.filter { $0.side != .leaving }
        return VoterSet(
            generation: generation,
            slots: staying.map { slot in
                let life = present.first { $0.origin.node == slot.node }?.origin
                return VoterSlot(
                    name: slot.name,
                    node: slot.node,
                    lowestEpoch: life?.epoch ?? slot.lowestEpoch,
                    zone: slot.zone,
                    since: life == nil ? generation : 1
                )
            }
        )
    }

    /// The register that says so, as voters write it under the generation in force.
    func register(under force: VoterSet) -> Register {
        // What an admin has signed is said again as it was.
        if generation == force.generation, let signed = charterRegister,
            signed.generation == generation
        {
            return signed
        }
        var next = self
        next.charter = force.charter
        let setting = Setting.voters(next)
        return Register(
            name: setting.registerName,
            generation: generation,
            final: false,
            value: setting.value,
            author: [],
            signature: []
        )
    }

    /// The signed register that opened the era; nil in the first one.
    var charterRegister: Register? {
        guard !charter.isEmpty else { return nil }
        var cursor = ByteCursor()
        do { return try Register(charter.span, at: &cursor) } catch { return nil }
    }
}

extension Register {
    /// The voters in it, with what lets the next ones follow them.
    func voters(at cursor: inout ByteCursor) throws(DecodeError) -> VoterSet {
        var set = try VoterSet(value.span, at: &cursor)
        if !author.isEmpty {
            if Era(of: generation).number > 0 { encode(into: &set.charter) }
        } else if cursor.offset < value.count {
            set.charter = try cursor.field(value.span, limit: Limits.charterBytes)
        }
        return set
    }

    /// Whether voters of this era may have written it: an admin has named its first ones.
    func isChartered(by isAdmin: ([UInt8]) -> Bool) -> Bool {
        guard let charter = grant, charter.name == name, !charter.final else { return false }
        return charter.generation == Era(of: generation).base + 1
            && charter.generation < generation && isAdmin(charter.author)
    }
}
