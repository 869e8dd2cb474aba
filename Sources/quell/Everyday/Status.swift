// `quell status` and `quell members`: what every node says of itself.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Wire

struct Status: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show whether each node is ready and has the same data.",
        discussion: """
            Exit code 0: all queried nodes and all voters are ready, and their suppression records \
            are equal. 1: a node is not ready, the records differ, or the voters tolerate fewer \
            failures than they should. 2: a node was not reached. Nodes that have left or were \
            evicted are ignored. `quell doctor` checks more.

            With --json, the result has equal, ready, asked (the number of polls), nodes (each as \
            in GET /v1/status) and gone (evicted nodes that still run).

            EXAMPLE
              quell status --json
            """
    )

    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        let doors = try target.adminDoors()
        var seen = try Survey(doors)
        // Just after a start, the voters' reports are still on their way.
        if seen.lacksOnlyTolerance {
            for _ in Polling(pausingFor: Survey.reportWait, every: Survey.pause).dropFirst() {
                seen = try Survey(doors)
                guard seen.lacksOnlyTolerance else { break }
            }
        }
        // Under traffic the digests always differ, and a dry run of repair decides. Where that has
        // no verdict, nodes count as different if their digests stay so for a second.
        var isCompared = false
        for (number, _) in Polling(every: Survey.pause).enumerated() {
            if number > 0 { try seen.ask(doors) }
            guard seen.isReached, !seen.isEqual else { break }
            if seen.isComparable, !isCompared {
                isCompared = true
                seen.compare(doors)
            }
            guard seen.verdict == nil, seen.times < Survey.timesMost else { break }
        }
        if json {
            let rows: JSONValue = .array(seen.nodes.map(\.value))
            let members: [(String, JSONValue)] = [
                ("equal", .bool(seen.isReached && seen.isEqual && seen.joiners.isEmpty)),
                ("ready", .bool(seen.isReached && seen.isReady && seen.hasFullTolerance)),
                ("asked", .count(seen.times)), ("nodes", rows),
                ("gone", .texts(seen.gone.map(\.name))),
            ]
            print(JSONValue(members: members).text)
        } else {
            if Terminal.isInteractive { show(seen) } else { write(seen) }
            if seen.isReached, !seen.unasked.isEmpty {
                let names: String = seen.unasked.joined(separator: ", ")
                note("not queried, because no admin address was given: \(names)")
            }
        }
        for row in seen.notes where ["grant_inactive", "damage_found"].contains(row.cause) {
            note("warning: " + Finding(row).text)
        }
        if !seen.isReached { finish(.unknown) }
        if !seen.isEqual || !seen.isReady || !seen.hasFullTolerance { finish(.no) }
    }

    private func write(_ seen: Survey) {
        for node in seen.nodes {
            let lease =
                node.isLeaseValid ? "lease \(node.stalenessMillis ?? 0) ms old" : "NO LEASE"
            let state = node.isReady ? "ready" : "NOT READY"
            print(
                "\(node.name)\t\(state)\t\(node.role)\t\(node.zone)\t\(lease)\t"
                    + "\(node.marksCount.map(String.init) ?? "-") marks\t"
                    + "\(debts(of: node))\tid \(node.nodeID)"
            )
            if let why = node.why { print("\t\(why)") }
            if let text: String = node.lastComparisons { print("\t\(text)") }
            if let joining = node.joining {
                print(
                    "\tjoining: \(joining.percent) % of \(joining.of) writes, "
                        + "\(joining.bytesPerSecond / 1_024) KiB/s, "
                        + "compared with \(joining.compared) others"
                )
            }
        }
        if let probation = seen.probation { print(probation) }
        for why in seen.missed { print("not reached: \(why)") }
        for node in seen.gone {
            print("\(node.name)\tEVICTED\tstill runs and serves nobody: \(Survey.advice(on: node))")
        }
        // One that was asked is said not to be reached.
        for voter in seen.lostVoters where seen.isReached {
            print("\(voter.name)\tNOT READY\t\(voter.state) voter")
        }
        if let line: String = comparison(seen) { print(line) }
        for row in seen.findings where row.kind == "bad" || row.cause == "voter_change" {
            note(Finding(row).adapted(to: target.devCluster).text)
        }
    }

    /// The form for a terminal.
    private func show(_ seen: Survey) {
        var table: Table = Table(["Node", "State", "Role", "Zone", "Records", "Replication"])
        for node in seen.nodes {
            let state: String =
                node.joining.map { "joining (\($0.percent) %)" }
                ?? (node.isReady ? "ready" : "NOT READY")
            let role: String = node.isCache ? "cache" : node.role == "edge" ? "replica" : node.role
            let records: String = node.isCache ? "" : node.marksCount.map { "\($0)" } ?? ""
            var lags: [String] = node.presentPeers.filter { ($0.behind ?? 0) > 0 }
                .map { "writes not yet on \($0.name): \($0.behind ?? 0)" }
            if let owed = node.owed, owed > 0 { lags.append("\(owed) not yet durable") }
            let lag: String = lags.isEmpty ? "up to date" : lags.joined(separator: ", ")
            table.add([node.name, state, role, node.zone, records, lag])
        }
        for voter in seen.lostVoters where !seen.nodes.contains(where: { $0.name == voter.name }) {
            table.add([voter.name, voter.state, "voter", voter.zone])
        }
        for node in seen.gone {
            table.add([node.name, "EVICTED"])
            table.add(remark: "still runs: " + Survey.advice(on: node), piped: nil)
        }
        table.write()
        print("")
        let rows: [HealthRow] = seen.findings.filter { $0.kind != "advice" }
        var findings: [Finding] = seen.missed.map { Finding.bad("not reached: \($0)") }
        for row in rows {
            var finding: Finding = Finding(row).adapted(to: target.devCluster)
            // For some seconds, a stopped node looks like one that is cut off or does not report.
            if !seen.isReached, row.cause == "voters_apart" || row.cause == "no_report" {
                finding.next = finding.next.map { "check that every node is running; if so, \($0)" }
            }
            findings.append(finding)
        }
        Finding.show(findings)
        if let line: String = comparison(seen) { print("Suppression records: \(line).") }
        for node in seen.nodes {
            if let text: String = node.lastComparisons { print("\(node.name) \(text).") }
        }
        if let text: String = seen.toleranceText { print(text) }
        if rows.contains(where: { NodeTexts.reportsNoMajority($0.problem) }) {
            print("Without a majority, checks soon return `unknown`, and senders must wait.")
        }
    }

    private func comparison(_ seen: Survey) -> String? {
        guard seen.isReached, seen.nodes.count > 1 else { return nil }
        guard seen.isEqual else {
            let why =
                seen.verdict.map { Terminal.count($0, "record differs", "records differ") }
                .map { "at least \($0); run `quell repair`" }
                ?? "asked \(seen.times) times in a second; run `quell repair --dry-run` for details"
            return "NOT EQUAL, \(why)"
        }
        let names: String = seen.joiners.joined(separator: ", ")
        return names.isEmpty ? "all equal" : "\(names) still joining; no other node differs"
    }

    /// What the node still has to bring to others.
    private func debts(of node: NodeStatus) -> String {
        var debts = node.peers.filter { ($0.behind ?? 0) > 0 }
            .map { "\($0.name) \($0.behind ?? 0) behind" }
        if let owed = node.owed, owed > 0 { debts.append("OWES \(owed) to the voters") }
        return debts.isEmpty ? "nothing owed" : debts.joined(separator: ", ")
    }
}

