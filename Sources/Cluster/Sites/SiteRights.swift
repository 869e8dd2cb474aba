// Decides which messages pass between a site and its upstream node.
//
// A site may be in a thief's hands, so nothing here relies on what an honest one would send. The
// switches have no `default`: a new kind of message or write must be decided here before it builds.

public import Suppression

/// What an upstream node does with a site's message.
public enum SiteVerdict<Permitted: Equatable & Sendable>: Equatable, Sendable {
    /// Handle this, which is the message without the entries that are not permitted.
    case pass(Permitted)
    case ignore
    /// Respond to the write with this request ID with `busy`, so that the rest of an outbox passes.
    case refuse(Recipient)
    case close
}

/// The rights of the connections with one site key.
public struct SiteRights: Sendable {
    /// The key.
    public let key: SiteKey
    private let tenantID: @Sendable (String) -> TenantID?

    /// `tenantID` hashes a tenant's name, whether or not that tenant exists.
    public init(_ key: SiteKey, tenantID: @escaping @Sendable (String) -> TenantID?) {
        self.key = key
        self.tenantID = tenantID
    }

    /// Whether the site receives the function of this name; `functions` are the upstream node's.
    public func covers(function name: String, in functions: Rollout) -> Bool {
        name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
            && (!key.tenants.isLimited || functions.owners(ofFunction: name).allSatisfy(covers))
    }

    /// Whether the upstream node has this version, and the site may have it too.
    public func covers(version digest: ArtifactDigest, in functions: Rollout) -> Bool {
        functions.function(of: digest) != nil
            && functions.owner(ofVersion: digest).map(covers) ?? true
    }

    private func covers(tenant name: String) -> Bool {
        !key.tenants.isLimited || tenantID(name).map(key.tenants.contains) ?? false
    }

    /// Judges a message from the site.
    public func judge(_ message: CacheMessage, functions: Rollout) -> SiteVerdict<CacheMessage> {
        switch message {
        case .lookup, .scan: key.tenants.coversRecipients(of: message) ? .pass(message) : .close
        case .write(let write, let isAgain):
            write.drafts.allSatisfy(permits)
                ? .pass(.write(write.withoutDomainTag, isAgain: isAgain)) : .refuse(write.id)
        case .rollout(.want(let digest, _)):
            covers(version: digest, in: functions) ? .pass(message) : .ignore
        case .rollout(.have(let notices)):
            .pass(.rollout(.have(permitted(notices, functions))))
        case .rollout(.report(let reports)):
            .pass(.rollout(.report(permitted(reports, functions))))
        case .rollout(.piece), .rollout(.poll), .rollout(.vote): .ignore
        case .counts(.rows(let rows)): .pass(.counts(.rows(rows.filter(permits))))
        // A false testimony would stop all mail.
        case .testimony, .counts(.summary), .counts(.want), .marks, .verdicts,
            .news, .registers, .beat, .written:
            .close
        }
    }

    /// The part of a message that the site may receive; nil for none.
    ///
    /// `SiteSettings` selects the settings, and `Holder` the notifications, which it must count.
    public func outgoing(_ message: CacheMessage, functions: Rollout) -> CacheMessage? {
        switch message {
        case .registers, .marks, .verdicts, .written, .beat, .news, .rollout(.piece): message
        case .rollout(.have(let notices)):
            .rollout(.have(notices.filter { covers(version: $0.digest, in: functions) }))
        case .rollout(.report(let reports)):
            .rollout(.report(reports.filter { covers($0, in: functions) }))
        case .rollout(.want), .rollout(.poll), .rollout(.vote), .testimony, .counts, .lookup, .scan,
            .write:
            nil
        }
    }

    private func covers(_ report: TrialReport, in functions: Rollout) -> Bool {
        covers(function: report.name, in: functions)
            && (!key.tenants.isLimited || covers(version: report.digest, in: functions))
    }

