// Counts the suppressed recipients that an export or a list cannot name by their address.

package import Client
import CommandSupport

/// Takes records in the order of their hashes.
package struct UnnamedRecipients {
    private var lastHash: UInt128?
    private var totalCount: Int = 0
    private(set) var unnamedCount: Int = 0
    private var erasedCount: Int = 0

    package init() {}

    package mutating func add(_ record: ExportedRecord, address: String?) {
        guard record.isSuppressed, record.domain == nil else { return }
        let hash: UInt128? = UInt128(hash: record.hash.utf8.span)
        add(hash: hash, isErasure: record.reason == "erasure", isNamed: address != nil)
    }

    /// Adds an active suppression that is no domain rule.
    mutating func add(hash: UInt128?, isErasure: Bool, isNamed: Bool) {
        if isErasure { erasedCount += 1 }
        guard hash != lastHash else { return }
        lastHash = hash
        totalCount += 1
        if !isNamed { unnamedCount += 1 }
    }

    /// Warns that the receiver of an export cannot honour the opt-outs of some recipients.
    package static func warn(count: Int, remedy: String? = nil) {
        guard count > 0 else { return }
        note(
            "warning: this export does not name \(Terminal.count(count, "suppressed recipient")), "
                + "so another system could mail them" + (remedy.map { "; \($0)" } ?? "")
        )
    }

    /// Prints the counts to standard error.
    package func report() {
        let all: String = Terminal.count(totalCount, "suppressed recipient")
        let verb: String = unnamedCount == 1 ? "has" : "have"
        var text: String = "\(unnamedCount) of \(all) \(verb) no address"
        if erasedCount > 0 { text += " (\(erasedCount) erased)" }
        if unnamedCount > erasedCount { text += "; `quell addresses fill FILE` adds missing ones" }
        if erasedCount > 0 {
            text += "; if you import this into a new cluster, erase the erased recipients there too"
        }
        note(text)
    }
}