extension NodeStatus {
    /// When the node last compared equal with each peer; nil before the first such comparison.
    var lastComparisons: String? {
        let parts: [String] = (value["peers"]?.array ?? []).compactMap { (peer: JSONValue) in
            guard let time: String = peer["last_equal"]?.string,
                !["left", "evicted"].contains(peer["state"]?.string)
            else { return nil }
            let shown: String = Terminal.words(Table.time(time), piped: time)
            return "\(peer["name"]?.string ?? "") at \(shown)"
        }
        return parts.isEmpty ? nil : "last compared equal with " + parts.joined(separator: ", ")
    }

    /// The peers, without the former ID of a node that has started with an empty disk.
    var presentPeers: [PeerStatus] {
        let running: Set<String> = Set(peers.filter { $0.state == "alive" }.map(\.name) + [name])
        return peers.filter { $0.state == "alive" || !running.contains($0.name) }
    }
}

/// What all nodes say, asked one after the other.
struct Survey {
    /// Six times, five pauses: a second.
    static let timesMost: Int64 = 6
    static let pause: Duration = .milliseconds(200)
    /// A voter reconnects within two seconds, and reports twice a second.
    static let reportWait: Duration = .seconds(3)

    private(set) var nodes: [NodeStatus] = []
    private(set) var missed: [String] = []
    /// Those that answered and are no members any more; they count in nothing.
    private(set) var gone: [NodeStatus] = []
    /// Voters that did not answer their peers, whether they were asked here or not.
    private(set) var lostVoters: [MemberRow] = []
    /// The names of members that gave no status.
    private(set) var unasked: [String] = []
    private(set) var times: Int64 = 0
    /// The most records by which a node differs from the first; nil where no repair has counted.
    private(set) var verdict: Int64?
    /// Admin addresses by node ID.
    private(set) var addresses: [String: String] = [:]
    /// A node that refuses the key, as one without settings does, counts as not reached.
    private let skipsRefusals: Bool