    /// A deploy may reach the site first, and this list ends with its connection.
    private func permitted(_ notices: [ArtifactNotice], _ functions: Rollout) -> [ArtifactNotice] {
        notices.filter {
            covers(version: $0.digest, in: functions) || covers(function: $0.name, in: functions)
        }.map(\.sanitized)
    }

    /// Nodes keep a report until the function's next deploy, so its version must exist.
    private func permitted(_ reports: [TrialReport], _ functions: Rollout) -> [TrialReport] {
        reports.filter {
            covers(function: $0.name, in: functions) && functions.function(of: $0.digest) == $0.name
        }.map(\.sanitized)
    }

    private func permits(_ draft: Draft) -> Bool {
        switch draft {
        case .suppress(let record, let source, let expiresSeconds, _):
            // Readers convert an expiry to milliseconds, which must not overflow.
            let mayExpire: Bool =
                record.reason.mayExpire && expiresSeconds < Limits.keyMillisEnd / 1_000
            return [.oneClick, .page, .api, .resp, .function].contains(source)
                && (expiresSeconds == 0 || mayExpire) && permits(record)
        case .list(let list, _):
            return list.source == .resp && list.millis.isEmpty && list.origin == nil
                && permits(list.key(0))
        case .refs(let refs):
            // Nodes could not read a larger change back from the log or from a peer.
            let bytes: Int = refs.entries.reduce(0) {
                $0 + MarkKey.encodedBytes + 3 + $1.sealed.count
            }
            return bytes <= Limits.settingBytes && refs.entries.allSatisfy { permits(text: $0.key) }
        case .consent, .register, .repeats: return false
        }
    }

    /// Whether the site may suppress this record.
    ///
    /// Some reasons, such as `complaint`, always apply to the whole tenant. The API could not
    /// remove such a record if a site stored it for one stream.
    private func permits(_ record: MarkKey) -> Bool {
        key.tenants.contains(record.person.tenant) && Reason.known.contains(record.reason)
            && record.reason != .erasure && record.reason.widened(record.scope) == record.scope
    }

    /// Whether the site may store an address, an external ID or feedback under this key.
    private func permits(text place: MarkKey) -> Bool {
        guard place != place.person.addressKey else {
            return key.tenants.contains(place.person.tenant)
        }
        return permits(place.feedbackSubject ?? place)
    }

    /// Allows and observations have a `run`; only full nodes count suppressions.
    private func permits(_ row: CountRow) -> Bool {
        if let count: CountKey = CountKey(decoding: row.key.span) {
            return count.run != nil && key.tenants.contains(count.tenant)
                && row.value <= Limits.siteCount
        }
        guard let (_, name) = row.tag, let day = UInt16(exactly: row.value) else { return false }
        let tenant: TenantID = TenantID(raw: row.key.prefix(8).reduce(0) { $0 << 8 | UInt64($1) })
        return key.tenants.contains(tenant) && row == CountRow(tag: name, of: tenant, day: day)
            && !name.contains { $0 < 0x20 || $0 == 0x7F }
    }
}

extension HandedWrite {
    /// The write without its `actor`, if nodes would read that as the domain of a reported bounce.
    ///
    /// Probation removes a record whose writes all have a domain, and a new write replaces an older
    /// one of the same node run. A site that chose the domain could thus remove a hard bounce.
    fileprivate var withoutDomainTag: HandedWrite {
        let hasReport: Bool = drafts.contains {
            if case .suppress(_, let source, _, _) = $0 { source.isReport } else { false }
        }
        var write: HandedWrite = self
        if hasReport { write.actor = 0 }
        return write
    }
}

extension SiteTenants {
    /// False for a lookup or scan about a recipient of another tenant.
    public func coversRecipients(of message: CacheMessage) -> Bool {
        if case .lookup(_, let people) = message {
            return people.allSatisfy { contains($0.tenant) }
        }
        guard case .scan(_, let scan) = message else { return true }
        return scan.queries.allSatisfy { contains($0.person.tenant) }
    }
}
