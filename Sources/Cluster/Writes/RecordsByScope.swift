// A recipient's records, sorted so that each draft of a write considers only a few of them.

public import Suppression

/// The records of one recipient.
public struct RecordsByScope: Sendable {
    /// All of them.
    public let all: RecipientRecords
    private var byScope: [Scope: [KeyedMark]] = [:]
    /// Exceptions and erasures, which have an effect outside their own scope.
    private var shared: [KeyedMark] = []

    /// Up to this number, scanning the records is faster than sorting them.
    private static let scannedCount: Int = 16

    init(_ all: RecipientRecords) {
        self.all = all
        guard all.records.count > Self.scannedCount else { return }
        for record in all.records {
            if record.key.reason.isException || record.key.reason == .erasure {
                shared.append(record)
            } else {
                byScope[record.key.scope, default: []].append(record)
            }
        }
    }

    /// At least the records that can stop all mail of a scope, with their exceptions.
    public func governing(_ scope: Scope) -> RecipientRecords {
        guard all.records.count > Self.scannedCount else { return all }
        var records: [KeyedMark] = shared + byScope[scope, default: []]
        if scope.topic != .any {
            records += byScope[Scope(stream: scope.stream, topic: .any), default: []]
        }
        if scope.stream != .any { records += byScope[.tenant, default: []] }
        return RecipientRecords(records, of: all.person, nowSeconds: all.nowSeconds)
    }
}
