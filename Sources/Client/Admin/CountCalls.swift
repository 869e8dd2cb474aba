// The calls for campaign counts and events, the undo by tag, and the rule for soft bounces.

import Wire

/// All events that one node has in a time range.
public struct NodeEvents: Sendable {
    /// Oldest first.
    public let rows: [ResponseRow]
    /// The node has every event since this time; nil if it cannot tell.
    public let wholeSince: String?
}

/// What an undo by tag has found.
public struct UndoneOptOuts: Sendable {
    /// Records that were removed, or that would be.
    public let removed: Int64
    /// Records that stay, because another write also suppresses the recipient.
    public let kept: Int64
    /// What the histories call it; nil for a preview.
    public let operation: String?
    /// The response as it came.
    public let json: String
}

/// A tenant's rule for repeated soft bounces.
public struct SoftBounceSetting: Sendable {
    /// Days with a bounce; 0 for off.
    public let count: Int64
    /// Days in which they must fall.
    public let windowDays: Int64?
    /// The response as it came.
    public let json: String
}

extension QuellClient {
    /// The cluster's counts; the query has the parameters of `GET /v1/counts`.
    public func counts(_ query: [(StaticString, String)]) throws(ClientError) -> Listing<
        ResponseRow
    > {
        try listing(try ask(Request(.get, "/v1/counts", query: query)), "counts", ResponseRow.init)
    }

    /// The counts of each tenant; the query has the parameters of `GET /v1/tenants/counts`.
    package func tenantCounts(
        _ query: [(StaticString, String)]
    ) throws(ClientError) -> Listing<ResponseRow> {
        let request: Request = Request(.get, "/v1/tenants/counts", query: query)
        return try listing(try ask(request), "counts", ResponseRow.init)
    }

    /// What observe mode has counted; the query has the parameters of `GET /v1/observations`.
    public func observations(
        _ query: [(StaticString, String)]
    ) throws(ClientError) -> Listing<ResponseRow> {
        let request: Request = Request(.get, "/v1/observations", query: query)
        return try listing(try ask(request), "counts", ResponseRow.init)
    }

    /// Every page of this node's events; the query has the parameters of `GET /v1/events`.
    public func events(_ query: [(StaticString, String)]) throws(ClientError) -> NodeEvents {
        var rows: [ResponseRow] = []
        var after: [(StaticString, String)] = []
        while true {
            let json: JSONValue = try ask(Request(.get, "/v1/events", query: query + after))
            rows += try listing(json, "events", ResponseRow.init).rows
            guard let next = json["next"]?.string else {
                return NodeEvents(rows: rows, wholeSince: json["whole_since"]?.string)
            }
            after = [("after", next)]
        }
    }

    /// Counts the page opt-outs of a tag between two times, or removes them.
    public func undo(
        tag: String,
        from: String,
        to: String,
        applies: Bool
    ) throws(ClientError) -> UndoneOptOuts {
        let request = Request(post: "/v1/undo") { json in
            json.field("tag", tag)
            json.field("from", from)
            json.field("to", to)
            json.field("apply", applies)
        }
        let json: JSONValue = try ask(request)
        guard let removed = json["opt_outs"]?.integer, let kept = json["kept"]?.integer else {
            throw unexpected("counts of opt-outs")
        }
        let operation: String? = json["operation"]?.string
        return UndoneOptOuts(removed: removed, kept: kept, operation: operation, json: json.text)
    }

    /// Reads a tenant's rule for soft bounces, or sets it if there is a count.
    public func softBounces(
        tenant: String,
        count: Int?,
        windowDays: Int?
    ) throws(ClientError) -> SoftBounceSetting {
        let change = Request(post: "/v1/soft-bounces") { json in
            json.field("tenant", tenant)
            json.field("count", count ?? 0)
            if let windowDays { json.field("window_days", windowDays) }
        }
        let question = Request(.get, "/v1/soft-bounces", query: [("tenant", tenant)])
        let json: JSONValue = try ask(count == nil ? question : change)
        guard let count = json["count"]?.integer else { throw unexpected("count") }
        let days: Int64? = json["window_days"]?.integer
        return SoftBounceSetting(count: count, windowDays: days, json: json.text)
    }
}
