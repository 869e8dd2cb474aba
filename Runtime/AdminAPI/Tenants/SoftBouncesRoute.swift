// /v1/soft-bounces: after how many soft bounces a tenant stops marketing mail until a consent.
//
//     POST {"tenant","count":3,"window_days":60}     a count of 0 turns the rule off

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func softBounces(_ call: Call, into answer: inout HTTPAnswer) throws {
        let tenant: KnownTenant = try tenant(named: parameter(call, "tenant"))
        AdminService.answer(tenant.softBounces).write(into: &answer)
    }

    func setSoftBounces(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body: JSONValue = try call.json()
        try body.refuseOthers(than: ["tenant", "count", "window_days"])
        let tenant: KnownTenant = try tenant(named: body.required("tenant"))
        let rule: SoftBounceRule? = try AdminService.softBounceRule(body)
        try catalog.require(.softBounces)
        let setting: Setting = .softBounces(tenant.id, rule)
        return try set([(setting, final: false)], by: admin, exchange, AdminService.answer(rule))
    }

    private static func softBounceRule(_ body: JSONValue) throws(Refused) -> SoftBounceRule? {
        let counts: ClosedRange<Int> = SoftBounceRule.counts
        let count: Int = body["count"]?.integer.map { Int($0) } ?? -1
        let window: JSONValue = body["window_days"] ?? .null
        guard count != 0 || !window.isNull && window.integer ?? -1 < 0 else { return nil }
        guard counts.contains(count) else {
            throw Refused(
                .unprocessable,
                "`count` must be \(counts.lowerBound) to \(counts.upperBound), or 0 for off."
            )
        }
        guard let rule = SoftBounceRule(count: count, windowDays: Int(window.integer ?? 0)) else {
            throw Refused(
                .unprocessable,
                "For \(count) bounces, `window_days` must be "
                    + "\(SoftBounceRule.shortestWindowDays(count: count)) to "
                    + "\(SoftBounceRule.longestWindowDays), because each bounce pauses marketing "
                    + "mail for 14 days."
            )
        }
        return rule
    }

    private static func answer(_ rule: SoftBounceRule?) -> AdminAnswer {
        .object { json in
            json.field("count", rule?.count ?? 0)
            json.key("window_days")
            if let rule { json.integer(rule.windowDays) } else { json.null() }
        }
    }
}
