// The problems that a node has found, and the report in which it sends them to its peers.
//
// A finding travels as text, so a node can show causes that only a later release knows.

public import Suppression

extension Limits {
    /// The most findings in a report: 64 KiB at most, and more than an operator reads.
    static let findingsCount: Int = 48
    /// The longest text of a finding in bytes: a sentence with a path and a system error.
    static let findingTextBytes: Int = 600
}

/// One problem, and what to do about it.
public struct HealthFinding: Hashable, Sendable {
    /// How serious a finding is, the worst first.
    public enum Kind: UInt8, Sendable {
        /// Something has failed.
        case bad
        /// Something will fail, or has not finished.
        case warning
        /// A node could not be examined.
        case unseen
        /// A warning about the setup, which only `quell doctor` shows and which raises no alert.
        case advice
        /// A fact that explains slow answers, and that changes no exit code.
        case note
    }

    /// How serious it is.
    public let kind: Kind
    /// A fixed word for programs and alerts, such as `disk_space`.
    public let cause: String
    /// The name of the node that has the problem; empty for the whole cluster.
    public let node: String
    /// What is wrong.
    public let problem: String
    /// The next step.
    public let next: String

    /// Describes a problem.
    public init(_ kind: Kind, _ cause: String, node: String = "", _ problem: String, next: String) {
        self.kind = kind
        self.cause = cause
        self.node = node
        self.problem = problem
        self.next = next
    }
}

/// What a node knows about its own health, or about its cluster's.
public struct HealthReport: Equatable, Sendable {
    /// The problems.
    public var findings: [HealthFinding] = []
    /// The generation of the voters in which the node stores and confirms writes; 0 if it does not.
    public var votingGeneration: UInt64 = 0
    /// The voters that the node is connected to.
    public var connectedVoters: [NodeID] = []
    /// When the newest backup that the node knows was made; 0 for never.
    public var backupMillis: UInt64 = 0
    /// How many more voters may fail; only in a report about the cluster.
    public var toleratedFailures: Int?

    /// A report without findings.
    public init() {}

    func encode(into out: inout [UInt8]) {
        out.append(bigEndian: votingGeneration)
        out.append(bigEndian: backupMillis)
        out.append(UInt8(clamping: toleratedFailures ?? 255))
        out.append(UInt8(connectedVoters.count))
        for voter in connectedVoters { out.append(bigEndian: voter.raw) }
        var all: [HealthFinding] = findings
        if all.count > Limits.findingsCount {
            // A site's findings must not displace those of other nodes.
            all = findings.filter { !$0.isFromSite } + findings.filter(\.isFromSite)
        }
        let sent: ArraySlice<HealthFinding> = all.prefix(Limits.findingsCount)
        out.append(UInt8(sent.count))
        for finding in sent {
            out.append(finding.kind.rawValue)
            for text in [finding.cause, finding.node, finding.problem, finding.next] {
                out.append(field: Array(text.utf8.prefix(Limits.findingTextBytes)))
            }
        }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        votingGeneration = try cursor.u64(bytes)
        backupMillis = try cursor.u64(bytes)
        let tolerated: UInt8 = try cursor.u8(bytes)
        toleratedFailures = tolerated == 255 ? nil : Int(tolerated)
        let votersCount: UInt8 = try cursor.u8(bytes)
        for _ in 0..<votersCount { connectedVoters.append(NodeID(raw: try cursor.u64(bytes))) }
        let count: Int = Int(try cursor.u8(bytes))
        guard count <= Limits.findingsCount else { throw .malformed }
        for _ in 0..<count {
            let kind = HealthFinding.Kind(rawValue: try cursor.u8(bytes)) ?? .warning
            var texts: [String] = []
            for _ in 0..<4 {
                let text: [UInt8] = try cursor.field(bytes, limit: Limits.findingTextBytes)
                texts.append(String(decoding: text, as: UTF8.self))
            }
            findings.append(HealthFinding(kind, texts[0], node: texts[1], texts[2], next: texts[3]))
        }
    }
}
