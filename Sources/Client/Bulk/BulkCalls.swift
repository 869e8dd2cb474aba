// The two calls that move whole lists: import, a piece at a time, and export, as it comes.

public import Client
internal import Wire

/// What a node did with a piece of a list.
public struct ImportAnswer: Sendable {
    /// Rows that were not suppressed before.
    public internal(set) var accepted = 0
    /// Rows that were; they are written all the same.
    public internal(set) var already = 0
    /// Rows that the node rejected.
    public internal(set) var invalid = 0
    /// Which, by line of the list.
    public internal(set) var rejected: [RejectedRow] = []
    /// Rows that it left out, because their mark has ended or was lifted.
    public internal(set) var skipped = LeftOut()
    /// Rows whose reference it could not keep; their people are suppressed.
    public internal(set) var refsLeftOut = LeftOut()
    /// Rows that were suppressed although the recipient gave a consent after their date.
    public internal(set) var beforeConsent = LeftOut()
    /// Rows that were skipped for that reason; `skipped` counts them too.
    public internal(set) var resubscribed = LeftOut()
    /// Rows that name an unknown stream or topic, and are stored for a whole stream instead.
    package internal(set) var unknownScopes: LeftOut = LeftOut()
    /// Exported rows that are older than a consent, and are kept because of a later import.
    package internal(set) var importedAfterConsent: LeftOut = LeftOut()
    /// Rows for an essential stream that give no reason, and are stored for marketing mail instead.
    package internal(set) var withoutReason: LeftOut = LeftOut()
    /// Rows whose suppression expires.
    public internal(set) var expiring = LeftOut()
    /// Rows that stop transactional mail.
    public internal(set) var transactional = LeftOut()
    /// Exceptions of an export that are in effect now.
    public internal(set) var exceptions = LeftOut()
    /// The counts above are of rows; these are of the rows' second records.
    package internal(set) var objections: ObjectionCounts = ObjectionCounts()
    /// The streams in which the rows of an address export are suppressed.
    public internal(set) var streams: Set<String> = []

    /// What a node would say that took all of these rows.
    public init(accepted: Int = 0) { self.accepted = accepted }
}

/// Where imported rows go: another cluster, tenant or pepper is another place.
public struct ImportPlace: Codable, Equatable, Sendable {
    /// Made with the cluster; no two have the same.
    public let cluster: String
    /// Whose list it is.
    public let tenant: String
    /// Names what the tenant's digests are made with, and does not tell it.
    public let pepper: String
}

/// The streams of the tenant that gets the rows.
package struct ImportStreams: Sendable {
    package fileprivate(set) var all: Set<String> = []
    package fileprivate(set) var essential: [String] = []
}

extension QuellClient {
    /// Asks where rows would go, and whether they may; nothing is imported.
    ///
    /// - Returns: the place, and a new import ID.
    public func importPlace(
        stream: String?,
        topic: String = "*",
        reason: String? = nil
    ) throws(ClientError) -> (place: ImportPlace, id: String?, warnings: [String]) {
        let found = try importTarget(stream: stream, topic: topic, reason: reason)
        return (found.place, found.id, found.warnings)
    }

    /// The same, and the tenant's streams.
    package func importTarget(
        stream: String?,
        topic: String,
        reason: String?
    ) throws(ClientError) -> (
        place: ImportPlace, id: String?, warnings: [String], streams: ImportStreams
    ) {
        var body = PieceBody.addresses()
        body.bytes = Array("address\n".utf8)
        var scope: [(StaticString, String)] = [("identify", "1")]
        scope += [("stream", stream ?? "*"), ("topic", topic)]
        if let reason { scope.append(("reason", reason)) }
        let json = try ask(request(body, scope))
        guard let cluster = json["cluster"]?.string, let tenant = json["tenant"]?.string,
            let pepper = json["pepper"]?.string
        else { throw unexpected("cluster, tenant and pepper") }
        var streams: ImportStreams = ImportStreams()
        for one in json["tenant_streams"]?.array ?? [] {
            guard let name = one["name"]?.string else { continue }
            streams.all.insert(name)
            if one["essential"]?.bool == true { streams.essential.append(name) }
        }
        return (
            ImportPlace(cluster: cluster, tenant: tenant, pepper: pepper), json["id"]?.string,
            json["warnings"]?.array?.compactMap(\.string) ?? [], streams
        )
    }

    /// Throws the node's refusal unless the tenant has enabled domain rules; nothing is imported.
    package func requireDomainRules() throws(ClientError) {
        _ = try ask(request(PieceBody.addresses(), [("stream", "*"), ("domain_rules", "true")]))
    }

    /// Whether the node can copy an address export's rows to this stream; nothing is imported.
    ///
    /// - Returns: false unless it is a marketing stream.
    package func copiesRows(to stream: String) throws(ClientError) -> Bool {
        let scope: [(StaticString, String)] = [("stream", stream), ("copy_to_stream", "true")]
        return try ask(request(PieceBody.addresses(), scope))["copy_to_stream"]?.bool == true
    }

