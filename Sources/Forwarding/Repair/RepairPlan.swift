// The differences that a round has found, and the files in which an operator sees them.
//
//     STATE.conflicts    entries that stop mail that Quell allows, and must not be deleted
//     STATE.plan         {"plan":ID}, and the changes that exceed --max-changes
//     STATE.confirmed    that file after --confirm ID, until a round has applied it
//     STATE.attempts     one byte for each round that has begun since the last complete one
//
// Each difference is a line of JSON that begins with the recipient hash, by which erasure finds it.

package import CommandSupport
import Foundation
import Glibc
import Suppression
import Wire

/// One difference between the two lists.
struct Difference {
    enum Action: String {
        case importIt = "import"
        case delete, restore, conflict
        /// Deletes the entry of a pause that has expired.
        case expire
    }

    let person: RecipientHash
    let address: String
    /// Nil if the provider lacks the address.
    let listed: ListedEntry?
    var action: Action

    /// Whether it counts toward `--max-changes`.
    var isLimited: Bool { action != .conflict && action != .expire }

    /// Its line in a file; an entry that is not about `--stream` and `--topic` names its own scope.
    func line(_ quell: QuellList) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendJSON { json in
            json.beginObject()
            json.field("person", person.hex)
            if action != .conflict { json.field("action", action.rawValue) }
            if let listed {
                listed.write(
                    into: &json,
                    reason: listed.fact.reason(isOneTime: action == .conflict)
                )
                if listed.fact.extent != .scope {
                    // With these members, `quell import` reads the line as one of an export.
                    let (stream, topic): (String, String) = quell.scopes.names(listed.fact.extent)
                    json.field("stream", stream)
                    json.field("topic", topic)
                    json.field("recipient", person.hex)
                    json.field("pepper", quell.pepper)
                }
            } else {
                json.field("address", address)
            }
            json.endObject()
        }
        return bytes
    }
}

/// These files of one forwarder.
package struct RepairFiles {
    let conflicts: String
    let plan: String
    let confirmed: String
    let attempts: String
    let undelivered: String
    let acknowledged: String
    let newlyAcknowledged: String

    package init(state: String) {
        conflicts = state + ".conflicts"
        plan = state + ".plan"
        confirmed = state + ".confirmed"
        attempts = state + ".attempts"
        undelivered = state + ".undelivered"
        acknowledged = state + ".acknowledged"
        newlyAcknowledged = state + ".acknowledged.new"
    }

    /// Approves the plan with this ID, or acknowledges the undelivered opt-outs that have it.
    ///
    /// - Returns: the number of changes or recipients.
    package func confirm(_ id: String) throws(Failure) -> (count: Int, isPlan: Bool) {
        let waiting: [String] = [plan, undelivered].filter { Files.size($0) > 0 }
        guard !waiting.isEmpty else {
            throw Failure(.usage, "\(plan) does not exist, nor does \(undelivered)")
        }
        for path in waiting {
            let bytes: [UInt8] = try Files.read(path, limitBytes: .max)
            guard bytes.starts(with: Self.head(id)) else { continue }
            // A copy of what was read, because the forwarder may replace the file meanwhile.
            let copy: String = path == plan ? confirmed : newlyAcknowledged
            try Files.replace(copy, bytes, mode: 0o600)
            // The forwarder must be able to read the copy if root has made it.
            var owner: stat = stat()
            if unsafe stat(path, &owner) == 0 { _ = unsafe chown(copy, owner.st_uid, owner.st_gid) }
            return (bytes.count { $0 == 0x0A } - 1, path == plan)
        }
        let names: String = waiting.joined(separator: " or ")
        throw Failure(.usage, "no such plan; review \(names), and confirm the ID in its first line")
    }

    /// The checksums of the approved lines.
    func approved() throws(Failure) -> Set<UInt64> {
        guard Files.size(confirmed) > 0 else { return [] }
        let bytes: [UInt8] = try Files.read(confirmed, limitBytes: .max)
        return Set(bytes.split(separator: 0x0A).lazy.map { FNV1a($0).value })
    }

    /// Replaces a file without holding all of its lines in memory; returns a plan's ID.
    @discardableResult
    func write(_ lines: some Sequence<[UInt8]>, to path: String) throws(Failure) -> String {
        let id: String = String(lines.reduce(0 as UInt64) { $0 &+ FNV1a($1).value }, radix: 16)
        let draft: String = path + ".part"
        var bytes: [UInt8] = path == plan || path == undelivered ? Self.head(id) : []
        remove(draft)
        try Files.create(draft, [], mode: 0o600)
        for line in lines {
            bytes += line + [0x0A]
            guard bytes.count > 4 << 20 else { continue }
            try Files.append(draft, bytes)
            bytes = []
        }
        try Files.append(draft, bytes)
        try Files.move(draft, to: path)
        return id
    }

    func linesCount(_ path: String) throws(Failure) -> Int {
        guard Files.size(path) > 0 else { return 0 }
        let bytes: [UInt8] = try Files.read(path, limitBytes: .max)
        return bytes.count { $0 == 0x0A }
    }

    func remove(_ path: String) { _ = unsafe unlink(path) }

    /// Removes the lines of erased recipients.
    func forget(_ people: Set<String>) throws(Failure) {
        for path in [conflicts, plan, confirmed] {
            try Files.edit(path) { (bytes: [UInt8]) throws(Failure) -> [UInt8] in
                var kept: [UInt8] = []
                for line in bytes.split(separator: 0x0A) {
                    let hash = line.dropFirst(#"{"person":""#.utf8.count).prefix(32)
                    if people.contains(String(decoding: hash, as: UTF8.self)) { continue }
                    kept += line + [0x0A]
                }
                return kept
            }
        }
    }

    private static func head(_ id: String) -> [UInt8] { Array("{\"plan\":\"\(id)\"}\n".utf8) }
}
