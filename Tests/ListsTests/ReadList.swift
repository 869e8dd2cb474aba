// A list, read and written down in words that are easily compared.

import CZlib
import Lists
import Suppression
import Testing

/// What was read of a list.
struct ReadList: Equatable {
    var rows: [String] = []
    var refusals: [String] = []
    var faults: [RowFault] = []
    var skipped = ListTally()
    var dates = ListTally()
    var reasons = ListTally()
    var reading = ListReading()
    var doubt: String?

    /// Reads a list that arrives in pieces which end at `cuts`, in batches of `limit`.
    init(
        _ text: [UInt8],
        _ options: ListOptions = ListOptions(),
        cuts: [Int] = [],
        limit: Int = 1_000_000
    ) {
        var parser = ListParser(options: options)
        var batch = ListBatch()
        var start = 0
        for end in cuts + [text.count] {
            let piece = Array(text[start..<end])
            var consumed = 0
            var calls = 0
            while consumed < piece.count, calls <= 10_000 + 10 * text.count {
                let rest = piece.span.extracting(consumed..<piece.count)
                consumed += parser.parse(rest, limit: limit, into: &batch)
                #expect(batch.count <= limit)
                #expect(parser.heldBytes <= 600_000)
                take(&batch)
                calls += 1
            }
            #expect(consumed == piece.count)
            start = end
        }
        while !parser.finish(limit: limit, into: &batch) {
            #expect(batch.count == limit)
            take(&batch)
        }
        take(&batch)
        reading = parser.reading
        doubt = parser.report.doubt
        #expect(parser.isEnded && parser.heldBytes == 0)
    }

    init(_ text: String, _ options: ListOptions = ListOptions()) {
        self.init(Array(text.utf8), options)
    }

    private mutating func take(_ batch: inout ListBatch) {
        for row in batch.rows {
            var words = "\(row.line) " + String(decoding: batch.text[row.address], as: UTF8.self)
            if row.isAlternative { words += " or so" }
            if let reason = row.reason { words += " (\(reason.name ?? "?"))" }
            if let millis = row.createdAtMillis { words += " @\(millis)" }
            if let millis = row.untilMillis { words += " until \(millis)" }
            if let person = row.person {
                words += "\(person.recipient.high)/\(person.recipient.low)"
                for name in [person.stream, person.topic, person.key] {
                    words +=
                        name.map { " " + String(decoding: batch.text[$0], as: UTF8.self) } ?? ""
                }
                if !person.isSuppressed { words += " lifted" }
            }
            if row.isStopped { words += " left" }
            rows.append(words)
        }
        for refusal in batch.refusals {
            refusals.append("\(refusal.line)" + (refusal.isFatal ? "!" : ""))
            faults.append(refusal.fault)
        }
        skipped.add(batch.skipped)
        dates.add(batch.datesLeftOut)
        reasons.add(batch.reasonsLeftOut)
        batch.removeAll()
    }
}

/// Bytes behind each other.
func joined(_ parts: [UInt8]...) -> [UInt8] { Array(parts.joined()) }

/// Other forms of the same text.
extension String {
    /// UTF-8.
    var bytes: [UInt8] { Array(utf8) }

    /// UTF-16 without a mark.
    func wide(isBigEndian: Bool = false) -> [UInt8] {
        utf16.flatMap { unit in
            let bytes = [UInt8(truncatingIfNeeded: unit), UInt8(truncatingIfNeeded: unit >> 8)]
            return isBigEndian ? bytes.reversed() : bytes
        }
    }

    /// Latin-1, for texts that have no other letters.
    var latin: [UInt8] { unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) } }
}

extension [UInt8] {
    /// One member of a gzip file.
    var gzipped: [UInt8] {
        var packed = [UInt8](repeating: 0, count: count + 1_000)
        var source = self
        let size = unsafe Int32(MemoryLayout<z_stream>.size)
        var stream = unsafe z_stream()
        unsafe deflateInit2_(
            &stream,
            Z_BEST_COMPRESSION,
            Z_DEFLATED,
            15 + 16,
            8,
            Z_DEFAULT_STRATEGY,
            zlibVersion(),
            size
        )
        unsafe source.withUnsafeMutableBufferPointer { source in
            unsafe packed.withUnsafeMutableBufferPointer { packed in
                unsafe stream.next_in = source.baseAddress
                unsafe stream.avail_in = UInt32(source.count)
                unsafe stream.next_out = packed.baseAddress
                unsafe stream.avail_out = UInt32(packed.count)
                let code = unsafe deflate(&stream, Z_FINISH)
                #expect(code == Z_STREAM_END)
            }
        }
        let written = unsafe Int(stream.total_out)
        unsafe deflateEnd(&stream)
        return Array(packed[..<written])
    }
}
