// `quell export --addresses LIST`: the active suppressions as CSV, with addresses for hashes.
//
//     export ──► the fields of each active record ──┐
//     list ──► 10,000 addresses ──► /v1/people ─────┴──► AddressJoin ──► standard output
//
// Removed and expired suppressions are left out: the system that imports this file takes every row
// for an opt-out.

import Client
import ClientBulk
package import CommandSupport
import Wire

/// Joins an export with the user's own list.
package struct AddressExport: ~Copyable {
    private let file: String
    private let includesExceptions: Bool
    private var omittedExceptionCount: Int = 0
    private var reader: ListReader
    private var join: AddressJoin = AddressJoin()
    private var domains: [UInt128: String] = [:]
    private var hasUnreadableRecord: Bool = false
    private var rejectedCount: Int = 0
    private var outline: JSONOutline = JSONOutline()
    /// The row of the current record, without its address.
    private var fields: [UInt8] = []

    /// Opens the list, so that a wrong path is reported before the export starts.
    package init(file: String, column: String?, includesExceptions: Bool) throws(Failure) {
        self.includesExceptions = includesExceptions
        self.file = file
        do throws(ListFault) {
            reader = try ListReader(
                path: file,
                column: column,
                isAudience: true,
                choices: RowChoices(takesAll: true),
                surveys: false
            )
        } catch { throw Failure(.configuration, error.description) }
    }

    /// Takes whole lines of the export.
    package mutating func take(_ lines: [UInt8]) {
        lines.forEachLine { take(line: $0) }
    }

    private mutating func take(line: Span<UInt8>) {
        guard let record = ExportLine(line, &outline), let hash = record.hash, record.reason != nil,
            let isSuppressed = record.isSuppressed
        else { return hasUnreadableRecord = true }
        if record.isException, !includesExceptions { return omittedExceptionCount += 1 }
        guard isSuppressed || record.isException else { return }
        fields.removeAll(keepingCapacity: true)
        fields.append(field: record.stream, of: line)
        fields.append(field: record.topic, of: line)
        fields.append(field: record.reason, of: line)
        fields.append(field: record.since, of: line)
        fields.append(field: record.until, of: line)
        fields.append(field: record.ref, of: line)
        var overridden: [UInt8] = []
        if record.isException {
            fields.append(field: record.overriddenStream, of: line)
            fields.append(field: record.overriddenReason, of: line)
            overridden.append(field: record.overriddenStream, of: line)
            overridden += ",*".utf8
            overridden.append(field: record.overriddenReason, of: line)
            overridden += ",".utf8
        } else if includesExceptions {
            fields += ",,".utf8
        }
        fields.append(0x0A)
        if let domain = record.domain?.string(in: line) { domains[hash] = domain }
        let isRule: Bool = record.domain != nil
        join.add(hash: hash, fields: fields, overridden: overridden, isDomainRule: isRule)
    }

    /// Writes the CSV to standard output and the counts to standard error.
    ///
    /// - Parameter nodes: they hash the addresses.
    /// - Throws: if the output may lack a suppressed address of the list, or matches nothing.
    package mutating func finish(_ nodes: Endpoints) throws(Failure) {
        guard !hasUnreadableRecord else {
            throw Failure(.internal, "the export has rows that this version of quell cannot read")
        }
        var failure: Failure?
        do throws(Failure) { try readList(nodes) } catch { failure = error }
        guard join.addressCount > 0 else {
            throw failure ?? Failure(.usage, "\(file) contains no address")
        }
        do throws(Failure) {
            let header: String =
                "email,stream,topic,reason,since,until,ref"
                + (includesExceptions ? ",overrides_stream,overrides_reason\n" : "\n")
            try Terminal.write(lines: Array(header.utf8))
            try join.finish(Terminal.write(lines:))
        } catch { failure = error }
        if let failure { throw Failure(failure.code, "\(failure); the output is incomplete") }
        report()
        if rejectedCount > 0 {
            let rows: String = Terminal.count(rejectedCount, "row")
            throw Failure(.rejectedRows, "\(file): \(rows) could not be read")
        }
        if join.counts.rows == 0, join.counts.hashes > 0 {
            throw Failure(
                .rejectedRows,
                "\(file): none of its addresses matches a suppression; "
                    + "check that this is the right list"
            )
        }
    }

    private mutating func readList(_ nodes: Endpoints) throws(Failure) {
        while true {
            let piece: ListPiece?
            do throws(ListFault) { piece = try reader.next() } catch {
                throw Failure(join.addressCount == 0 ? .usage : .rejectedRows, error.description)
            }
            guard let piece else { return }
            for row in piece.rejected { note("\(file):\(row.line): \(row.why)") }
            rejectedCount += piece.rejected.count
            let all: [String] = piece.audience.flatMap(\.spellings)
            let firsts: Set<String>? =
                all.count == piece.audience.count
                ? nil : Set(piece.audience.compactMap(\.spellings.first))
            for first in stride(from: 0, to: all.count, by: ClientLimits.batchAddressesCount) {
                let batch: [String] = Array(all[first...].prefix(ClientLimits.batchAddressesCount))
                let hashes: [[String]] = try nodes.call { client throws(ClientError) in
                    try client.hashes(batch)
                }
                for (address, hashes) in zip(batch, hashes) {
                    let isRespelled: Bool = firsts?.contains(address) == false
                    join.add(address: address, hashes: hashes, isRespelled: isRespelled)
                }
            }
        }
    }

    private func report() {
        let counts: AddressJoin.Counts = join.counts
        let unmatched: Int = counts.recipients - counts.matchedRecipients
        note(
            "\(Terminal.count(counts.rows, "row")) written; \(counts.matchedRecipients) of "
                + "\(Terminal.count(counts.recipients, "suppressed recipient")) matched, "
                + "\(Terminal.count(unmatched, "is", "are")) not in \(file)"
        )
        UnnamedRecipients.warn(count: unmatched)
        if !domains.isEmpty {
            note(
                "domain rules have rows only for the addresses in the list; also block "
                    + domains.values.sorted().joined(separator: ", ")
            )
        }
        if omittedExceptionCount > 0 {
            note(
                Terminal.count(omittedExceptionCount, "exception is", "exceptions are")
                    + " left out, so the topics count as "
                    + "suppressed; to move to another Quell cluster, pass --include exceptions"
            )
        }
        if counts.respelledRows > 0 {
            note(
                Terminal.count(counts.respelledRows, "row is", "rows are")
                    + " for a second reading of an ambiguous address in "
                    + "\(file), such as bob@ for -bob@; the address in each row is suppressed"
            )
        }
        if counts.bracketedRows > 0 {
            note(
                Terminal.count(counts.bracketedRows, "row has its", "rows have their")
                    + " address in <angle brackets>, because a "
                    + "spreadsheet would read it as a formula"
            )
        }
    }
}

extension [UInt8] {
    /// Appends a comma, and a string of the line as a field of a CSV.
    fileprivate mutating func append(field: JSONOutline.Item?, of line: Span<UInt8>) {
        append(UInt8(ascii: ","))
        guard let field else { return }
        if field.kind == .plain, CSVText.isPlain(line.extracting(field.value)) {
            append(line.extracting(field.value))
        } else {
            self += CSVText.field(field.string(in: line) ?? "").utf8
        }
    }
}
