// Writes the pages of `quell tenant export` to standard output, and counts their recipients.
//
// A line goes out as the node wrote it, with the member `address` in front if the list has one.

package import CommandSupport
import Suppression
import Wire

/// Takes the lines of each page.
package struct TenantExportPrinter {
    /// What the counts need to know of one line.
    private struct Line {
        var hash: UInt128?
        var hasHistory: Bool = false
        /// Some record stops mail to this recipient; false for a domain rule.
        var isSuppressed: Bool = false
        var lacksChange: Bool = false
        var hasExpired: Bool = false
        var isWhole: Bool = false
    }

    package private(set) var count: Int = 0
    package private(set) var matchedCount: Int = 0
    /// Suppressed recipients without an address.
    package private(set) var unnamedCount: Int = 0
    /// The node knows that it lacks a change of these, such as a consent that it did not see.
    package private(set) var gapsCount: Int = 0
    /// Changes are missing, but retention or the limit on repeated events may have removed them.
    package private(set) var shortenedCount: Int = 0
    package private(set) var hasAddresses: Bool = false
    private var outline: JSONOutline = JSONOutline()
    /// Each address as a JSON string, by hash.
    private var addresses: SortedSpool = SortedSpool()
    private var sorted: SortedEntries?
    /// The hash of the current entry of `sorted`.
    private var listedHash: UInt128?
    /// The current page with its addresses; without a list, a page is not copied.
    private var named: [UInt8] = []

    package init() {}

    /// Adds some of the list, before the first page; a recipient gets its first spelling.
    package mutating func add(_ batch: [String], hashes: [String?]) {
        var text: [UInt8] = []
        for case (let address, let digits?) in zip(batch, hashes) {
            guard let hash = UInt128(hash: digits.utf8.span) else { continue }
            text.removeAll(keepingCapacity: true)
            text.appendJSON { $0.string(address) }
            addresses.add(key: hash, atMost: text.count) { $0.put(text.span) }
            hasAddresses = true
        }
    }

    /// Writes the lines of a page, which come in the order of their hashes.
    package mutating func write(_ page: [UInt8]) throws(Failure) {
        if sorted == nil {
            sorted = addresses.finish()
            listedHash = try sorted?.next()
        }
        named.removeAll(keepingCapacity: true)
        var failure: Failure?
        page.forEachLine { bytes in
            do throws(Failure) { try take(bytes) } catch { failure = error }
        }
        if let failure { throw failure }
        try Terminal.write(lines: hasAddresses ? named : page)
    }

    private mutating func take(_ bytes: Span<UInt8>) throws(Failure) {
        guard let line = read(bytes), line.hasHistory, let hash = line.hash else {
            throw Failure(.internal, "the export has rows that this version of quell cannot read")
        }
        while let listed = listedHash, listed < hash { listedHash = try sorted?.next() }
        if listedHash == hash {
            named += "{\"address\":".utf8
            sorted?.withEntry { named.append($0) }
            named.append(UInt8(ascii: ","))
            named.append(bytes.extracting(1..<bytes.count))
            matchedCount += 1
        } else {
            if hasAddresses { named.append(bytes) }
            if line.isSuppressed { unnamedCount += 1 }
        }
        if hasAddresses { named.append(0x0A) }
        count += 1
        if line.lacksChange, !line.hasExpired {
            gapsCount += 1
        } else if line.lacksChange || !line.isWhole {
            shortenedCount += 1
        }
    }

    private mutating func read(_ bytes: Span<UInt8>) -> Line? {
        guard bytes[0] == UInt8(ascii: "{"), outline.read(bytes) else { return nil }
        var line: Line = Line()
        // The member of the line that the item is in.
        var top: JSONOutline.Item = outline.items[0]
        var (isSuppressed, isDomainRule): (Bool, Bool) = (false, false)
        for item in outline.items {
            if item.depth < 3 {
                if isSuppressed, !isDomainRule { line.isSuppressed = true }
                (isSuppressed, isDomainRule) = (false, false)
            }
            switch item.depth {
            case 1:
                top = item
                if item.isNamed("recipient", in: bytes) {
                    line.hash = UInt128(hash: bytes.extracting(item.value))
                }
                if item.isNamed("history", in: bytes) { line.hasHistory = item.kind == .array }
                if item.isNamed("expired_before", in: bytes) { line.hasExpired = item.isString }
                if item.isNamed("whole_since", in: bytes) { line.isWhole = item.isString }
            case 2 where top.isNamed("incomplete", in: bytes): line.lacksChange = true
            case 3 where item.isNamed("suppressed", in: bytes):
                isSuppressed = item.kind == .yes && top.isNamed("records", in: bytes)
            case 3 where item.isNamed("domain", in: bytes): isDomainRule = true
            case 3 where item.isNamed("lifted_unseen", in: bytes) && item.kind == .yes:
                line.lacksChange = true
            default: break
            }
        }
        if isSuppressed, !isDomainRule { line.isSuppressed = true }
        return line
    }
}
