// `quell recover --from NAME`: one voter goes on, after a majority of them is gone for good.
//
//     a majority is there, also for somebody else  ──► refused: `quell voters` changes them
//     one is missing for less than `dark_after`    ──► refused: it would come back and be believed
//     otherwise ──► an era of this voter alone, closed until it is accepted
//
// Whoever comes back from the other side finds a later generation that binds it to no slot: what it
// has is merged, and what it says proves nothing. Should it not find it, being cut off, it is in
// the dark and allows nobody (Sources/Cluster/Recovery/Dark.swift).

import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression
import Token
import Wire

/// The voters that are missing, where they are too many.
struct LostMajority {
    let names: [String]
    /// Seconds until all of them were away for long enough.
    let waitSeconds: UInt64
}

extension AdminService {
    /// Nil while a majority of the voters is there.
    var lostMajority: LostMajority? {
        let voters = cluster.voters
        let now = Clock.bootNanoseconds()
        var present = SlotMask()
        var names: [String] = []
        var waitNanos: UInt64 = 0
        for (at, slot) in voters.slots.enumerated() {
            let missing = recovery.missingNanos(of: slot.node, now: now)
            if slot.node == cluster.origin.node || missing < Limits.doubtWordNanos {
                present.insert(at)
                continue
            }
            names.append(slot.name)
            let left = config.darkAfterNanos - min(config.darkAfterNanos, missing)
            waitNanos = max(waitNanos, left)
        }
        guard !names.isEmpty, !voters.isMajority(present) else { return nil }
        return LostMajority(
            names: names.sorted(),
            waitSeconds: (waitNanos + 999_999_999) / 1_000_000_000
        )
    }

    /// This node goes on without the voters that are named.
    func goOnAlone(
        _ body: JSONValue,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let name = try body.required("from")
        guard name == config.name else {
            throw Refused(
                .conflict,
                "This node is \(config.name); send the request to \(name) itself."
            )
        }
        let own = Candidate(
            name: config.name,
            origin: cluster.origin,
            zone: config.zone
        )
        let reply = AdminAnswer.object { json in
            json.field("closed", true)
            json.moment("whole_until", mayLackSinceMillis)
        }
        let voters = cluster.voters
        // Said again, it answers once it is on the disk.
        if let era = catalog.eras.closed, voters.slots.map(\.node) == [cluster.origin.node],
            let latest = catalog.eras.latest
        {
            let register = Setting.era(era, wholeMillis: latest.wholeMillis).registerName
            return try confirm([register], by: admin, exchange, reply)
        }
        guard let lost = lostMajority else {
            throw Refused(
                .conflict,
                "A majority of the voters is reachable: use `quell voters replace` or `remove`."
            )
        }
        let listed = lost.names.joined(separator: ",")
        guard try body.names("lost").sorted() == lost.names else {
            throw Refused(.conflict, "The missing voters are \(listed); name exactly these.")
        }
        guard lost.waitSeconds == 0 else {
            throw Refused(
                .conflict,
                "\(listed): not offline for long enough. A voter that returned now would resume "
                    + "with the old set of voters; try again in \(lost.waitSeconds) s."
            )
        }
        if let why = unfitToGoOn { throw Refused(.conflict, why) }
        let era = try nextEra
        let settings: [Setting] = [
            .voters(.alone(own, in: era)), .format(config.release.format),
        ]
        log.warning("continuing without a majority of the voters", ["voters.lost": listed])
        return try open(era, settings, by: admin, exchange, reply)
    }

    /// Why this node is none to go on from.
    private var unfitToGoOn: String? {
        if recovery.isJoining || repairs.isDamaged {
            return
                "This node may lack suppression records; restore from a backup and its data "
                + "directory."
        }
        if cluster.voters.slot(of: cluster.origin.node) == nil {
            return
                "This node is not a voter; send the request to a voter. If none survives, "
                + "`quell recover` prints the command that restores from this node's disk."
        }
        let older = releases.filter { ($0.format ?? .max) < config.release.format }
            .map { $0.name }
        return older.isEmpty
            ? nil
            : "\(older.joined(separator: ", ")): runs an older release, which would keep returning "
                + "`allow`; upgrade it or stop it first."
    }
}
