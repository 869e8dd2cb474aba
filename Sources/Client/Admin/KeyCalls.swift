// The calls about cluster keys, recovery keys and link secrets.

import Wire

/// What became of a change of keys.
public struct KeyChange: Sendable {
    /// Of the key; empty where the answer names none.
    public let id: String
    /// Nodes that are not known to have the cluster key in use.
    public let lacking: [String]
    /// Settings that were signed again.
    public let signedCount: Int
    /// The node's answer as one line of JSON.
    public let json: String
}

extension QuellClient {
    /// Seals with a key that the nodes have in their files.
    public func useClusterKey(id: String) throws(ClientError) -> KeyChange {
        try changeKey(Request(post: "/v1/cluster-keys") { $0.field("id", id) })
    }

    /// Accepts a key no more; one that leaked also where nodes lack the next.
    public func retireClusterKey(id: String, isLeaked: Bool) throws(ClientError) -> KeyChange {
        let query: [(StaticString, String)] = [("id", id), ("leaked", String(isLeaked))]
        return try changeKey(Request(.delete, "/v1/cluster-keys", query: query))
    }

    /// The recovery keys, the oldest first.
    public func recoveryKeys() throws(ClientError) -> Listing<ResponseRow> {
        try listing(try ask(Request(.get, "/v1/recovery-keys")), "recovery_keys", ResponseRow.init)
    }

    /// Seals backups for another key, which the one in use has signed, if there is one.
    public func addRecoveryKey(
        publicKey: String,
        signature: String?
    ) throws(ClientError) -> KeyChange {
        try changeKey(
            Request(post: "/v1/recovery-keys") { json in
                json.field("public_key", publicKey)
                json.field("signature", signature)
            }
        )
    }

    /// Lets an earlier key say no more who signs, with the latest one's signature of the roster.
    public func retireRecoveryKey(
        id: String,
        generation: UInt64,
        signature: String
    ) throws(ClientError) -> KeyChange {
        try retireKey(at: "/v1/recovery-keys", id: id, generation: generation, signature: signature)
    }

    /// Makes a link secret, which waits for a backup.
    public func addLinkSecret() throws(ClientError) -> KeyChange {
        var request = Request(post: "/v1/link-secrets") { _ in }
        request.isRepeatable = false
        return try changeKey(request)
    }

    /// Gives every tenant a new key of links, and retires those of this secret.
    public func retireLinkSecret(id: String) throws(ClientError) -> KeyChange {
        try changeKey(Request(.delete, "/v1/link-secrets", query: [("id", id)]))
    }

    /// Retires an admin key or a recovery key; both need the recovery key's signature.
    func retireKey(
        at path: String,
        id: String,
        generation: UInt64,
        signature: String
    ) throws(ClientError) -> KeyChange {
        let query: [(StaticString, String)] = [
            ("id", id), ("generation", String(generation)), ("signature", signature),
        ]
        return try changeKey(Request(.delete, path, query: query))
    }

    /// Asks again for as long as the node says that something remains, and it gets less.
    func changeKey(_ request: Request) throws(ClientError) -> KeyChange {
        var signedCount = 0
        var before = Int64.max
        while true {
            let json = try ask(request)
            signedCount += Int(json["signed"]?.integer ?? 0)
            let remaining = json["remaining"]?.integer ?? 0
            guard remaining > 0 else {
                return KeyChange(
                    id: json["id"]?.string ?? "",
                    lacking: json["lacking"]?.array?.compactMap(\.string) ?? [],
                    signedCount: signedCount,
                    json: json.text
                )
            }
            guard remaining < before else {
                let why = "Settings are changing faster than they can be re-signed, so nothing is "
                throw .refused(
                    status: 409,
                    title: "Conflict",
                    detail: why
                        + "retired yet; close the admin ports to other clients, and try again."
                )
            }
            before = remaining
        }
    }
}
