// What an import says at its end, and why a row of it is refused.
//
//     {"accepted":2,"already":1,"invalid":1,"rejected":[{"line":5,"why":"..."}],
//      "valid_rejected":1,                            of those, the rows with a valid address
//      "doubtful":{"count":1,"line":6},               not stored, because that would be a guess
//      "skipped":{"count":3,"line":7},                rows that are no part of a suppression list
//      "dates_left_out":{"count":1,"line":9},         suppressed, with the time of the import
//      "reasons_left_out":{"count":1,"line":9},       suppressed, for the reason of the request
//      "refs_left_out":{"count":1,"line":9},          suppressed, without what the list calls them
//      "before_consent":{"count":1,"line":9},         suppressed, though older than a consent
//      "resubscribed":{"count":1,"line":9},           skipped for that
//      "decisions":[{"action","column","value","count"}],"warnings":["..."],
//      "id":"...",                                    for `undo`
//      "cluster":"...","tenant":"...","pepper":"..."} only for `identify`
//
// Everything behind `rejected` stands there only when it has something to say.

import Lists
import NodeAPI
import NodeCatalog
import Suppression
import Wire
import WorkerCore

/// Where imported rows go.
struct ImportIdentity {
    /// Made with the cluster: another for every one that was ever founded.
    let cluster: UInt64
    let tenant: UInt64
    /// Fingerprint of what the tenant's digests are made with.
    let pepper: UInt64
    /// The tenant's streams, which the command line needs to read and describe a list.
    let streams: [(name: String, isEssential: Bool)]
}

/// Why a row that could be read suppresses nobody; never holds a piece of the row.
enum RowRefusal: Error, CustomStringConvertible {
    case noAddress
    /// Neither the row nor the request says where.
    case noScope
    case unknownScope
    /// The export does not say whose digests these are; ours have this fingerprint.
    case noPepper(String)
    case otherPepper
    /// A list is taken back, and this row is none of a list.
    case exported
    /// The disk does not say what stands against the person.
    case unreadable
    /// The row is an exported domain rule, and the request did not ask for those.
    case domainRule
    /// The row is an exception, which this key or this node may not write.
    case mayNotExcept
    /// The row is an exception, and something other than this import stops its mail.
    case otherOptOut
    case tooManyExceptions(Int)

    /// Whether the row names a recipient.
    var losesOptOut: Bool { if case .noAddress = self { false } else { true } }

    var description: String {
        switch self {
        case .noAddress: "not an e-mail address; correct it"
        case .noScope: "`stream` is missing from the query"
        case .unknownScope:
            "names a stream or topic that this tenant does not have; add it, then import again"
        case .noPepper(let ours):
            "the export names no hashing key (`pepper`), so its recipient hash may not match here; "
                + "export again or, if the row belongs to this tenant, add \"pepper\":\"\(ours)\" "
                + "to the row"
        case .otherPepper:
            "the recipient hash was made with another tenant's hashing key (`pepper`); import the "
                + "addresses themselves"
        case .domainRule:
            "a domain rule is imported only with --domain-rules (`domain_rules=true`), and its "
                + "`domain` must match its hash"
        case .mayNotExcept:
            "an exception allows mail, so it needs a key with the scope consent and does not work "
                + "on a cache node; its mail stays stopped"
        case .otherOptOut:
            "the exception is left out: its suppression is not in this file, or another source "
                + "or import stops the same mail"
        case .tooManyExceptions(let most):
            "a request takes at most \(most) exceptions; use `quell import`"
        case .exported: "an exported row cannot be undone by time; pass the import's ID"
        case .unreadable: "this node cannot read the suppression records; try another node"
        }
    }
}

/// What became of a row.
enum RowOutcome {
    case refused(RowRefusal)
    /// Its mark has ended, or was lifted.
    case skipped
    case already, accepted
    /// An exception, which is counted at the end.
    case postponed
}

extension KnownTenant {
    /// The streams that the rows of a list can name.
    var namedStreams: [(name: String, isEssential: Bool)] {
        streams.all.map { (stream: KnownStream) -> (name: String, isEssential: Bool) in
            (
                String(decoding: stream.name, as: UTF8.self),
                settings.essentialStreams.contains(stream.id)
            )
        }
    }

    /// Whether a scope is all mail, or part of a transactional stream.
    func hasTransactionalMail(in scope: Scope) -> Bool {
        scope.stream == .any || !isStopped(by: .unsubscribe, in: scope)
    }

    /// Where a row of an export wants its mark; nil where the row does not say.
    ///
    /// Throws also when the digest is none of this tenant's: no check would ever ask for it.
    /// `pepper` is the fingerprint of the tenant's, in hex; nil if the row's digest is not used.
    func scope(
        of person: ExportedPerson,
        _ text: Span<UInt8>,
        pepper: String?
    ) throws(RowRefusal) -> Scope? {
        if let pepper {
            guard let name = person.key else { throw .noPepper(pepper) }
            guard text.extracting(name).holds(pepper) else { throw .otherPepper }
        }
        guard let stream = person.stream else { return nil }
        let topic = text.extracting(person.topic ?? 0..<0)
        do throws(UnknownPlace) {
            return try recordPlace(stream: text.extracting(stream), topic: topic).scope
        } catch { throw .unknownScope }
    }
}

