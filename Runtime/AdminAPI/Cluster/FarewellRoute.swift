// How a member goes for good: it leaves by itself, or an operator rules it out.
//
//     POST /v1/leave    on the node that goes: it tells the others, then ends
//     POST /v1/members/leave    the same, sent to any other node
//     POST /v1/evict    {"name":"n4"} or {"node_id":"..."} on any other node
//
// Neither touches the voters: a voter is replaced or removed first, because failure detection and
// farewells must never shrink the set that acknowledgments rest on (DESIGN 6). What the node wrote
// and no majority of the voters is known to hold is owed: leaving waits for it, evicting says it.

package import Cluster
package import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Storage
package import Suppression
import Token
package import Wire

extension AdminService {
    func evict(_ call: Call, by admin: AdminKey, into answer: inout HTTPAnswer) throws {
        let row = try member(named: try call.json())
        let node = row.record.node
        let name = row.record.facts.name
        guard node != cluster.origin.node else {
            throw Refused(.conflict, "This node is \(name); use `quell leave` to remove it.")
        }
        try refuseVoter(node, name)
        try audit("evicted node \(name) (\(hexText(node.raw)))", by: admin)
        let owed: UInt64 = cluster.evict(node)
        answer.json { json in
            json.beginObject()
            json.field("name", name)
            json.field("node_id", hexText(node.raw))
            json.field("state", "evicted")
            json.field("owed", owed)
            json.endObject()
        }
    }

    func leave(into answer: inout HTTPAnswer) {
        answer.leaving(cluster.leave(), name: config.name, node: cluster.origin.node)
    }

    func leaveMember(
        _ call: Call,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        guard !cluster.isEvicted else { throw Refused(.unavailable, Refusal.evicted.detail) }
        let row: MemberRow = try member(named: try call.json())
        let target: NodeID = row.record.node
        let name: String = row.record.facts.name
        if target == cluster.origin.node {
            leave(into: &answer)
            return .answered
        }
        try refuseVoter(target, name)
        guard row.state != .unreachable else { throw Refused.silent(name) }
        cluster.askToLeave(target, name: name, exchange)
        return .later
    }

    func refuseVoter(_ node: NodeID, _ name: String) throws {
        if cluster.voters.slot(of: node) != nil { throw Refused.voter(name) }
    }

    /// The one member that a request names, by id or by a name that only one has.
    func member(named body: JSONValue) throws -> MemberRow {
        let rows = cluster.memberRows.filter { !$0.state.isGone }
        if let id = try body.optional("node_id") {
            guard let row = rows.first(where: { hexText($0.record.node.raw) == id }) else {
                throw Refused(.notFound, "No member has the id \(id).")
            }
            return row
        }
        let name = try body.required("name")
        let found = rows.filter { $0.record.facts.name == name }
        guard let row = found.first else {
            throw Refused(.notFound, "No member is called \(name); `quell members` shows them.")
        }
        guard found.count == 1 else {
            let ids = found.map { hexText($0.record.node.raw) }.joined(separator: ", ")
            throw Refused(.conflict, "Several members are called \(name); name one by id: \(ids).")
        }
        return row
    }
}

extension HTTPAnswer {
    /// The response to a request that a node leave.
    package mutating func leaving(_ outcome: LeaveOutcome, name: String, node: NodeID) {
        switch outcome {
        case .voter: refuse(Refused.voter(name))
        case .owes(let count):
            refuse(
                Refused(
                    .conflict,
                    "\(count) writes of \(name) are not yet on a majority of the voters. Try "
                        + "again when `quell status` shows nothing owed."
                )
            )
        case .left:
            json { json in
                json.beginObject()
                json.field("name", name)
                json.field("node_id", hexText(node.raw))
                json.field("state", "left")
                json.field("owed", 0)
                json.endObject()
            }
        }
    }
}

extension Refused {
    /// The node that was asked to leave has not responded.
    package static func silent(_ name: String) -> Refused {
        Refused(
            .unavailable,
            "\(name) does not respond. See `quell members`; use `quell evict` for a node that is "
                + "down."
        )
    }

    fileprivate static func voter(_ name: String) -> Refused {
        Refused(
            .conflict,
            "\(name) is a voter. Run `quell voters replace \(name) --by OTHER` or `quell voters "
                + "remove` first."
        )
    }
}
