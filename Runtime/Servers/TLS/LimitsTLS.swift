// The bounds of TLS on the listeners.

extension Limits {
    /// From accepting a connection to the end of its handshake: two round trips of a slow mobile
    /// network, with a lost packet in each.
    static let handshakeMilliseconds: UInt64 = 10_000

    /// Unfinished handshakes of one server; one more closes the oldest.
    ///
    /// OpenSSL keeps about 50 KiB for each, so this is 100 MiB.
    static let handshakesCount: Int = 2_048

    /// Bytes that a client may send during its handshake.
    ///
    /// A hello has 2 KiB, and a chain of client certificates rarely more than 8 KiB.
    static let handshakeBytes: Int = 65_536

    /// Plaintext that one read can yield: the read itself, and the two records of 17 KiB that
    /// OpenSSL may have buffered, rounded up.
    static let plaintextBytes: Int = 2 * readBytesPerTurn

    /// TLS adds at most 29 bytes to each record of 16 KiB, and at most one record to each response.
    ///
    /// A write queue may therefore be longer by this fraction of its size.
    static let recordOverheadDivisor: Int = 16

    /// Days for which the certificate of `quell dev --tls` is valid; macOS accepts at most 825.
    static let localCertificateDays: Int32 = 800
}