    /// Asks for the first time.
    init(_ doors: Endpoints, skipsRefusals: Bool = false) throws {
        self.skipsRefusals = skipsRefusals
        try ask(doors)
    }

    /// Every node answered.
    var isReached: Bool { missed.isEmpty }

    /// Nodes that were asked, and all voters, do their work.
    var isReady: Bool { nodes.allSatisfy(\.isReady) && lostVoters.isEmpty }

    /// Whether all nodes are ready, but the voters tolerate fewer failures than they should.
    var lacksOnlyTolerance: Bool { isReached && isReady && !hasFullTolerance }

    /// Those that answered hold the same marks.
    var isEqual: Bool {
        verdict == 0 || Set(stores.map { "\($0.marksCount ?? 0) \($0.digest ?? "")" }).count <= 1
    }

    /// The names of the nodes that still copy their first records.
    var joiners: [String] { nodes.filter { !$0.isCache && $0.joining != nil }.map(\.name) }

    /// Whether a dry run of repair can give a verdict.
    var isComparable: Bool { stores.allSatisfy(\.isReady) && lostVoters.isEmpty }

    /// The nodes that should have all records, which cache nodes and joining nodes do not.
    private var stores: [NodeStatus] { nodes.filter { !$0.isCache && $0.joining == nil } }

    /// Lets the first node compare its records with those of each other one, and change nothing.
    mutating func compare(_ doors: Endpoints) {
        guard let first = stores.first, let address = addresses[first.nodeID],
            let client = try? QuellClient(address: address, key: doors.key)
        else { return }
        var differences: Int64 = 0
        for peer in stores.dropFirst() {
            guard let outcome = try? client.repair(peer: peer.name, isDry: true, isDeep: false),
                let row = outcome.peers.first, row.failure == nil, row.inFlight != nil,
                outcome.isEqual || row.differences + row.historyDifferences > 0
            else { return }
            differences = max(differences, row.differences + row.historyDifferences)
        }
        verdict = differences
    }

    /// What to say while a provider calls everybody unknown.
    var probation: String? {
        guard let count = nodes.map(\.probationsCount).max(), count > 0 else { return nil }
        return "hard bounces of \(count == 1 ? "1 domain" : "\(count) domains") are on probation: "
            + "the log names which, and `quell undo --reason hard_bounce` takes them back"
    }

    /// What to do with a node that was ruled out and still runs.
    static func advice(on node: NodeStatus) -> String {
        guard let owed = node.owed, owed > 0 else { return "stop it" }
        return "it OWES \(owed) writes to the voters: keep its disk, and see its log"
    }

