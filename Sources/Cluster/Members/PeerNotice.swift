// What nodes tell each other for operators only, and its bytes (Docs/internals/formats.md, Peer
// messages).
//
// No decision about an opt-out depends on a notice, so notices bypass the state machines. They are
// the same between members and on a cache node's connections.

public import Suppression

/// The parts of a node's configuration that `quell doctor` examines.
public struct NodeProfile: Equatable, Sendable {
    /// Ways to ask for a check on which some rules cannot work.
    public struct Limitations: OptionSet, Sendable {
        /// The bits in a profile's flags.
        public let rawValue: UInt8

        /// Takes the bits that this release knows.
        public init(rawValue: UInt8) { self.rawValue = rawValue & 0b1_1100 }

        /// The RESP listener, which passes no attributes.
        public static let resp: Limitations = Limitations(rawValue: 4)
        /// Postfix's policy service and tables, which pass no attributes.
        public static let postfix: Limitations = Limitations(rawValue: 8)
        /// A cache node, which cannot count messages.
        public static let cacheNode: Limitations = Limitations(rawValue: 16)
    }

    /// The node's name.
    public var name: String
    /// What the node's unsubscribe links begin with.
    public var publicURL: String
    /// Other machines can reach the admin listener without TLS.
    public var isAdminExposed: Bool
    /// The node's only backups are on the disk of its data directory.
    public var hasBackupsOnDataDisk: Bool
    /// The admin listener serves `/metrics` without a key.
    public var hasKeylessMetrics: Bool = true
    /// The node has `site_listen`, or has not said that it lacks it.
    public var mayServeSites: Bool = true
    /// Those of the node and of its cache nodes.
    public var limitations: Limitations = []
    /// The node's findings; nil while it has no connection.
    public var health: HealthReport?

    /// Puts a profile together.
    public init(name: String, publicURL: String, isAdminExposed: Bool, hasBackupsOnDataDisk: Bool) {
        self.name = name
        self.publicURL = publicURL
        self.isAdminExposed = isAdminExposed
        self.hasBackupsOnDataDisk = hasBackupsOnDataDisk
    }
}

/// A message that may be lost or repeated.
public enum PeerNotice: Equatable, Sendable {
    /// The minute since 1970 in which API keys were last used, by the first 64 bits of their hash.
    case keyUses([UInt64: UInt32])
    /// The sender's own configuration.
    case profile(NodeProfile)
    /// Asks a cache node for the log of a function.
    case wantLog(number: UInt64, function: String)
    /// The answer to the request with this number.
    case log(number: UInt64, [FunctionLogEntry])
    /// Tells a member about the sender's cache nodes.
    case caches([CacheReport])
    /// Tells a cache node the `host:port` of each full node.
    case fullNodes([NodeID: String])
    /// The `PurgeOrders.hash` of the sender if it has finished every purge, or 0.
    case purged(UInt64)
    /// The functions of the sender or of a cache node, for a member.
    case fleet(FleetUpdate)
    /// Asks a member for a function's log on itself or on one of its cache nodes.
    case wantNodeLog(number: UInt64, function: String, NodeID)
    /// A node's counts for a shadow. It is a `fleet` notice whose first byte release 0.7.0 does not
    /// know, so such a node ignores it; a new kind of message would end the connection.
    case shadow(ShadowReport, isRelayed: Bool)
    /// The request counts of the sender or of one of its cache nodes, for a member.
    case traffic(TrafficReport)

    /// Whether a frame is one of these messages.
    public static func isNotice(_ frame: Span<UInt8>) -> Bool {
        frame.count >= 2 && frame[0] == Message.version
            && ((88...94).contains(frame[1]) || (104...105).contains(frame[1]))
    }

