// The words for suppression records that `show`, `report` and `suppress` share.

import CommandSupport

enum RecordWords {
    static var removed: String { Terminal.words("removed", piped: "lifted") }
    static var expired: String { Terminal.words("expired", piped: "ended") }

    /// The mail that a stream and a topic select; nil is a name that the node does not know.
    static func mail(_ stream: String?, _ topic: String?) -> String {
        if stream == "*" { return "all mail" }
        return topic == "*" ? "all \(stream ?? "?") mail" : "\(stream ?? "?"):\(topic ?? "?")"
    }
}
