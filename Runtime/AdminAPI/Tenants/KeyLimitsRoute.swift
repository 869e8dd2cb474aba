// /v1/key-limits: when an API key expires, and its rate limit.
//
//     POST {"tenant","name","expires","rate_limit"}     null clears a value, an omitted one is kept

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func setKeyLimits(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition
    {
        let body: JSONValue = try call.json()
        let tenantName: String = try body.required("tenant")
        let owner: TenantID = try keyOwner(named: tenantName)
        let name: String = try body.required("name")
        guard let key = catalog.key(of: owner, named: name)
        else {
            throw Refused(
                .notFound,
                "Unknown key; `quell key list` shows them.",
                code: .unknownKey
            )
        }
        guard !key.isRevoked else { throw Refused(.conflict, "This key was revoked.") }
        let limits: KeyLimits = try keyLimits(in: body, changing: key.limits)
        let reply = AdminAnswer.object { json in
            json.field("tenant", tenantName)
            json.field("name", name)
            json.limits(limits)
        }
        let setting = Setting.keyLimits(owner, name: name, limits)
        return try set([(setting, final: false)], by: admin, exchange, reply)
    }

    /// The limits after the changes that a request asks for.
    func keyLimits(in body: JSONValue, changing before: KeyLimits) throws -> KeyLimits {
        var limits: KeyLimits = before
        if body["expires"] != nil {
            limits.expiresMillis = try body.optional("expires").map { text in
                guard let millis = Timestamp.parse(text), millis > now().wallMillis else {
                    throw Refused(
                        .badRequest,
                        "`expires` must be a time in the future, like 2031-01-31T00:00:00Z."
                    )
                }
                return millis
            }
        }
        if body["rate_limit"] != nil {
            limits.rate = try body.optional("rate_limit").map { text in
                guard let rate = RateLimit(text: text) else {
                    throw Refused(
                        .badRequest,
                        "`rate_limit` must be like 100/s, 600/m or 1000/h, with 1 to "
                            + "\(RateLimit.counts.upperBound) requests."
                    )
                }
                return rate
            }
        }
        return limits
    }
}

extension JSONWriter {
    /// The members `expires` and `rate_limit`.
    mutating func limits(_ limits: KeyLimits) {
        moment("expires", limits.expiresMillis ?? 0)
        field("rate_limit", limits.rate?.text)
    }
}