    /// The whole frame.
    public var encoded: [UInt8] {
        var out: [UInt8] = [Message.version]
        switch self {
        case .keyUses(let minutes):
            out.append(88)
            for (key, minute) in minutes.sorted(by: { $0.key < $1.key }) {
                out.append(bigEndian: key)
                out.append(bigEndian: minute)
            }
        case .profile(let profile):
            out.append(89)
            out.append(field: Array(profile.name.utf8))
            out.append(field: Array(profile.publicURL.utf8))
            var flags: UInt8 = profile.isAdminExposed ? 1 : 0
            if profile.hasBackupsOnDataDisk { flags |= 2 }
            if !profile.hasKeylessMetrics { flags |= 32 }
            if !profile.mayServeSites { flags |= 64 }
            out.append(flags | profile.limitations.rawValue)
            profile.health?.encode(into: &out)
        case .wantLog(let number, let function):
            out.append(90)
            out.append(bigEndian: number)
            out.append(field: Array(function.utf8))
        case .log(let number, let entries):
            out.append(91)
            out.append(bigEndian: number)
            for entry in entries { entry.encode(into: &out) }
        case .caches(let reports):
            out.append(92)
            // One report has at most half a frame.
            for report in reports where out.count < Limits.messageBytes / 4 {
                report.encode(into: &out)
            }
        case .fullNodes(let addresses):
            out.append(93)
            for (node, address) in addresses.sorted(by: { $0.key.raw < $1.key.raw }) {
                out.append(bigEndian: node.raw)
                out.append(field: Array(address.utf8))
            }
        case .purged(let hash):
            out.append(94)
            out.append(bigEndian: hash)
        case .fleet(let update):
            out += [104, update.presence.rawValue]
            out.append(bigEndian: update.absentNanos)
            update.report.encode(into: &out)
        case .shadow(let report, let isRelayed):
            out += [104, isRelayed ? 17 : 16]
            report.encode(into: &out)
        case .traffic(let report):
            out += [104, 18]
            report.encode(into: &out)
        case .wantNodeLog(let number, let function, let node):
            out.append(105)
            out.append(bigEndian: number)
            out.append(field: Array(function.utf8))
            out.append(bigEndian: node.raw)
        }
        return out
    }

    /// Reads one frame.
    public init(decoding bytes: Span<UInt8>) throws(DecodeError) {
        guard PeerNotice.isNotice(bytes) else { throw .malformed }
        var cursor = ByteCursor(at: 2)
        if bytes[1] == 88 {
            var minutes: [UInt64: UInt32] = [:]
            while cursor.offset < bytes.count {
                let key: UInt64 = try cursor.u64(bytes)
                minutes[key] = try cursor.u32(bytes)
            }
            self = .keyUses(minutes)
            return
        }
        if bytes[1] == 90 {
            self = .wantLog(number: try cursor.u64(bytes), function: try cursor.name(bytes))
            return
        }
        if bytes[1] == 91 {
            let number: UInt64 = try cursor.u64(bytes)
            var entries: [FunctionLogEntry] = []
            while cursor.offset < bytes.count {
                guard entries.count < FunctionLogEntry.mostCount else { throw .malformed }
                entries.append(try FunctionLogEntry(bytes, at: &cursor))
            }
            self = .log(number: number, entries)
            return
        }
        if bytes[1] == 92 {
            var reports: [CacheReport] = []
            while cursor.offset < bytes.count {
                reports.append(try CacheReport(bytes, at: &cursor))
            }
            self = .caches(reports)
            return
        }
        if bytes[1] == 93 {
            var addresses: [NodeID: String] = [:]
            while cursor.offset < bytes.count {
                let node: NodeID = NodeID(raw: try cursor.u64(bytes))
                addresses[node] = try cursor.domain(bytes)
            }
            self = .fullNodes(addresses)
            return
        }
        if bytes[1] == 94 {
            self = .purged(try cursor.u64(bytes))
            guard cursor.offset == bytes.count else { throw .malformed }
            return
        }
        if bytes[1] == 104 {
            let first: UInt8 = try cursor.u8(bytes)
            if first == 16 || first == 17 {
                self = .shadow(try ShadowReport(bytes, at: &cursor), isRelayed: first == 17)
                return
            }
            if first == 18 {
                self = .traffic(try TrafficReport(bytes, at: &cursor))
                return
            }
            guard let presence = FleetUpdate.Presence(rawValue: first) else { throw .malformed }
            let nanos: UInt64 = try cursor.u64(bytes)
            let report: NodeReport = try NodeReport(bytes, at: &cursor)
            self = .fleet(FleetUpdate(presence, report, absentNanos: nanos))
            return
        }
        if bytes[1] == 105 {
            self = .wantNodeLog(
                number: try cursor.u64(bytes),
                function: try cursor.name(bytes),
                NodeID(raw: try cursor.u64(bytes))
            )
            return
        }
        let name: String = try cursor.name(bytes)
        let url: String = try cursor.domain(bytes)
        let flags: UInt8 = try cursor.u8(bytes)
        var profile: NodeProfile = NodeProfile(
            name: name,
            publicURL: url,
            isAdminExposed: flags & 1 != 0,
            hasBackupsOnDataDisk: flags & 2 != 0
        )
        profile.hasKeylessMetrics = flags & 32 == 0
        profile.mayServeSites = flags & 64 == 0
        profile.limitations = NodeProfile.Limitations(rawValue: flags)
        if cursor.offset < bytes.count { profile.health = try HealthReport(bytes, at: &cursor) }
        self = .profile(profile)
    }
}
