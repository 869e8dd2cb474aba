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
    /// Nil for a preview, and while the decision log is off.
    var logged: LoggedCheck?
    /// The beginning of a prepared response, with the results that are written so far.
    private var body: [UInt8] = []
    private(set) var writtenCount: Int = 0
    /// What the checks have found out about each address, as far as the response needs it.
    private var providers: [MailProvider] = []
    private var queries: [Query?] = []
    /// The tenant's settings for the last of the queries, and the first query made under them.
    private var hashedWith: (tenant: KnownTenant, first: Int)?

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

    /// Whether links or counts need the mailbox provider of each address.
    var needsProviders: Bool { isPrepared || tagged != nil }

    private var isPrepared: Bool { if case .prepared = form { true } else { false } }

    /// Keeps what the check of the next addresses has read, so that none is read again.
    mutating func append(_ hashed: HashedAddresses) {
        providers += hashed.providers
        guard isPrepared || logged != nil else { return }
        if hashedWith?.tenant !== hashed.tenant { hashedWith = (hashed.tenant, queries.count) }
        queries += hashed.queries
    }

    /// The most addresses that one piece handles.
    var pieceCount: Int {
        if case .prepared = form { return Limits.linksPerTurnCount }
        return NodeShared.Limits.checksPerTurnCount
    }

    /// The memory that the verdicts and the response take.
    var expectedBytes: Int {
        if case .prepared = form { return addresses.count * Limits.resultBytes }
        return addresses.count * Limits.plainResultBytes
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
        let first: Int = writtenCount
        let piece = addresses.piece(from: first, count: min(verdicts.count - first, limit))
        // A node without the tenant's link keys can still return denials.
        let hasAllows: Bool = verdicts[piece.ranges.indices].contains { $0.0.decision == .allow }
        let tag: TagHash = tagged?.tag ?? .untagged
        let makesLinks: Bool = try worker.makesLinks(of: tenant, for: place.streamClass)
        var maker: LinkMaker? =
            hasAllows && makesLinks ? try LinkMaker(worker, tenant, place.scope, tag: tag) : nil
        let firstCurrent: Int = hashedWith.flatMap { $0.tenant === tenant ? $0.first : nil } ?? .max
        let causes: RuleCauses = worker.functions.causes
        piece.each { at, address in
            let (verdict, isValid) = verdicts[at]
            let query: Query? =
                at >= firstCurrent ? queries[at] : worker.query(address, tenant, at: place)
            let (provider, ref): (MailProvider, [UInt8]) = (providers[at], refs?[at] ?? [])
            if at == 0 { body += #"{"results":["#.utf8 } else { body.append(UInt8(ascii: ",")) }
            body.appendJSON { json in
                json.beginObject()
                json.members(of: verdict, address, isValid: isValid, causes)
                json.hashes(of: query)
                if verdict.decision == .allow, let query {
                    maker?.make(for: address, of: query.person, at: provider, ref: ref)
                    maker?.writeMembers(into: &json)
                }
                json.endObject()
            }
        }
        writtenCount += piece.count
        body.reserve(after: writtenCount, of: addresses.count)
    }

    /// Forgets the prepared results, because one of their verdicts has changed.
    mutating func dropResults() {
        writtenCount = 0
        body.removeAll(keepingCapacity: true)
    }

    /// Writes the whole response, and counts its allows under the tag.
    mutating func write(
        _ verdicts: [(Verdict, isValid: Bool)],
        _ stalenessNanos: UInt64?,
        on worker: WorkerContext,
        into answer: inout HTTPAnswer
    ) {
        do { try addResults(verdicts, on: worker) } catch { return answer.refuse(error) }
        worker.countAllows(providers, verdicts, of: tagged)
        if let logged { worker.log(verdicts, of: logged) { queries[$0] } }
        if verdicts.contains(where: { $0.0.decision == .unknown }) { answer.failure = .unavailable }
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
            answer.start(.ok)
            answer.send("application/json", taking: &body)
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
        if verdict.decision == .deny, let cause = causes[verdict.ruleCause] {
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
