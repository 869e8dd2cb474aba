// The voters that an operator names after a majority is lost. They are the first voters of a new
// era (restore generation), and the signed setting that names them is the era's charter.
//
//     generation  E * 2^32 + 1     signed by an admin, who opens era E with it
//                 E * 2^32 + 2 ... chosen by the voters as usual; each one embeds the charter
//
// These numbers are higher than any that the lost voters can reach by themselves, so a node that
// hears from both groups follows the new era. If the new voters simply continued with generation g
// + 1, the lost voters could choose a g + 1 too, and theirs might win the tie.

import Suppression

extension Era {
    /// Returns the era to which a generation of the voters belongs.
    public init(of generation: UInt64) { number = UInt32(truncatingIfNeeded: generation >> 32) }
}

extension VoterSet {
    /// Returns the first voters of an era in which one node continues alone.
    public static func alone(_ node: Candidate, in era: Era) -> VoterSet {
        let slot = VoterSlot(
            name: node.name,
            node: node.origin.node,
            lowestEpoch: node.origin.epoch,
            zone: node.zone
        )
        return VoterSet(generation: era.base + 1, slots: [slot])
    }

    /// Returns the same voters as the first ones of a new era, bound to their current epochs.
    ///
    /// A voter that is not in `present` becomes a learner. The caller must ensure that each present
    /// voter holds every write that any of them holds.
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

    /// Returns the replicated setting for this set of voters; `force` is the current set.
    func register(under force: VoterSet) -> Register {
        // A set that an admin has signed keeps its signed setting.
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

    /// The signed setting that opened this era; nil if the cluster was never restored.
    var charterRegister: Register? {
        guard !charter.isEmpty else { return nil }
        var cursor = ByteCursor()
        do { return try Register(charter.span, at: &cursor) } catch { return nil }
    }
}

extension Register {
    /// Decodes the set of voters in this setting, with the charter that later sets must embed.
    func voters(at cursor: inout ByteCursor) throws(DecodeError) -> VoterSet {
        var set = try VoterSet(value.span, at: &cursor)
        if !author.isEmpty {
            if Era(of: generation).number > 0 { encode(into: &set.charter) }
        } else if cursor.offset < value.count {
            set.charter = try cursor.field(value.span, limit: Limits.charterBytes)
        }
        return set
    }

    /// Whether this unsigned setting embeds an admin's charter for its era, and is newer than it.
    func isChartered(by isAdmin: ([UInt8]) -> Bool) -> Bool {
        guard let charter = grant, charter.name == name, !charter.final else { return false }
        return charter.generation == Era(of: generation).base + 1
            && charter.generation < generation && isAdmin(charter.author)
    }
}
