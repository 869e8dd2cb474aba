// `GET /v1/history?address=`: all that happened to a person, in order.
//
//     {"history":[{"at","event":"suppressed","stream","topic","reason","id","source",
//                                                       "import","stands","lifted","until",
//                                                       "feedback","written","tag","provider"},
//                 {"at","event":"lifted","stream","topic","reason","id","evidence"}],
//      "node","whole_since","expired_before","incomplete"}
//
// A suppression that a topic was taken back from has `exceptions`; an event of a domain rule has
// `domain`, also in the history of an address. An event also has `key` or `admin`, the name of
// the key whose request caused it.
//
// Three places tell it: the marks, with their newest suppressions; what the marks name no more
// (History.swift); the proofs of consents. Each node tells what it saw. Rows of two nodes
// are the same where `id` is, so whoever asks several can join them.

import Address
import Cluster
import FunctionKit
package import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression
import Token
package import Wire
package import WorkerCore

/// One line of a history, before it is written.
private struct Happening {
    let key: MarkKey
    let dot: Dot
    var millis: UInt64
    /// Nil for a consent.
    var suppression: SuppressingDot?
    var stands = false
    var liftedMillis: UInt64 = 0
    var proof: Proof?
    var feedback: KeptRef?
    var bounceStatus: BounceStatus?
    /// The key behind it, as `KnownKey.principal`; 0 for none.
    var actor: UInt64 = 0
    /// The exceptions that cover a suppression, and since when; 0 if that is not known.
    var exceptions: [(scope: Scope, millis: UInt64)] = []
    var domain: RuleDomain?
    /// The names of the campaign in whose message the recipient opted out.
    var tags: [String]?
}

