// POST /v1/observe and the milter's observe mode: a check that only counts its outcomes.
//
// It spends no frequency cap, makes no link and counts no campaign. The response has no `decision`,
// so that a client cannot mistake it for permission to send.

import Cluster
package import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Suppression
package import Wire

/// The recipients of one observed message, until their outcomes are counted.
final class ObservedCheck: Waiting {
    let caller: Caller
    private(set) var outcomes: [ObservedOutcome] = []
    private let addresses: AddressList
    private let place: KnownTenant.Place
    private let tenantID: TenantID
    private let sender: Sender
    private let context: SenderContext
    private let rule: String
    private var finish: (([ObservedOutcome]) -> Void)?

    init(
        _ addresses: AddressList,
        at place: KnownTenant.Place,
        of tenantID: TenantID,
        by sender: Sender,
        context: SenderContext,
        rule: String,
        for caller: Caller
    ) {
        self.addresses = addresses
        self.place = place
        self.tenantID = tenantID
        self.sender = sender
        self.context = context
        self.rule = rule
        self.caller = caller
    }

    /// True if `outcomes` is complete; otherwise a cache node waits, and then calls `later`.
    func start(_ checks: CheckService, later: @escaping ([ObservedOutcome]) -> Void) -> Bool {
        if goOn(checks) { return true }
        finish = later
        checks.cache?.wait(self)
        return false
    }

    func goOn(_ checks: CheckService) -> Bool {
        guard let tenant = checks.worker.catalog.tenant(tenantID), !tenant.isDeleted else {
            checks.cache?.forget(caller)
            outcomes = Array(repeating: .unknown, count: addresses.count)
            finish?(outcomes)
            return true
        }
        var verdicts: [(Verdict, isValid: Bool)] = []
        let judged: CheckService.Judged = checks.judge(
            addresses,
            context: context,
            place.scope,
            place.streamClass,
            tenant,
            sender,
            caller,
            into: &verdicts
        )
        guard case .all = judged else { return false }
        _ = checks.functions.takeCounted()
        outcomes = verdicts.map { ObservedOutcome.of($0.0, isValid: $0.isValid) }
        checks.worker.count(outcomes, rule: rule, of: tenantID, in: place.scope)
        finish?(outcomes)
        return true
    }
}

extension CheckService {
    package func observe(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let body: JSONValue = try call.json()
        var question: CheckQuestion = try CheckQuestion(call.fields)
        try question.take(body, except: ["rule", "outcome"])
        let (count, most): (Int, Int) = (question.addresses.count, NodeAPI.Limits.observedCount)
        guard count <= most else {
            throw Refused(.badRequest, "`addresses` takes 1 to \(most) entries, not \(count).")
        }
        let rule: String = try body.optional("rule") ?? ""
        let word: String? = try body.optional("outcome")
        guard word == nil || word == "skip" || word == "error" else {
            throw Refused(.badRequest, "`outcome` must be `skip` or `error`, or be omitted.")
        }
        let tenant: TenantID = asker.tenant.id
        guard word == nil, let place = try knownPlace(of: question, in: asker.tenant) else {
            let outcome: ObservedOutcome = word == "skip" ? .skip : .error
            let outcomes: [ObservedOutcome] = Array(repeating: outcome, count: count)
            worker.count(outcomes, rule: rule, of: tenant, in: .tenant)
            answer.observed(outcomes)
            return .answered
        }
        let check: ObservedCheck = ObservedCheck(
            question.addresses,
            at: place,
            of: tenant,
            by: asker.sender,
            context: question.context,
            rule: rule,
            for: Caller(door: .http, exchange: exchange)
        )
        let isComplete: Bool = check.start(self) { [worker] outcomes in
            worker.completeHTTP(exchange) { $0.observed(outcomes) }
        }
        guard isComplete else { return .later }
        answer.observed(check.outcomes)
        return .answered
    }

    /// Nil for a stream or topic that does not exist, with which enforcement would fail.
    private func knownPlace(
        of question: CheckQuestion,
        in tenant: KnownTenant
    ) throws -> KnownTenant.Place? {
        do {
            return try question.place(in: tenant)
        } catch let refused as Refused {
            guard worker.retryable(refused).status == .notFound else { throw refused }
            return nil
        }
    }
}

extension HTTPAnswer {
    fileprivate mutating func observed(_ outcomes: [ObservedOutcome]) {
        if outcomes.contains(.unknown) { failure = .unavailable }
        json { json in
            json.beginObject()
            json.key("outcomes")
            json.beginArray()
            for outcome in outcomes { json.string(outcome.name) }
            json.endArray()
            json.endObject()
        }
    }
}
