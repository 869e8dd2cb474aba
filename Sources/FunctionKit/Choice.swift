// What the preferences page offers beyond its link: single topics, a pause, everything.
//
//     choice=topics & had=H... & send=H...   a tick means "send": stops the topics of `had` whose
//                                            box is no longer ticked
//     choice=topics & topic=HHHHHHHH & ...   a tick means "stop": the form of earlier releases
//     choice=pause                           nothing of this stream for 30 days
//     choice=all                             nothing of this sender
//
// The host reads this and stages it before the page's function runs, as it does with the link's own
// opt-out: what a person chose is not lost by a bug in a page (DESIGN 9).

public import Suppression

/// A topic that a page may offer.
public struct TopicChoice: Equatable, Sendable {
    /// Its id.
    public let id: TopicID
    /// Its display name, UTF-8.
    public let name: [UInt8]

    /// Puts one together.
    public init(id: TopicID, name: [UInt8]) {
        self.id = id
        self.name = name
    }
}

/// What somebody chose on the preferences page.
public enum Choice: Equatable, Sendable {
    /// These topics of the link's stream; maybe none.
    case topics([TopicID])
    /// All of the link's stream, for a while.
    case pause
    /// All mail of the sender.
    case all

    /// Seconds that a pause lasts: 30 days.
    public static var pauseSeconds: UInt64 { Reason.pauseSeconds }

    /// Reads the fields; nil for a form that chooses nothing we know, or a topic that is none.
    public init?(_ form: Form) {
        guard let word = form.value(of: "choice") else { return nil }
        if word.equals("pause") {
            self = .pause
        } else if word.equals("all") {
            self = .all
        } else if word.equals("topics"), form.value(of: "had") != nil {
            guard let ticks = TopicTicks(form) else { return nil }
            self = .topics(ticks.cleared)
        } else if word.equals("topics") {
            var topics: [TopicID] = []
            for value in form.values(of: "topic") {
                guard let id = Choice.number(value), topics.count < Limits.topicsCount else {
                    return nil
                }
                topics.append(TopicID(raw: id))
            }
            self = .topics(topics)
        } else {
            return nil
        }
    }

    /// The marks that stand for the choice of somebody with this link.
    ///
    /// - Parameter offered: the topics of the link's stream; others are nobody's.
    public func effects(_ claims: TokenClaims, offered: [TopicChoice]) -> [Effect] {
        switch self {
        case .all: return [.suppress(.tenant, .unsubscribe)]
        case .pause: return [.suppress(Scope(stream: claims.scope.stream, topic: .any), .pause)]
        case .topics(let chosen):
            var effects: [Effect] = []
            for topic in offered where chosen.contains(where: { $0.raw == topic.id.raw }) {
                let scope = Scope(stream: claims.scope.stream, topic: topic.id)
                effects.append(.suppress(scope, .unsubscribe))
            }
            return effects
        }
    }

    /// Eight hexadecimal digits, as the page writes them.
    fileprivate static func number(_ text: [UInt8]) -> UInt32? {
        guard text.count == 8 else { return nil }
        var value: UInt32 = 0
        for byte in text {
            guard let digit = Percent.digit(byte) else { return nil }
            value = value << 4 | UInt32(digit)
        }
        return value
    }
}

/// The boxes of a form in which a tick means "send me this".
///
/// A browser sends nothing for an empty box, so `had` lists the boxes that the page had ticked.
public struct TopicTicks: Equatable, Sendable {
    /// The topics whose tick the recipient has removed.
    public private(set) var cleared: [TopicID] = []
    /// The topics that the recipient has newly ticked; only a manage link obeys them.
    public private(set) var added: [TopicID] = []

    /// Reads the fields `had` and `send`; nil if one of them is malformed.
    public init?(_ form: Form) {
        var text: [UInt8] = []
        for value in form.values(of: "had") { text.append(contentsOf: value) }
        guard form.value(of: "had") != nil, text.count % 8 == 0,
            text.count <= 8 * Limits.topicsCount
        else { return nil }
        var (had, sent): ([UInt32], [UInt32]) = ([], [])
        for start in stride(from: 0, to: text.count, by: 8) {
            let digits: [UInt8] = AbiCursor.copy(text.span, start..<start + 8)
            guard let id = Choice.number(digits) else { return nil }
            if !had.contains(id) { had.append(id) }
        }
        for value in form.values(of: "send") {
            guard let id = Choice.number(value) else { return nil }
            if !sent.contains(id) { sent.append(id) }
        }
        for id in had where !sent.contains(id) { cleared.append(TopicID(raw: id)) }
        for id in sent where !had.contains(id) { added.append(TopicID(raw: id)) }
    }
}

extension TopicChoice {
    /// What the page's box sends for it: eight hexadecimal digits.
    public var digits: [UInt8] {
        var out: [UInt8] = []
        for i in 0..<8 {
            let digit = UInt8(truncatingIfNeeded: id.raw >> UInt32(28 - 4 * i)) & 15
            out.append(digit < 10 ? 0x30 + digit : 0x57 + digit)
        }
        return out
    }
}
