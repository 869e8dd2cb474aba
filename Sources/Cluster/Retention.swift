// How long a tenant keeps what has ended under one reason; a register, so every node has the same.
//
//     reason u8 | days u16, 0 for no end | milliseconds since 1970 u64
//
// The last is how far earlier rules had come when they were replaced. So the moment before which
// something may be gone never moves back, and readers and seals can be told it without a node
// remembering what it has deleted.

public import Suppression

/// One rule.
public struct Retention: Equatable, Sendable {
    /// Days that may be set: a month, for which a pause lasts, up to a hundred years.
    public static let days: ClosedRange<Int> = 30...36_500
    private static let dayMillis: UInt64 = 86_400_000

    /// What it is about.
    public let reason: Reason
    /// For how many days it stays; nil for ever.
    public let days: Int?
    private let goneMillis: UInt64

    /// The rule that replaces one, if there was one; its days lie within `days`.
    public init(_ reason: Reason, days: Int?, after before: Retention?, nowMillis: UInt64) {
        self.reason = reason
        self.days = days
        goneMillis = before?.horizon(nowMillis: nowMillis) ?? 0
    }

    /// What ended before this moment may be gone; 0 where nothing is.
    public func horizon(nowMillis: UInt64) -> UInt64 {
        let span: UInt64 = days.map { UInt64($0) * Retention.dayMillis } ?? nowMillis
        // One that was set by a clock far ahead must not take what is young.
        let youngest: UInt64 = UInt64(Retention.days.lowerBound) * Retention.dayMillis
        let gone: UInt64 = min(goneMillis, nowMillis - min(nowMillis, youngest))
        return max(gone, nowMillis - min(nowMillis, span))
    }

    func encode(into out: inout [UInt8]) {
        out.append(reason.raw)
        out.append(bigEndian: UInt16(days ?? 0))
        out.append(bigEndian: goneMillis)
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        reason = Reason(raw: try cursor.u8(bytes))
        let count: Int = Int(try cursor.u16(bytes))
        // When an erasure ended says what a restore must not bring back.
        guard reason != .erasure, count == 0 || Retention.days.contains(count) else {
            throw .malformed
        }
        days = count > 0 ? count : nil
        goneMillis = try cursor.u64(bytes)
    }
}
