// The values of a node's metrics, and the page that exports them. MetricsNames.swift declares them.
//
// Labels come from closed enums, never from a recipient, an address or a token.

package import Cluster
package import FunctionHost
import Suppression
package import Synchronization

/// The numbers of one serving loop; written there, read anywhere.
package final class LoopMetrics: Sendable {
    package let acknowledge = Histogram()
    package let checkAnswer = Histogram()
    package let loopLag = Histogram()
    package let allowed = Counter()
    package let denied = Counter()
    package let unknown = Counter()
    let overlay = Gauge()
    package let missed = Counter()
    package let requests = Gauge()
    package let connections = Gauge()
    package let refusedRequests = Gauge()
    package let crowded = Gauge()
    package let overMemory: Gauge = Gauge()
    package let departedCalls: Gauge = Gauge()
    package let queuedCalls: Gauge = Gauge()
    package let turnedAway = Gauge()
    package let busyNanos = Gauge()
    /// Rises twice a second while the worker thread runs.
    package let sweeps: Counter = Counter()
    package let cacheHits = Counter()
    package let cacheMisses = Counter()
    package let cacheScanned: Counter = Counter()
    package let cacheWaiting = Gauge()
    package let cachePeople = Gauge()
    /// The rules that this worker thread does not run although their grace period is over.
    package let overdueRules: Mutex<[String]> = Mutex([])
    /// What this worker thread has compared for each running shadow.
    package let shadows: Mutex<[ShadowKey: ShadowTally]> = Mutex([:])
    package let badTokens = Counter()
    package let mails = InlineArray<8, Counter> { _ in Counter() }
    package let milter = InlineArray<9, Counter> { _ in Counter() }
    package let quorumAcknowledgments = Counter()
    package let localAcknowledgments = Counter()
    package let clicks = Counter()
    /// Hard bounces that webhooks and inbound mail reported.
    package let hardBounces: Counter = Counter()
    /// Reported bounces that the sender, the message or the network caused.
    package let senderRefusals: Counter = Counter()
    package let refusals = InlineArray<11, Counter> { _ in Counter() }
    package let damaged = Counter()
    let deniedFromMemory: Counter = Counter()

    init() {}
}

/// The numbers of the node loop and of the two storage threads.
package final class NodeMetrics: Sendable {
    package let logCommit = Histogram()
    package let logRecords = Counter()
    package let checkpoint = Histogram()
    package let checkpointLag = Gauge()
    package let marks = Gauge()
    package let filterBytes = Gauge()
    package let probations = Gauge()
    /// Campaign counts, which are stored and replicated instead of exported.
    package let counts: CountInbox = CountInbox()
    /// The places for writes that the worker threads have taken; not exported.
    package let writePlaces: TakenPlaces = TakenPlaces()
    package let loopLag = Histogram()
    package let failed = Gauge()
    /// Of the file system of the data directory, for who is not root.
    package let diskFree = Gauge()
    package let diskSize = Gauge()
    package let peersLinked = Gauge()
    package let peersMissing = Gauge()
    package let peersDropped = Gauge()
    package let peerFirsts = Gauge()
    package let peerRepeats = Gauge()
    package let peersMalformed = Gauge()
    package let peerStrangers = Gauge()
    package let cloned = Gauge()
    /// Cache nodes that ask this one.
    package let guests = Gauge()
    package let outboxEntries: Gauge = Gauge()
    package let outboxAgeSeconds: Gauge = Gauge()
    package let outboxRefused: Gauge = Gauge()
    package let overdueRules: Gauge = Gauge()
    package let refusedRegisters = Counter()
    package let members = MemberMetrics()
    package let state = StateMetrics()
    package let repairDifferences = Counter()
    package let repairBytes = Counter()
    package let repairUnequal = Gauge()
    package let repairDamaged = Gauge()
    package let clockOffsetSeconds = Gauge()
    package let verifyAge = Gauge()
    package let repairCleanAge = Gauge()
    package let corruptionFound = Counter()
    package let joiningLeft = Gauge()
    package let readiness = PublishedReadiness()
    package let writability = PublishedReadiness()
    package let voting: PublishedReadiness = PublishedReadiness()
    package let adminOpen = Gauge()
    package let listeners: ListenerMetrics
    package let closed = Gauge()
    package let findingCauses: Mutex<[String]> = Mutex([])
    package let offSeconds = Gauge()
    /// Since 1970.
    package let startSeconds = Gauge()
    /// -1 without a backup.
    package let backupSeconds = Gauge()
    package let uploadsPending = Gauge()
    package let uploadFailures = Gauge()
    package let backupFailures: Gauge = Gauge()
    package let owed = Gauge()
    package let localCount = Gauge()
    /// -1 if the node has never acknowledged a write as `local`.
    package let localAgeSeconds = Gauge()
    package let unseenNanos = Gauge()
    package let receiptsSent = Gauge()
    package let receiptsReceived = Gauge()
    package let visible = Histogram()
    /// -1 without a proof.
    package let stalenessMillis = Gauge()
    /// What serves, with its counts; set once, before anything is served.
    package let functions = Mutex(FunctionRuntime.builtIn([]))

    package init(listeners: ListenerMetrics = ListenerMetrics()) { self.listeners = listeners }
}

