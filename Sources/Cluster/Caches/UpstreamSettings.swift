// Finds the settings that a cache node has, but that the cluster has lost.
//
// A cache node merges every setting that it receives. After the voters' disks are rolled back, a
// lost setting would therefore keep winning over newer ones with lower numbers.
//
// A setting stays while a connected upstream node has it, because that node will not send it again.
// Afterwards it is unconfirmed. It is lost once an upstream node that lacks it reports a lease from
// a later time, which a node that only lags cannot do.
//
// A cut-off or evicted upstream node may have the lost settings too. If it has missed a
// `quell recover accept`, it keeps no setting alive until it has that acceptance or a new lease.
//
// A site also drops the settings that retiring an admin key has withdrawn. So it ignores an
// upstream node whose lease is far older than another's, which may be cut off and unaware of that.

package import Suppression

/// The settings that each upstream node of a cache node has sent.
package struct UpstreamSettings: Sendable {
    /// A node keeps one version of a setting for each signer.
    private struct Slot: Hashable, Sendable {
        let name: [UInt8]
        let patron: [UInt8]
    }

    private struct Upstream: Sendable {
        var settings: [Slot: Register] = [:]
        /// The parts of a transfer that is not complete yet.
        var arriving: [Register] = []
        var accepted: Era = Era(number: 0)
        /// Since when the node is known to lack the latest acceptance.
        var behindNanos: UInt64?
        var isIgnored: Bool = false
    }

    private var upstreams: [CacheLink: Upstream] = [:]
    private var unconfirmed: [Slot: (register: Register, sinceNanos: UInt64)] = [:]
    private var accepted: Era = Era(number: 0)
    /// The time of the lease with which `unconfirmed` was last compared.
    private var reviewedNanos: UInt64 = 0

    private let isSite: Bool

    /// Starts without settings.
    package init(isSite: Bool = false) { self.isSite = isSite }

    /// The settings that are not lost, possibly in several versions.
    package var remaining: [Register] {
        upstreams.values.filter { !$0.isIgnored }.flatMap(\.settings.values)
            + unconfirmed.values.map(\.register)
    }

    /// Notes one part of a transfer of settings.
    package mutating func received(
        _ part: [Register],
        isLast: Bool,
        over link: CacheLink,
        now: UInt64
    ) {
        var upstream: Upstream = upstreams.removeValue(forKey: link) ?? Upstream()
        defer { upstreams[link] = upstream }
        upstream.arriving += part
        guard isLast else { return }
        for register in upstream.arriving {
            let slot: Slot = Slot(name: register.name, patron: register.patron)
            if upstream.settings[slot]?.covers(register) == true { continue }
            upstream.settings[slot] = register
            if upstream.isIgnored { release(register, slot, now) } else { confirm(register, slot) }
            if register.name.starts(with: "accept/".utf8), case .accept(let era)? = register.setting
            {
                upstream.accepted = max(upstream.accepted, era)
            }
        }
        upstream.arriving = []
        if accepted < upstream.accepted {
            accepted = upstream.accepted
            for other in upstreams.keys { upstreams[other]?.behindNanos = now }
        }
        upstream.behindNanos = upstream.accepted < accepted ? upstream.behindNanos ?? now : nil
    }

    /// Notes that a connection has closed.
    package mutating func unlinked(_ link: CacheLink, now: UInt64) {
        guard let gone: Upstream = upstreams.removeValue(forKey: link), !gone.isIgnored else {
            return
        }
        for (slot, register) in gone.settings { release(register, slot, now) }
    }

    /// Compares the settings with the upstream nodes' leases.
    ///
    /// - Returns: the settings to merge again, and those to drop by starting over from `remaining`.
    package mutating func review(
        by cache: Cache,
        now: UInt64
    ) -> (regained: [Register], lost: [Register]) {
        var regained: [Register] = []
        let newestNanos: UInt64 = isSite ? cache.asOfNanos ?? 0 : 0
        for (link, upstream) in upstreams
        where isSite || upstream.isIgnored || upstream.behindNanos != nil {
            let leaseNanos: UInt64 = cache.links.first { $0.link == link }?.asOfNanos ?? 0
            let isIgnored: Bool =
                upstream.behindNanos.map { leaseNanos <= $0 } ?? false
                || newestNanos > leaseNanos + Limits.contactNanos
            guard isIgnored != upstream.isIgnored else { continue }
            upstreams[link]?.isIgnored = isIgnored
            for (slot, register) in upstream.settings {
                if isIgnored { release(register, slot, now) } else { confirm(register, slot) }
            }
            if !isIgnored { regained += upstream.settings.values }
        }
        guard !unconfirmed.isEmpty, !cache.bugs.has(.cacheKeepsLostSettings),
            let asOf: UInt64 = cache.bugs.has(.settingLostWithoutLease) ? now : cache.asOfNanos,
            asOf > reviewedNanos
        else { return (regained, []) }
        reviewedNanos = asOf
        let lost: [Slot] = unconfirmed.filter { $0.value.sinceNanos < asOf }.map(\.key)
        return (regained, lost.compactMap { unconfirmed.removeValue(forKey: $0)?.register })
    }

    private mutating func confirm(_ register: Register, _ slot: Slot) {
        if let old: Register = unconfirmed[slot]?.register, register.covers(old) {
            unconfirmed[slot] = nil
        }
    }

    /// Makes a setting unconfirmed, unless another upstream node has it.
    private mutating func release(_ register: Register, _ slot: Slot, _ now: UInt64) {
        for upstream in upstreams.values where !upstream.isIgnored {
            if upstream.settings[slot]?.covers(register) == true { return }
        }
        let old: Register = unconfirmed[slot]?.register ?? register
        unconfirmed[slot] = (old.covers(register) ? old : register, now)
    }
}

extension Register {
    /// Whether merging the other version would change nothing.
    fileprivate func covers(_ other: Register) -> Bool { self == other || !other.wins(over: self) }
}
