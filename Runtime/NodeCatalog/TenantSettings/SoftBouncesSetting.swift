// /v1/soft-bounces: after how many soft bounces a tenant stops marketing mail until a consent.

import Cluster
import NodeAPI
import Suppression
import Wire

struct SoftBouncesSetting: TenantSetting {
    private static let shape: Shape = .object(["count": .count, "window_days": Shape.count.orNull])

    var path: StaticString { "/v1/soft-bounces" }
    var listedAfter: AdminRoute { .counts }
    var operationIDs: (get: String, set: String) { ("softBounces", "setSoftBounces") }

    var getOperation: Operation {
        Operation(
            "Get a tenant's rule for repeated soft bounces. A count of 0 means off.",
            query: [.ofTenant, .includeDeleted],
            answer: SoftBouncesSetting.shape,
            .notFound
        )
    }

    var setOperation: Operation {
        Operation(
            "Stop marketing mail after soft bounces on `count` days within `window_days`.",
            json: .object(
                ["tenant": .name, "count": .count],
                optional: ["window_days": Shape.count.orNull],
                isClosed: true
            ),
            answer: SoftBouncesSetting.shape,
            .notFound,
            .conflict,
            .unprocessable
        )
    }

    var file: SettingFileForm {
        SettingFileForm(keys: .section("soft_bounces"), replacesAll: true, read: readSoftBounces)
    }

    func values(for request: SettingRequest) throws(Refused) -> [TenantValue] {
        let counts: ClosedRange<Int> = SoftBounceRule.counts
        let count: Int = Int(request.body["count"]?.integer ?? -1)
        let window: JSONValue = request.body["window_days"] ?? .null
        let days: Int = Int(window.integer ?? -1)
        if count == 0, window.isNull || days >= 0 { return [.softBounces(nil)] }
        guard counts.contains(count) else {
            throw Refused(
                .unprocessable,
                "`count` must be \(counts.lowerBound) to \(counts.upperBound), or 0 to turn the "
                    + "rule off."
            )
        }
        guard let rule = SoftBounceRule(count: count, windowDays: days) else {
            throw Refused(
                .unprocessable,
                "For \(count) bounces, `window_days` must be "
                    + "\(SoftBounceRule.shortestWindowDays(count: count)) to "
                    + "\(SoftBounceRule.longestWindowDays), because each bounce pauses marketing "
                    + "mail for 14 days."
            )
        }
        return [.softBounces(rule)]
    }

    func json(of settings: TenantSettings, in scope: Scope) throws(Refused) -> JSONValue {
        let rule: SoftBounceRule? = settings.softBounces
        let days: JSONValue = rule.map { JSONValue.integer(Int64($0.windowDays)) } ?? .null
        return .object(["count": .integer(Int64(rule?.count ?? 0)), "window_days": days])
    }

    func auditText(of value: TenantValue) -> String? {
        guard case .softBounces(let rule) = value else { return nil }
        return "soft bounces " + (rule.map { "\($0.count) in \($0.windowDays)d" } ?? "off")
    }
}

private func readSoftBounces(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    guard name == "count" || name == "window_days" else {
        throw Refused(.unprocessable, "the keys of `soft_bounces` are count and window_days.")
    }
    if value.isNull { return name == "count" ? .integer(0) : .null }
    guard let number = value.integer ?? value.string.flatMap({ Int64($0) }) else {
        throw Refused(.unprocessable, "`\(name)` must be a whole number.")
    }
    return .integer(number)
}
