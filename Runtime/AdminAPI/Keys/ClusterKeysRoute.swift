// The key that nodes share, changed while they serve.
//
//     GET    /v1/cluster-keys                     {"cluster_keys":[{"id","state","lacking"}]}
//     POST   /v1/cluster-keys {"id"}              it seals from now on; the one before still opens
//     DELETE /v1/cluster-keys?id=ID&leaked=true   accepted no more; leaked: whoever lacks the next
//
// No request carries a key: nodes find it in their own file (ClusterKeys.swift). So an admin key
// alone gets nobody into the cluster, and no change cuts off a majority of the voters.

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

extension AdminService {
    func clusterKeys(into answer: inout HTTPAnswer) {
        let keys = catalog.clusterKeys
        let held = keys.held.map(\.id)
        let ids = keys.named.filter { !held.contains($0) } + held
        list("cluster_keys", ids, into: &answer) { id, json in
            let accepted = keys.accepted.first { $0.id == id }
            var state = accepted == nil ? "unaccepted" : "accepted"
            if id == keys.usedID { state = "used" }
            let isRetired = keys.retired.contains(id)
            json.field("id", hexText(id))
            json.field("state", isRetired ? "retired" : state)
            json.texts("lacking", isRetired ? [] : accepted.map(lacking) ?? [config.name])
        }
    }

    func useClusterKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let id = try keyID(try call.json().required("id"))
        // The refusal of an unknown key waits, because the node may have yet to read its file.
        let keys: ClusterKeys = catalog.clusterKeys
        if keys.retired.contains(id) || keys.held.contains(where: { $0.id == id }) {
            _ = try accepted(id)
        }
        return try whenFresh(exchange, by: admin, isPatient: true) { service in
            try service.use(id, by: admin, exchange)
        }
    }

    func endClusterKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let id = try keyID(try parameter(call, "id"))
        let word = call.parameter("leaked").map { String(decoding: $0, as: UTF8.self) } ?? "false"
        guard let isLeaked = Bool(word) else {
            throw Refused(.badRequest, "`leaked` must be true or false.")
        }
        let keys = catalog.clusterKeys
        guard keys.named.contains(id) || keys.held.contains(where: { $0.id == id }) else {
            throw Refused(
                .notFound,
                "Unknown key; `quell cluster-key list` shows them.",
                code: .unknownKey
            )
        }
        // A node that got its file a moment ago has yet to read it, and must not be cut off.
        let cutNanos = Clock.kernelNanoseconds() + 3 * Limits.keyFileNanos
        return try whenFresh(exchange, by: admin, isPatient: true) { service in
            let cuts = isLeaked && Clock.kernelNanoseconds() >= cutNanos
            try service.retire(id, isLeaked: isLeaked, cuts: cuts, by: admin, exchange)
        }
    }

    private func accepted(_ id: UInt64) throws(Refused) -> ClusterKey {
        let keys = catalog.clusterKeys
        guard !keys.retired.contains(id) else {
            throw Refused(
                .conflict,
                "This key was retired; create another with `quell cluster-key add`."
            )
        }
        if let key = keys.accepted.first(where: { $0.id == id }) { return key }
        throw Refused(
            .conflict,
            keys.held.contains { $0.id == id }
                ? "Two keys are accepted already; retire one with `quell cluster-key rm` first."
                : "\(config.name) has no such key in its cluster.key; copy the file there."
        )
    }

    private func use(_ id: UInt64, by admin: AdminKey, _ exchange: Exchange) throws {
        let (keys, key) = (catalog.clusterKeys, try accepted(id))
        try requireMajority(with: key)
        let millis = min(
            max(now().wallMillis, keys.usedMillis + 1),
            Cluster.Limits.keyMillisEnd - 1
        )
        var settings = [
            Setting.clusterKey(id: id, usedMillis: millis, sealed: key.seal(try clusterSecret()))
        ]
        // The first key gets a name too: it can be retired when no file has it any more.
        if let before = keys.usedID, before != id, !keys.named.contains(before) {
            settings.append(.clusterKey(id: before, usedMillis: 0, sealed: []))
        }
        let reply = AdminAnswer.object { json in
            json.field("id", hexText(id))
            json.texts("lacking", lacking(key))
        }
        _ = try set(settings.map { ($0, final: false) }, by: admin, exchange, reply)
    }

    private func retire(
        _ id: UInt64,
        isLeaked: Bool,
        cuts: Bool,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws {
        let keys = catalog.clusterKeys
        guard id != keys.usedID else {
            throw Refused(
                .conflict,
                "This key is in use; switch to another with `quell cluster-key use` first."
            )
        }
        guard keys.current.id == keys.usedID else {
            throw Refused(.conflict, "\(config.name) lacks the key in use; copy cluster.key there.")
        }
        try requireMajority(with: keys.current)
        let lacking = lacking(keys.current)
        guard lacking.isEmpty || cuts || keys.retired.contains(id) else {
            throw Refused(
                .conflict,
                "These nodes may lack the key in use: \(lacking.joined(separator: ", ")). Copy "
                    + "cluster.key to them, or pass --leaked to disconnect them until they have it."
            )
        }
        let reply = AdminAnswer.object { json in
            json.field("id", hexText(id))
            json.texts("lacking", lacking)
        }
        let millis: UInt64 = keys.leakedMillis[id] ?? (isLeaked ? nextLinkSecretMillis : 0)
        let setting = Setting.clusterKey(id: id, usedMillis: millis, sealed: [])
        _ = try set([(setting, final: true)], by: admin, exchange, reply)
    }

    /// Members, and cache nodes here or at a linked node, that have not shown a key.
    private func lacking(_ key: ClusterKey) -> [String] {
        let holdings = cluster.holdings(of: key.link)
        let name = { (one: PeerHolding) in String(decoding: one.peer.name, as: UTF8.self) }
        let apart = cluster.knownPeers.filter { !$0.state.isGone && !$0.isLinked }.map(\.name)
        let direct = holdings.filter { !$0.hasKey }.map(name) + apart
        guard direct.isEmpty else { return direct.sorted() }
        return holdings.filter { !$0.isAround }.map { "a node connected to " + name($0) }.sorted()
    }

    private func requireMajority(with key: ClusterKey) throws(Refused) {
        let voters = cluster.voters
        let others = cluster.holdings(of: key.link).filter(\.hasKey).map(\.peer.node)
        var mask = SlotMask()
        for node in others + [cluster.origin.node] {
            if let slot = voters.slot(of: node) { mask.insert(slot) }
        }
        guard !voters.isMajority(mask) else { return }
        throw Refused(
            .conflict,
            "No majority of the voters has key \(hexText(key.id)); copy cluster.key to "
                + "\(lacking(key).joined(separator: ", "))."
        )
    }

    /// Reads the sixteen digits that name a key.
    func keyID(_ text: String) throws(Refused) -> UInt64 {
        guard let bytes = bytesOfHex(text.utf8), bytes.count == 8 else {
            throw Refused(.badRequest, "`id` must be 16 hexadecimal digits, as `list` shows them.")
        }
        return CatalogBuilder.prefix(bytes)
    }
}

extension JSONWriter {
    /// A list of texts.
    mutating func texts(_ name: StaticString, _ all: [String]) {
        key(name)
        beginArray()
        for one in all { string(one) }
        endArray()
    }
}
