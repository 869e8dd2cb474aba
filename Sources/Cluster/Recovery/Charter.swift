// The voters that an operator names after a majority is lost. They are the first voters of a new
// era (restore generation), and the signed setting that names them is the era's charter.
//
// Each voter list has a version number, its generation. An admin opens era E by signing the list
// with generation E * 2^32 + 1. The voters choose later lists as usual, and each of those includes
// a copy of the charter.
//
// An era's generations are higher than any that the lost voters can reach by themselves, so a node
// that hears from both groups follows the new era. Suppose instead that the new voters continued
// from the last generation g with g + 1. The lost voters could choose a list with g + 1 too, and
// theirs might win the tie.

import Suppression

extension Era {
    /// Extracts the restore generation (era) from the upper 32 bits of a voter list's version
    /// number.
    public init(of generation: UInt64) { number = UInt32(truncatingIfNeeded: generation >> 32) }
}

extension VoterSet {
    /// Returns the voter list for a recovery in which one node continues as the only voter.
    public static func alone(_ node: Candidate, in era: Era) -> VoterSet {
        let slot = VoterSlot(
            name: node.name,
            node: node.origin.node,
            lowestEpoch: node.origin.epoch,
            zone: node.zone
        )
        return VoterSet(generation: era.base + 1, slots: [slot])
    }

    /// Returns the voter list for a recovery that keeps the same voters, and trusts their disks as
    /// they are now.
    ///
    /// A voter is found in `present` by its node ID, whatever its epoch, and otherwise becomes a
    /// learner. The caller must ensure that each present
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

    /// Encodes this voter list as a replicated setting; `force` is the voter list currently in
    /// effect.
    func register(under force: VoterSet) -> Register {
        // If an admin signed this voter list, return the original setting, to keep the signature.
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

    /// The voter list that an admin signed to start the latest recovery from a lost majority; nil
    /// if this list does not descend from such a recovery.
    var charterRegister: Register? {
        guard !charter.isEmpty else { return nil }
        var cursor = ByteCursor()
        do { return try Register(charter.span, at: &cursor) } catch { return nil }
    }
}

extension Register {
    /// Decodes the voter list in this setting, including its `charter`.
    ///
    /// The charter is the list that an admin signed to start the last recovery. Every later list
    /// must carry a copy of it.
    func voters(at cursor: inout ByteCursor) throws(DecodeError) -> VoterSet {
        var set = try VoterSet(value.span, at: &cursor)
        if !author.isEmpty {
            if Era(of: generation).number > 0 { encode(into: &set.charter) }
        } else if cursor.offset < value.count {
            set.charter = try cursor.field(value.span, limit: Limits.charterBytes)
        }
        return set
    }

    /// Whether this unsigned voter list is authorized: it must include, and be newer than, the list
    /// that an admin signed for the same recovery.
    func isChartered(by isAdmin: ([UInt8]) -> Bool) -> Bool {
        guard let charter = grant, charter.name == name, !charter.final else { return false }
        return charter.generation == Era(of: generation).base + 1
            && charter.generation < generation && isAdmin(charter.author)
    }
}
