// Checks one recipient and makes their link, for listeners other than HTTP, such as the milter.
//
// The result is the one that POST /v1/prepare gives. It comes at once, unless the check waits for a
// frequency cap or, on a cache node, for the upstream node.

import Address
import NodeAPI
import NodeCatalog
import NodeShared
import Suppression
import Token

/// The decision about one message, and what the message carries if it may be sent.
struct PreparedMessage {
    let verdict: Verdict
    let isValid: Bool
    /// Present with an `allow`, except for transactional mail on a node without a public URL.
    let link: MessageFields?
}

extension CheckService {
    /// Prepares a message to one address, and calls `finish` once on this thread.
    ///
    /// `finish` usually runs before this call returns. `caller` must differ from that of every
    /// other call that is still waiting.
    func prepare(
        _ address: [UInt8],
        at place: KnownTenant.Place,
        of tenant: KnownTenant,
        by sender: Sender,
        message: [UInt8]? = nil,
        ref: [UInt8] = [],
        tag: TagHash = .untagged,
        context: SenderContext = SenderContext(),
        for caller: Caller,
        then finish: @escaping (PreparedMessage) -> Void
    ) {
        let request = SinglePreparation(
            caller,
            address,
            place,
            tenant.id,
            sender,
            message: message,
            ref: ref,
            tag: tag,
            context: context,
            finish
        )
        if !request.goOn(self) { cache?.wait(request) }
    }
}

/// One such request, until it is finished.
final class SinglePreparation: Waiting {
    let caller: Caller
    private let address: [UInt8]
    private let place: KnownTenant.Place
    private let tenantID: TenantID
    private let sender: Sender
    private let message: [UInt8]?
    private let ref: [UInt8]
    private let tag: TagHash
    private let context: SenderContext
    private let deliver: (PreparedMessage) -> Void

    fileprivate init(
        _ caller: Caller,
        _ address: [UInt8],
        _ place: KnownTenant.Place,
        _ tenantID: TenantID,
        _ sender: Sender,
        message: [UInt8]?,
        ref: [UInt8],
        tag: TagHash,
        context: SenderContext,
        _ deliver: @escaping (PreparedMessage) -> Void
    ) {
        self.caller = caller
        self.address = address
        self.place = place
        self.tenantID = tenantID
        self.sender = sender
        self.message = message
        self.ref = ref
        self.tag = tag
        self.context = context
        self.deliver = deliver
    }

    func goOn(_ checks: CheckService) -> Bool {
        guard let tenant = checks.worker.catalog.tenant(tenantID), !tenant.isDeleted else {
            checks.cache?.forget(caller)
            finish([(.unknown, true)], checks)
            return true
        }
        var verdicts: [(Verdict, isValid: Bool)] = []
        let judged = checks.judge(
            [address],
            context: context,
            place.scope,
            place.streamClass,
            tenant,
            sender,
            caller,
            into: &verdicts
        )
        guard case .all(_, let hashed) = judged else { return false }
        let allows: [CountedAllow] = checks.functions.takeCounted()
        if allows.isEmpty {
            finish(verdicts, checks)
        } else {
            checks.count(
                allows,
                of: hashed.queries,
                tenant,
                message: message,
                .single(self, verdicts)
            )
        }
        return true
    }

    /// Delivers the final verdict; an allow that lacks a needed link becomes `unknown`.
    func finish(_ judged: [(Verdict, isValid: Bool)], _ checks: CheckService) {
        let worker: WorkerContext = checks.worker
        var verdicts: [(Verdict, isValid: Bool)] = judged
        var link: MessageFields?
        if verdicts[0].0.decision == .allow {
            let text: [UInt8] = address
            var needsLink: Bool = true
            if let tenant = worker.catalog.tenant(tenantID), !tenant.isDeleted {
                needsLink = (try? worker.makesLinks(of: tenant, for: place.streamClass)) ?? true
                if var maker = try? LinkMaker(worker, tenant, place.scope, tag: tag),
                    maker.make(for: text.span, ref: ref)
                {
                    link = maker.fields
                }
            }
            if link == nil, needsLink { verdicts[0].0 = .unknown }
        }
        checks.tally(verdicts[...])
        worker.log(verdicts, of: LoggedCheck(message: message)) { _ in
            guard let tenant = worker.catalog.tenant(tenantID) else { return nil }
            let text: [UInt8] = address
            return worker.query(text.span, tenant, at: place)
        }
        if tag != .untagged {
            let tagged = TaggedCheck(tenant: tenantID, scope: place.scope, tag: tag)
            worker.countAllows([worker.scratch.provider], verdicts, of: tagged)
        }
        deliver(PreparedMessage(verdict: verdicts[0].0, isValid: verdicts[0].isValid, link: link))
    }
}
