// `quell repair`: are the nodes equal, and if not, make them so.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Synchronization

struct Repair: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "repair",
        abstract: "Compare a node's data with its peers and repair differences.",
        discussion: """
            Runs anti-entropy repair between the first reachable node and each of its peers. \
            It covers suppression records, history, consent evidence, settings, keys and \
            function artifacts. Repair only copies what \
            one side lacks; it never removes a suppression. Writes that are still replicating \
            are reported as "in flight" and are not differences, so the result is valid under \
            traffic.

            Exit code 1: the nodes still differ, the node is still damaged, a dry run found \
            differences, or --deep found damaged records. 2: a peer was not reached, or the \
            comparison is incomplete.

            EXAMPLE
              quell repair --dry-run --json
            """
    )

    @OptionGroup var target: Target
    @Option(name: .long, help: "Compare with this peer only.")
    var peer: String?
    @Flag(name: .long, help: "Report differences without repairing them.")
    var dryRun = false
    @Flag(
        name: .long,
        help: "First reread all suppression records on every node and verify their checksums."
    )
    var deep = false
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        let doors = try target.adminDoors()
        let meter = RepairMeter(isShown: Terminal.showsNotes && !json)
        defer { meter.end() }
        let (peer, isDry, isDeep) = (peer, dryRun, deep)
        var last = "no node address is configured"
        for address in doors.ordered {
            do throws(ClientError) {
                let client = try QuellClient(
                    address: address,
                    key: doors.key,
                    limits: .forRepair
                )
                _ = try client.complaint("/livez")
                meter.watch(address, doors.key)
                let status: NodeStatus? = try? client.status()
                let joiners: [String] = (status?.findings ?? [])
                    .filter { $0.cause == "joining" }.compactMap(\.node)
                let outcome = try client.repair(peer: peer, isDry: isDry, isDeep: isDeep)
                meter.end()
                status?.noteFindings(of: NodeStatus.edgeCauses)
                return report(outcome, of: status?.name ?? address, joiners: joiners)
            } catch {
                guard case .unreachable(let why) = error else { throw Failure(error) }
                last = why
            }
        }
        throw Failure(.unreachable, "\(last); is the node running?")
    }

    private func report(_ outcome: RepairOutcome, of node: String, joiners: [String]) {
        if json {
            print(outcome.json)
        } else {
            var table: Table = Table(["Peer", "Records that differed", "Sent", "Received", "Note"])
            for row in outcome.peers {
                let others: String = history(row)
                let counts: [String] = [row.differences, row.pushed, row.pulled].map {
                    row.failure == nil ? "\($0)" : ""
                }
                let more: String = others.split(separator: "\t").joined(separator: ", ")
                let remark: String = joiners.contains(row.peer) ? "joining" : row.failure ?? more
                table.add([row.peer] + counts + [remark], piped: line(row) + others)
            }
            table.write()
            if let damaged = outcome.damagedCount {
                print(Terminal.count(damaged, "stored record") + " with a wrong checksum")
            }
            if outcome.isMemoryEqual == false {
                print("records, settings or files on disk were missing or changed")
            }
            for row in outcome.peers where deep && row.isDiskIntact != true {
                let finding = row.isDiskIntact == nil ? "was not verified" : "had corrupt records"
                print("\(row.peer) \(finding)")
            }
            for row in outcome.peers where row.settingDifferences > 0 {
                let conflicts: String =
                    row.settingConflicts > 0 ? ", \(row.settingConflicts) in conflict" : ""
                let count: String = "\(row.settingDifferences)\(conflicts)"
                print("settings that differed from \(row.peer)'s: \(count)")
            }
            for row in outcome.peers where row.missingArtifacts > 0 {
                print("function artifacts missing here or on \(row.peer): \(row.missingArtifacts)")
            }
            for row in outcome.peers where row.isUntrusted {
                print("\(row.peer) was damaged or joining; `quell status` shows when it is ready")
            }
            if outcome.isDamaged { print("this node is still damaged; see `quell recover`") }
            if outcome.peers.isEmpty {
                print("this node has no peers; there is nothing to compare")
            }
            if !outcome.peers.isEmpty { print(totals(outcome)) }
            print(verdict(outcome, of: node, joiners: joiners))
        }
        if outcome.peers.contains(where: { $0.failure != nil }) { finish(.unknown) }
        let isWell = outcome.damagedCount ?? 0 == 0 && outcome.isMemoryEqual ?? true
        if !outcome.isEqual || !isWell || outcome.isDamaged { finish(.no) }
    }

    private func totals(_ outcome: RepairOutcome) -> String {
        let rows: [RepairRow] = outcome.peers.filter { $0.failure == nil }
        func sum(_ count: (RepairRow) -> Int64) -> Int64 { rows.map(count).reduce(0, +) }
        let now: String = Date().ISO8601Format()
        return "compared with \(Terminal.count(rows.count, "peer")) at "
            + "\(Terminal.words(Table.time(now), piped: now)): "
            + "\(Terminal.count(sum(\.differences), "record")) differed, \(sum(\.pushed)) sent, "
            + "\(sum(\.pulled)) received"
    }

    private func history(_ row: RepairRow) -> String {
        guard row.historyDifferences > 0 else { return "" }
        let conflicts: String =
            row.historyConflicts > 0 ? ", \(row.historyConflicts) in conflict" : ""
        let count: String = Terminal.words(
            Terminal.count(row.historyDifferences, "history difference"),
            piped: "\(row.historyDifferences) history differences"
        )
        return "\t\(count)\(conflicts)"
    }

    private func verdict(_ outcome: RepairOutcome, of node: String, joiners: [String]) -> String {
        let isComplete: Bool = outcome.peers.allSatisfy { $0.failure == nil }
        if outcome.isEqual, !outcome.isDamaged, isComplete {
            guard Terminal.isInteractive, !outcome.peers.isEmpty else { return "all equal" }
            return "\(node) has the same data as "
                + outcome.peers.map(\.peer).joined(separator: ", ")
        }
        let differing: [String] = outcome.peers.filter { (row: RepairRow) -> Bool in
            let count: Int64 = row.differences + row.settingDifferences + row.missingArtifacts
            return row.failure != nil || row.isUntrusted || count > 0 || !history(row).isEmpty
        }.map(\.peer)
        if !outcome.isDamaged, !differing.isEmpty, Set(differing).isSubset(of: joiners) {
            return differing.joined(separator: ", ") + " still joining; repeat this afterwards"
        }
        let next: String = dryRun && isComplete ? "quell repair" : "quell doctor"
        let words: String = isComplete ? "NOT EQUAL" : "Not all nodes could be compared"
        return "\(words). Next: run `\(next)`."
    }

    private func line(_ row: RepairRow) -> String {
        if let failure = row.failure {
            let count = row.differences > 0 ? "\t\(row.differences) possible differences" : ""
            return "\(row.peer)\t\(failure)\(count)"
        }
        let ratio = row.ratio.map { String(format: "%.2f", $0) } ?? "-"
        return "\(row.peer)\t\(row.differences) differences\t\(row.pushed) pushed\t"
            + "\(row.pulled) pulled\t\(row.bytes) bytes\tratio \(ratio)\t"
            + "\(row.roundTrips) round trips\t\(String(format: "%.3f", row.seconds)) s"
            + (row.inFlight.map { "\t\($0) in flight" } ?? "")
    }
}

