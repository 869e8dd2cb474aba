// Bounds of changing keys: unit in the name, derivation beside it.

extension Limits {
    /// Nanoseconds between two readings of cluster.key: a person copies it, and types on.
    static let keyFileNanos: UInt64 = 500_000_000
    /// Nanoseconds that a change of keys waits for a fresh proof, or for nodes to read their file:
    /// a few readings, and with the write's own 2 s below a client's deadline.
    static let keyChangeNanos: UInt64 = 2_500_000_000
    /// Such changes that may wait at once; people make them, one after the other.
    static let keyChangesCount = 16
    /// Registers that one request signs: 20 ms of the node loop, and one message to each peer.
    static let signedAtOnceCount = 256
    /// Settings of peers that wait to be told of in the log; more are counted at once.
    static let doubtedSettingsCount = 4_096
    /// Link secrets in a cluster's life: a link of an unknown key is tried with each, 30 us a time.
    static let linkSecretsCount = 16
    /// The first format whose nodes keep signers apart, and show each other keys.
    static let keysFormat: UInt16 = 3
}
