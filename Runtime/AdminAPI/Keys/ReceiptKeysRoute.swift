// The keys that sign receipts and other statements. The newest one signs.
//
//     GET    /v1/receipt-keys          {"receipt_keys":[{"id","public_key","created","state"}]}
//     POST   /v1/receipt-keys          a new key signs from now on
//     DELETE /v1/receipt-keys?id=ID    `GET /v1/proof` no longer lists this key

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func receiptKeys(into answer: inout HTTPAnswer) {
        let signing: [UInt8]? = catalog.notary?.publicKey
        list("receipt_keys", catalog.receiptKeys, into: &answer) { key, json in
            let state: String = key.notary == nil ? "retired" : "verifying"
            json.field("id", key.id)
            json.field("public_key", hexText(key.publicKey))
            json.moment("created", key.createdMillis)
            json.field("state", key.publicKey == signing ? "signing" : state)
        }
    }

    func addReceiptKey(by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        guard catalog.receiptKeys.count < Limits.receiptKeysCount else {
            throw Refused(.conflict, "This cluster has reached the limit of 256 receipt keys.")
        }
        let secret: ClusterSecret = try clusterSecret()
        let seed: ClusterSecret = .random()
        let publicKey: [UInt8] = Notary(secret, seed: seed).publicKey
        let name = Setting.receiptKey(publicKey: publicKey, createdMillis: 0, sealed: [])
            .registerName
        let latest: UInt64 = catalog.receiptKeys.last?.createdMillis ?? 0
        let setting = Setting.receiptKey(
            publicKey: publicKey,
            createdMillis: min(max(now().wallMillis, latest + 1), Cluster.Limits.keyMillisEnd - 1),
            sealed: secret.seal(seed.bytes, for: .receiptKey, register: name)
        )
        let reply = AdminAnswer.object { json in
            json.field("id", hexText(Array(publicKey.prefix(8))))
            json.field("public_key", hexText(publicKey))
        }
        return try set([(setting, final: false)], by: admin, exchange, reply)
    }

    func endReceiptKey(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition
    {
        let id: String = hexText(try keyID(try parameter(call, "id")))
        guard let key = catalog.receiptKeys.first(where: { $0.id == id }) else {
            throw Refused(
                .notFound,
                "Unknown key; `quell proof keys` shows them.",
                code: .unknownKey
            )
        }
        guard key.publicKey != catalog.notary?.publicKey else {
            throw Refused(.conflict, "This key is in use; run `quell proof rotate` first.")
        }
        let setting = Setting.receiptKey(
            publicKey: key.publicKey,
            createdMillis: key.createdMillis,
            sealed: []
        )
        return try set(
            [(setting, final: true)],
            by: admin,
            exchange,
            .object { $0.field("id", id) }
        )
    }
}
