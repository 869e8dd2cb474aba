// Campaign tags in requests: what a tag may be, the labels of writes, and the counting of allows.

import Address
import Cluster
import FunctionHost
package import NodeAPI
package import NodeCatalog
import NodeShared
package import Suppression
package import Wire

/// What the allows of a check with a tag are counted under.
struct TaggedCheck {
    let tenant: TenantID
    let scope: Scope
    let tag: TagHash
    /// False if only the links get the tag, because an earlier attempt may have counted.
    var isCounted: Bool = true
}

extension TagHash {
    /// The name under which tags beyond a node's daily limit are counted.
    package static let otherName: String = CampaignTag.otherName

    /// Hashes a campaign's name; refuses one that no link could have.
    package init(validating name: [UInt8]) throws(Refused) {
        if let problem = CampaignTag.problem(with: name) { throw Refused(.badRequest, problem) }
        self.init(name: name.span)
    }
}

extension WorkerContext {
    /// Accepts a request's tag and stores its name; call it after all other validation.
    ///
    /// A tag beyond the day's limit becomes `beyondLimit`; without one, the request is refused.
    func accept(
        tag name: [UInt8],
        of tenant: KnownTenant,
        beyondLimit: TagHash? = nil
    ) throws(Refused) -> TagHash {
        guard !name.isEmpty else { return .untagged }
        let tag = try TagHash(validating: name)
        let day: UInt16 = CountKey.day(ofMillis: now().wallMillis)
        guard counts.admit(name, of: tenant.id, day: day) else {
            if let beyondLimit { return beyondLimit }
            throw Refused(
                .unprocessable,
                "This tenant has used \(NodeShared.Limits.tagsPerDayCount) different tags on this "
                    + "node today. Use one tag for each campaign, not for each recipient."
            )
        }
        return tag
    }

    /// Accepts the tag of a provider's report, which is never refused for it.
    ///
    /// A provider may return a tag for each message. So reports get only half of the day's tags,
    /// and cannot make the node refuse checks and links.
    package func accept(reportedTag name: [UInt8], of tenant: KnownTenant) -> TagHash {
        guard !name.isEmpty, let tag = try? TagHash(validating: name) else { return .untagged }
        let day: UInt16 = CountKey.day(ofMillis: now().wallMillis)
        let most: Int = NodeShared.Limits.tagsPerDayCount / 2
        return counts.admit(name, of: tenant.id, day: day, among: most) ? tag : .other
    }

    /// The same as `accept(tag:of:)` for the member `tag` of a body.
    package func accept(
        tagOf body: JSONValue,
        of tenant: KnownTenant,
        beyondLimit: TagHash? = nil
    ) throws -> TagHash {
        let name: [UInt8] = Array((try body.optional("tag") ?? "").utf8)
        return try accept(tag: name, of: tenant, beyondLimit: beyondLimit)
    }

    /// The label for the address that `recipient` has read last.
    package func labelOfLastAddress(_ tag: TagHash = .untagged) -> CountLabel {
        CountLabel(tag: tag, provider: scratch.provider)
    }

    /// Counts the allows of a response, by provider.
    func countAllows(
        _ providers: [MailProvider],
        _ verdicts: [(Verdict, isValid: Bool)],
        of check: TaggedCheck?
    ) {
        guard let check, check.isCounted else { return }
        var totals: [UInt64] = Array(repeating: 0, count: MailProvider.allCases.count)
        for at in verdicts.indices where verdicts[at].0.decision == .allow {
            totals[Int(providers[at].rawValue)] += 1
        }
        let day: UInt16 = CountKey.day(ofMillis: now().wallMillis)
        for (provider, total) in zip(MailProvider.allCases, totals) where total > 0 {
            let label: CountLabel = CountLabel(tag: check.tag, provider: provider)
            counts.allowed(total, of: check.tenant, day: day, check.scope, label)
        }
    }
}
