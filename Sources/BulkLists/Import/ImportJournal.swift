// Where an import that was cut off goes on: a small file beside the list.
//
//     FILE.quell-import   {"place": cluster, tenant, pepper   "options": stream, topic, reason, ...
//                          "list": size, time, both ends      "progress": rows done, what became}
//
// It is believed only when all but the progress is what this run has, too: a row that was skipped
// because another cluster has it is a person who is written to.

import Client
import ClientBulk
import CommandSupport
import Foundation
import Scratch
import Suppression

/// What became of the rows so far.
struct ImportProgress: Codable, Equatable {
    var rows = 0
    var accepted = 0
    var already = 0
    var invalid = 0
    var skipped = LeftOut()
    var datesLeftOut = LeftOut()
    var reasonsLeftOut = LeftOut()
    var refsLeftOut = LeftOut()
    var beforeConsent = LeftOut()
    var expiring = LeftOut()
    var exceptions = LeftOut()
    var transactional = LeftOut()
    var resubscribed = LeftOut()
    /// A row that gives no reason for an essential stream.
    var lineWithoutReason: Int?
    /// The streams written for an address export; optional, because earlier journals lack it.
    var streams: Set<String>?
    /// Nil if no row had an objection beside its own reason.
    var objections: ObjectionCounts?
    /// Which rows these were: a long list is not sent in the order of its lines.
    var rowsSum: UInt64 = 0

    /// People who are suppressed now; a row may have stored only its objection.
    var people: Int { max(accepted + already, objections.map { $0.accepted + $0.already } ?? 0) }

    mutating func add(_ piece: ListPiece, _ answer: ImportAnswer) {
        rows += piece.count
        rowsSum &+= piece.rowsSum
        accepted += answer.accepted
        already += answer.already
        invalid += answer.invalid + piece.rejected.count
        skipped.add(piece.skipped)
        skipped.add(answer.skipped)
        datesLeftOut.add(piece.datesLeftOut)
        reasonsLeftOut.add(piece.reasonsLeftOut)
        refsLeftOut.add(answer.refsLeftOut)
        beforeConsent.add(answer.beforeConsent)
        expiring.add(answer.expiring)
        exceptions.add(answer.exceptions)
        transactional.add(answer.transactional)
        resubscribed.add(answer.resubscribed)
        if lineWithoutReason == nil, answer.withoutReason.count > 0 {
            lineWithoutReason = answer.withoutReason.line
        }
        streams = answer.streams.union(streams ?? [])
        add(objections: answer.objections)
    }

    private mutating func add(objections next: ObjectionCounts?) {
        guard var sum = next, sum != ObjectionCounts() else { return }
        if let objections { sum.add(objections) }
        objections = sum
    }

    static func + (first: ImportProgress, next: ImportProgress) -> ImportProgress {
        var sum = first
        sum.rows += next.rows
        sum.rowsSum &+= next.rowsSum
        sum.accepted += next.accepted
        sum.already += next.already
        sum.invalid += next.invalid
        sum.skipped.add(next.skipped)
        sum.datesLeftOut.add(next.datesLeftOut)
        sum.reasonsLeftOut.add(next.reasonsLeftOut)
        sum.refsLeftOut.add(next.refsLeftOut)
        sum.beforeConsent.add(next.beforeConsent)
        sum.expiring.add(next.expiring)
        sum.exceptions.add(next.exceptions)
        sum.transactional.add(next.transactional)
        sum.resubscribed.add(next.resubscribed)
        sum.lineWithoutReason = first.lineWithoutReason ?? next.lineWithoutReason
        sum.add(objections: next.objections)
        sum.streams = (first.streams ?? []).union(next.streams ?? [])
        return sum
    }
}

/// The journal of one list.
struct ImportJournal {
    /// What tells one state of a file from another.
    private struct List: Codable, Equatable {
        let bytes: Int
        let seconds: Int
        let nanoseconds: Int
        /// FNV-1a of the first and the last KiB.
        let ends: UInt64
    }

    private struct Record: Codable {
        let place: ImportPlace
        let options: [String]
        let list: List
        let progress: ImportProgress
        let id: String?
    }

    private static let endBytes = 1_024

