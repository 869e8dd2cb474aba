// STATE.entries: which entries of the provider's list the forwarder has added or seen.
//
//     CREATED URL STREAM TOPIC CLASS, and a line feed
//     key u64 | 0 none, 1 intent, 2 owned, 3 seen | seconds u32        repeated; the last counts
//
// A key is half of the recipient hash, varied by 16 bits for the spelling, so the file names no
// address. A missing or damaged file leaves nothing owned.

import Cluster
import CommandSupport
import Foundation
import Suppression

/// The notes of one forwarder.
final class EntryNotes {
    private static let recordBytes: Int = 13

    /// Nil for a dry run, which saves nothing.
    private let path: String?
    private let list: String
    private let service: MailService
    private var notes: [UInt64: EntryNote] = [:]
    private var unsaved: [UInt8] = []
    private var createdSeconds: UInt32 = 0
    /// The keys that `add` has dealt with since a round began; nil between rounds.
    var touched: Set<UInt64>?

    init(state: String, list: String, _ service: MailService, isDryRun: Bool) throws(Failure) {
        let file: String = state + ".entries"
        path = isDryRun ? nil : file
        self.list = list
        self.service = service
        // Without the cursor, the forwarder cannot tell whether the cluster was restored.
        if Files.size(state) > 0, Files.size(file) > 0,
            read(try Files.read(file, limitBytes: .max))
        {
            try rewrite()
        } else {
            try reset()
        }
    }

    func key(_ address: String, of person: RecipientHash) -> UInt64 {
        // A provider that ignores case may also rewrite an international domain.
        let text: Substring = service.spelling(address).prefix { $0 != "@" || service.kind == .ses }
        let spelling: UInt16 = text.utf8.reduce(0) { ($0 &* 31 &+ UInt16($1)) ^ ($0 >> 7) }
        return UInt64(truncatingIfNeeded: person) ^ UInt64(spelling)
    }

    /// The time up to which an earlier forwarder may have added this entry.
    func created(for entry: ProviderEntry) -> UInt32 {
        createdSeconds &+ (entry.isRecipients ? 0 : service.delaySeconds)
    }

    subscript(key: UInt64) -> EntryNote? {
        get { notes[key] }
        set {
            guard notes[key] != newValue else { return }
            notes[key] = newValue
            unsaved += Self.record(key, newValue)
        }
    }

    func save() throws(Failure) {
        if let path, !unsaved.isEmpty { try Files.append(path, unsaved) }
        unsaved = []
    }

    /// Gives up the ownership of every entry.
    func reset() throws(Failure) {
        notes = [:]
        createdSeconds = UInt32(Date().timeIntervalSince1970)
        try rewrite()
    }

    /// Adds the addresses that the list lacks, and notes which of them the forwarder owns.
    ///
    /// In bulk, only addresses with an earlier note are looked up; the others are never owned.
    func add(
        _ people: [String: RecipientHash],
        isBounce: Bool,
        inBulk: Bool = false
    ) throws -> MailService.Outcome {
        if let later = try service.check() { return later }
        let all: [(address: String, key: UInt64)] = people.map {
            (address: $0.key, key: key($0.key, of: $0.value))
        }
        let asked = all.filter { !inBulk || notes[$0.key] ?? .intent != .intent }
        let listed: [String: Bool]
        do throws(Failure) { listed = try service.lookUp(asked.map(\.address)) } catch {
            return .later("\(error)")
        }
        let missing = all.filter { listed[service.spelling($0.address)] != true }
        guard !missing.isEmpty else { return .listed }
        let absent = Set(asked.filter { listed[service.spelling($0.address)] == nil }.map(\.key))
        let before: [EntryNote?] = missing.map { notes[$0.key] }
        for one in missing { self[one.key] = .intent }
        touched?.formUnion(missing.map(\.key))
        try save()
        let outcome = try service.add(missing.map(\.address), isBounce: isBounce) { refused, time in
            for (one, note) in zip(missing, before) {
                if refused.contains(one.address) {
                    self[one.key] = note
                } else if let time, absent.contains(one.key) {
                    self[one.key] = .owned(time)
                }
            }
        }
        try save()
        return outcome
    }

    private func read(_ bytes: [UInt8]) -> Bool {
        let head: ArraySlice<UInt8> = bytes.prefix { $0 != 0x0A }
        let words = String(decoding: head, as: UTF8.self).split(separator: " ", maxSplits: 1)
        guard words.count == 2, words[1] == list, let created = UInt32(words[0]) else {
            return false
        }
        createdSeconds = created
        let last: Int = bytes.count - Self.recordBytes
        for at in stride(from: head.count + 1, through: last, by: Self.recordBytes) {
            let key: UInt64 = bytes[at..<at + 8].reduce(0) { $0 << 8 | UInt64($1) }
            let time: UInt32 = bytes[at + 9..<at + 13].reduce(0) { $0 << 8 | UInt32($1) }
            switch bytes[at + 8] {
            case 0 where key != 0: notes[key] = nil
            case 1: notes[key] = .intent
            case 2: notes[key] = .owned(time)
            case 3: notes[key] = .seen(time)
            default: return false
            }
        }
        return true
    }

    private func rewrite() throws(Failure) {
        unsaved = []
        guard let path else { return }
        var bytes: [UInt8] = Array("\(createdSeconds) \(list)\n".utf8)
        for (key, note) in notes { bytes += Self.record(key, note) }
        try Files.replace(path, bytes, mode: 0o600)
    }

    private static func record(_ key: UInt64, _ note: EntryNote?) -> [UInt8] {
        let (kind, time): (UInt8, UInt32) =
            switch note {
            case nil: (0, 0)
            case .intent?: (1, 0)
            case .owned(let time)?: (2, time)
            case .seen(let time)?: (3, time)
            }
        var bytes: [UInt8] = []
        bytes.append(bigEndian: key)
        bytes.append(kind)
        bytes.append(bigEndian: time)
        return bytes
    }
}
