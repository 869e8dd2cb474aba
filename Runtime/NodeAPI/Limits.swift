// Bounds of HTTP requests and responses: unit in the name, derivation beside it.

package enum Limits {
    /// Bytes of an ordinary API body.
    package static let apiBodyBytes = 65_536
    /// Bytes of a batch body: 10,000 addresses of 320 bytes with quotes and commas, and some.
    package static let batchBodyBytes = 4_194_304
    /// Addresses in one batch (DESIGN 10.2).
    package static let batchAddressesCount = 10_000
    /// Addresses in one request for echoes: they fit `apiBodyBytes`, and each can cost a disk read.
    package static let echoAddressesCount: Int = 200
    /// Addresses in one `POST /v1/observe`: no more than a worker thread checks in one turn.
    package static let observedCount: Int = 500
    /// Depth of a JSON body; ours have 3.
    static let jsonDepth = 8
    /// Bytes that an answer in JSON has room for before it grows: one check's is 106.
    ///
    /// From nothing it grew four times, a twentieth of what a check costs (callgrind).
    package static let jsonAnswerBytes = 256
    /// Bytes of an Idempotency-Key.
    package static let idempotencyKeyBytes = 256
    /// Names in `Quell-Unknown-Parameters`: enough to find a mistake.
    static let unknownParametersCount: Int = 16
    /// Bytes of each of them, so that the header stays far below a proxy's 4 KiB for a head.
    static let unknownParameterBytes: Int = 40
    /// Tenants whose secrets are tried on a signature without `?tenant=`: 0.1 ms each for P-256.
    package static let vouchingTenantsCount: Int = 8
    /// Recipients in one page of `GET /v1/recipients`: about 250 KB.
    package static let recipientsPageCount: Int = 1_000
}
