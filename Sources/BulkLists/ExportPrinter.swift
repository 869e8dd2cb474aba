// Writes the rows of `quell export` to standard output, and counts them.

import CommandSupport
import Foundation
import Wire

/// Takes whole lines of an export.
package struct ExportPrinter {
    private var unnamed: UnnamedRecipients?
    private var count: Int = 0

    package init(hasAddresses: Bool) { unnamed = hasAddresses ? UnnamedRecipients() : nil }

    package mutating func write(_ lines: [UInt8]) {
        count += lines.count { $0 == 0x0A }
        FileHandle.standardOutput.write(Data(Terminal.escaped(lines: lines)))
        guard unnamed != nil else { return }
        var outline: JSONOutline = JSONOutline()
        lines.forEachLine { line in
            guard let record = ExportLine(line, &outline), record.isSuppressed == true,
                record.domain == nil
            else { return }
            let isErasure: Bool = record.reason?.string(in: line) == "erasure"
            unnamed?.add(hash: record.hash, isErasure: isErasure, isNamed: record.address != nil)
        }
    }

    /// Prints the counts to standard error.
    package func report() {
        unnamed?.report()
        UnnamedRecipients.warn(count: unnamed?.unnamedCount ?? 0)
        guard Terminal.showsNotes, unnamed == nil else { return }
        note(
            "Exported \(Terminal.count(count, "suppression record")). `recipient` is a "
                + "hash of the address; `pepper` identifies the hashing key.\n"
                + "To export addresses, pass your own list with --addresses."
        )
    }
}