/// How many writes a peer lacks of this node, and this node of the peer.
package typealias PeerLag = (name: String, behind: Int, lacking: Int)

/// Writes the text format of Prometheus 0.0.4.
package struct MetricsPage {
    private(set) var text: [UInt8] = []

    mutating func head(_ name: MetricName, _ type: String) {
        append("# HELP \(name.rawValue) \(name.help)\n")
        append("# TYPE \(name.rawValue) \(type)\n")
    }

    mutating func sample(_ name: MetricName, labels: String = "", _ value: String) {
        append(name.rawValue)
        if !labels.isEmpty { append("{\(labels)}") }
        append(" \(value)\n")
    }

    mutating func histogram(_ name: MetricName, _ parts: [Histogram]) {
        head(name, "histogram")
        var total: UInt64 = 0
        for i in 0...Histogram.bucketsCount {
            total += parts.reduce(0) { $0 + $1.count(inBucket: i) }
            let bound =
                i == Histogram.bucketsCount
                ? "+Inf" : "\(Double(UInt64(1) << UInt64(i)) / 1_000_000)"
            append("\(name.rawValue)_bucket{le=\"\(bound)\"} \(total)\n")
        }
        append("\(name.rawValue)_sum \(parts.reduce(0) { $0 + $1.sumSeconds })\n")
        append("\(name.rawValue)_count \(total)\n")
    }

    private mutating func append(_ string: String) { text.append(contentsOf: string.utf8) }
}

