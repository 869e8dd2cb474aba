// The words for suppression records that `show`, `report` and `suppress` share.

import CommandSupport
import Suppression

enum RecordWords {
    static var removed: String { Terminal.words("removed", piped: "lifted") }
    static var expired: String { Terminal.words("expired", piped: "ended") }

    /// The state of a record with this reason.
    static func state(reason: String, isInEffect: Bool, expires: Bool) -> String {
        switch reason {
        case "consent": "recorded"
        case "exception": isInEffect ? "in effect" : "ended"
        default: isInEffect ? "suppressed" : expires ? expired : removed
        }
    }

    /// The mail that a record of this reason stops.
    ///
    /// Some reasons ignore the stream and the topic, and some never stop transactional mail.
    static func mail(_ stream: String?, _ topic: String?, reason name: String?) -> String {
        let anyOneStream: Scope = Scope(stream: StreamID(raw: 1), topic: .any)
        guard let name, let reason = Reason(named: name),
            stream == "*" || reason.widened(anyOneStream) == .tenant
        else { return mail(stream, topic) }
        return reason.blocks(.transactional) ? "all mail" : "every marketing stream"
    }

    /// The event's name and an explanation, if Quell wrote this evidence without the recipient.
    static func withoutRecipient(in evidence: String) -> (event: String, explanation: String)? {
        if evidence.hasPrefix(#"{"method":"probation""#) {
            return ("replaced", "Quell replaced this hard bounce with a soft bounce (probation)")
        }
        if evidence.hasPrefix(#"{"method":"imported exception""#) {
            return ("imported", "an import restored this exception")
        }
        return undo(in: evidence).map { ("undone", "an operator \($0)") }
    }

    /// What the operator did, if this evidence is that of an undo.
    static func undo(in evidence: String) -> String? {
        if let id = evidence.firstMatch(of: #/"method":"import taken back","import":"(.*?)"/#) {
            return id.1.allSatisfy(\.isHexDigit)
                ? "undid the import \(id.1)" : "undid a list's imports since \(id.1)"
        }
        return evidence.firstMatch(of: #/"method":"undo","operation":"(.*?)"/#)
            .map { "ran `quell undo` (operation \($0.1))" }
    }

    /// The mail that a stream and a topic select; nil is a name that the node does not know.
    static func mail(_ stream: String?, _ topic: String?) -> String {
        if stream == "*" { return "all mail" }
        return topic == "*" ? "all \(stream ?? "?") mail" : "\(stream ?? "?"):\(topic ?? "?")"
    }
}
