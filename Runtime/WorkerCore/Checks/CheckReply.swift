// The response to a check over HTTP, in the form that the client asked for.
//
//     JSON       /v1/check
//     compact    /v1/check with `Accept: application/octet-stream`
//     prepared   /v1/prepare: JSON, with a link for each allow
//
// All forms get their verdicts from `CheckService`. Links are made only from final verdicts, after
// the deployed function and its frequency caps, so a recipient who is not allowed never gets one.

import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
package import Suppression
import Token
package import Wire

/// What a response needs besides the verdicts.
struct CheckReply {
    enum Form {
        case json
        case compact
        /// With one external ID for each address, or none at all.
        case prepared(TenantID, KnownTenant.Place, refs: [[UInt8]]?)
    }

    let addresses: AddressList
    private let form: Form
    private let record: CheckRecord?
    private let tagged: TaggedCheck?
    /// The beginning of a prepared response, with the results that are written so far.
    private var body: [UInt8] = []
    private var writtenCount: Int = 0

    init(
        _ addresses: AddressList,
        as form: Form = .json,
        record: CheckRecord? = nil,
        tagged: TaggedCheck? = nil
    ) {
        self.addresses = addresses
        self.form = form
        self.record = record
        self.tagged = tagged
    }

    /// Whether the response says since when a recipient is suppressed.
    var hasTimes: Bool { if case .compact = form { false } else { true } }

    /// How many addresses one turn handles.
    var pieceCount: Int {
        if case .prepared = form { return Limits.linksPerTurnCount }
        return NodeShared.Limits.checksPerTurnCount
    }

    /// Whether prepared results are still missing for some of these verdicts.
    func lags(behind verdicts: [(Verdict, isValid: Bool)]) -> Bool {
        if case .prepared = form { writtenCount < verdicts.count } else { false }
    }

    /// Writes the prepared results that are still missing for these verdicts, which must be final.
    ///
    /// A job calls this after each piece, so that no turn makes all links of a large batch.
    mutating func addResults(
        _ verdicts: [(Verdict, isValid: Bool)],
        atMost limit: Int = .max,
        on worker: WorkerContext
    ) throws(Refused) {
        guard case .prepared(let id, let place, let refs) = form, writtenCount < verdicts.count
        else { return }
        guard let tenant = worker.catalog.tenant(id), !tenant.isDeleted else {
            throw Refused(.unauthorized, "The tenant was deleted.")
        }
        let maker = LinkMaker(worker, tenant, place.scope, tag: tagged?.tag ?? .untagged)
        let count: Int = min(verdicts.count - writtenCount, limit)
        let piece = addresses.piece(from: writtenCount, count: count)
        try piece.each { at, address throws(Refused) in
            let (verdict, isValid) = verdicts[at]
            let query: Query? = worker.query(address, tenant, at: place)
            var link: UnsubscribeLink?
            if verdict.decision == .allow, let query {
                let ref: [UInt8] = refs?[at] ?? []
                link = try maker.link(forLastAddress: address, of: query.person, ref: ref)
            }
            if at == 0 { body += #"{"results":["#.utf8 } else { body.append(UInt8(ascii: ",")) }
            body.appendJSON { json in
                json.beginObject()
                json.members(of: verdict, address, isValid: isValid, worker.functions.causes)
                json.hashes(of: query)
                if let link { json.members(of: link) }
                json.endObject()
            }
        }
        writtenCount += count
    }

    /// Writes the whole response, and counts its allows under the tag.
    mutating func write(
        _ verdicts: [(Verdict, isValid: Bool)],
        _ stalenessNanos: UInt64?,
        on worker: WorkerContext,
        into answer: inout HTTPAnswer
    ) {
        do { try addResults(verdicts, on: worker) } catch { return answer.refuse(error) }
        worker.countAllows(addresses, verdicts, of: tagged)
        let node: String = worker.config.name
        let causes: RuleCauses = worker.functions.causes
        switch form {
        case .json: answer.checks(addresses, verdicts, causes, stalenessNanos, node: node, record)
        case .compact: answer.compactChecks(verdicts, stalenessNanos, node: node)
        case .prepared(_, let place, _):
            let statement: String? = record?.signed(addresses, verdicts, causes, stalenessNanos)
            var rest: [UInt8] = []
            rest.appendJSON { json in
                json.beginObject()
                json.field("class", place.streamClass.name)
                json.staleness(stalenessNanos)
                json.field("node", node)
                if let statement { json.field("statement", statement) }
                json.endObject()
            }
            // The members of `rest` continue the object that `body` has opened.
            body += "],".utf8
            body += rest.dropFirst()
            let whole: [UInt8] = body
            answer.start(.ok)
            answer.send("application/json", whole.span)
        }
    }
}

extension HTTPAnswer {
    /// The answer of a check.
    package mutating func checks(
        _ addresses: AddressList,
        _ verdicts: [(Verdict, isValid: Bool)],
        _ causes: RuleCauses,
        _ stalenessNanos: UInt64?,
        node: String,
        _ record: CheckRecord? = nil
    ) {
        json { json in
            json.beginObject()
            json.results(addresses, verdicts, causes)
            json.staleness(stalenessNanos)
            json.field("node", node)
            if let record {
                json.field("statement", record.signed(addresses, verdicts, causes, stalenessNanos))
            }
            json.endObject()
        }
    }
}

extension JSONWriter {
    /// The member `results` of a check.
    mutating func results(
        _ addresses: AddressList,
        _ verdicts: [(Verdict, isValid: Bool)],
        _ causes: RuleCauses
    ) {
        key("results")
        beginArray()
        addresses.each { at, address in
            beginObject()
            members(of: verdicts[at].0, address, isValid: verdicts[at].isValid, causes)
            endObject()
        }
        endArray()
    }

    /// `address` as it was asked, `decision`, `reason` and `since`; where a rule has denied the
    /// message, `rule`, `rule_reason` and perhaps `not_before`.
    fileprivate mutating func members(
        of verdict: Verdict,
        _ address: Span<UInt8>,
        isValid: Bool,
        _ causes: RuleCauses
    ) {
        key("address")
        string(address)
        field("decision", verdict.decision.name)
        if isValid {
            field("reason", verdict.reason.map { $0.name ?? "newer" })
        } else {
            field("reason", "invalid")
        }
        key("since")
        if let since = verdict.since, since.raw > 0 {
            time(millis: since.wallMillis)
        } else {
            null()
        }
        if let millis = verdict.notBeforeMillis {
            key("not_before")
            time(millis: millis)
        }
        if let cause = causes[verdict.ruleCause] {
            field("rule", cause.rule)
            field("rule_reason", cause.reason)
        }
    }

    /// `recipient`, and with domain rules `also`, as `/v1/people` has them.
    fileprivate mutating func hashes(of query: Query?) {
        key("recipient")
        if let own = query?.person.recipient { hex(high: own.high, low: own.low) } else { null() }
        guard let domain = query?.ofDomain?.person.recipient else { return }
        key("also")
        beginArray()
        hex(high: domain.high, low: domain.low)
        endArray()
    }
}