extension MetricsPage {
    /// The whole page of a node.
    package static func write(
        node: NodeMetrics,
        loops: [LoopMetrics],
        peers: [PeerLag],
        name: String,
        version: String
    ) -> [UInt8] {
        var page = MetricsPage()
        page.histogram(.acknowledge, loops.map(\.acknowledge))
        page.head(.writeRefusals, "counter")
        for refusal in Refusal.all {
            let total = loops.reduce(0) { $0 + $1.refusals[Int(refusal.rawValue)].total }
            page.sample(.writeRefusals, labels: "cause=\"\(refusal.word)\"", "\(total)")
        }
        page.writes(node, loops)
        page.histogram(.checkAnswer, loops.map(\.checkAnswer))
        page.head(.decisions, "counter")
        let decisions: [(Decision, KeyPath<LoopMetrics, Counter>)] = [
            (.allow, \.allowed), (.deny, \.denied), (.unknown, \.unknown),
        ]
        for (decision, path) in decisions {
            let total = loops.reduce(0) { $0 + $1[keyPath: path].total }
            page.sample(.decisions, labels: "decision=\"\(decision.name)\"", "\(total)")
        }
        page.head(.leaseStaleness, "gauge")
        // Prometheus compares NaN with nothing, so "no proof" is not mistaken for "just proved".
        let millis = node.stalenessMillis.now
        page.sample(.leaseStaleness, millis < 0 ? "NaN" : "\(Double(millis) / 1_000)")
        page.histogram(.logCommit, [node.logCommit])
        page.sum(.logRecords, "counter", [node.logRecords.total])
        page.histogram(.checkpoint, [node.checkpoint])
        page.gauge(.checkpointLag, node.checkpointLag)
        page.gauge(.marks, node.marks)
        page.gauge(.filter, node.filterBytes)
        page.sum(.deniedFromMemory, "counter", loops.map(\.deniedFromMemory.total))
        page.sum(.damaged, "counter", loops.map(\.damaged.total))
        page.gauge(.failed, node.failed)
        page.gauge(.diskFree, node.diskFree)
        page.gauge(.diskSize, node.diskSize)
        page.histogram(.loopLag, loops.map(\.loopLag) + [node.loopLag])
        page.head(.overlay, "gauge")
        for (i, loop) in loops.enumerated() {
            page.sample(.overlay, labels: "loop=\"\(i)\"", "\(loop.overlay.now)")
        }
        page.sum(.missed, "counter", loops.map(\.missed.total))
        page.sum(.requests, "counter", loops.map { UInt64($0.requests.now) })
        page.sum(.connections, "gauge", loops.map { UInt64($0.connections.now) })
        page.sum(.refused, "counter", loops.map { UInt64($0.refusedRequests.now) })
        page.sum(.crowded, "counter", loops.map { UInt64($0.crowded.now) })
        page.sum(.overMemory, "counter", loops.map { UInt64($0.overMemory.now) })
        page.sum(.departedCalls, "gauge", loops.map { UInt64($0.departedCalls.now) })
        page.sum(.turnedAway, "counter", loops.map { UInt64($0.turnedAway.now) })
        page.listeners(node.listeners)
        page.caches(node, loops)
        page.sum(.badTokens, "counter", loops.map(\.badTokens.total))
        page.mails(loops)
        page.milterMessages(loops)
        page.gauge(.probations, node.probations)
        page.gauge(.peersLinked, node.peersLinked)
        page.gauge(.peersMissing, node.peersMissing)
        page.sum(.peersDropped, "counter", [UInt64(node.peersDropped.now)])
        page.sum(.peerFirsts, "counter", [UInt64(node.peerFirsts.now)])
        page.sum(.peerRepeats, "counter", [UInt64(node.peerRepeats.now)])
        page.sum(.peersMalformed, "counter", [UInt64(node.peersMalformed.now)])
        page.sum(.peerStrangers, "counter", [UInt64(node.peerStrangers.now)])
        page.gauge(.cloned, node.cloned)
        page.sum(.refusedRegisters, "counter", [node.refusedRegisters.total])
        page.members(node.members)
        page.sum(.repairDifferences, "counter", [node.repairDifferences.total])
        page.sum(.repairBytes, "counter", [node.repairBytes.total])
        page.gauge(.repairUnequal, node.repairUnequal)
        page.gauge(.repairDamaged, node.repairDamaged)
        page.gauge(.clockOffset, node.clockOffsetSeconds)
        page.gauge(.repairCleanAge, node.repairCleanAge)
        page.gauge(.verifyAge, node.verifyAge)
        page.sum(.corruptionFound, "counter", [node.corruptionFound.total])
        page.gauge(.joiningLeft, node.joiningLeft)
        page.peers(node, peers)
        page.head(.ready, "gauge")
        page.sample(.ready, node.readiness.isReady ? "1" : "0")
        page.head(.writable, "gauge")
        page.sample(.writable, node.writability.isReady ? "1" : "0")
        page.gauge(.adminOpen, node.adminOpen)
        page.gauge(.closed, node.closed)
        page.head(.findings, "gauge")
        let causes: [String] = node.findingCauses.withLock { $0 }.map(\.asLabel)
        // One cause is always there, so that a healthy cluster shows as 0.
        for cause in Set(causes + ["tolerance"]).sorted() {
            let count: Int = causes.count { $0 == cause }
            page.sample(.findings, labels: "cause=\"\(cause)\"", "\(count)")
        }
        page.head(.off, "gauge")
        // For ever, so that the shortest time of all is that of a node which has been here before.
        let off = node.offSeconds.now
        page.sample(.off, off < 0 ? "+Inf" : "\(off)")
        page.gauge(.start, node.startSeconds)
        page.head(.backupAge, "gauge")
        // Infinitely old, so that a rule about old ones finds a cluster that has none.
        let age = node.backupSeconds.now
        page.sample(.backupAge, age < 0 ? "+Inf" : "\(age)")
        page.gauge(.backupFailures, node.backupFailures)
        page.gauge(.uploadsPending, node.uploadsPending)
        page.sum(.uploadFailures, "counter", [UInt64(node.uploadFailures.now)])
        page.functions(node.functions.withLock { $0 })
        page.gauge(.overdueRules, node.overdueRules)
        page.state(node.state)
        page.head(.build, "gauge")
        page.sample(.build, labels: "node=\"\(name)\",version=\"\(version)\"", "1")
        return page.text
    }

