// What the keys of links are derived from: at first the cluster secret, later a link secret.
//
//     GET    /v1/link-secrets          {"link_secrets":[{"id","state"}]}
//     POST   /v1/link-secrets          a new one; it waits until a backup has it
//     DELETE /v1/link-secrets?id=ID    {"remaining"}: its keys open links, and nothing else
//
// Keys are derived so that a link opens which was sent after the last backup. Whoever had the
// cluster key may therefore know every key to come, and seal undo tokens. A new secret ends that,
// but is used only once a backup has it: else a restore would lose the links made with it.

import Cluster
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
package import Token
import Wire

extension AdminService {
    func linkSecrets(into answer: inout HTTPAnswer) {
        let used = catalog.linkSecrets.used?.id
        list("link_secrets", catalog.linkSecrets, into: &answer) { one, json in
            var state = one.isBackedUp ? "accepted" : "waiting"
            if one.isRetired { state = "retired" }
            json.field("id", hexText(one.id))
            json.field("state", one.id == used ? "used" : state)
        }
    }

    /// The IDs of the valid link secrets that existed when a leaked cluster key was retired.
    var leakedLinkSecrets: [String] {
        guard let leak: UInt64 = catalog.clusterKeys.leakedMillis.values.max() else { return [] }
        return catalog.linkSecrets.filter { !$0.isRetired && $0.createdMillis <= leak }
            .map { hexText($0.id) }
    }

    /// The current time, but later than every link secret and leak, even if clocks differ.
    var nextLinkSecretMillis: UInt64 {
        let known: [UInt64] =
            catalog.linkSecrets.map(\.createdMillis) + catalog.clusterKeys.leakedMillis.values
        return min(max(now().wallMillis, (known.max() ?? 0) + 1), Cluster.Limits.keyMillisEnd - 1)
    }

    func addLinkSecret(by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        guard catalog.linkSecrets.count < Limits.linkSecretsCount else {
            let most: Int = Limits.linkSecretsCount
            throw Refused(.conflict, "This cluster has reached the limit of \(most) link secrets.")
        }
        let made = KnownLinkSecret(
            id: .random(in: 1 ... .max),
            createdMillis: nextLinkSecretMillis,
            isBackedUp: false,
            isRetired: false,
            secret: .random()
        )
        let reply = AdminAnswer.object { $0.field("id", hexText(made.id)) }
        let setting = try setting(made, isBackedUp: false)
        return try set([(setting, final: false)], by: admin, exchange, reply)
    }

    func endLinkSecret(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let id = try keyID(try parameter(call, "id"))
        // The word that a backup has the next one may be on its way to the log.
        let isDue = catalog.linkSecrets.contains {
            !$0.isBackedUp && linkSecretsInBackup.contains($0.id)
        }
        return try whenFresh(exchange, by: admin, isPatient: isDue) { service in
            try service.retireLinkSecret(id, by: admin, exchange)
        }
    }

    /// First every tenant gets a key of the secret in use, so that none is left without one.
    private func retireLinkSecret(_ id: UInt64, by admin: AdminKey, _ exchange: Exchange) throws {
        guard let old = catalog.linkSecrets.first(where: { $0.id == id }) else {
            throw Refused(
                .notFound,
                "Unknown secret; `quell link-secret list` shows them.",
                code: .unknownSecret
            )
        }
        guard let used = catalog.linkSecrets.used, used.id != id else {
            throw Refused(
                .conflict,
                "This secret is in use; run `quell link-secret add` and `quell backup` first."
            )
        }
        let secret = try clusterSecret()
        let lacking = catalog.allTenants.filter { !$0.linkSecretIDs.contains(used.id) }
        let some = lacking.prefix(Limits.signedAtOnceCount)
        var settings: [(Setting, final: Bool)] = some.map {
            (freshLinkKey(of: $0.id, secret), final: false)
        }
        let remaining = lacking.count - some.count
        if remaining == 0 {
            settings.append((try setting(old, isBackedUp: old.isBackedUp), final: true))
        }
        let reply = AdminAnswer.object { json in
            json.field("id", hexText(id))
            json.field("remaining", remaining)
        }
        _ = try set(settings, by: admin, exchange, reply)
    }

    /// A backup was asked for: it will have the link secrets that are here now.
    package func linkSecretsGoIntoBackup() { linkSecretsInBackup = catalog.linkSecrets.map(\.id) }

    /// That backup has proved itself, and this admin has taken its last piece.
    package func linkSecretsAreBackedUp(by admin: AdminKey) {
        let waiting = catalog.linkSecrets.filter {
            !$0.isBackedUp && !$0.isRetired && linkSecretsInBackup.contains($0.id)
        }
        guard !waiting.isEmpty else { return }
        do {
            let settings = try waiting.map { (try setting($0, isBackedUp: true), final: false) }
            store.write(try signed(settings, by: admin.signer), answering: nil)
        } catch { log.warning("a link secret is still waiting for a backup", error) }
    }

    private func setting(_ one: KnownLinkSecret, isBackedUp: Bool) throws -> Setting {
        let name = Setting.linkSecret(id: one.id, createdMillis: 0, isBackedUp: true, sealed: [])
            .registerName
        let secret = try clusterSecret()
        return .linkSecret(
            id: one.id,
            createdMillis: one.createdMillis,
            isBackedUp: isBackedUp,
            sealed: one.id == 0
                ? [] : secret.seal(one.secret.bytes, for: .linkSecret, register: name)
        )
    }
}
