// What a call of a function means for recipients, and the kinds in which two versions can differ.
//
// An outcome leaves out order, repeats, tags, bounce codes, bodies, headers, reasons for denials
// and lengths of delays, so that a harmless edit makes no difference.

public import Suppression

/// One way in which a new version differs from the active one.
public struct OutcomeChange: Hashable, Sendable {
    /// The raw value is the word in JSON.
    public enum Direction: String, Sendable {
        /// The new version stops less mail, or refuses a request.
        case less
        /// It stops more mail, or accepts a request.
        case more
        /// It crashes or returns 5xx.
        case fails
        /// The difference is not in a call's outcome.
        case other
    }

    /// The word in JSON and for `--accept`.
    public let name: String
    /// What the difference means for recipients.
    public let direction: Direction

    /// A form no longer posts what it did.
    public static let form: OutcomeChange = OutcomeChange(name: "form", direction: .other)
    /// The manifest has a change that a shadow does not exercise.
    public static let manifest: OutcomeChange = OutcomeChange(name: "manifest", direction: .other)
    /// A lookup table has lost many keys.
    public static let table: OutcomeChange = OutcomeChange(name: "table", direction: .other)
    /// A crash or 5xx where the active version succeeded.
    public static let fails: OutcomeChange = OutcomeChange(name: "fails", direction: .fails)
    /// The deadline passed twice on a call that the active version answered.
    static let timeout: OutcomeChange = OutcomeChange(name: "timeout", direction: .other)
    static let refuses: OutcomeChange = OutcomeChange(name: "refuses", direction: .less)
    static let accepts: OutcomeChange = OutcomeChange(name: "accepts", direction: .more)

    static func loses(_ reason: Reason) -> OutcomeChange {
        OutcomeChange(name: "loses_" + (reason.name ?? "unknown"), direction: .less)
    }

    static func adds(_ reason: Reason) -> OutcomeChange {
        OutcomeChange(name: "adds_" + (reason.name ?? "unknown"), direction: .more)
    }
}

/// What a rule decides about one message, from the strictest to the most permissive.
public enum RuleOutcome: Comparable, Sendable {
    case deny
    case postpone
    /// A frequency cap of so many messages.
    case cap(Int)
    case allow

    /// Whether the rule lets the message pass, at least while a cap has room.
    public var permits: Bool { self > .postpone }

    /// The decision without a cap's number.
    public var word: String {
        switch self {
        case .deny: "deny"
        case .postpone: "postpone"
        case .cap: "cap"
        case .allow: "allow"
        }
    }

    func change(to new: RuleOutcome) -> OutcomeChange? {
        guard new != self else { return nil }
        let direction: OutcomeChange.Direction = new > self ? .less : .more
        guard case (.cap, .cap) = (self, new) else {
            return OutcomeChange(name: word + "_to_" + new.word, direction: direction)
        }
        return OutcomeChange(name: new > self ? "higher_cap" : "lower_cap", direction: direction)
    }
}

/// What a node would store for one suppression of a function.
public struct SuppressionOutcome: Hashable, Sendable {
    private let key: MarkKey
    private let unlessKnown: Bool
    private let day: UInt64

    /// An event without a time, or with one in the future, is from now.
    public init(_ key: MarkKey, unlessKnown: Bool, atMillis: UInt64, nowMillis: UInt64) {
        self.key = key
        self.unlessKnown = unlessKnown
        day = (atMillis == 0 ? nowMillis : min(atMillis, nowMillis)) / 86_400_000
    }

    /// The field in which the most similar of some other suppressions differs; empty if none is.
    func field(against others: [SuppressionOutcome]) -> String {
        let own: [SuppressionOutcome] = others.filter { $0.key.person == key.person }
        if let other = own.first(where: { $0.key == key }) {
            return other.day != day ? "day" : "unlessKnown"
        }
        if let other = own.first(where: { $0.key.reason == key.reason }) {
            return other.key.scope.stream == key.scope.stream ? "topic" : "stream"
        }
        if !own.isEmpty { return "reason" }
        // Each tenant hashes an address with its own key.
        guard let other = others.first(where: { $0.key.reason == key.reason }) else { return "" }
        return other.key.person.tenant == key.person.tenant ? "address" : "tenant"
    }
}

/// What an `http` function or a page does with one request.
public struct CallOutcome: Sendable {
    /// What the caller gets; nil after a crash.
    public let status: UInt16?
    /// Each suppression with the reason that the function gave, which the node may change.
    public var suppressions: [SuppressionOutcome: Reason] = [:]
    /// The field of a suppression for which the node replaces the status; usually empty.
    public var refusedField: String = ""

    /// An outcome without suppressions.
    public init(status: UInt16?) { self.status = status }

    /// Whether the status is 2xx or 3xx.
    public var succeeds: Bool { status ?? 500 < 400 }
    var fails: Bool { status ?? 500 >= 500 }

    /// The suppressions that another outcome lacks.
    public func missing(in other: CallOutcome) -> [SuppressionOutcome] {
        suppressions.keys.filter { other.suppressions[$0] == nil }
    }
}