    /// Whether an unsubscribe from this whole stream stops marketing mail instead.
    package func isEssential(stream: String) throws(ClientError) -> Bool {
        try ask(request(PieceBody.addresses(), [("stream", stream)]))["essential"]?.bool == true
    }

    /// Imports a piece, and returns when all of its rows are durable.
    ///
    /// Sending it again is harmless. `stream` is where to suppress, `*` for the whole tenant, nil
    /// when every row says it itself; `reason` is for rows that name none, nil for what the node
    /// takes. With `undo` the piece is taken back: what lists have written from that time on.
    /// Without `skipsResubscribed`, a row is skipped if its opt-out is known to precede a consent.
    public func importPiece(
        _ piece: ListPiece,
        stream: String?,
        topic: String = "*",
        reason: String? = nil,
        id: String? = nil,
        skipsResubscribed: Bool? = nil,
        takesDomainRules: Bool = false,
        copiesToStream: Bool = false,
        undo: String? = nil
    ) throws(ClientError) -> ImportAnswer {
        // The reader has left out the erasures that its caller did not allow.
        var scope: [(StaticString, String)] = [("allow_erasure", "true")]
        // The reader has also listed every spelling that a row can mean.
        scope.append(("verbatim", "true"))
        // And it has left out the doubtful rows.
        scope.append(("strict", "false"))
        if let skipsResubscribed { scope.append(("skip_resubscribed", "\(skipsResubscribed)")) }
        if takesDomainRules { scope.append(("domain_rules", "true")) }
        if copiesToStream { scope.append(("copy_to_stream", "true")) }
        if let id { scope.append(("id", id)) }
        if let undo { scope.append(("undo", undo)) }
        if let reason { scope.append(("reason", reason)) }
        // Naming the column tells the node that the rows are not from an unedited export.
        if piece.hasUncertainScopes { scope.append(("stream_column", "stream")) }
        // Without a stream, a node that would ignore the rows' own refuses them.
        let isExport: Bool = piece.addresses.hasScopes && !piece.hasUncertainScopes
        if let stream, !isExport || copiesToStream || undo != nil {
            scope += [("stream", stream), ("topic", topic)]
        }
        var answer = try send(piece.addresses, scope)
        answer.accept(piece.spellings.lines, try send(piece.spellings, scope))
        var second: ImportAnswer = try send(piece.objections, scope)
        second.accept(piece.objectionSpellings.lines, try send(piece.objectionSpellings, scope))
        answer.add(objections: second)
        answer.add(try send(piece.exported, scope))
        return answer
    }

    /// Sends the rows with an opt-out's date apart, since `opt_out_dates` covers a whole request.
    private func send(
        _ body: PieceBody,
        _ scope: [(StaticString, String)]
    ) throws(ClientError) -> ImportAnswer {
        let rows: Set<Int> = body.optOutDateRows
        if rows.isEmpty { return try sendWhole(body, scope) }
        let dated: [(StaticString, String)] = scope + [("opt_out_dates", "true")]
        var answer: ImportAnswer = try sendWhole(body.subset { rows.contains($0) }, dated)
        let others: ImportAnswer = try sendWhole(body.subset { !rows.contains($0) }, scope)
        answer.add(others)
        answer.refsLeftOut.add(others.refsLeftOut)
        answer.streams.formUnion(others.streams)
        return answer
    }

    private func sendWhole(
        _ body: PieceBody,
        _ scope: [(StaticString, String)]
    ) throws(ClientError) -> ImportAnswer {
        var answer = ImportAnswer()
        if body.lines.isEmpty { return answer }
        let json = try askImport(request(body, scope))
        guard let accepted = json["accepted"]?.integer, let already = json["already"]?.integer,
            let invalid = json["invalid"]?.integer
        else { throw unexpected("counts") }
        answer.accepted = Int(accepted)
        answer.already = Int(already)
        answer.invalid = Int(invalid)
        for row in json["rejected"]?.array ?? [] {
            guard let why = row["why"]?.string, let line = body.line(row["line"]) else { continue }
            answer.rejected.append(RejectedRow(line: line, why: why))
        }
        if let skipped = json["skipped"], let count = skipped["count"]?.integer {
            answer.skipped = LeftOut(count: Int(count), line: body.line(skipped["line"]) ?? 0)
        }
        if let refs = json["refs_left_out"], let count = refs["count"]?.integer {
            answer.refsLeftOut = LeftOut(count: Int(count), line: body.line(refs["line"]) ?? 0)
        }
        answer.streams = Set(json["streams"]?.array?.compactMap(\.string) ?? [])
        answer.beforeConsent = body.tally(json["before_consent"])
        answer.exceptions = body.tally(json["exceptions"])
        answer.unknownScopes = body.tally(json["unknown_scopes"])
        answer.importedAfterConsent = body.tally(json["imported_after_consent"])
        answer.withoutReason = body.tally(json["without_reason"])
        answer.expiring = body.tally(json["expiring"])
        answer.transactional = body.tally(json["stops_transactional"])
        answer.resubscribed = body.tally(json["resubscribed"])
        return answer
    }

