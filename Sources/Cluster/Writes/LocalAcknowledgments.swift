// How many writes a node has acknowledged as `local`, and when it last did, across restarts.
//
//     count u64 | time of the last one u64, milliseconds since 1970
//
// A counter in memory is not enough for monitoring: a node that stops between two scrapes would
// take the only evidence of these responses with it.

public import Suppression

/// The `local` acknowledgments of one data directory.
public struct LocalAcknowledgments: Equatable, Sendable {
    /// How many there were.
    public private(set) var count: UInt64 = 0
    private var lastMillis: UInt64 = 0
    /// The part of the time since the last one for which the node did not run.
    private var stoppedMillis: UInt64 = 0
    private var isStored: Bool = true

    /// Continues from what the previous run stored.
    ///
    /// - Parameters:
    ///   - notes: the node's notes about itself.
    ///   - endedMillis: the last time at which the previous run is known to have been alive.
    ///   - startedMillis: when this run started.
    public init(notes: [OwnNote], endedMillis: UInt64, startedMillis: UInt64) {
        guard let bytes = notes.first(where: { $0.kind == .local })?.bytes, bytes.count == 16
        else { return }
        count = bytes[..<8].reduce(0) { $0 << 8 | UInt64($1) }
        lastMillis = bytes[8...].reduce(0) { $0 << 8 | UInt64($1) }
        stoppedMillis = startedMillis - min(startedMillis, max(endedMillis, lastMillis))
    }

    /// Counts one more.
    public mutating func add(nowMillis: UInt64) {
        count &+= 1
        lastMillis = nowMillis
        stoppedMillis = 0
        isStored = false
    }

    /// The time since the last one; nil if there was none.
    ///
    /// The downtime before this run does not count, so that an alert fires after any downtime.
    public func ageMillis(nowMillis: UInt64) -> UInt64? {
        guard count > 0 else { return nil }
        let age: UInt64 = nowMillis - min(nowMillis, lastMillis)
        return age - min(age, stoppedMillis)
    }

    /// The note to store, once after each change.
    public mutating func takeNote() -> OwnNote? {
        guard !isStored else { return nil }
        isStored = true
        var bytes: [UInt8] = []
        bytes.append(bigEndian: count)
        bytes.append(bigEndian: lastMillis)
        return OwnNote(.local, bytes)
    }
}
