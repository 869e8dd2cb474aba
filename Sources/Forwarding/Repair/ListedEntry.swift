// One row of a provider's listing.

import Cluster
import Foundation
import Wire

/// An address on a provider's list, with when and why it was added.
struct ListedEntry: Equatable {
    enum Cause { case unsubscribe, complaint, bounce }

    let address: String
    let entry: ProviderEntry
    let cause: Cause
    /// False for a Mailgun entry that stops only the mail with certain tags.
    let stopsAllMail: Bool
    /// False if the provider forbids deleting it, or that would also remove opt-outs of tags.
    let isDeletable: Bool

    /// Nil if the row lacks an address or a time.
    init?(_ row: JSONValue, of kind: MailService.Kind) {
        let time: Double? =
            switch kind {
            case .ses: row["LastUpdateTime"]?.double
            case .sendgrid: (row["created"] ?? row["created_at"])?.double
            case .mailgun:
                row["created_at"]?.string.flatMap(WebResponse.date)?.timeIntervalSince1970
            case .postmark:
                row["CreatedAt"]?.string.flatMap { Timestamp.parse($0) }.map { Double($0 / 1_000) }
            }
        let name: String =
            kind == .sendgrid ? "email" : kind == .mailgun ? "address" : "EmailAddress"
        guard let address = row[name]?.string, let time,
            let seconds = UInt32(exactly: time.rounded(.down))
        else { return nil }
        let reason: String = (row["Reason"] ?? row["SuppressionReason"])?.string ?? ""
        switch reason {
        case "BOUNCE", "HardBounce": cause = .bounce
        case "COMPLAINT", "SpamComplaint": cause = .complaint
        default: cause = .unsubscribe
        }
        let tags: [JSONValue] = row["tags"]?.array ?? row["tag"].map { [$0] } ?? []
        let origin: String = row["Origin"]?.string ?? "Customer"
        self.address = address
        entry = ProviderEntry(seconds: seconds, isRecipients: origin != "Customer")
        stopsAllMail = tags.isEmpty || tags.contains(.string("*"))
        isDeletable = reason != "SpamComplaint" && tags.allSatisfy { $0 == .string("*") }
    }

    /// Whether a suppression with this reason can be Quell's record of this entry.
    func isRecorded(as reason: String) -> Bool {
        switch reason {
        case "import", "manual": true
        case "unsubscribe": cause == .unsubscribe
        case "complaint": cause == .complaint
        case "hard_bounce", "soft_bounce": cause == .bounce
        default: false
        }
    }

    /// The members of a row that an import reads.
    func write(into json: inout JSONWriter, bounceReason: String) {
        let optOut: String = cause == .complaint ? "complaint" : "unsubscribe"
        json.field("address", address)
        json.field("verbatim", true)
        json.field("reason", cause == .bounce ? bounceReason : optOut)
        json.key("created_at")
        json.time(millis: UInt64(entry.seconds) * 1_000)
    }

    /// A list in NDJSON.
    static func list(_ entries: [ListedEntry], bounceReason: String) -> [UInt8] {
        var bytes: [UInt8] = []
        for entry in entries {
            bytes.appendJSON { json in
                json.beginObject()
                entry.write(into: &json, bounceReason: bounceReason)
                json.endObject()
            }
            bytes.append(0x0A)
        }
        return bytes
    }
}
