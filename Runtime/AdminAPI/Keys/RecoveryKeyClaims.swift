// Lets only one request name the next recovery key, by the steps in Claims.swift.

import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    /// Names the next recovery key, unless another request does.
    ///
    /// `signature` is the current recovery key's of the new one; nil for the cluster's first.
    func claim(
        _ key: [UInt8],
        after: [UInt8],
        _ signature: [UInt8]?,
        by admin: AdminKey,
        _ exchange: Exchange,
        _ reply: AdminAnswer
    ) throws {
        let own = RecoveryClaim(
            id: .random(in: .min ... .max),
            after: after,
            key: key,
            node: cluster.origin.node,
            millis: claimMillis
        )
        let valid: UInt64 = RecoveryClaim.validNanos
        try writeClaim(.recoveryClaim(own), validNanos: valid, by: admin, exchange) { service in
            try service.refuseContested(own)
            let register = try service.naming(key, signature, by: admin)
            _ = try service.write([register], exchange, reply)
        }
    }

    private func refuseContested(_ own: RecoveryClaim) throws {
        let isOpen: Bool = (signatories.roots.last ?? signatories.founder) == own.after
        if let used = signatories.recoveryKeys.last, !isOpen, used != own.key {
            throw Refused(.conflict, AdminService.rivalry(with: used, "was added"))
        }
        switch own.step(among: openClaims, nowMillis: now().wallMillis, hasAllWrites: hasAllWrites)
        {
        case .withdraw(let rival) where isOpen:
            throw Refused(.conflict, AdminService.rivalry(with: rival.key, "is being added"))
        case .wait(let rival) where isOpen:
            throw Refused(
                .unavailable,
                "A request for another recovery key has not finished on node "
                    + "\(cluster.name(of: rival.node)); nothing was changed. Make sure that this "
                    + "node is connected or evicted, and try again in a minute."
            )
        default: break
        }
    }

    private var openClaims: [RecoveryClaim] {
        catalog.registers(of: .cluster).compactMap { register in
            guard !register.final, case .recoveryClaim(let claim)? = register.setting else {
                return nil
            }
            return claim
        }
    }

    private static func rivalry(with key: [UInt8], _ verb: String) -> String {
        "Recovery key \(RecoveryLock(key)?.id ?? "") \(verb) at the same time, so yours was not "
            + "added. `quell recovery-key list` shows the key in use."
    }
}
