// Turns an entry of the audit log into the sentence that `quell trail` shows at a terminal.
//
// A node returns a setting's stored name and a short description, which a pipe gets unchanged.

/// One change, as a node describes it.
struct AuditLogSentence {
    /// Items that are added once, and the verb for their removal.
    private static let removals: [Substring: String] = [
        "tenant": "deleted", "stream": "deleted", "topic": "deleted", "key": "revoked",
        "admin": "revoked", "deployer": "revoked", "token-key": "retired", "recovery": "retired",
        "cluster-key": "removed", "link-secret": "removed", "receipt-key": "retired",
        "site-key": "revoked",
    ]

    /// The setting's stored name, such as `topic/TENANT/STREAM/TOPIC`.
    let setting: String
    /// The node's description, which may be empty.
    let description: String
    let isRemoval: Bool
    /// Whether an earlier entry has the same setting.
    let isRepeated: Bool

    var text: String {
        let kind: Substring = setting.prefix { $0 != "/" }
        let subject: String = description.replacing(#/[0-9a-f]{64,}/#) { $0.0.prefix(12) }
        guard let removal = AuditLogSentence.removals[kind], !subject.isEmpty else {
            return change(of: kind, subject)
        }
        if let restored = subject.wholeMatch(of: #/restoration of (.*)/#) {
            return "restored the \(restored.1)"
        }
        let item: String = subject.replacing(#/^key (.*): /#) { "API key \($0.1), with scopes " }
            .replacing(#/^deployer /#, with: "deployer key ")
        return "\(isRemoval ? removal : isRepeated ? "updated" : "added") the \(item)"
    }

    private func change(of kind: Substring, _ subject: String) -> String {
        let path: Substring = setting.dropFirst(kind.count)
        let tenant: Substring = subject.split(separator: " ").last ?? ""
        let value: String = subject.replacing(#/ of \S+$/#, with: "")
        let recipients: String = subject.replacing(#/, write \S+$/#, with: "")
        switch kind {
        case "action", "grant": return subject
        case "resubscribe": return "resubscribed \(recipients)"
        case "erase": return "erased " + recipients.replacing(" by ", with: ", source: ")
        case "undo": return RecordWords.undo(in: subject) ?? subject
        case "backup": return "made a backup"
        case "cluster": return "stored the cluster's encryption secret"
        case "format": return "set the data format to \(subject.trimmingPrefix("format "))"
        case "voters": return "set the voters to \(subject.trimmingPrefix("voters "))"
        case "signers": return "changed the admin keys (\(subject))"
        case "ledger": return "added ledger checkpoint \(subject.trimmingPrefix("seal "))"
        case "era": return subject.replacing("is whole until", with: "has every write up to")
        case "accept": return "resumed sending after a restore"
        case "erased": return "requested the \(subject)"
        case "ban": return "banned \(subject)"
        case "function" where subject == "serves built-in":
            return "deactivated the deployed function \(path.dropFirst())"
        case "function":
            let versions: Substring = subject.trimmingPrefix("serves ")
            return "set the versions of the function \(path.dropFirst()): active \(versions)"
        // The log stores no value for these two, so it cannot tell the two changes apart.
        case "secret": return "set or deleted the \(subject)"
        case "prefix": return "allowed or removed the route prefix \(path)"
        case "key-limits": return "set " + subject.replacing(" of key ", with: " for the API key ")
        case "pages": return "changed the unsubscribe pages of \(tenant)"
        case "labels": return "changed the titles of streams or topics of \(tenant)"
        case "domain-rules": return "turned on domain rules for \(tenant)"
        case "addresses", "domains", "essential", "retention", "soft-bounces":
            return "changed the \(kind) setting of \(tenant): \(value)"
        default: return "\(isRemoval ? "removed" : "set") \(subject.isEmpty ? setting : subject)"
        }
    }
}
