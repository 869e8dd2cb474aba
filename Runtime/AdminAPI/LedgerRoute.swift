// /v1/ledger: the facts of this node's history for whoever seals them, and the head of the seals.
//
//     GET  /v1/ledger?after=PLACE     {"facts","next","at","ledger"}: a page, in hexadecimal digits
//     POST /v1/ledger                 {"number","head"}: a register, so every node has it
//
// A fact is kind u8 | node u64, 0 for what every node has alike | mark key | dot | time u64 |
// fingerprint 16 B. Nodes keep no chain: `quell seal` does, outside of them.

import Cluster
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression
import Token
import Wire

extension AdminService {
    func facts(_ call: Call, into answer: inout HTTPAnswer) throws {
        guard let notary = catalog.notary else {
            throw Refused(
                .unavailable,
                "This node has not joined its cluster yet; try again.",
                code: .notJoined
            )
        }
        let page = try history.facts(after: try call.place(), limit: Limits.historyPageCount)
        var bytes: [UInt8] = []
        for fact in page.facts {
            bytes.append(fact.kind.rawValue)
            bytes.append(bigEndian: fact.kind.isOwn ? cluster.origin.node.raw : 0)
            bytes += fact.place
            bytes.append(bigEndian: fact.millis)
            bytes += notary.fingerprint(fact.place + fact.content)
        }
        answer.json { json in
            json.beginObject()
            json.field("node", config.name)
            json.field("node_id", hexText(cluster.origin.node.raw))
            json.field("facts", hexText(bytes))
            json.field("next", page.next.map { hexText($0) })
            json.key("at")
            json.time(millis: now().wallMillis)
            json.ledger(catalog.ledgerHead)
            json.nodes("nodes", cluster.keepers)
            json.key("erased_tenants")
            json.beginArray()
            for id in catalog.tenants(.erased).map(\.id) + catalog.purgedTenants.sorted() {
                json.string(hexText(id.raw))
            }
            json.endArray()
            json.key("expired")
            json.beginArray()
            for (tenant, reasons) in catalog.horizons(nowMillis: now().wallMillis) {
                for (reason, millis) in reasons where reason != .storedAddress {
                    json.beginObject()
                    json.field("tenant", hexText(tenant.raw))
                    json.field("reason", Int(reason.raw))
                    json.key("before")
                    json.time(millis: millis)
                    json.endObject()
                }
            }
            json.endArray()
            json.endObject()
        }
    }

    func tellHead(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let body = try call.json()
        guard let number = body["number"]?.integer, (1...Int64(Int32.max)).contains(number) else {
            throw Refused(
                .badRequest,
                "`number` must be a ledger checkpoint number, starting at 1."
            )
        }
        guard let hash = bytesOfHex(try body.required("head").utf8), hash.count == 32 else {
            throw Refused(.badRequest, "`head` must be a SHA-256 in 64 hexadecimal digits.")
        }
        let head = LedgerHead(number: UInt64(number), hash: hash, sealedMillis: now().wallMillis)
        let setting = Setting.ledger(
            number: head.number,
            head: hash,
            sealedMillis: head.sealedMillis
        )
        return try set([(setting, final: false)], by: admin, exchange, .object { $0.ledger(head) })
    }
}

extension Call {
    /// Where the page before has ended; empty for the first.
    func place() throws(Refused) -> [UInt8] {
        let text = String(decoding: parameter("after") ?? [], as: UTF8.self)
        guard let place = bytesOfHex(text.utf8), place.count <= Limits.historyPlaceBytes else {
            throw Refused(.badRequest, "`after` must be the `next` value of the previous page.")
        }
        return place
    }
}