    /// The counts of an import, also if they come with 422 because it has rejected rows.
    private func askImport(_ request: Request) throws(ClientError) -> JSONValue {
        let answer = try exchange(request)
        guard answer.status == 200 || answer.status == 422 else {
            throw refusal(answer, of: request)
        }
        return try json(answer)
    }

    private func request(_ body: PieceBody, _ scope: [(StaticString, String)]) -> Request {
        let names = body.hasRefs ? [("ref", "ref")] : [] as [(StaticString, String)]
        var request = Request(.post, "/v1/import", query: scope + names)
        request.body = body.bytes
        request.contentType = body.type
        return request
    }

    /// Reads every mark of the tenant, one JSON object a line.
    ///
    /// - Parameters:
    ///   - allowsStale: export even if the node was restored, or cannot confirm that it is current.
    ///   - matchesAll: the caller matches domain hashes too; required with domain rules.
    ///   - includesExceptions: also list the topics that recipients have taken back.
    ///   - includesAddresses: add the stored address to each row; needs the scope `addresses`.
    ///   - take: gets the bytes as they come, cut anywhere.
    /// - Throws: also when the export ends early; then what came is not all.
    public func export(
        allowsStale: Bool = false,
        matchesAll: Bool = false,
        includesExceptions: Bool = false,
        includesAddresses: Bool = false,
        _ take: @escaping ([UInt8]) -> Void
    ) throws(ClientError) {
        var query: [(StaticString, String)] = allowsStale ? [("allow_stale", "true")] : []
        if matchesAll { query.append(("match", "all")) }
        if includesAddresses { query.append(("include", "addresses")) }
        if includesExceptions { query.append(("include", "exceptions")) }
        let answer = try exchange(Request(.get, "/v1/export", query: query), streaming: take)
        guard answer.status == 200 else { throw refusal(answer) }
    }

    /// Why the last export may lack opt-outs; nil if the node reported no such reason.
    public var exportWarning: String? {
        switch freshness {
        case "", "current": nil
        case "restored":
            "the cluster waits for `quell recover accept`, so recent opt-outs may be missing"
        default: "the node cannot confirm that it is up to date, so recent opt-outs may be missing"
        }
    }
}

extension PieceBody {
    /// A node's count of rows, with its first line as a line of the list.
    fileprivate func tally(_ json: JSONValue?) -> LeftOut {
        LeftOut(count: Int(json?["count"]?.integer ?? 0), line: line(json?["line"]) ?? 0)
    }

    /// The line of the list that a node calls by its line of this body.
    fileprivate func line(_ number: JSONValue?) -> Int? {
        guard let number = number?.integer, number > headerLines,
            number - Int64(headerLines) <= lines.count
        else { return nil }
        return lines[Int(number) - headerLines - 1]
    }
}

extension ImportAnswer {
    fileprivate mutating func add(_ next: ImportAnswer) {
        accepted += next.accepted
        already += next.already
        invalid += next.invalid
        rejected += next.rejected
        skipped.add(next.skipped)
        beforeConsent.add(next.beforeConsent)
        importedAfterConsent.add(next.importedAfterConsent)
        unknownScopes.add(next.unknownScopes)
        withoutReason.add(next.withoutReason)
        expiring.add(next.expiring)
        exceptions.add(next.exceptions)
        transactional.add(next.transactional)
        resubscribed.add(next.resubscribed)
    }

    /// Adds the answer for the objections of the same rows; a rejected one rejects its row.
    fileprivate mutating func add(objections second: ImportAnswer) {
        objections.accepted += second.accepted
        objections.already += second.already
        objections.skipped += second.skipped.count
        let lines: Set<Int> = Set(rejected.map(\.line))
        let others: [RejectedRow] = second.rejected.filter { !lines.contains($0.line) }
        rejected += others
        invalid += others.count
        beforeConsent.add(second.beforeConsent)
        transactional.add(second.transactional)
        withoutReason.add(second.withoutReason)
        streams.formUnion(second.streams)
    }

    /// A row whose second spelling was taken is no rejected one.
    ///
    /// `lines` are those where second spellings stand.
    fileprivate mutating func accept(_ lines: [Int], _ spellings: ImportAnswer) {
        guard !rejected.isEmpty else { return }
        var offered: [Int: Int] = [:]
        for line in lines { offered[line, default: 0] += 1 }
        for row in spellings.rejected { offered[row.line, default: 0] -= 1 }
        let before = rejected.count
        rejected.removeAll { offered[$0.line, default: 0] > 0 }
        invalid -= before - rejected.count
        accepted += before - rejected.count
    }
}
