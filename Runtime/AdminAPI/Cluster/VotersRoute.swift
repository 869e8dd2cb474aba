// The voters, as an operator sees and changes them (DESIGN 6).
//
//     GET  /v1/voters    generation, joint or not, and every slot with how far its node is
//     POST /v1/voters    {"action":"replace","name":"n2","by":"n4"?}
//                        {"action":"add"|"remove","names":["n4","n5"]}
//
// A change is computed here from the generation in force, and proposed as its successor. The answer
// waits until a majority has chosen it and the register with it is durable. Two at once: one wins,
// the other hears 409 and looks again.

import Cluster
import NodeAPI
import NodeConfig
import Servers
import Storage
import Suppression
import Token
import Wire

extension AdminService {
    func changeVoters(
        _ body: JSONValue,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let change: VoterChange
        switch try body.required("action") {
        case "replace":
            let name = try body.required("name")
            change = .replace(slot: name, by: try body.optional("by") ?? name)
        case "add": change = .add(try body.names("names"))
        case "remove": change = .remove(try body.names("names"))
        default: throw Refused(.badRequest, "`action` must be replace, add or remove.")
        }
        let next: VoterSet
        do {
            next = try cluster.voters.changed(change, among: candidates)
        } catch {
            let code: ErrorCode? =
                switch error {
                case .noSlot: .unknownVoter
                case .noNode: .nodeNotConnected
                default: nil
                }
            throw Refused(.conflict, error.description, code: code)
        }
        let words: String =
            switch change {
            case .replace(let slot, let other): "replace voter \(slot) by \(other)"
            case .add(let names): "add voters " + names.joined(separator: ",")
            case .remove(let names): "remove voters " + names.joined(separator: ",")
            }
        try audit("asked to " + words, by: admin)
        let reply = AdminAnswer.object { json in
            json.field("generation", next.generation)
            json.field("joint", next.isJoint)
        }
        cluster.propose(next, exchange, reply)
        return .later
    }

    /// Nodes that a slot can be bound to: this one, and those that are linked.
    var candidates: [Candidate] {
        let here = Candidate(name: config.name, origin: cluster.origin, zone: config.zone)
        return [here]
            + cluster.linkedPeers.map { peer in
                let life = Origin(node: peer.node, epoch: peer.epoch)
                return Candidate(name: peer.name, origin: life, zone: peer.zone)
            }
    }

    func write(_ voters: VoterSet, into json: inout JSONWriter) {
        let linked = cluster.linkedPeers
        json.beginObject()
        json.field("generation", voters.generation)
        json.field("joint", voters.isJoint)
        json.field("confirmed", store.provenNanos != nil)
        json.key("voters")
        json.beginArray()
        for (at, slot) in voters.slots.enumerated() {
            json.beginObject()
            json.field("name", slot.name)
            json.field("node_id", hexText(slot.node.raw))
            json.field("lowest_epoch", hexText(slot.lowestEpoch.raw))
            json.field("zone", slot.zone)
            json.field("since", slot.since)
            json.field("side", slot.side.word)
            let isHere = slot.node == cluster.origin.node
            json.field("linked", isHere || linked.contains { $0.node == slot.node })
            json.field("seated", isHere ? cluster.isSeated : cluster.hasConfirmed(slot: at))
            json.endObject()
        }
        json.endArray()
        json.endObject()
    }
}

extension VoterSlot.Side {
    fileprivate var word: String {
        switch self {
        case .staying: "staying"
        case .leaving: "leaving"
        case .joining: "joining"
        }
    }
}

extension JSONValue {
    /// A member that must be a list of 1 to 5 strings.
    func names(_ member: String) throws -> [String] {
        guard let items = self[member]?.array, !items.isEmpty,
            items.count <= Cluster.Limits.votersCount
        else { throw Refused(.badRequest, "`\(member)` takes 1 to 5 names of nodes.") }
        return try items.map { item in
            guard let text = item.string else {
                throw Refused(.badRequest, "`\(member)` contains an item that is not a string.")
            }
            return text
        }
    }
}
