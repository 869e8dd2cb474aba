// A message of Amazon SNS: what of it is signed, and what its links may be.
//
//     Notification               Message MessageId [Subject] Timestamp TopicArn Type
//     SubscriptionConfirmation   Message MessageId SubscribeURL Timestamp Token TopicArn Type
//
// Each of these goes into the signed text as "name LF value LF". Source: "Verifying the signatures
// of Amazon SNS messages", Amazon SNS Developer Guide. Anybody can make a topic of his own that
// Amazon signs with the same certificate: the topic is part of the proof.

import Wire

/// A message as it came, nothing of it believed.
struct SNSMessage {
    /// `arn:aws:sns:REGION:ACCOUNT:NAME`.
    let topic: String
    /// In base64.
    let signature: [UInt8]
    /// What must have been signed.
    let signedText: [UInt8]
    /// Version 2; the first one hashes with SHA-1.
    let usesSHA256: Bool
    /// Where whoever wants to may confirm a subscription; nil unless it is Amazon's own link.
    let confirmLink: String?
    /// Where the certificate lies; nil unless it is Amazon's own link.
    let certificateLink: String?

    /// What Amazon sends; anything beside it would be nobody's word.
    private static let members: Set<String> = [
        "Type", "MessageId", "Token", "TopicArn", "Subject", "Message", "MessageAttributes",
        "SubscribeURL", "UnsubscribeURL", "Timestamp", "SignatureVersion", "Signature",
        "SigningCertURL",
    ]
    /// Each value ends with its line, and a value may hold line ends: only a last one that is known
    /// keeps a message of somebody's own topic from being read as one of ours.
    private static let types = [
        "Notification", "SubscriptionConfirmation", "UnsubscribeConfirmation",
    ]

    /// Reads a body; nil for anything else.
    init?(_ body: [UInt8]) {
        let json: JSONValue
        do { json = try JSONValue(parsing: body) } catch { return nil }
        func text(_ name: String) -> String? { json[name]?.string }
        guard let members = json.members, members.allSatisfy({ Self.members.contains($0.name) }),
            let type = text("Type"), Self.types.contains(type), let topic = text("TopicArn"),
            let signature = text("Signature"), let version = text("SignatureVersion"),
            version == "1" || version == "2"
        else { return nil }
        let names =
            type == "Notification"
            ? ["Message", "MessageId", "Subject", "Timestamp", "TopicArn", "Type"]
            : ["Message", "MessageId", "SubscribeURL", "Timestamp", "Token", "TopicArn", "Type"]
        var signed: [UInt8] = []
        for name in names {
            guard let value = text(name) else {
                if name == "Subject" { continue }
                return nil
            }
            signed += Array("\(name)\n\(value)\n".utf8)
        }
        self.topic = topic
        self.signature = Array(signature.utf8)
        signedText = signed
        usesSHA256 = version == "2"
        confirmLink =
            type == "SubscriptionConfirmation"
            ? text("SubscribeURL").flatMap { SNSMessage.isConfirmation($0) ? $0 : nil } : nil
        certificateLink = text("SigningCertURL").flatMap {
            SNSMessage.isCertificate($0) ? $0 : nil
        }
    }

    /// Whether its topic is one of these, which have blanks or line ends between them.
    func isOf(_ topics: [UInt8]) -> Bool {
        String(decoding: topics, as: UTF8.self).split(whereSeparator: \.isWhitespace)
            .contains(topic[...])
    }

    private static func isConfirmation(_ link: String) -> Bool {
        let begin = "/?Action=ConfirmSubscription&"
        return place(link).map { path in
            path.hasPrefix(begin)
                && path.dropFirst(begin.count).utf8.allSatisfy {
                    $0.isLetterOrDigit || "-._~:=&%+".utf8.contains($0)
                }
        } ?? false
    }

    private static func isCertificate(_ link: String) -> Bool {
        let (begin, end) = ("/SimpleNotificationService-", ".pem")
        return place(link).map { path in
            path.hasPrefix(begin) && path.hasSuffix(end)
                && path.dropFirst(begin.count).dropLast(end.count).utf8.allSatisfy {
                    $0.isLetterOrDigit || $0 == UInt8(ascii: "-")
                }
        } ?? false
    }

    /// The path of a link to Amazon SNS itself; nil for any other.
    ///
    /// `sns.eu-west-1.amazonaws.com` is it, and `sns.s3.amazonaws.com` is somebody's bucket.
    private static func place(_ link: String) -> Substring? {
        let scheme = "https://sns."
        let rest = link.dropFirst(scheme.count)
        guard link.hasPrefix(scheme), let slash = rest.firstIndex(of: "/"),
            let dot = rest[..<slash].firstIndex(of: "."),
            [".amazonaws.com", ".amazonaws.com.cn"].contains(rest[dot..<slash])
        else { return nil }
        let words = rest[..<dot].split(separator: "-", omittingEmptySubsequences: false)
        guard words.count >= 3, words[0].count == 2, let last = words.last, last.count == 1,
            last.utf8.allSatisfy({ (0x30...0x39).contains($0) }),
            words.dropLast().joined().utf8.allSatisfy({ (0x61...0x7a).contains($0) })
        else { return nil }
        return rest[slash...]
    }
}

extension UInt8 {
    fileprivate var isLetterOrDigit: Bool {
        switch self {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a: true
        default: false
        }
    }
}
