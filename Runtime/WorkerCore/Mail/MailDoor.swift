// The doors for mail servers (DESIGN 10.4): asked at RCPT, and again before each delivery.
//
//     allow      policy DUNNO               socketmap NOTFOUND: the usual way
//     deny       policy REJECT              socketmap discard: this recipient gets nothing
//     unknown    policy DEFER_IF_PERMIT     socketmap TEMP: the mail stays in the queue
//
// The configuration of the mail server says what the mail belongs to: `marketing`, `marketing/news`
// or, with several tenants, `shop@marketing/news`. What it says wrong must delay mail and never let
// it out, so a mistake is answered like a missing proof, with its cause.

import Cluster
import Milter
import NodeAPI
package import NodeCatalog
import NodeShared
package import Servers
package import Suppression
package import Wire

/// Answers the policy and socketmap requests of mail servers.
package final class MailCheckService: MailService {
    fileprivate let worker: WorkerContext
    private let checks: CheckService

    package init(worker: WorkerContext, checks: CheckService) {
        self.worker = worker
        self.checks = checks
    }

    package func answer(
        _ question: MailQuestion,
        _ speech: MailSpeech,
        _ exchange: Exchange
    ) -> MailWord? {
        var question: MailQuestion = question
        var context: SenderContext = SenderContext()
        if speech == .socketmap, question.place == RecheckLabel.table {
            context.isRecheck = true
            guard let label = RecheckLabel(startOf: question.recipient) else {
                return .wait("Quell: the table @recheck takes only the milter's labels")
            }
            question = MailQuestion(place: label.streamAndTopic, recipient: label.recipient)
        }
        let caller = Caller(door: .mail(speech), exchange: exchange)
        guard let judged = judge(question, context, speech, caller) else {
            worker.cache?.wait(WaitingMail(question, context, speech, caller, service: self))
            return nil
        }
        return judged.word
    }

    /// What is said, or that it is counted first; nil: a cache node asks, and judges again then.
    fileprivate func judge(
        _ question: MailQuestion,
        _ context: SenderContext,
        _ speech: MailSpeech,
        _ caller: Caller
    ) -> MailJudgement? {
        // Tables are asked for domains and `*` as well, and a name alone is a mailbox over there.
        guard let at = question.recipient.lastIndex(of: UInt8(ascii: "@")), at > 0 else {
            return MailJudgement(
                question.recipient.isEmpty
                    ? .wait("Quell: no recipient; ask in smtpd_recipient_restrictions") : .pass
            )
        }
        let place: MailPlace
        switch MailPlace.find(question.place, in: worker.catalog) {
        case .success(let found): place = found
        case .failure(let cause): return MailJudgement(.wait("Quell: \(cause.text)"))
        }
        var verdicts: [(Verdict, isValid: Bool)] = []
        let judged = checks.judge(
            [question.recipient],
            context: context,
            place.scope,
            place.streamClass,
            place.tenant,
            Sender(mailServers: place.tenant.id),
            caller,
            into: &verdicts
        )
        guard case .all(_, let hashed) = judged else { return nil }
        let logged = LoggedCheck(message: question.message.isEmpty ? nil : question.message)
        if !worker.functions.counted.isEmpty {
            let allows = worker.functions.takeCounted()
            // A table is asked whenever the mail is tried; it was counted when it was taken.
            if speech == .policy {
                let message = logged.message
                let answer = CountedChecks.Answer.mail(caller.exchange, logged, verdicts)
                checks.count(allows, of: hashed.queries, place.tenant, message: message, answer)
                return MailJudgement(nil)
            }
        }
        checks.tally(verdicts[...])
        worker.log(verdicts, of: logged) { hashed.queries[$0] }
        return MailJudgement(
            MailWord(verdicts[0].0, isValid: verdicts[0].isValid, worker.functions.causes)
        )
    }
}

/// What came of a question; no word yet while it is counted.
private struct MailJudgement {
    let word: MailWord?

    init(_ word: MailWord?) { self.word = word }
}

extension MailWord {
    /// What a mail server is told of a verdict.
    init(_ verdict: Verdict, isValid: Bool, _ causes: RuleCauses) {
        switch verdict.decision {
        case .allow: self = .pass
        case .unknown: self = .wait("Quell: suppression status unknown, try again later")
        case .deny:
            let rule: String = causes[verdict.ruleCause].map { " (\($0.words))" } ?? ""
            if let millis = verdict.notBeforeMillis {
                self = .wait("Quell: not before \(Timestamp.text(millis: millis))\(rule)")
            } else if !isValid {
                self = .refuse("Quell: not an address")
            } else if let reason = verdict.reason {
                self = .refuse("Quell: suppressed, \(reason.name ?? "for a newer reason")")
            } else {
                self = .refuse("Quell: not allowed\(rule)")
            }
        }
    }
}

/// A question that waits for a holder.
private final class WaitingMail: Waiting {
    let caller: Caller
    private let service: MailCheckService
    private let question: MailQuestion
    private let context: SenderContext
    private let speech: MailSpeech

    init(
        _ question: MailQuestion,
        _ context: SenderContext,
        _ speech: MailSpeech,
        _ caller: Caller,
        service: MailCheckService
    ) {
        self.service = service
        self.question = question
        self.context = context
        self.speech = speech
        self.caller = caller
    }

    func goOn(_ checks: CheckService) -> Bool {
        guard let judged = service.judge(question, context, speech, caller) else { return false }
        if let word = judged.word { service.worker.mail[speech]?.complete(caller.exchange, word) }
        return true
    }
}

/// What mail belongs to, as the mail server's configuration names it.
package struct MailPlace {
    package let tenant: KnownTenant
    package let scope: Scope
    let streamClass: StreamClass

    /// Why a name leads nowhere.
    package struct Mistake: Error {
        package let text: String
    }

    /// Finds `stream`, `stream/topic` or either behind `tenant@`; a colon does for the slash.
    package static func find(
        _ name: [UInt8],
        in catalog: Catalog,
        isForOptOut: Bool = false
    ) -> Result<MailPlace, Mistake> {
        let said = String(
            decoding: name.prefix(80).map { 0x21...0x7e ~= $0 ? $0 : UInt8(ascii: "?") },
            as: UTF8.self
        )
        guard !name.isEmpty else {
            return .failure(Mistake(text: "no stream is named; write policy_context=STREAM"))
        }
        let parts = name.split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
        let meant = parts.count == 2 ? catalog.tenant(named: Array(parts[0])) : catalog.onlyTenant
        guard let meant, isForOptOut ? !meant.isErased : !meant.isDeleted, parts.count <= 2 else {
            let cause = parts.count > 1 ? "`\(said)` is not a known tenant" : "write TENANT@\(said)"
            return .failure(Mistake(text: cause))
        }
        let words = parts[parts.count - 1].split(
            omittingEmptySubsequences: false,
            whereSeparator: { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: ":") }
        )
        do {
            guard words.count <= 2 else { throw UnknownPlace.topic }
            let topic = words.count == 2 ? Array(words[1]) : []
            let stream: [UInt8] = Array(words[0])
            let place: KnownTenant.Place =
                try isForOptOut
                ? meant.recordPlace(stream: stream.span, topic: topic.span)
                : meant.asked(stream: stream.span, topic: topic.span)
            return .success(
                MailPlace(tenant: meant, scope: place.scope, streamClass: place.streamClass)
            )
        } catch { return .failure(Mistake(text: "`\(said)` is not a known stream or topic")) }
    }
}