extension Span<UInt8> {
    fileprivate func holds(_ word: String) -> Bool {
        let bytes = word.utf8.span
        guard bytes.count == count else { return false }
        for at in indices where bytes[at] != self[at] { return false }
        return true
    }
}

extension ImportSession {
    /// Responds with the answer above; after a doubt, it is part of a problem document.
    func respond(_ identity: ImportIdentity?, into answer: inout HTTPAnswer) {
        let report: ListReport = parser.report
        guard let doubt = report.doubt else {
            let isDone: Bool = lostCount == 0 && withoutReason.count == 0
            return answer.json(status: isDone || plan.isPart ? .ok : .unprocessable) {
                $0.beginObject()
                write(report, identity, into: &$0)
            }
        }
        var body: [UInt8] = []
        body.appendJSON { json in
            json.beginObject()
            json.field("type", "about:blank")
            json.field("title", "Bad Request")
            json.field("status", 400)
            let done: String = plan.undo == nil ? "stored" : "undone"
            let counts: String =
                "\(accepted + already) recognized opt-outs are \(done), and "
                + "\(report.doubtful.count) doubtful rows are not"
            json.field("detail", "\(counts): \(doubt).\(idSentence)")
            write(report, identity, into: &json)
        }
        answer.start(.badRequest)
        answer.send("application/problem+json", body.span)
    }

    /// Writes the members, and ends their object.
    private func write(
        _ report: ListReport,
        _ identity: ImportIdentity?,
        into json: inout JSONWriter
    ) {
        json.field("accepted", accepted)
        json.field("already", already)
        json.field("invalid", invalid)
        json.key("rejected")
        json.beginArray()
        // Rows that could not be read were seen before the addresses of the others.
        for (line, why) in rejected.sorted(by: { $0.line < $1.line }) {
            json.beginObject()
            json.field("line", line)
            json.field("why", why)
            json.endObject()
        }
        json.endArray()
        if lostCount > 0 { json.field("valid_rejected", lostCount) }
        json.field("doubtful", report.doubtful)
        json.field("skipped", skipped)
        json.field("dates_left_out", datesLeftOut)
        json.field("reasons_left_out", reasonsLeftOut)
        json.field("refs_left_out", refsLeftOut)
        json.field("before_consent", beforeConsent)
        json.field("imported_after_consent", importedAfterConsent)
        json.field("unknown_scopes", unknownScopes)
        json.field("without_reason", withoutReason)
        json.field("expiring", expiring)
        json.field("exceptions", restoredExceptions)
        json.field("stops_transactional", transactional)
        // Also with a count of 0: the commands of 0.9.0 look for the field.
        json.field("resubscribed", resubscribed, evenIfNone: plan.skipsResubscribed == true)
        if objections != (0, 0, 0) {
            json.field("objections_accepted", objections.accepted)
            json.field("objections_already", objections.already)
            json.field("objections_skipped", objections.skipped)
        }
        if plan.takesDomainRules { json.field("domain_rules", domainRulesCount) }
        if let copies = plan.copiesRows { json.field("copy_to_stream", copies) }
        if plan.isOfEssential { json.field("essential", true) }
        if !writtenStreams.isEmpty {
            json.key("streams")
            json.beginArray()
            for name in writtenStreams.values.sorted() { json.string(name) }
            json.endArray()
        }
        let advice: [String] = withoutReason.count > 0 ? [Refused.essentialStream.detail] : []
        if plan.undo == nil { json.fields(of: report, and: warnings + advice) }
        if let origin = plan.origin { json.field("id", hexText(origin.id.raw)) }
        if let identity {
            json.field("cluster", hexText(identity.cluster))
            json.field("tenant", hexText(identity.tenant))
            json.field("pepper", hexText(identity.pepper))
            json.key("tenant_streams")
            json.beginArray()
            for stream in identity.streams {
                json.beginObject()
                json.field("name", stream.name)
                json.field("essential", stream.isEssential)
                json.endObject()
            }
            json.endArray()
        }
        json.endObject()
    }
}

extension JSONWriter {
    /// `decisions` and `warnings`, where the list has any.
    fileprivate mutating func fields(of report: ListReport, and others: [String]) {
        if report.hasStates {
            key("decisions")
            beginArray()
            for decision in report.decisions {
                let action: String = decision.isSuppressed ? "suppress" : "skip"
                beginObject()
                field("action", action)
                field("column", decision.column)
                field("value", decision.value)
                field("count", decision.count)
                endObject()
            }
            endArray()
        }
        let warnings: [String] = report.warnings + others
        guard !warnings.isEmpty else { return }
        key("warnings")
        beginArray()
        for warning in warnings { string(warning) }
        endArray()
    }

    /// How many rows, and the first of their lines; nothing when there is none.
    fileprivate mutating func field(
        _ name: StaticString,
        _ tally: ListTally,
        evenIfNone: Bool = false
    ) {
        guard tally.count > 0 || evenIfNone else { return }
        key(name)
        beginObject()
        field("count", tally.count)
        field("line", tally.firstLine)
        endObject()
    }
}