    /// Asks every node, and forgets what they said before.
    mutating func ask(_ doors: Endpoints) throws {
        nodes = []
        missed = []
        var refusal: ClientError?
        times += 1
        var members: [MemberRow] = []
        var silent: [(address: String, why: String)] = []
        for address in doors.addresses {
            do throws(ClientError) {
                let client = try QuellClient(address: address, key: doors.key)
                let node = try client.status()
                nodes.append(node)
                addresses[node.nodeID] = address
                // Who was ruled out hears of nobody any more, and a cache node is no member.
                if members.isEmpty, !node.isEvicted, !node.isCache {
                    members = try client.members().rows
                }
            } catch {
                switch error {
                case .unreachable(let why): silent.append((address, why))
                case .invalidAddress(let why) where error.isRefusedCertificate:
                    silent.append((address, why))
                    refusal = refusal ?? error
                case .notPermitted where skipsRefusals, .refused(503, _, _) where skipsRefusals:
                    let client: QuellClient? = try? QuellClient(address: address, key: "")
                    let state: String = (try? client?.complaint("/readyz")) ?? "ready"
                    silent.append((address, "\(address) refuses the admin key (\(state))"))
                    refusal = refusal ?? error
                default: throw Failure(error)
                }
            }
        }
        if nodes.isEmpty {
            if let refusal { throw Failure(refusal) }
            throw Failure(.unreachable, "\(silent.first?.why ?? "no node"); is the node running?")
        }
        lostVoters = members.filter { $0.role == "voter" && $0.state != "alive" }
        missed = silent.filter { !Survey.isGone($0.address, members) }.map(\.why)
        let answered: Set<String> = Set(nodes.map(\.nodeID))
        // A node with a new disk has answered, although its former ID is still a member.
        let names: Set<String> = Set(nodes.map(\.name))
        unasked = members.filter {
            !$0.isGone && !answered.contains($0.nodeID)
                && ($0.state == "alive" || !names.contains($0.name))
        }.map(\.name)
        let ids = Set(members.filter(\.isGone).map(\.nodeID))
        gone = members.isEmpty ? [] : nodes.filter { $0.isEvicted || ids.contains($0.nodeID) }
        let out = Set(gone.map(\.nodeID))
        nodes.removeAll { out.contains($0.nodeID) }
    }

    /// Whether only nodes that are no members any more had this admin address, which is two below
    /// that of their links unless a port was set by itself.
    private static func isGone(_ address: String, _ members: [MemberRow]) -> Bool {
        let parts = address.split(separator: ":")
        guard parts.count > 1, let port = parts.last.flatMap({ Int($0) }) else { return false }
        let host = address.dropLast(parts[parts.count - 1].count)
        let there = members.filter { $0.address == "\(host)\(port + 2)" }
        return !there.isEmpty && there.allSatisfy(\.isGone)
    }
}

struct Members: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "members",
        abstract: "List the cluster's members and their states, as one node sees them.",
        discussion: """
            The states are alive, suspect (not responding), unreachable (not responding for a long \
            time, but still a member), left and evicted.

            EXAMPLE
              quell members
            """
    )

    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false
    @Flag(name: .long, help: "List the cache nodes by region, including those recently lost.")
    var caches: Bool = false

    func run() throws {
        if caches { return try listCaches() }
        let members = try target.adminDoors().call { client throws(ClientError) in
            try client.members()
        }
        if json { return print(members.json) }
        var table: Table = Table(["Node", "State", "Role", "Zone", "Address", "Round trip", "ID"])
        for member in members.rows {
            let trip = member.roundTripMillis.map { "\($0) ms" } ?? "-"
            let role: String = member.role == "edge" ? "replica" : member.role
            let isFormer: Bool = member.state == "evicted"
            table.add(
                [
                    member.name, member.state, isFormer ? "former member" : role, member.zone,
                    member.address, member.state == "alive" ? trip : "", member.nodeID,
                ],
                piped: "\(member.name)\t\(member.state)\t\(member.role)\t\(member.zone)\t"
                    + "\(member.address)\t\(trip)\tid \(member.nodeID)"
            )
            if isFormer { table.add(remark: "This node ID was replaced or removed.", piped: nil) }
        }
        table.write()
    }
}
