// What `quell verify` shows at a terminal for a receipt, a signed check or a ledger checkpoint.

import Client
import ClientProof
import CommandSupport

extension Statement {
    /// The content of `lines` in the manual's words.
    var plainLines: [String] {
        let time: String = Table.time(at)
        switch kind {
        case "receipt":
            let recipient: String =
                fields["address"] ?? fields["domain"].map { "the domain \($0)" }
                ?? "the link with SHA-256 \(fields.text("link_sha256"))"
            let nodes: String = fields.texts("durable_on").joined(separator: ", ")
            let stored: String = nodes.isEmpty ? "" : ", stored on \(nodes)"
            let durability: String = fields.text("durability")
            let remark: String = durability == "quorum" ? "" : " (durability: \(durability))"
            return ["Receipt for \(recipient) (tenant \(fields.text("tenant"))):"]
                + fields.rows("marks").map(Statement.line(ofRecord:))
                + ["  acknowledged by \(node) at \(time)\(stored)\(remark)"]
        case "check":
            let mail: String = RecordWords.mail(fields["stream"], fields["topic"])
            return ["Check of \(mail) (tenant \(fields.text("tenant"))) by \(node) at \(time):"]
                + fields.rows("results").map { "  " + $0.json }
        case "head":
            guard let head else { return ["At \(time), \(node) knew of no ledger checkpoint."] }
            return [
                "At \(time), the newest ledger checkpoint on \(node) was number \(head.number), "
                    + "added at \(Table.time(head.sealed)), with the hash \(head.hash)."
            ]
        default: return lines
        }
    }

    private static func line(ofRecord record: ResponseRow) -> String {
        let details: [String] = [("since", "since"), ("until", "until"), ("ref", "external ID")]
            .compactMap { name, label in record[name].map { ", \(label) \(Table.time($0))" } }
        let state: String = RecordWords.state(
            reason: record.text("reason"),
            isInEffect: record["suppressed"] != "false",
            expires: record["until"] != nil
        )
        let reason: String = record.text("reason")
        let mail: String = RecordWords.mail(record["stream"], record["topic"], reason: reason)
        return "  \(mail): \(state) (\(reason))\(details.joined())"
    }
}
