// Recognizes echoes: a provider's reports of entries that `quell forward` put on its list.
//
// Storing an echo would widen a suppression or undo a resubscription. The function marks the events
// that can be echoes. The node leaves one out only if a forwarder to that provider copies a record
// that the recipient has or had. An event does not name its account at the provider, so a repair
// round may never see it. With repair, the node therefore stores the other events too, but first
// confirms that it has every record that the forwarder can have copied.

import Cluster
import FunctionKit
import NodeAPI
import NodeCatalog
import NodeShared
import Records
import Storage
import Suppression
import WorkerCore

/// Why an event counts as an echo.
enum Echo {
    /// A forwarder copies an active suppression of the recipient.
    case active
    /// That suppression has been removed.
    case removed
    /// The forwarder itself is only assumed.
    case assumed
    /// The URL says that a repair round decides.
    case repaired

    var logLine: String {
        switch self {
        case .active: "ignored the provider's report of a suppression that Quell forwards"
        case .repaired: "ignored the report of a list entry; provider repair imports new entries"
        case .removed:
            "skipped a stop for a recipient whose forwarded suppression was removed; delete the "
                + "provider's entry, or suppress the recipient in Quell"
        case .assumed:
            "skipped a stop that Quell may have forwarded; if no forwarder runs, add "
                + "?forwarder=none to the URL or see `quell tenant forwarders`"
        }
    }
}

/// The forwarders that can explain the events of one request.
struct EchoFilter {
    private let worker: WorkerContext
    private let forwarders: [ProviderForwarder]
    private let isAssumed: Bool
    private let isRepaired: Bool
    /// Those of the forwarders that also copy pauses.
    private let repairing: [ProviderForwarder]

    /// Whether only a node that is up to date may decide that an event is no echo.
    var needsCurrentRecords: Bool { !repairing.isEmpty }

    /// The filters for a webhook's tenants; a tenant has none if all of its events are stored.
    static func byTenant(
        _ tenants: [KnownTenant],
        _ call: Call,
        _ worker: WorkerContext
    ) -> [TenantID: EchoFilter] {
        guard !tenants.isEmpty else { return [:] }
        let mode: [UInt8] = (call.parameter("forwarder") ?? []).map(\.lowercasedASCII)
        guard !mode.equals("none") else { return [:] }
        let all: [ProviderForwarder.Service] = ProviderForwarder.Service.allCases
        let services: [ProviderForwarder.Service] = all.filter { $0.mayHaveSent(call.body) }
        var seen: Set<TenantID> = []
        var filters: [TenantID: EchoFilter] = [:]
        for tenant in tenants where seen.insert(tenant.id).inserted {
            // A cache node has no records to compare.
            guard let filter = EchoFilter(of: services, mode: mode, tenant, worker),
                worker.cache == nil || filter.isRepaired || filter.needsCurrentRecords
            else { continue }
            filters[tenant.id] = filter
        }
        return filters
    }

    /// Nil if no forwarder to these providers is announced, assumed or declared by `mode`.
    init?(
        of services: [ProviderForwarder.Service],
        mode: [UInt8] = [],
        _ tenant: KnownTenant,
        _ worker: WorkerContext
    ) {
        let all: [ProviderForwarder.Service] = ProviderForwarder.Service.allCases
        let announced: [ProviderForwarder] = worker.catalog.forwarders(of: tenant.id)
            .filter { services.contains($0.service) }
        let isAssumed: Bool = announced.isEmpty && !mode.equals("copy") && !mode.equals("repair")
        let isRepaired: Bool = mode.equals("repair")
        let repairing: [ProviderForwarder] = announced.filter {
            worker.catalog.status(of: $0, tenant.id).repairs
        }
        // Another provider's list is filled by a user's own code, which announces nothing.
        guard !isAssumed || services.isEmpty || worker.catalog.assumesForwarder(of: tenant.id)
        else { return nil }
        self.worker = worker
        self.isAssumed = isAssumed
        self.isRepaired = isRepaired
        self.repairing = repairing
        forwarders = announced.isEmpty ? all.map { ProviderForwarder($0) } : announced
    }

    /// Nil if the event must be stored, which includes a recipient whose records are unreadable.
    func echo(about subject: RecordSubject) -> Echo? {
        if isRepaired { return .repaired }
        guard worker.cache == nil else { return nil }
        let seconds: UInt64 = worker.now().wallMillis / 1_000
        var found: Echo?
        for case let person? in [subject.person, subject.addressDomain?.person] {
            do {
                let known: RecipientRecords = try worker.view.records(of: person, now: worker.now())
                for record in known.records where record.mark != nil {
                    let key: MarkKey = record.key
                    guard forwarders.contains(where: { $0.mayCopy(key) }) else { continue }
                    if forwarders.contains(where: { $0.copies(key, in: known) }) {
                        found = .active
                    } else if key.reason == .pause, repairing.contains(where: { $0.mayCopy(key) }) {
                        let isPaused: Bool = record.mark?.isSuppressed(atSeconds: seconds) == true
                        found = isPaused ? Echo.active : found ?? Echo.removed
                    } else if found == nil, try wasPermanent(record) {
                        found = .removed
                    }
                }
            } catch { return nil }
        }
        return found != nil && isAssumed ? .assumed : found
    }

    /// Whether a record has or had a suppression without an expiry.
    private func wasPermanent(_ record: KeyedMark) throws -> Bool {
        guard record.key.reason.mayExpire else { return true }
        let past: [PastSuppression] = try worker.view.past(of: record.key).suppressions
        return (past.map(\.suppression) + (record.mark?.suppressions ?? []))
            .contains { $0.expiresSeconds == 0 }
    }
}

extension ProviderForwarder.Service {
    /// Whether a body has the word with which this provider reports an entry of its list.
    ///
    /// The node looks for itself because the function ABI has no field for the provider.
    fileprivate func mayHaveSent(_ body: [UInt8]) -> Bool {
        let word: StaticString =
            switch self {
            case .ses: "suppressionlist"
            case .sendgrid: "subscribed address"
            case .mailgun: "suppress-unsubscribe"
            case .postmark: "subscriptionchange"
            }
        return body.indices.contains {
            body[$0] | 0x20 == UInt8(ascii: "s") && body.holds(ignoringCase: word, at: $0)
        }
    }
}
