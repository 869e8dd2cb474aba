// The keys that sign receipts and other statements, as the catalog holds them.

import Cluster
import Suppression
package import Token

/// One key that signs statements, or has signed them.
package struct KnownReceiptKey: Sendable {
    package let publicKey: [UInt8]
    /// 0 for the first key, which is derived from the cluster secret.
    package let createdMillis: UInt64
    /// Nil for a key that was retired.
    package let notary: Notary?

    /// What operators call it: the first 16 digits of the public key.
    package var id: String { hexText(Array(publicKey.prefix(8))) }

    /// The first key, then those that registers name, the oldest first.
    static func all(in registers: [Register], _ secret: ClusterSecret) -> [KnownReceiptKey] {
        var keys: [KnownReceiptKey] = []
        for register in registers {
            guard case .receiptKey(let publicKey, let millis, let sealed)? = register.setting else {
                continue
            }
            let seed: ClusterSecret? =
                (try? secret.open(sealed, for: .receiptKey, register: register.name))
                .flatMap { ClusterSecret(restoring: $0) }
            let notary: Notary? = seed.map { Notary(secret, seed: $0) }
            let signs: Bool = !register.final && notary?.publicKey == publicKey
            keys.append(
                KnownReceiptKey(
                    publicKey: publicKey,
                    createdMillis: millis,
                    notary: signs ? notary : nil
                )
            )
        }
        let first = Notary(secret)
        if !keys.contains(where: { $0.publicKey == first.publicKey }) {
            keys.append(
                KnownReceiptKey(publicKey: first.publicKey, createdMillis: 0, notary: first)
            )
        }
        return keys.sorted { ($0.createdMillis, $0.id) < ($1.createdMillis, $1.id) }
    }
}