/// The bar on a terminal, drawn by a thread of its own while the call waits.
final class RepairMeter: Sendable {
    private let isShown: Bool
    private let isOver = Mutex(false)

    init(isShown: Bool) { self.isShown = isShown }

    /// Begins to ask the node how far it is, five times a second.
    func watch(_ address: String, _ key: String) {
        guard isShown else { return }
        Thread.detachNewThread { [self] in
            do throws(ClientError) {
                let client = try QuellClient(address: address, key: key)
                for _ in Polling(every: .milliseconds(200)) {
                    if isOver.withLock({ $0 }) { break }
                    if let progress = try client.repairProgress() { draw(progress) }
                }
            } catch {
                return  // no bar is no harm; the call itself reports what is wrong
            }
        }
    }

    private func draw(_ progress: RepairProgress) {
        let part = progress.found > 0 ? Double(progress.settled) / Double(progress.found) : 0
        let filled = Int(min(part, 1) * 24)
        let bar = String(repeating: "=", count: filled) + String(repeating: " ", count: 24 - filled)
        let peer = progress.peer ?? "-"
        let line = "[\(bar)] \(peer): \(progress.settled) of \(progress.found) differences"
        isOver.withLock { isOver in
            if !isOver { FileHandle.standardError.write(Data("\r\u{1B}[K\(line)".utf8)) }
        }
    }

    /// Takes the bar away, for good.
    func end() {
        let wasOver = isOver.withLock { isOver in
            defer { isOver = true }
            return isOver
        }
        if isShown, !wasOver { FileHandle.standardError.write(Data("\r\u{1B}[K".utf8)) }
    }
}