/// Reads a recipient's history, for this route and for signed reports.
package struct HistoryRoute {
    let worker: WorkerContext

    package init(worker: WorkerContext) {
        self.worker = worker
    }

    package func history(
        _ call: Call,
        by asker: RecognisedKey,
        into answer: inout HTTPAnswer
    ) throws {
        try respond(about: worker.subject(in: call, asker.tenant), to: asker, into: &answer)
    }

    func respond(
        about subject: RecordSubject,
        to asker: RecognisedKey,
        isFresh: Bool = false,
        into answer: inout HTTPAnswer
    ) throws {
        let members = try history(
            of: subject,
            asker.tenant,
            proves: asker.key.scopes.contains(.consent)
        )
        answer.json { json in
            json.beginObject()
            members(&json)
            json.field("node", worker.config.name)
            if isFresh { json.field("fresh", true) }
            json.endObject()
        }
    }

    /// Writes `history` and the members about its extent into an open object.
    ///
    /// A caller that has read the subject's own records in this turn passes them as `records`.
    func history(
        of subject: RecordSubject,
        records: RecipientRecords? = nil,
        _ tenant: KnownTenant,
        proves: Bool
    ) throws -> (inout JSONWriter) -> Void {
        var missing = MissingHistory()
        let own: RecipientRecords =
            try records ?? worker.view.records(of: subject.person, now: worker.now())
        var (all, fromMillis) = try happenings(own, subject.rule, tenant, &missing)
        var stored: [KeyedMark] = own.records
        if let domain = subject.addressDomain {
            let rules = try worker.view.records(of: domain.person, now: worker.now())
            all += try happenings(rules, domain, tenant, &missing).0
            stored += rules.records
        }
        all.sort { ($0.millis, $0.dot, $0.key) < ($1.millis, $1.dot, $1.key) }
        if missing.isTruncated { fromMillis = nil }
        if all.contains(where: { $0.suppression?.label.tag ?? .untagged != .untagged }) {
            let tags: Set<TagHash> = Set(all.compactMap { $0.suppression?.label.tag })
            let names: [TagHash: [String]] = try worker.names(of: tags, tenant.id)
            for at in all.indices {
                all[at].tags = all[at].suppression.flatMap { names[$0.label.tag] }
            }
        }
        var expiredMillis: UInt64 = 0
        for record in stored {
            let rule: Retention? = tenant.settings.retention[record.key.reason.answered]
            expiredMillis = max(
                expiredMillis,
                rule?.horizon(nowMillis: worker.now().wallMillis) ?? 0
            )
        }
        return { [all, fromMillis, expiredMillis, missing] json in
            json.key("history")
            json.beginArray()
            for one in all {
                // The evidence about a domain is not part of one recipient's history.
                let isOwn: Bool = one.key.person == subject.person
                let actor: ActorName? = worker.catalog.actorName(one.actor, of: tenant.id)
                json.happening(one, tenant, by: actor, proves: proves && isOwn)
            }
            json.endArray()
            json.key("whole_since")
            let whole = fromMillis.map { max($0, expiredMillis) }
            if let whole { json.time(millis: whole) } else { json.null() }
            json.key("expired_before")
            if expiredMillis > 0 { json.time(millis: expiredMillis) } else { json.null() }
            missing.write(into: &json, tenant)
        }
    }

    private func actor(of one: Happening) throws -> UInt64 {
        if let proof = one.proof { return ConsentAuthor(of: proof.evidence)?.actor ?? 0 }
        // An imported suppression stores its import instead; the audit log has the key.
        if one.key.reason == .erasure, let act = try worker.view.recipientAct(of: one.dot) {
            return act.actor
        }
        guard let write = one.suppression, write.clickedMillis == nil else { return 0 }
        return write.evidence
    }

    private func happenings(
        _ known: RecipientRecords,
        _ domain: RuleDomain?,
        _ tenant: KnownTenant,
        _ missing: inout MissingHistory
    ) throws -> ([Happening], fromMillis: UInt64?) {
        let (person, seconds): (Person, UInt64) = (known.person, known.nowSeconds)
        var (past, fromMillis) = try worker.view.past(of: person)
        var marks: [(key: MarkKey, mark: Mark)] = []
        for record in known.records {
            // A damaged one has lost what it knew.
            if let mark = record.mark { marks.append((record.key, mark)) } else { fromMillis = nil }
        }
        func mark(_ key: MarkKey) -> Mark? { marks.first { $0.key == key }?.mark }
        var proofs = try worker.view.proofs(of: person)
        if mark(person.erasure)?.suppressions.isEmpty ?? true {
            let coming = try worker.view.coming(of: person)
            past += coming.past
            proofs += coming.proofs.filter { one in !proofs.contains { $0.dot == one.dot } }
            missing.add(marks, past, proofs, isCut: coming.isCut)
        }
        if let erasure = mark(person.erasure), let from = fromMillis {
            // Nothing is kept from before an erasure, nor while it stands.
            let end: UInt64 =
                past.filter { $0.key == person.erasure }.map(\.liftedMillis).max() ?? 0
            fromMillis = erasure.suppressions.isEmpty && end > 1 ? max(from, end) : nil
        }
        let ring: TokenKeyRing = tenant.ring
        proofs.sort { $0.millis < $1.millis }
        var all: [Happening] = []
        for (key, mark) in marks {
            for one in mark.suppressions {
                var line = Happening(key: key, dot: one.dot, millis: one.time.wallMillis)
                line.suppression = one
                line.stands = one.isLive(atSeconds: seconds)
                all.append(line)
            }
        }
        for one in past {
            let suppression = one.suppression
            let dot = suppression.dot
            // Between two looks a checkpoint may have moved it.
            guard !all.contains(where: { $0.dot == dot && $0.key == one.key }) else { continue }
            var line = Happening(key: one.key, dot: dot, millis: suppression.time.wallMillis)
            line.suppression = suppression
            line.liftedMillis = past.lifted(one)
            let isRemoved: Bool = mark(one.key)?.covers(dot) ?? false
            line.stands = !isRemoved && suppression.isLive(atSeconds: seconds)
            if isRemoved, let millis = one.removedMillis(by: proofs, ring),
                line.liftedMillis == 0 || millis < line.liftedMillis
            {
                line.liftedMillis = millis
            }
            all.append(line)
        }
        for proof in proofs {
            var line = Happening(key: proof.key, dot: proof.dot, millis: proof.millis)
            line.proof = proof
            all.append(line)
        }
        for at in all.indices {
            let one: Happening = all[at]
            all[at].actor = try actor(of: one)
            all[at].domain = domain
            guard let write = one.suppression else { continue }
            all[at].millis = write.dateMillis(of: one.key, after: proofs)
            for (key, mark) in known.exceptions(to: one.key) where mark.covers(one.dot) {
                let first: Proof? = proofs.first { $0.key == key && $0.mayCover(write, ring) }
                all[at].exceptions.append((key.scope, first?.millis ?? 0))
            }
        }
        all.sort { ($0.millis, $0.dot, $0.key) < ($1.millis, $1.dot, $1.key) }
        var keys: [MarkKey] = marks.map(\.key)
        for (key, _) in marks where key.reason == .softBounce {
            let hard: MarkKey = MarkKey(person: person, scope: key.scope, reason: .hardBounce)
            if mark(hard) == nil { keys.append(hard) }
        }
        for key in keys {
            guard let feedback = try worker.view.feedback(of: key) else { continue }
            if key.reason.isBounce {
                // The status was written one tick before its bounce, which probation may have
                // stored as a soft one.
                let at: Int? = all.firstIndex {
                    $0.suppression?.time.raw == feedback.time.raw &+ 1
                        && ($0.key == key || $0.key == key.probation)
                }
                let bytes: [UInt8]? = try? ring.openRef(feedback.sealed, of: key.feedbackKey)
                if let at, let bytes { all[at].bounceStatus = BounceStatus(stored: bytes) }
                continue
            }
            // It belongs to the last opt-out before it; a repeated one may have replaced that.
            let own: [Int] = all.indices.filter { all[$0].key == key && all[$0].suppression != nil }
            let at: Int? = own.last { all[$0].millis <= feedback.time.wallMillis } ?? own.first
            if let at { all[at].feedback = feedback }
        }
        // Only now, because feedback is dated by its arrival too.
        for at in all.indices {
            if let clicked = all[at].suppression?.clickedMillis { all[at].millis = clicked }
        }
        return (all, fromMillis)
    }
}

