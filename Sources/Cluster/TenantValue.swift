// The stored form of tenant settings. NodeCatalog's `TenantSetting` defines everything else.
//
//     register name      value after the tenant's ID; texts have a 16-bit length
//     domains/T          base URL of links | mail domain
//     pages/T            JSON
//     retention/T/R      as in Retention.swift
//     soft-bounces/T     count u8, 0 for off | window in days u16
//     labels/T/S/P       stream u32 | topic u32 | JSON
//     addresses/T        on u8 | cutoff in milliseconds u64
//     FLAG/T/S           stream u32 | on u8; for each `StreamFlag`, such as `essential`

public import Suppression

/// The content of one register of a tenant setting.
public enum TenantValue: Equatable, Sendable {
    /// The tenant's own `public_url` and `mail_domain`; empty for the node's.
    case domains(publicURL: String, mailDomain: String)
    /// The branding of its recipient pages.
    case pages(json: [UInt8])
    /// How long it keeps the history of one reason.
    case retention(Retention)
    /// When its soft bounces stop expiring; nil for never.
    case softBounces(SoftBounceRule?)
    /// What recipients read about one of its streams or topics.
    case labels(Scope, json: [UInt8])
    /// Whether it stores its recipients' addresses.
    case addresses(AddressStorage)
    /// Whether one of its streams has a flag.
    case streamFlag(StreamFlag, StreamID, isOn: Bool)

    /// The settings, by the word that starts a register's name and ends the admin route's path.
    public enum Kind: RawRepresentable, CaseIterable, Hashable, Sendable {
        case domains, pages, retention, softBounces, labels, addresses
        case streamFlag(StreamFlag)

        /// In the order of the OpenAPI description.
        public static let allCases: [Kind] =
            [.domains, .pages, .retention, .softBounces, .labels, .addresses]
            + StreamFlag.allCases.map(Kind.streamFlag)

        /// That word.
        public var rawValue: String {
            switch self {
            case .domains: "domains"
            case .pages: "pages"
            case .retention: "retention"
            case .softBounces: "soft-bounces"
            case .labels: "labels"
            case .addresses: "addresses"
            case .streamFlag(let flag): flag.rawValue
            }
        }

        /// The setting with this word.
        public init?(rawValue: String) {
            guard let kind = Kind.allCases.first(where: { $0.rawValue == rawValue }) else {
                return nil
            }
            self = kind
        }
    }

    /// The setting that this value belongs to.
    public var kind: Kind {
        switch self {
        case .domains: .domains
        case .pages: .pages
        case .retention: .retention
        case .softBounces: .softBounces
        case .labels: .labels
        case .addresses: .addresses
        case .streamFlag(let flag, _, _): .streamFlag(flag)
        }
    }

    func registerName(of tenant: TenantID) -> String {
        let stem: String = "\(kind.rawValue)/\(hexText(tenant.raw))"
        return switch self {
        case .domains, .pages, .softBounces, .addresses: stem
        case .retention(let rule): "\(stem)/\(hexText(rule.reason.raw))"
        case .streamFlag(_, let stream, _): "\(stem)/\(hexText(stream.raw))"
        case .labels(let scope, _):
            "\(stem)/\(hexText(scope.stream.raw))/\(hexText(scope.topic.raw))"
        }
    }

    func encode(into out: inout [UInt8]) {
        switch self {
        case .domains(let publicURL, let mailDomain):
            out.append(field: Array(publicURL.utf8))
            out.append(field: Array(mailDomain.utf8))
        case .pages(let json): out.append(field: json)
        case .retention(let rule): rule.encode(into: &out)
        case .softBounces(let rule):
            out.append(UInt8(rule?.count ?? 0))
            out.append(bigEndian: UInt16(rule?.windowDays ?? 0))
        case .addresses(let storage):
            out.append(storage.isOn ? 1 : 0)
            out.append(bigEndian: storage.cutoffMillis)
        case .streamFlag(_, let stream, let isOn):
            out.append(bigEndian: stream.raw)
            out.append(isOn ? 1 : 0)
        case .labels(let scope, let json):
            out.append(bigEndian: scope.stream.raw)
            out.append(bigEndian: scope.topic.raw)
            out.append(field: json)
        }
    }

    init(_ kind: Kind, _ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        switch kind {
        case .domains:
            let publicURL: String = try cursor.domain(bytes)
            self = .domains(publicURL: publicURL, mailDomain: try cursor.domain(bytes))
        case .pages: self = .pages(json: try cursor.field(bytes, limit: Limits.pagesSettingBytes))
        case .retention: self = .retention(try Retention(bytes, at: &cursor))
        case .softBounces:
            let count = Int(try cursor.u8(bytes))
            let days = Int(try cursor.u16(bytes))
            let rule = SoftBounceRule(count: count, windowDays: days)
            guard rule != nil || count == 0 && days == 0 else { throw .malformed }
            self = .softBounces(rule)
        case .addresses:
            let flag: UInt8 = try cursor.u8(bytes)
            guard flag <= 1 else { throw .malformed }
            var storage: AddressStorage = AddressStorage()
            storage.isOn = flag == 1
            storage.cutoffMillis = try cursor.u64(bytes)
            self = .addresses(storage)
        case .streamFlag(let flag):
            let stream: StreamID = StreamID(raw: try cursor.u32(bytes))
            self = .streamFlag(flag, stream, isOn: try cursor.flag(bytes))
        case .labels:
            let stream = StreamID(raw: try cursor.u32(bytes))
            let scope = Scope(stream: stream, topic: TopicID(raw: try cursor.u32(bytes)))
            self = .labels(scope, json: try cursor.field(bytes, limit: Limits.pagesSettingBytes))
        }
    }
}
