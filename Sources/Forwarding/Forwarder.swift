// From the feed to another system: lines in, batches out, and the place between them kept.
//
// A batch may be retried for days. Meanwhile the forwarder reads ahead in the feed for erasures, so
// that neither that batch nor a file keeps an erased recipient's data until the receiver is back.

import Client
import Cluster
package import CommandSupport
import Foundation
import Wire

/// Carries changes from the nodes to one destination.
package final class Forwarder {
    /// Seconds for which one answer of a node is followed.
    private static let waitSeconds = 30
    /// Seconds between two repetitions at most.
    private static let longestPause = 60.0
    /// Seconds between two looks for erasures while a batch waits; shorter pauses have none.
    private static let lookSeconds: TimeInterval = 2

    private let destination: any Destination
    private let doors: Endpoints
    private let state: String?
    private let stream: String?
    private let ofAllTenants: Bool
    private let metrics: String?
    private let isJSON: Bool
    private var cursor: String
    private var line: [UInt8] = []
    private var marks: [[UInt8]] = []
    private var failure: (any Error)?
    private var delivered = 0
    private var skipped: Int = 0
    private var repeated = 0
    private var dead = 0
    private var node: QuellClient?
    /// The rest of the node's response is out of date; the feed is read again from `cursor`.
    private var isOutdated: Bool = false
    /// Since when the current batch is being retried.
    private var retryingSince: Date?
    private var nodeIndex: Int = 0
    /// When to ask for stored addresses again, after a node has refused them.
    private var nextAddressRequest: Date = .distantPast

    private var list: ServiceList? { destination as? ServiceList }

    /// Goes on where the destination or `state` says, or at `begin` where neither does yet.
    /// - Throws: a file that cannot be read or written, a destination that refuses.
    package init(
        from doors: Endpoints,
        to destination: any Destination,
        url: String,
        state: String?,
        stream: String?,
        ofAllTenants: Bool = false,
        begin: String,
        metrics: String?,
        isJSON: Bool
    ) throws {
        self.doors = doors
        self.destination = destination
        self.state = destination.keepsPlace ? nil : state
        self.stream = stream
        self.ofAllTenants = ofAllTenants
        self.metrics = metrics
        self.isJSON = isJSON
        cursor = begin
        if let state = self.state { try Forwarder.assign(state, to: url) }
        if let state = self.state, FileManager.default.fileExists(atPath: state) {
            let bytes = try Files.read(state, limitBytes: 256)
            goOn(at: String(decoding: bytes, as: UTF8.self).trimmingCharacters(in: .newlines))
        }
        try count()
        if destination.keepsPlace, let place = try askPlace() { goOn(at: place) }
    }

    /// Empties the cursor if it belongs to another destination, and records this one in `STATE.to`.
    private static func assign(_ state: String, to url: String) throws(Failure) {
        // A hash, because a URL can contain a secret.
        let id: [UInt8] = Array((wordsID(Array(url.utf8)) + "\n").utf8)
        let path: String = state + ".to"
        if Files.size(path) > 0 {
            guard try Files.read(path, limitBytes: 256) != id else { return }
            if Files.size(state) > 0 {
                note("quell: --to has changed; restarting from the beginning")
                try Files.replace(state, [0x0A], mode: 0o600)
            }
        }
        try Files.replace(path, id, mode: 0o600)
    }

    /// A place is `CURSOR`, or `CURSOR/STREAM` where other streams were left out up to there.
    private func goOn(at place: String) {
        let parts = place.split(separator: "/", maxSplits: 1).map(String.init)
        if parts.count == 2, parts[1] != stream {
            cursor = ""
            return note(
                "quell: only `\(parts[1])` was forwarded so far; restarting from the beginning"
            )
        }
        cursor = parts.first ?? ""
    }

    /// Waits for a destination that is not there yet.
    private func askPlace() throws(Failure) -> String? {
        while true {
            do throws(ClientError) { return try destination.place() } catch {
                guard case .unreachable = error else { throw Failure(error) }
                note("quell: \(error); retrying in 1 s")
                Thread.sleep(forTimeInterval: 1)
            }
        }
    }

    /// Follows one node after the other, for ever.
    package func run() throws -> Never {
        // The first answer ends at once: it has the place from which "now" counts, and says when
        // what came meanwhile is told.
        try follow(waitSeconds: 0)
        while true {
            if let list, let repair = list.repair, list.hasCaughtUp, repair.isDue {
                repair.run(for: list) { try self.follow(waitSeconds: 0) }
                try count()
            }
            try follow(waitSeconds: list?.isBusy == true ? 1 : Forwarder.waitSeconds)
        }
    }

    /// Delivers one response of the feed, from the first node that completes one.
    private func follow(waitSeconds: Int) throws {
        var limits = ClientLimits()
        limits.answerMillis = (Forwarder.waitSeconds + 15) * 1_000
        // A batch is what one read brings, and costs a flush here and one there. Some 3,000 lines
        // let a destination catch up that takes a tenth of a second for each.
        limits.readBytes = 1 << 20
        while failure == nil {
            (line, isOutdated) = ([], false)
            let includesAddresses: Bool = !ofAllTenants && Date() >= nextAddressRequest
            do throws(ClientError) {
                if node == nil {
                    let address = doors.addresses[nodeIndex % doors.addresses.count]
                    node = try QuellClient(address: address, key: doors.key, limits: limits)
                }
                try node?.changes(
                    after: cursor,
                    stream: stream,
                    waitSeconds: cursor.isEmpty || cursor == "$" ? 0 : waitSeconds,
                    includesExceptions: destination.takesExceptions,
                    includesAddresses: includesAddresses,
                    ofAllTenants: ofAllTenants
                ) { self.take($0) }
                list?.book.usesStoredAddresses = includesAddresses
                break
            } catch {
                node = nil
                if failure != nil || isOutdated { continue }
                guard error.isPassing else {
                    guard includesAddresses else { throw Failure(error) }
                    if let list, list.book.path == nil {
                        throw Failure(.passing, "cannot read stored addresses: \(error)")
                    }
                    list?.book.usesStoredAddresses = false
                    // A key never gains a scope, but a tenant can begin to store addresses.
                    nextAddressRequest = .distantFuture
                    if case .refused(409, _, _) = error { nextAddressRequest = Date() + 30 }
                    continue
                }
                note("quell: \(error); trying the next node")
                nodeIndex += 1
                if nodeIndex % doors.addresses.count == 0 { Thread.sleep(forTimeInterval: 1) }
            }
        }
        if let failure { throw failure }
    }

    /// Resets the repair state if the node has not recognized the cursor, as after a restore.
    private func noticeRestart(at first: [UInt8]) throws {
        func place(_ text: String) -> FeedCursor.Place? {
            let plain = text.utf8.prefix { $0 == 0x2D || (0x30...0x39).contains($0) }
            return FeedCursor(text: Array(plain))?.place
        }
        guard let repair = list?.repair, case .line? = place(cursor),
            let next = try JSONDecoder().decode(Place.self, from: Data(first)).cursor,
            case .state? = place(next)
        else { return }
        note("quell: the feed starts over, so repair no longer owns the entries that it has added")
        try repair.notes.reset()
    }

    /// Bytes of an answer; what is whole leaves before more is read.
    private func take(_ bytes: [UInt8]) {
        guard failure == nil else { return }
        defer { if failure != nil || isOutdated { node?.cancel() } }
        do {
            for byte in bytes where !isOutdated {
                guard byte == 0x0A else {
                    line.append(byte)
                    continue
                }
                marks.append(line)
                line = []
                if marks.count == destination.marksCount { try deliver() }
            }
            try deliver()
        } catch { failure = error }
    }

    /// Sends what was gathered, and writes down the place behind it.
    private func deliver() throws {
        guard let last = marks.last else { return }
        try noticeRestart(at: marks[0])
        let end = try JSONDecoder().decode(Place.self, from: Data(last))
        if end.stalenessMillis != nil { destination.caughtUp() }
        guard let place = end.cursor else {
            throw Failure(.internal, "a line of the feed has no cursor")
        }
        // The last line of an answer is about a place alone.
        let told = marks.filter { $0.starts(with: Array(#"{"cursor":"#.utf8)) && isMark($0) }
        marks = []
        let kept = stream.map { "\(place)/\($0)" } ?? place
        // A destination that keeps the place is also asked when idle: it may have lost entries.
        if !told.isEmpty || destination.hasWork || destination.keepsPlace {
            guard try send(told, destination.keepsPlace ? kept : place, behind: place) else {
                return
            }
        }
        if place != cursor {
            cursor = place
            if let state { try Files.replace(state, Array((kept + "\n").utf8), mode: 0o600) }
        }
        try count()
    }

    private struct Place: Decodable {
        let cursor: String?
        /// Where nothing more is on its way.
        let stalenessMillis: Int?

        enum CodingKeys: String, CodingKey {
            case cursor
            case stalenessMillis = "staleness_ms"
        }
    }

    private func isMark(_ line: [UInt8]) -> Bool {
        line.firstRange(of: Array(#","person":""#.utf8)) != nil
    }

    /// Delivers a batch, however long that takes; false if the cursor was moved instead.
    private func send(_ batch: [[UInt8]], _ place: String, behind next: String) throws -> Bool {
        var erased: Set<String> = Set(try FeedLine.erasures(in: batch).map(\.person))
        var told: [[UInt8]] = erased.isEmpty ? batch : try FeedLine.removingErasedRefs(from: batch)
        var watch = ErasureWatch(doors, stream: stream, ofAllTenants: ofAllTenants, after: next)
        var pause = 0.5
        defer {
            destination.settled()
            retryingSince = nil
        }
        while true {
            let delivery: Delivery = try forget(&erased) ?? destination.deliver(told, place: place)
            switch delivery {
            case .taken:
                record(finished: told.count, place)
                return true
            case .buried(let cause, let count):
                dead += count
                record(finished: told.count - count, place)
                report("dead_letter", count, place, cause)
                note("quell: \(cause)")
                return true
            case .elsewhere(let other):
                note("quell: the destination's entries end at \(other); continuing from there")
                goOn(at: other)
                isOutdated = true
                return false
            case .later(let cause, let afterSeconds):
                let seconds: TimeInterval = max(pause, afterSeconds)
                note("quell: not delivered, \(cause); retrying in \(seconds) s")
                report("retry", told.count, place, cause)
                repeated += 1
                retryingSince = retryingSince ?? Date()
                try count()
                let end: TimeInterval = ProcessInfo.processInfo.systemUptime + seconds
                while case let left = end - ProcessInfo.processInfo.systemUptime, left > 0 {
                    Thread.sleep(forTimeInterval: min(left, Forwarder.lookSeconds))
                    guard seconds >= Forwarder.lookSeconds else { continue }
                    let ahead: Set<String> = try watch.next(until: end)
                    told = told.map { FeedLine.removingRefs(of: ahead, from: $0) }
                    erased.formUnion(ahead)
                    // Lines that were read before this pause may have IDs that are erased by now.
                    isOutdated = true
                    _ = try forget(&erased)
                    try count()
                }
                pause = min(pause * 2, Forwarder.longestPause)
            }
        }
    }

    /// Counts and reports the changes of a batch that were delivered or skipped.
    private func record(finished: Int, _ place: String) {
        let unsent: Int = destination.skippedCount
        delivered += finished - unsent
        skipped += unsent
        if finished > unsent { report("delivered", finished - unsent, place) }
        if unsent > 0 { report("skipped", unsent, place) }
    }

    /// Removes erased recipients from the destination's files.
    ///
    /// - Returns: nil when that is done; otherwise why it must be tried again.
    private func forget(_ people: inout Set<String>) throws -> Delivery? {
        guard !people.isEmpty else { return nil }
        do throws(Failure) { try destination.forget(people) } catch {
            guard error.code == .unreachable else { throw error }
            return .later("\(error)")
        }
        people = []
        return nil
    }

    /// With `--json`, prints the outcome of one attempt to deliver a batch.
    private func report(_ event: String, _ count: Int, _ place: String, _ cause: String? = nil) {
        guard isJSON else { return }
        let cursor = String(place.prefix { $0 != "/" })
        Terminal.write(
            JSONValue(members: [
                ("event", .string(event)), ("marks", .count(count)), ("cursor", .string(cursor)),
                ("error", .maybe(cause)),
            ]).text
        )
        fflush(nil)
    }

    /// Reports the status to the cluster, and writes the counts down for a node exporter.
    private func count() throws {
        list?.report()
        guard let metrics else { return }
        let text = """
            # TYPE quell_forward_delivered_total counter
            quell_forward_delivered_total \(delivered)
            # TYPE quell_forward_skipped_total counter
            quell_forward_skipped_total \(skipped)
            # TYPE quell_forward_accepted_errors_total counter
            quell_forward_accepted_errors_total \(destination.acceptedErrorsCount)
            # TYPE quell_forward_repeated_total counter
            quell_forward_repeated_total \(repeated)
            # TYPE quell_forward_dead_total counter
            quell_forward_dead_total \(dead)
            # TYPE quell_forward_dead_bytes gauge
            quell_forward_dead_bytes \(state.map { Files.size($0 + ".dead") } ?? 0)
            # TYPE quell_forward_owed_marks gauge
            quell_forward_owed_marks \(destination.owedCount)
            # TYPE quell_forward_undelivered_recipients gauge
            quell_forward_undelivered_recipients \(list?.undelivered.count ?? 0)
            # TYPE quell_forward_retrying_seconds gauge
            quell_forward_retrying_seconds \(Int(-(retryingSince?.timeIntervalSinceNow ?? 0)))
            # TYPE quell_forward_written_seconds gauge
            quell_forward_written_seconds \(Int(Date().timeIntervalSince1970))
            \(list?.repair?.metrics ?? "")
            """
        try Files.replace(metrics, Array(text.utf8), mode: 0o644)
    }
}

extension ClientError {
    /// Another node, or the same one later, may answer; a proxy says so before one that starts.
    var isPassing: Bool {
        switch self {
        case .unreachable, .malformedAnswer: true
        case .refused(let status, _, _):
            status >= 500 || status == 408 || status == 429 || isProxyNotFound
        case .invalidAddress, .notPermitted: false
        }
    }
}
