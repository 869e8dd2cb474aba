// The list of tenant settings, and their values as requests read them.

package import Cluster
import NodeAPI
package import Suppression

extension TenantValue.Kind {
    /// Its definition.
    package var setting: any TenantSetting {
        switch self {
        case .domains: DomainsSetting()
        case .pages: PagesSetting()
        case .retention: RetentionSetting()
        case .softBounces: SoftBouncesSetting()
        case .labels: LabelsSetting()
        case .addresses: AddressesSetting()
        case .streamFlag(let flag): StreamFlagSetting(flag: flag)
        }
    }
}

/// The settings of one tenant.
package struct TenantSettings: Sendable {
    /// Its own link URL and mail domain; nil if it never had any.
    package private(set) var domains: TenantDomains?
    /// The branding of its pages; nil for the default.
    package private(set) var look: PageLook?
    /// The same as stored, which may have fields of a newer release.
    private(set) var pagesJSON: [UInt8]?
    package private(set) var retention: [Reason: Retention] = [:]
    /// Nil if repeated soft bounces always expire.
    package private(set) var softBounces: SoftBounceRule?
    /// What recipients read about its streams and topics.
    package private(set) var labels: [Scope: Labels] = [:]
    package private(set) var addresses: AddressStorage = AddressStorage()
    private var flagged: [StreamFlag: Set<StreamID>] = [:]

    package var essentialStreams: Set<StreamID> { streams(with: .essential) }

    /// Its streams that have a flag on.
    package func streams(with flag: StreamFlag) -> Set<StreamID> { flagged[flag] ?? [] }

    mutating func adopt(_ value: TenantValue) throws(Refused) {
        switch value {
        case .domains(let publicURL, let mailDomain):
            domains = try TenantDomains(publicURL: publicURL, mailDomain: mailDomain)
        case .pages(let json): (look, pagesJSON) = (PageLook.kept(json), json)
        case .retention(let rule): retention[rule.reason] = rule
        case .softBounces(let rule): softBounces = rule
        case .addresses(let storage): addresses = storage
        case .streamFlag(let flag, let stream, true): flagged[flag, default: []].insert(stream)
        case .streamFlag(let flag, let stream, false): flagged[flag]?.remove(stream)
        case .labels(let scope, let json): labels[scope] = Labels.stored(json)
        }
    }
}

extension KnownTenant {
    /// How the suppressions of one of its streams are stored.
    package func kind(of stream: KnownStream) -> StreamKind {
        guard stream.streamClass == .transactional else { return .marketing }
        return settings.essentialStreams.contains(stream.id) ? .essential : .transactional
    }

    /// Whether a scope is all of an essential stream.
    package func isWholeEssential(_ scope: Scope) -> Bool {
        scope.topic == .any && settings.essentialStreams.contains(scope.stream)
    }

    /// The scope and reason to store for a fact.
    package func resolve(_ fact: ReportedFact, in scope: Scope, isInferred: Bool = false)
        -> Resolved
    {
        let stream: KnownStream? = streams.first { $0.id == scope.stream }
        return Resolved(fact, in: scope, isInferred: isInferred, stream: stream.map(kind(of:)))
    }
}