extension JSONWriter {
    private mutating func exceptions(_ all: [(scope: Scope, millis: UInt64)], _ tenant: KnownTenant)
    {
        key("exceptions")
        beginArray()
        for (scope, millis) in all {
            let words = tenant.words(of: scope)
            beginObject()
            field("stream", words.map { String(decoding: $0.stream, as: UTF8.self) })
            field("topic", words.map { String(decoding: $0.topic, as: UTF8.self) })
            key("at")
            if millis > 0 { time(millis: millis) } else { null() }
            endObject()
        }
        endArray()
    }

    fileprivate mutating func happening(
        _ one: Happening,
        _ tenant: KnownTenant,
        by actor: ActorName?,
        proves: Bool
    ) {
        let words = tenant.words(of: one.key.scope)
        beginObject()
        key("at")
        if one.millis > 0 { time(millis: one.millis) } else { null() }
        field("event", one.suppression == nil ? "lifted" : "suppressed")
        field("stream", words.map { String(decoding: $0.stream, as: UTF8.self) })
        field("topic", words.map { String(decoding: $0.topic, as: UTF8.self) })
        field("reason", one.key.reason.word)
        field("id", one.dot.historyID)
        if let proof = one.proof { field("consent", proof.isRecipientsConsent(tenant.ring)) }
        if let domain = one.domain { field("domain", domain.text) }
        if let wide = one.key.overridden {
            overrides(stream: tenant.words(of: wide.scope)?.stream, wide.reason)
        }
        if !one.exceptions.isEmpty { exceptions(one.exceptions, tenant) }
        switch actor {
        case .key(let name)?: field("key", name)
        case .admin(let name)?: field("admin", name)
        case nil: break
        }
        if let suppression = one.suppression {
            // At the time of an import, the recipient did not click.
            let isAtImport: Bool =
                suppression.keepsWriteTime && suppression.writtenMillis == one.millis
            field("source", (isAtImport ? suppression.source : suppression.shownSource).name)
            let hasTwoTimes: Bool = suppression.keepsWriteTime || suppression.clickedMillis != nil
            if hasTwoTimes, suppression.writtenMillis != one.millis {
                key("written")
                time(millis: suppression.writtenMillis)
            }
            if one.tags != nil { tag(one.tags) }
            let provider: MailProvider = suppression.label.provider
            if provider != .unknown { field("provider", provider.name) }
            if let id = suppression.importID { field("import", hexText(id.raw)) }
            field("stands", one.stands)
            if suppression.expiresSeconds > 0 {
                key("until")
                time(millis: suppression.expiresSeconds * 1_000)
            }
            // 1: at a time that this node did not see.
            if one.liftedMillis > 1 {
                key("lifted")
                time(millis: one.liftedMillis)
            }
            if one.liftedMillis == 1 { field("lifted_unseen", true) }
            if let status = one.bounceStatus {
                field("bounce_status", status.code)
                field("bounce_meaning", status.meaning(storedAs: one.key.reason))
            }
            if let text = tenant.text(of: one.feedback, one.key.feedbackKey) {
                field("feedback", String(decoding: text, as: UTF8.self))
            }
        } else if proves, let proof = one.proof {
            key("evidence")
            evidence(of: proof, tenant.ring)
        }
        endObject()
    }
}
