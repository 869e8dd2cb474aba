// `quell forward --repair`: when rounds run, which of their changes are made, and their results.

import Client
import Cluster
package import CommandSupport
import Foundation
import Suppression
import Wire

/// The repair of one provider's list.
package final class ListRepair {
    /// The command's flags.
    package struct Options {
        package var intervalSeconds: Double = 3_600
        package var maxChangesCount: Int = 100
        package var isDryRun: Bool = false
        package var isJSON: Bool = false

        package init() {}
    }

    /// Seconds until a failed round is tried again, at most.
    private static let retrySeconds: TimeInterval = 300
    /// Seconds by which a round may be late; SES lists a million entries in 17 minutes.
    private static let graceSeconds: TimeInterval = 3_600
    private static let actions: [(action: Difference.Action, name: String)] = [
        (.importIt, "imported"), (.restore, "restored"), (.expire, "expired"), (.delete, "deleted"),
    ]

    let notes: EntryNotes
    let quell: QuellList
    private let service: MailService
    private let book: AddressBook
    private let files: RepairFiles
    private let options: Options
    private var nextRound: Date = Date()
    private var failuresCount: Int = 0
    private var conflictsCount: Int = 0
    private var waitingCount: Int = 0
    private var totals: [String: Int] = [:]

    /// Checks that the cluster and the API key permit repair.
    package init(
        _ service: MailService,
        _ book: AddressBook,
        scope: ListScope,
        state: String,
        options: Options
    ) throws(Failure) {
        quell = try QuellList(nodes: book.doors, scope: scope, isDryRun: options.isDryRun)
        self.service = service
        self.book = book
        self.options = options
        files = RepairFiles(state: state)
        notes = try EntryNotes(state: state, scope: scope, service, isDryRun: options.isDryRun)
        // A restart must not make a forwarder look healthy, least of all one in every round.
        failuresCount = Files.size(files.attempts)
        conflictsCount = try files.linesCount(files.conflicts)
        waitingCount = max(try files.linesCount(files.plan), 1) - 1
        service.noteUnreadLists()
    }

    /// Prints the differences and returns whether there are any; throws if a list is unreadable.
    package func dryRun() throws -> Bool {
        var round = RepairRound(service: service, quell: quell, book: book, notes: notes) {}
        try book.read()
        try round.compare { [] }
        for one in round.differences {
            let action: String = one.action.rawValue
            let isErased: Bool = round.states[one.person] == .erased
            let address: String = isErased ? "erased:\(one.person.hex)" : one.address
            Terminal.write(
                options.isJSON
                    ? JSONValue(members: [
                        ("action", .string(action)), ("address", .string(address)),
                    ]).text
                    : "\(action)\t\(Terminal.column(address))"
            )
        }
        note("\(round.entriesCount) entries compared, \(round.differences.count) differences")
        if round.unnamedCount > 0 {
            note("\(round.unnamedCount) recipients are missing, and their addresses are unknown")
        }
        if round.uncomparedCount > 0 {
            note(
                "\(round.uncomparedCount) erased recipients and domain rules were not compared; "
                    + "they need their addresses in the file of --addresses"
            )
        }
        let acknowledged = try UndeliveredOptOuts.acknowledgments(files)
        let openCount: Int = round.undelivered.count { acknowledged[$0.key] != $0.value }
        if openCount > 0 { note("the opt-outs of \(openCount) recipients are undelivered") }
        return openCount > 0
            || round.differences.contains {
                $0.action != .restore || acknowledged[$0.person] != .refused
            }
    }

    var isDue: Bool { Date() >= nextRound || failuresCount == 0 && Files.size(files.confirmed) > 0 }

    /// Runs a round; a failure does not stop the forwarder, which still has opt-outs to add.
    func run(for list: ServiceList, followFeed: @escaping () throws -> Void) {
        var followed: Date = Date()
        var round = RepairRound(service: service, quell: quell, book: book, notes: notes) {
            guard followed.timeIntervalSinceNow < -1 else { return }
            try followFeed()
            followed = Date()
        }
        notes.touched = []
        defer { notes.touched = nil }
        do {
            try Files.append(files.attempts, [0x0A])
            try round.compare {
                try followFeed()
                return list.owedRecipients
            }
            try list.settle(listed: round.listedOnly)
            try apply(&round, isErased: list.isErased)
            list.undelivered.found = round.undelivered
            files.remove(files.attempts)
            failuresCount = 0
            nextRound = Date() + options.intervalSeconds
        } catch {
            failuresCount += 1
            nextRound = Date() + min(options.intervalSeconds, Self.retrySeconds)
            note("quell: the repair round stopped: \(error)")
            report([("event", .string("repair_failed")), ("error", .string("\(error)"))])
        }
    }

    private func apply(_ round: inout RepairRound, isErased: @escaping (String) -> Bool) throws {
        let (quell, states) = (quell, round.states)
        let approved: Set<UInt64> = try files.approved()
        func mustBeHidden(_ one: Difference) -> Bool {
            states[one.person] == .erased || isErased(one.person.hex)
        }
        // An erased recipient's address cannot be in a plan, and can only be restored.
        func needsApproval(_ one: Difference) -> Bool {
            one.isLimited && !mustBeHidden(one)
                && (approved.isEmpty
                    || !approved.contains(FNV1a(one.line(quell)).value))
        }
        // Each kind of change has its own limit, so that many deletions hold up no opt-out.
        var excess: [Difference.Action: Int] = [:]
        for one in round.differences where needsApproval(one) {
            excess[one.action, default: 0] += 1
        }
        let held: [Difference.Action: Int] = excess.filter { $0.value > options.maxChangesCount }
        func waits(_ one: Difference) -> Bool { held[one.action] != nil && needsApproval(one) }
        waitingCount = held.values.reduce(0, +)
        var plan: String?
        if waitingCount > 0 {
            let open = round.differences.lazy.filter(waits)
            let id = try files.write(open.map { $0.line(quell) }, to: files.plan)
            plan = id
            note(
                "quell: \(waitingCount) changes exceed --max-changes; review \(files.plan), then "
                    + "run `quell forward --state \(files.plan.dropLast(5)) --confirm \(id)`"
            )
        } else {
            files.remove(files.plan)
        }
        var counts: [(String, Int)] = [("entries", round.entriesCount)]
        for (action, name) in Self.actions {
            let count: Int = try round.apply(action) { !waits($0) }
            totals[name, default: 0] += count
            counts.append((name, count))
        }
        if !approved.isEmpty { files.remove(files.confirmed) }
        let conflicts = round.differences.lazy.filter {
            $0.action == .conflict && !mustBeHidden($0)
        }
        try files.write(conflicts.map { $0.line(quell) }, to: files.conflicts)
        conflictsCount = conflicts.count
        counts += [("conflicts", conflictsCount), ("waiting", waitingCount)]
        counts.append(("without_address", round.unnamedCount))
        note("quell: repair: " + counts.map { "\($0.1) \($0.0)" }.joined(separator: ", "))
        let members: [(String, JSONValue)] = counts.map { ($0.0, .count($0.1)) }
        report([("event", .string("repaired")), ("plan", .maybe(plan))] + members)
    }

    private func report(_ members: [(String, JSONValue)]) {
        guard options.isJSON else { return }
        Terminal.write(JSONValue(members: members).text)
        fflush(nil)
    }

    var status: ForwarderStatus {
        var status: ForwarderStatus = ForwarderStatus()
        status.repairs = true
        status.isOverdue = failuresCount > 1 || nextRound.timeIntervalSinceNow < -Self.graceSeconds
        status.conflictsCount = UInt32(clamping: conflictsCount)
        status.waitingCount = UInt32(clamping: waitingCount)
        return status
    }

    /// Lines for the file of `--metrics`.
    var metrics: String {
        Self.actions.reduce("# TYPE quell_forward_repairs_total counter\n") {
            $0 + "quell_forward_repairs_total{action=\"\($1.name)\"} \(totals[$1.name] ?? 0)\n"
        }
    }
}