    /// How safe and how soon.
    private mutating func writes(_ node: NodeMetrics, _ loops: [LoopMetrics]) {
        head(.acknowledgments, "counter")
        let quorum = loops.reduce(0) { $0 + $1.quorumAcknowledgments.total }
        let local = loops.reduce(0) { $0 + $1.localAcknowledgments.total }
        sample(.acknowledgments, labels: "durability=\"quorum\"", "\(quorum)")
        sample(.acknowledgments, labels: "durability=\"local\"", "\(local)")
        sum(.clicks, "counter", loops.map(\.clicks.total))
        sum(.hardBounces, "counter", loops.map(\.hardBounces.total))
        sum(.senderRefusals, "counter", loops.map(\.senderRefusals.total))
        gauge(.owed, node.owed)
        gauge(.localCount, node.localCount)
        head(.localAge, "gauge")
        let localAge: Int = node.localAgeSeconds.now
        sample(.localAge, localAge < 0 ? "+Inf" : "\(localAge)")
        histogram(.visible, [node.visible])
        head(.unseen, "gauge")
        sample(.unseen, "\(Double(node.unseenNanos.now) / 1_000_000_000)")
    }

    /// What an autoscaler of cache nodes looks at, and what they cost their holders.
    private mutating func caches(_ node: NodeMetrics, _ loops: [LoopMetrics]) {
        head(.busy, "counter")
        for (i, loop) in loops.enumerated() {
            sample(.busy, labels: "loop=\"\(i)\"", "\(Double(loop.busyNanos.now) / 1_000_000_000)")
        }
        sum(.cacheHits, "counter", loops.map(\.cacheHits.total))
        sum(.cacheMisses, "counter", loops.map(\.cacheMisses.total))
        sum(.cacheScanned, "counter", loops.map(\.cacheScanned.total))
        sum(.cacheWaiting, "gauge", loops.map { UInt64($0.cacheWaiting.now) })
        sum(.cachePeople, "gauge", loops.map { UInt64($0.cachePeople.now) })
        gauge(.cacheGuests, node.guests)
        gauge(.outboxEntries, node.outboxEntries)
        gauge(.outboxAge, node.outboxAgeSeconds)
        sum(.outboxRefused, "counter", [UInt64(node.outboxRefused.now)])
    }

    /// One sample a known node: voters and linked nodes, 64 at the most.
    private mutating func peers(_ node: NodeMetrics, _ peers: [PeerLag]) {
        for (name, count) in [(MetricName.behind, \PeerLag.behind), (.lacking, \.lacking)] {
            head(name, "gauge")
            // A wiped voter that is back has its name twice, and one repeated sample would cost the
            // whole page.
            let most = Dictionary(
                peers.map { ($0.name.asLabel, $0[keyPath: count]) },
                uniquingKeysWith: max
            )
            for (label, count) in most.sorted(by: { $0.key < $1.key }) {
                sample(name, labels: "peer=\"\(label)\"", "\(count)")
            }
        }
        head(.receipts, "counter")
        sample(.receipts, labels: "direction=\"sent\"", "\(node.receiptsSent.now)")
        sample(.receipts, labels: "direction=\"received\"", "\(node.receiptsReceived.now)")
    }

    mutating func sum(_ name: MetricName, _ type: String, _ parts: [UInt64]) {
        head(name, type)
        sample(name, "\(parts.reduce(0, +))")
    }

    mutating func gauge(_ name: MetricName, _ gauge: Gauge) {
        head(name, "gauge")
        sample(name, "\(gauge.now)")
    }
}

extension String {
    /// The name as a label: what came over a link may hold any byte.
    fileprivate var asLabel: String {
        String(
            map { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) ? $0 : "_" }
        )
    }
}

extension Refusal {
    /// All of them, for the metric's label.
    static let all: [Refusal] = [
        .notDurable, .full, .busy, .failed, .otherBody, .unobserved, .superseded, .notChosen,
        .unready, .evicted, .outOfContact,
    ]

    /// The label.
    var word: String {
        switch self {
        case .notDurable: "not_durable"
        case .full: "full"
        case .busy: "busy"
        case .failed: "failed"
        case .otherBody: "other_body"
        case .unobserved: "unobserved"
        case .superseded: "superseded"
        case .notChosen: "not_chosen"
        case .unready: "unready"
        case .evicted: "evicted"
        case .outOfContact: "out_of_contact"
        }
    }
}