    private let path: String
    private let place: ImportPlace
    private let options: [String]
    private let list: List?
    private var isBroken = false
    /// The import's ID; nil for an undo.
    private(set) var id: String?

    private var idPath: String { path + "-id" }

    /// Bytes of the list; 0 when it is no file.
    var fileBytes: Int { list?.bytes ?? 0 }

    /// Looks at the list, and not yet at what an earlier run wrote.
    ///
    /// `options` are all that changes what a row of the list does.
    init(
        file: String,
        place: ImportPlace,
        options: [String],
        build: (version: String, commit: String)
    ) {
        let origin: ListFile.Origin? = ListFile.origin(of: file)
        path = (origin?.path ?? file) + ".quell-import"
        self.place = place
        // Another build may read the rows of a list otherwise.
        self.options = options + (origin.map { [$0.name] } ?? []) + [build.version, build.commit]
        list = origin?.path == "-" ? nil : ImportJournal.look(at: file)
    }

    /// Whether a later run can go on.
    var isKept: Bool { FileManager.default.fileExists(atPath: path) }

    /// How far an earlier run of this command came; the beginning when there was none, or when it
    /// did something else, which one line tells.
    func read() -> ImportProgress {
        guard let list, let bytes = FileManager.default.contents(atPath: path) else {
            return ImportProgress()
        }
        let record: Record
        do { record = try JSONDecoder().decode(Record.self, from: bytes) } catch {
            return anew("the earlier run did not record its target cluster")
        }
        guard record.place.cluster == place.cluster else {
            return anew("the earlier run was into another cluster")
        }
        guard record.place == place else { return anew("the earlier run was for another tenant") }
        guard record.list == list else { return anew("the list has changed since the earlier run") }
        guard record.options == options else {
            return anew("the earlier run had other options, or used another build of quell")
        }
        return record.progress
    }

    /// Continues the ID of an interrupted run of the same list and options, or takes a new one.
    mutating func takeID(or new: String?) {
        id = new
        let files = FileManager.default
        guard new != nil, let bytes = files.contents(atPath: idPath) ?? files.contents(atPath: path)
        else { return }
        let record: Record
        do { record = try JSONDecoder().decode(Record.self, from: bytes) } catch { return }
        guard record.place == place, let earlier = record.id else { return }
        // The last two options name the build.
        if record.list == list, record.options.dropLast(2) == options.dropLast(2) {
            id = earlier
        } else {
            note("the interrupted run was a separate import, with the ID \(earlier)")
        }
    }

    private func anew(_ why: String) -> ImportProgress {
        note("beginning at the first row: \(why)")
        return ImportProgress()
    }

    /// Keeps the ID of a run that may be killed before its first piece is acknowledged.
    mutating func writeID() {
        if id != nil { write(ImportProgress(), to: idPath) }
    }

    mutating func write(_ progress: ImportProgress) {
        write(progress, to: path)
        unsafe unlink(idPath)
    }

    private mutating func write(_ progress: ImportProgress, to file: String) {
        guard let list, !isBroken else { return }
        let record = Record(place: place, options: options, list: list, progress: progress, id: id)
        do {
            try Files.replace(file, Array(try JSONEncoder().encode(record)), mode: 0o644)
        } catch {
            isBroken = true
            note("\(path): cannot be written; the import continues, but cannot be resumed")
        }
    }

    func remove() {
        unsafe unlink(path)
        unsafe unlink(idPath)
    }

    /// Nil for what cannot be read twice.
    private static func look(at file: String) -> List? {
        var about = stat()
        guard file != "-", unsafe stat(file, &about) == 0, about.st_mode & S_IFMT == S_IFREG,
            about.st_size > 0, let input = InputFile(file)
        else { return nil }
        let bytes = Int(about.st_size)
        guard let first = input.read(upTo: endBytes),
            let last = input.read(upTo: endBytes, at: max(bytes - endBytes, 0))
        else { return nil }  // the reader meets the same fault, and says so
        return List(
            bytes: bytes,
            seconds: about.st_mtim.tv_sec,
            nanoseconds: about.st_mtim.tv_nsec,
            ends: FNV1a(first + last).value
        )
    }
}
