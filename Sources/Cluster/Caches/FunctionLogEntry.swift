// A line or a failure in the log of a user-supplied function, in the form that a cache node sends
// upstream (Docs/internals/formats.md, notice 91).

import Suppression

/// One entry of a function version's log.
public struct FunctionLogEntry: Equatable, Sendable {
    /// The description of one distinct failure, which many calls of the function may share.
    public struct Failure: Hashable, Sendable {
        /// The kind of failure, such as `trap`.
        public let cause: String
        /// The script's exception with its file and line, or the limit that the call exceeded;
        /// otherwise empty.
        public let detail: String
        /// The call stack, as byte offsets in the module.
        public let places: [UInt32]
        /// When the failure first happened, in milliseconds since 1970.
        public let firstMillis: UInt64

        /// Creates the description of a failure.
        public init(cause: String, detail: String, places: [UInt32], firstMillis: UInt64) {
            self.cause = cause
            self.detail = detail
            self.places = places
            self.firstMillis = firstMillis
        }
    }

    /// The most log entries in one message: enough for the full logs of three function versions, at
    /// most 550 KB.
    public static let mostCount: Int = 256
    /// The maximum size in bytes of each text field of an encoded entry: enough for a log level and
    /// a line of 1 KiB.
    private static let textBytes: Int = 1_040

    /// The digest of the function version, in hexadecimal.
    public let digest: String
    /// When the line was logged or the failure last happened, in milliseconds since 1970.
    public let atMillis: UInt64
    /// For a log line, its sequence number in the version's log; for a failure, how often it has
    /// happened.
    public let number: UInt64
    /// The text of the log line, or a description of the first request that failed.
    public let text: String
    /// The details of the failure; nil if this entry is an ordinary log line.
    public let failure: Failure?

    /// Creates a log entry.
    public init(digest: String, atMillis: UInt64, number: UInt64, text: String, failure: Failure?) {
        self.digest = digest
        self.atMillis = atMillis
        self.number = number
        self.text = text
        self.failure = failure
    }

    func encode(into out: inout [UInt8]) {
        func append(_ text: String) { out.append(field: Array(text.utf8.prefix(Self.textBytes))) }
        append(digest)
        out.append(bigEndian: atMillis)
        out.append(bigEndian: number)
        append(text)
        out.append(failure == nil ? 0 : 1)
        guard let failure else { return }
        append(failure.cause)
        append(failure.detail)
        out.append(bigEndian: failure.firstMillis)
        out.append(UInt8(clamping: failure.places.count))
        for place in failure.places.prefix(Int(UInt8.max)) { out.append(bigEndian: place) }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        digest = try cursor.name(bytes)
        atMillis = try cursor.u64(bytes, below: Limits.wallMillisEnd)
        number = try cursor.sequence(bytes)
        text = String(decoding: try cursor.field(bytes, limit: Self.textBytes), as: UTF8.self)
        guard try cursor.flag(bytes) else {
            failure = nil
            return
        }
        let cause: String = try cursor.name(bytes)
        let detail: [UInt8] = try cursor.field(bytes, limit: Self.textBytes)
        let firstMillis: UInt64 = try cursor.u64(bytes, below: Limits.wallMillisEnd)
        var places: [UInt32] = []
        for _ in 0..<(try cursor.u8(bytes)) { places.append(try cursor.u32(bytes)) }
        failure = Failure(
            cause: cause,
            detail: String(decoding: detail, as: UTF8.self),
            places: places,
            firstMillis: firstMillis
        )
    }
}
