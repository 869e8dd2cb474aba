// What the routes that change keys take and answer.

import Servers
import Wire

extension AdminRoute {
    /// Keys of operators, of the cluster and of backups, and link secrets.
    var keyring: Operation {
        let signature = Shape.pattern("^[0-9a-f]{128}$")
        let generation = Shape.whole(1...(1 << 46) - 1)
        let id = Parameter("id", .id, "The key.", isRequired: true)
        let signed = [
            id, Parameter("generation", generation, "Of the roster.", isRequired: true),
            Parameter("signature", signature, "The recovery key's, of that.", isRequired: true),
        ]
        let state = Shape.words(["used", "accepted", "unaccepted", "waiting", "retired"])
        let states = Shape.list(.object(["id": .id, "state": state]))
        let lacking = Shape.object(["id": .id, "lacking": .list(.text)])
        switch self {
        case .adminKeys:
            return Operation(
                "The keys of operators, and the roster that the recovery key signs to change them.",
                query: [Parameter("id", .id, "Also name the settings that rest on this key.")],
                answer: .object(
                    [
                        "admin_keys": .list(.object(["id": .id, "name": .text, "retired": .flag])),
                        "roster": .text, "generation": .count,
                    ],
                    optional: ["signed": .list(.text)]
                ),
                .notFound
            )
        case .addAdminKey:
            return Operation(
                "Name a key of an operator.",
                json: .object([
                    "name": .name, "public_key": .digest, "hash": .digest,
                    "generation": generation, "signature": signature,
                ]),
                answer: .object(["id": .id, "name": .text]),
                .conflict
            )
        case .endAdminKey:
            return Operation(
                "Sign again what rests on a key of an operator; once nothing remains, retire it.",
                query: signed,
                answer: .object(["name": .text, "signed": .count, "remaining": .count]),
                .notFound,
                .conflict
            )
        case .clusterKeys:
            let row = Shape.object(["id": .id, "state": state, "lacking": .list(.text)])
            return Operation(
                "The cluster keys, and who is not known to have them.",
                answer: .object(["cluster_keys": .list(row)])
            )
        case .useClusterKey:
            return Operation(
                "Seal with a key that the nodes have in their files.",
                json: .object(["id": .id]),
                answer: lacking,
                .conflict
            )
        case .endClusterKey:
            return Operation(
                "Accept a cluster key no more, for ever.",
                query: [
                    id, Parameter("leaked", .flag, "Cut off whoever lacks the key in use."),
                ],
                answer: lacking,
                .notFound,
                .conflict
            )
        case .recoveryKeys:
            return Operation("The recovery keys.", answer: .object(["recovery_keys": states]))
        case .addRecoveryKey:
            return Operation(
                "Seal backups for another recovery key, which the one in use has signed.",
                json: .object(["public_key": signature], optional: ["signature": signature.orNull]),
                answer: .object(["public_key": signature]),
                .conflict
            )
        case .endRecoveryKey:
            return Operation(
                "Let an earlier recovery key say no more who signs.",
                query: signed,
                answer: .object(["id": .id]),
                .notFound,
                .conflict
            )
        case .linkSecrets:
            return Operation(
                "What the keys of links are derived from.",
                answer: .object(["link_secrets": states])
            )
        case .addLinkSecret:
            return Operation(
                "Make a link secret; it is used once a backup has it.",
                answer: .object(["id": .id]),
                .conflict
            )
        default:
            return Operation(
                "Give tenants new keys of links; once none remains, retire those of this secret.",
                query: [id],
                answer: .object(["id": .id, "remaining": .count]),
                .notFound,
                .conflict
            )
        }
    }
}
