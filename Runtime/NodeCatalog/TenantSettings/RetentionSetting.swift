// /v1/retention: for how many days a tenant keeps the history of each reason.

import Cluster
import NodeAPI
import NodeConfig
import Suppression
import Wire

struct RetentionSetting: TenantSetting {
    var path: StaticString { "/v1/retention" }
    var listedAfter: AdminRoute { .traffic }
    var operationIDs: (get: String, set: String) { ("retention", "setRetention") }

    var getOperation: Operation {
        Operation(
            "Get a tenant's history retention periods, in days per reason.",
            query: [.ofTenant, .includeDeleted],
            answer: .object(["days": .anyObject]),
            .notFound
        )
    }

    var setOperation: Operation {
        Operation(
            "Set retention in days per reason, or null for no limit. Older history is deleted.",
            json: .object(["tenant": .name, "days": .anyObject]),
            answer: .object(["days": .anyObject]),
            .notFound,
            .unprocessable
        )
    }

    var file: SettingFileForm {
        SettingFileForm(
            keys: .section("retention"),
            member: "days",
            read: readRetention,
            write: { .string("\($0.integer ?? 0)d") },
            warning: { old, new in
                new.integer ?? .max < old.integer ?? .max ? "deletes older history" : nil
            }
        )
    }

    func values(for request: SettingRequest) throws(Refused) -> [TenantValue] {
        guard let members = request.body["days"]?.members, !members.isEmpty else {
            throw Refused(.unprocessable, "`days` must be like {\"soft_bounce\":90}.")
        }
        var changed: [Reason: Retention] = [:]
        for member in members {
            let reason: Reason = try expiringReason(named: member.name)
            let days: Int? = member.value.integer.map { Int($0) }
            guard member.value.isNull || Retention.days.contains(days ?? 0) else {
                throw Refused(
                    .unprocessable,
                    "`\(member.name)` takes \(Retention.days.lowerBound) to "
                        + "\(Retention.days.upperBound) days, or no end."
                )
            }
            let old: Retention? = request.current.retention[reason]
            changed[reason] = Retention(
                reason,
                days: days,
                after: old,
                nowMillis: request.nowMillis
            )
        }
        return changed.values.map(TenantValue.retention)
    }

    func json(of settings: TenantSettings, in scope: Scope) throws(Refused) -> JSONValue {
        let members: [JSONMember] = Reason.known.compactMap { reason in
            guard let name = reason.name, let days = settings.retention[reason]?.days else {
                return nil
            }
            return JSONMember(name: name, value: .integer(Int64(days)))
        }
        return .object(["days": .object(members)])
    }

    func auditText(of value: TenantValue) -> String? {
        guard case .retention(let rule) = value else { return nil }
        return "\(rule.reason.name ?? "newer")=" + (rule.days.map { "\($0)d" } ?? "forever")
    }
}

private func expiringReason(named name: String) throws(Refused) -> Reason {
    if let reason = Reason(named: name), reason != .erasure { return reason }
    let names: [String] = Reason.known.filter { $0 != .erasure }.compactMap(\.name)
    throw Refused(.unprocessable, "Unknown reason; reasons are \(names.joined(separator: ", ")).")
}

private func readRetention(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    _ = try expiringReason(named: name)
    if value.isNull || value.string == "forever" { return .null }
    guard let text = value.string, let days = TimeSpan(text)?.whole(.days),
        Retention.days.contains(days)
    else {
        let range: String = "\(Retention.days.lowerBound)d to \(Retention.days.upperBound)d"
        throw Refused(.unprocessable, "`\(name)` must be \(range), or forever.")
    }
    return .integer(Int64(days))
}
