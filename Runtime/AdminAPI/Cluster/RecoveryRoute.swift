// What a restored cluster may lack, and the word of an operator that lets it go on.
//
//     GET  /v1/recovery    {"closed","held","stuck","damaged","whole_until","recovery_keys",
//                           "distrust":{"state","problem","next","command","absent"},
//                           "admin_keys":[{"id","name"}],"history",
//                           "keys":[{"tenant","name","scopes"}],
//                           "lost":{"voters","wait_seconds","missing","whole_until"}}
//     POST /v1/recovery    {"action":"accept"}
//                          {"action":"hold"}
//                          {"action":"go-on","from":"n1","lost":["n2","n3"]}    LostMajority.swift
//                          {"action":"lock","public_key":HEX}    RecoveryKeysRoute.swift
//
// Accepting means: whoever opted out after the backup may be written to, as nobody knows it any
// more. So it waits until a majority of the voters is linked and each of them holds all that any
// linked node holds: whoever still knows more must have told it to those who will allow (rule 8).
// Held voters confirm nothing, so links and held sets are what counts. No lease stands on that: it
// needs confirmations of seated voters, as ever.

import Backups
package import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression
import Token
import Wire

extension AdminService {
    func recovery(into answer: inout HTTPAnswer) {
        let sleeping = catalog.keys { !$0.asleep.isEmpty && !$0.isRevoked }
        let admins = knownAdmins.filter { catalog.sleepingAdmins.contains($0.publicKey) }
        answer.json { json in
            json.beginObject()
            json.field("closed", recovery.isClosed)
            json.field("held", recovery.isHeld)
            json.field("stuck", recovery.isStuck)
            json.field("damaged", repairs.isStranded)
            json.key("distrust")
            json.distrust(recovery.distrust)
            json.key("lost")
            json.lost(self)
            json.moment("whole_until", mayLackSinceMillis)
            json.key("history")
            if let own = BackupHistory(catalog) { json.string(own.name) } else { json.null() }
            json.field("recovery_keys", catalog.recoveryLocks.count)
            json.key("keys")
            json.beginArray()
            for key in sleeping {
                json.beginObject()
                let owner: String? = catalog.tenant(key.tenant).map { text($0.name) }
                json.field("tenant", owner ?? catalog.ownerName(of: key))
                json.field("name", key.name)
                json.key("scopes")
                json.beginArray()
                for word in key.asleep.words { json.string(word) }
                json.endArray()
                json.endObject()
            }
            json.endArray()
            // Disks that were rolled back may lack a revocation.
            let sites: [KnownSiteKey] = recovery.isClosed ? catalog.allSiteKeys : []
            json.strings("site_keys", sites.filter { !$0.isRevoked }.map(\.key.name))
            json.key("admin_keys")
            json.beginArray()
            for key in admins {
                json.beginObject()
                json.field("id", key.id)
                json.field("name", key.name)
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
    }

    func changeRecovery(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let body = try call.json()
        switch try body.required("action") {
        case "accept": return try accept(by: admin, exchange, into: &answer)
        case "hold": return try hold(by: admin, exchange)
        case "lock": return try nameRecoveryKey(body, by: admin, exchange)
        case "go-on": return try goOnAlone(body, by: admin, exchange)
        default: throw Refused(.badRequest, "`action` must be accept, hold, go-on or lock.")
        }
    }

    /// Opt-outs from this moment on may be missing; 0 for not known.
    var mayLackSinceMillis: UInt64 {
        if let latest = catalog.eras.latest, catalog.eras.closed != nil {
            return latest.wholeMillis
        }
        let isAtRisk = recovery.isStuck || lostMajority != nil
        return isAtRisk ? recovery.wholeMillis : recovery.dark?.wholeMillis ?? 0
    }

    /// Above every era that is known.
    var nextEra: Era {
        get throws(Refused) {
            guard let era = Era(after: catalog.eras.known, nowMillis: now().wallMillis) else {
                throw Refused(.conflict, "This node's clock is wrong; set it first.")
            }
            return era
        }
    }

    /// Closes a cluster whose disks were put back: as after a restore, until it is accepted.
    private func hold(by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let reply = AdminAnswer.object { json in
            json.field("closed", true)
            json.moment("whole_until", mayLackSinceMillis)
            json.strings("stop_first", [])
        }
        if let era = catalog.eras.closed, let latest = catalog.eras.latest {
            let name = Setting.era(era, wholeMillis: latest.wholeMillis).registerName
            return try confirm([name], by: admin, exchange, reply)
        }
        // Stuck voters store no list. Where all are there they begin again, closed, so that what
        // still knows more can be imported before anybody is allowed.
        let era = try nextEra
        let areAllThere = presentVoters.count == cluster.voters.slots.count
        let wakes = recovery.isStuck && areAllThere && unreadyToAccept == nil
        let voters = cluster.voters.again(among: presentVoters, in: era)
        return try open(era, wakes ? [.voters(voters)] : [], by: admin, exchange, reply)
    }

    /// Writes an era, and what begins with it.
    func open(
        _ era: Era,
        _ settings: [Setting],
        by admin: AdminKey,
        _ exchange: Exchange,
        _ reply: AdminAnswer,
        beforehand: () -> Void = {}
    ) throws -> Disposition {
        // Keys of before the era sleep, so whoever opens it gets a place in it.
        let own = Setting.admin(publicKey: admin.publicKey, hash: admin.hash)
        let first: [Setting] = [
            .era(era, wholeMillis: mayLackSinceMillis),
            catalog.registers[own.registerName]?.setting ?? own,
        ]
        let registers: [Register] = (first + settings).map { setting in
            admin.signed(
                name: setting.registerName,
                generation: era.base + 1,
                final: false,
                value: setting.value
            )
        }
        return try write(registers, exchange, reply, first: beforehand)
    }

    private func accept(
        by admin: AdminKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let acceptsDamage = repairs.isStranded
        let reply = AdminAnswer.object { json in
            json.field("accepted", true)
            json.moment("whole_until", acceptsDamage ? 0 : mayLackSinceMillis)
        }
        func acceptDamage() {
            guard acceptsDamage else { return }
            let name = knownAdmins.first { $0.publicKey == admin.publicKey }?.name ?? ""
            log.warning("an operator accepts that damaged records are lost", ["admin.name": name])
            repairs.endQuarantine("the remaining records are trusted again")
        }
        let latest = catalog.eras.latest?.era
        // Whoever is held goes on only with an era of after its start.
        let isAnybodyHeld =
            recovery.isHeld || recovery.dark != nil
            || recovery.isAnybodyWaiting(now: Clock.bootNanoseconds())
        let isCovered = latest?.covers(now().wallMillis) ?? false
        if recovery.isStuck || isAnybodyHeld && !isCovered {
            if let refusal = unreadyToAccept { throw refusal }
            let era = try nextEra
            // Where no majority may vouch, the same voters begin again as they are.
            let voters = cluster.voters.again(among: presentVoters, in: era)
            let settings: [Setting] = [.accept(era)] + (recovery.isStuck ? [.voters(voters)] : [])
            return try open(era, settings, by: admin, exchange, reply, beforehand: acceptDamage)
        }
        if acceptsDamage, catalog.eras.closed == nil {
            acceptDamage()
            reply.write(into: &answer)
            return .answered
        }
        if repairs.isDamaged, catalog.eras.closed == nil {
            throw Refused(
                .conflict,
                "This node is damaged. It is still verifying its records, or another node may "
                    + "still have them. Start or evict missing nodes, then run `quell repair`."
            )
        }
        guard let latest else {
            throw Refused(.conflict, "No recovery is waiting to be accepted.")
        }
        if catalog.eras.closed != nil {
            if let refusal = unreadyToAccept { throw refusal }
            let registers: [Register] =
                try signed([(.accept(latest), final: false)], by: admin.signer)
            return try write(registers, exchange, reply, first: acceptDamage)
        }
        // Said again, it answers once a majority has it.
        return try confirm([Setting.accept(latest).registerName], by: admin, exchange, reply)
    }

    /// The voters that are there, each in its present life, even if that is older than its slot's.
    private var presentVoters: [Candidate] {
        candidates.filter { cluster.voters.slot(of: $0.origin.node) != nil }
    }

    /// Who would allow without having heard all that somebody here knows.
    private var unreadyToAccept: Refused? {
        let voters = cluster.voters
        let linked = cluster.linkedPeers
        var present = SlotMask()
        for (at, slot) in voters.slots.enumerated() {
            let isHere = slot.node == cluster.origin.node
            let isLinked = linked.contains { $0.node == slot.node }
            // A stranded node counts as present, because accepting the loss lets it vote again.
            let mayAccept: Bool = cluster.isSeated || recovery.isStuck || repairs.isStranded
            guard isHere ? mayAccept : isLinked else { continue }
            let lack: UInt64 = recovery.lackingWritesCount(of: slot.node)
            guard lack == 0 else {
                // A caller that waits for writes which this node lacks would also stop waiting if
                // their only holder disconnected.
                let hasAll: Bool = recovery.lackingWritesCount(of: cluster.origin.node) == 0
                return Refused(
                    .conflict,
                    "\(slot.name) still lacks \(lack) writes that other nodes have; try again in a "
                        + "moment.",
                    code: hasAll ? .voterBehind : nil
                )
            }
            present.insert(at)
        }
        if voters.isMajority(present) { return nil }
        return Refused(
            .conflict,
            "A majority of the voters must be connected and have caught up; see `quell voters "
                + "list`."
        )
    }
}

extension RecoveryState {
    /// The voters will not heal until an operator acts.
    fileprivate var isStuck: Bool { distrust?.isStuck ?? false }
}

extension JSONWriter {
    fileprivate mutating func distrust(_ distrust: Distrust?) {
        guard let distrust else { return null() }
        beginObject()
        field("state", distrust.state.rawValue)
        field("problem", distrust.problem)
        field("next", distrust.next)
        field("command", distrust.command)
        key("absent")
        beginArray()
        for name in distrust.absent { string(name) }
        endArray()
        endObject()
    }

    /// The voters that are missing, where they are too many, and what goes with them.
    fileprivate mutating func lost(_ service: AdminService) {
        guard let lost = service.lostMajority else { return null() }
        beginObject()
        key("voters")
        beginArray()
        for name in lost.names { string(name) }
        endArray()
        field("wait_seconds", Int(clamping: lost.waitSeconds))
        field("missing", service.recovery.missingWritesCount)
        moment("whole_until", service.recovery.wholeMillis)
        endObject()
    }
}

private func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

extension Era {
    /// Whether accepting it lets a node go on that was started at a moment.
    package func covers(_ startedMillis: UInt64) -> Bool {
        UInt64(number) * 1_000 + Cluster.Limits.clockSlackMillis >= startedMillis
    }
}
