// What the entries of each provider's list mean, for repair and `quell import --service`.
//
//     list              reach                entry                    fact
//     SendGrid global   account              any                      left everything
//     SendGrid group    group                any                      left the list
//     Mailgun           domain               the tag `*`              left everything
//                                            other tags               left tags
//     Postmark          message stream       ManualSuppression        left the list
//                                            SpamComplaint            complaint
//                                            HardBounce               bounce
//     SES               account and region   COMPLAINT, BOUNCE        complaint, bounce
//
// The `webhook` function reads the same facts from events; Tests/Live/agreement/providers.py
// compares the two. The node decides what an opt-out of a named transactional stream stops.

import Client
import ClientBulk
import Cluster
import CommandSupport

/// Which of Quell's scopes an entry is about.
enum Extent: CaseIterable {
    /// `--stream` and `--topic`.
    case scope
    /// All of `--stream`, which is a guess.
    case stream
    case everything
}

/// What an entry says about its recipient.
enum ListedFact {
    case leftEverything, leftList, leftTags, complaint, bounce

    var extent: Extent {
        switch self {
        case .leftList: .scope
        case .leftTags: .stream
        case .leftEverything, .complaint, .bounce: .everything
        }
    }

    /// The reason of an import.
    ///
    /// A bounce entry has no reply, so it proves no dead mailbox. Repair pauses marketing mail. A
    /// one-time import does not expire, because no webhook will report that bounce again.
    func reason(isOneTime: Bool) -> String {
        switch self {
        case .leftEverything, .leftList, .leftTags: "unsubscribe"
        case .complaint: "complaint"
        case .bounce: isOneTime ? "import" : "soft_bounce"
        }
    }

    /// Whether a suppression with this reason can be Quell's record of the fact.
    func isRecorded(as stored: String) -> Bool {
        ["import", "manual", reason(isOneTime: false)].contains(stored)
            || self == .bounce && stored == "hard_bounce"
    }
}

extension MailService {
    /// The fact of an entry with the provider's reason, if the list has reasons.
    func fact(reason: String, stopsAllMail: Bool) -> ListedFact {
        switch reason {
        case "BOUNCE", "HardBounce": .bounce
        case "COMPLAINT", "SpamComplaint": .complaint
        default: !stopsAllMail ? .leftTags : reach == nil ? .leftList : .leftEverything
        }
    }

    /// The extents that this list's entries can have.
    var extents: [Extent] {
        switch kind {
        case .ses: [.everything]
        case .sendgrid: group == nil ? [.everything] : [.scope]
        case .mailgun: [.stream, .everything]
        case .postmark: [.scope, .everything]
        }
    }

    /// Whose mail the list stops; nil for a list that is about one kind of mail.
    package var reach: String? {
        switch kind {
        case .ses: "account in this region"
        case .sendgrid: group == nil ? "account" : nil
        case .mailgun: "domain"
        case .postmark: nil
        }
    }

    /// Names the provider's other lists, which only webhooks bring to Quell.
    func noteUnreadLists() {
        switch kind {
        case .ses: note("quell: the topic opt-outs of SES contact lists are not read")
        case .sendgrid, .mailgun:
            note("quell: \(kind)'s separate lists of bounces and complaints are not read")
        case .postmark: break
        }
    }
}

/// The stream and topic of each extent.
struct EntryScopes {
    let stream: String
    let topic: String
    /// Nil if no node was asked; `essential` only for a whole stream.
    private(set) var kind: StreamKind?

    var isMarketing: Bool? { kind.map { $0 == .marketing } }
    var isWholeEssential: Bool { kind == .essential }

    init(stream: String, topic: String) { (self.stream, self.topic) = (stream, topic) }

    /// Asks a node for the stream's class.
    mutating func readClass(with client: QuellClient) throws(ClientError) {
        kind = try client.copiesRows(to: stream) ? .marketing : .transactional
        guard kind == .transactional, topic == "*" else { return }
        if try client.isEssential(stream: stream) { kind = .essential }
    }

    func names(_ extent: Extent) -> (stream: String, topic: String) {
        switch extent {
        case .scope: (stream, topic)
        case .stream: (StreamKind.mayBeGuessed(kind) ? stream : "*", "*")
        case .everything: ("*", "*")
        }
    }

    /// The mail that Quell's record of an entry stops.
    func mail(_ extent: Extent) -> NamedMail {
        let (stream, topic): (String, String) = names(extent)
        let isTransactional: Bool =
            isMarketing == false && stream != "*" && !isWholeEssential
        return NamedMail(stream: stream, topic: topic, isTransactional: isTransactional)
    }
}
