// Gives the milter what POST /v1/prepare or POST /v1/observe would do for a recipient.

package import Milter
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
package import Servers
import Suppression
import Token
import Wire

extension CheckService: MilterService {
    package func queue(for check: MilterCheck) -> DeliveryQueue? {
        switch MailPlace.find(check.streamAndTopic, in: worker.catalog) {
        case .success(let place): place.streamClass == .marketing ? .marketing : .transactional
        case .failure: check.namesMarketing ? .marketing : nil
        }
    }

    package func prepare(
        _ check: MilterCheck,
        _ exchange: Exchange,
        then finish: @escaping (MilterVerdict) -> Void
    ) {
        if let cause = worker.missingSettings {
            worker.decisionLog?.countInOutage(1)
            return finish(.unknown("Quell: the node does not have all settings (\(cause.words))"))
        }
        let place: MailPlace
        var context: SenderContext = SenderContext()
        switch validate(check, &context) {
        case .success(let found): place = found
        case .failure(let cause): return finish(.misconfigured("Quell: \(cause.text)"))
        }
        do { _ = try worker.makesLinks(of: place.tenant, for: place.streamClass) } catch {
            return finish(.misconfigured("Quell: \(error.detail)"))
        }
        let tag: TagHash
        do { tag = try worker.accept(tag: check.tag, of: place.tenant) } catch {
            return finish(.misconfigured("Quell: X-Quell-Tag: \(error.detail)"))
        }
        prepare(
            check.recipient,
            at: (place.scope, place.streamClass),
            of: place.tenant,
            by: Sender(mailServers: place.tenant.id),
            message: check.message,
            ref: check.ownsRef ? check.ref : [],
            tag: tag,
            context: context,
            for: Caller(door: .milter, exchange: exchange)
        ) { [functions] prepared in
            if let link = prepared.link {
                // An Unsubscribe button on a password reset would stop all password resets.
                return finish(.allow(MilterLink(link, hasHeaders: place.streamClass == .marketing)))
            }
            switch MailWord(prepared.verdict, isValid: prepared.isValid, functions.causes) {
            case .refuse(let text) where prepared.isValid && prepared.verdict.ruleCause != 0:
                finish(.deniedByRule(text))
            case .refuse(let text): finish(prepared.isValid ? .deny : .invalid(text))
            case .wait(let text):
                finish(prepared.verdict.decision == .unknown ? .unknown(text) : .later(text))
            case .pass: finish(.allow(MilterLink(url: nil, headers: [], returnPath: nil)))
            }
        }
    }

    package func observe(
        _ observation: MilterObservation,
        _ exchange: Exchange,
        then finish: @escaping () -> Void
    ) {
        var outcome: ObservedOutcome = .error
        var name: String = observation.rule
        step: switch observation.step {
        case .error(let cause): name = observation.name(ofError: cause)
        case .skip: outcome = .skip
        case .check where worker.missingSettings != nil: outcome = .unknown
        case .check(let check):
            let place: MailPlace
            var context: SenderContext = SenderContext()
            switch validate(check, &context) {
            case .success(let found): place = found
            case .failure(let cause):
                name = observation.name(ofError: cause.text)
                break step
            }
            let observed: ObservedCheck = ObservedCheck(
                [check.recipient],
                at: (place.scope, place.streamClass),
                of: place.tenant.id,
                by: Sender(mailServers: place.tenant.id),
                context: context,
                rule: observation.rule,
                for: Caller(door: .milter, exchange: exchange)
            )
            if observed.start(self, later: { _ in finish() }) { finish() }
            return
        }
        let named: KnownTenant? = observation.tenant.flatMap { worker.catalog.tenant(named: $0) }
        if let tenant = named ?? worker.catalog.onlyTenant, !tenant.isDeleted {
            worker.count([outcome], rule: name, of: tenant.id, in: .tenant)
        }
        finish()
    }

    package func count(_ outcome: MilterOutcome) { worker.metrics.milter[outcome.rawValue].add(1) }

    /// Finds the stream, the topic and the context, and the mistakes that only the node can see.
    private func validate(
        _ check: MilterCheck,
        _ context: inout SenderContext
    ) -> Result<MailPlace, MailPlace.Mistake> {
        var header: String = "X-Quell-Tag"
        do {
            if !check.tag.isEmpty { _ = try TagHash(validating: check.tag) }
            context.tag = check.tag
            header = "X-Quell-Attributes"
            try context.add(header: check.attributes)
            header = "X-Quell-Ref"
            if !check.ref.isEmpty {
                _ = try worker.ref(String(decoding: check.ref, as: UTF8.self), named: "The ID")
            }
        } catch {
            let cause: String = (error as? Refused)?.detail ?? "\(error)"
            return .failure(MailPlace.Mistake(text: "\(header): \(cause)"))
        }
        return MailPlace.find(check.streamAndTopic, in: worker.catalog)
    }
}

extension MilterLink {
    fileprivate init(_ fields: MessageFields, hasHeaders: Bool) {
        func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
        var headers: [(name: String, value: String)] = []
        if hasHeaders { fields.eachHeader { headers.append(($0.description, text($1))) } }
        let returnPath: String? = fields.returnPath.isEmpty ? nil : text(fields.returnPath)
        self.init(url: text(fields.url), headers: headers, returnPath: returnPath)
    }
}
