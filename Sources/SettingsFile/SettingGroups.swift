// The settings that a file can have, besides the tenants, streams and topics themselves.
//
// A group is one admin route, with a GET and a POST that take `tenant`, `stream` and `topic` as far
// as its level goes. Export, validation, the diff and apply all follow from the list `all`, so a
// further setting is one more entry there.

import Cluster
import NodeAPI
import NodeCatalog
import Suppression
import Wire

/// The settings of one admin route.
struct SettingGroup: Sendable {
    /// Where the settings are in the file.
    enum Keys: Sendable {
        /// Below this key of the tenant, stream or topic.
        case section(String)
        /// These keys of the tenant, stream or topic itself.
        case direct([String])
    }

    let level: Level
    let keys: Keys
    let route: String
    /// The member of the request and the response that has the settings; nil for the whole object.
    var member: String?
    /// A POST replaces all settings of the group; otherwise it changes those that it names.
    var replacesAll: Bool = false
    /// Nodes refuse the settings until the cluster has this feature.
    var feature: Feature?
    /// Validates a setting, and returns it as the route takes it; for null, its default.
    ///
    /// It must accept the result of `write`, and a file's value, in which every scalar is text.
    let read: @Sendable (_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue
    /// The reverse of `read`.
    var write: @Sendable (_ value: JSONValue) -> JSONValue = { $0 }
    /// Validates what a POST will have, where the settings depend on each other.
    var check: @Sendable (_ body: JSONValue) throws(Refused) -> Void = { _ in }
    /// What the diff adds to a change from one of the route's values to another.
    var warning: @Sendable (_ old: JSONValue, _ new: JSONValue) -> String? = { _, _ in nil }
    /// A change with a warning cannot be undone, but deletes nothing.
    var isPermanent: Bool = false

    static let all: [SettingGroup] = [
        SettingGroup(
            level: .tenant,
            keys: .direct(["public_url", "mail_domain"]),
            route: "/v1/domains",
            feature: .tenantDomains,
            read: readDomain
        ),
        SettingGroup(
            level: .tenant,
            keys: .section("pages"),
            route: "/v1/pages",
            member: "pages",
            replacesAll: true,
            read: readPages,
            check: checkPagesSize
        ),
        SettingGroup(
            level: .tenant,
            keys: .section("retention"),
            route: "/v1/retention",
            member: "days",
            read: readRetention,
            write: { .string("\($0.integer ?? 0)d") },
            warning: { old, new in
                new.integer ?? .max < old.integer ?? .max ? "deletes older history" : nil
            }
        ),
        SettingGroup(
            level: .tenant,
            keys: .direct(["domain_rules"]),
            route: "/v1/domain-rules",
            feature: .domainRules,
            read: readFlag,
            check: checkDomainRules,
            warning: { _, _ in "permanent; exports will need --match all" },
            isPermanent: true
        ),
        SettingGroup(
            level: .tenant,
            keys: .section("soft_bounces"),
            route: "/v1/soft-bounces",
            replacesAll: true,
            feature: .softBounces,
            read: readSoftBounces,
            check: checkSoftBounces
        ),
        labels(of: .stream),
        labels(of: .topic),
    ]

    private static func labels(of level: Level) -> SettingGroup {
        SettingGroup(
            level: level,
            keys: .direct(["title", "description", "hidden"]),
            route: "/v1/labels",
            member: "labels",
            replacesAll: true,
            feature: .labels,
            read: readLabel,
            check: checkLabelsSize
        )
    }
}

private func readFlag(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    if value.isNull { return .bool(false) }
    guard let flag = value.bool ?? value.string.flatMap({ Bool($0.lowercased()) }) else {
        throw Refused(.unprocessable, "`\(name)` must be true or false.")
    }
    return .bool(flag)
}

private func checkDomainRules(_ body: JSONValue) throws(Refused) {
    guard body["domain_rules"]?.bool != true else { return }
    throw Refused(.conflict, "domain rules cannot be turned off; write `domain_rules: true`.")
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

private func checkSoftBounces(_ body: JSONValue) throws(Refused) {
    let count: Int = Int(body["count"]?.integer ?? 0)
    let days: Int? = body["window_days"]?.integer.map { Int($0) }
    if count == 0, days == nil { return }
    let counts: ClosedRange<Int> = SoftBounceRule.counts
    guard counts.contains(count) else {
        throw Refused(
            .unprocessable,
            "`soft_bounces.count` must be \(counts.lowerBound) to \(counts.upperBound); to turn "
                + "the rule off, set both `count` and `window_days` to \"\"."
        )
    }
    guard SoftBounceRule(count: count, windowDays: days ?? 0) == nil else { return }
    throw Refused(
        .unprocessable,
        "for \(count) bounces, `soft_bounces.window_days` must be "
            + "\(SoftBounceRule.shortestWindowDays(count: count)) to "
            + "\(SoftBounceRule.longestWindowDays)."
    )
}

private func readLabel(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    if name == "hidden" { return try readFlag(name, value) }
    if !value.isNull { _ = try Labels(.object([JSONMember(name: name, value: value)])) }
    return value
}

private func checkLabelsSize(_ labels: JSONValue) throws(Refused) {
    let most: Int = Cluster.Limits.pagesSettingBytes
    guard labels.text.utf8.count > most else { return }
    throw Refused(.contentTooLarge, "the titles and descriptions have more than \(most) bytes.")
}

private func readDomain(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    guard let text = value.isNull ? "" : value.string else {
        throw Refused(.unprocessable, "`\(name)` must be text.")
    }
    let isURL: Bool = name == "public_url"
    _ = try TenantDomains(publicURL: isURL ? text : "", mailDomain: isURL ? "" : text)
    return value
}

private func readPages(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    let tried: JSONValue = name == "words" && value.isNull ? .object([]) : value
    _ = try PageLook(.object([JSONMember(name: name, value: tried)]))
    return value
}

private func checkPagesSize(_ pages: JSONValue) throws(Refused) {
    var limits = JSONLimits()
    limits.bytes = Cluster.Limits.pagesSettingBytes
    do throws(JSONError) {
        _ = try JSONValue(parsing: Array(pages.text.utf8), limits: limits)
    } catch { throw Refused(.contentTooLarge, "`pages` is too large: \(error).") }
}

private func readRetention(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    let reasons: [String] = Reason.known.filter { $0 != .erasure }.compactMap(\.name)
    guard reasons.contains(name) else {
        let known: String = reasons.joined(separator: ", ")
        throw Refused(.unprocessable, "unknown reason `\(name)`; reasons are \(known).")
    }
    if value.isNull || value.string == "forever" { return .null }
    guard let text = value.string, text.hasSuffix("d"), let days = Int(text.dropLast()),
        Retention.days.contains(days)
    else {
        let range: String = "\(Retention.days.lowerBound)d to \(Retention.days.upperBound)d"
        throw Refused(.unprocessable, "`\(name)` must be \(range), or forever.")
    }
    return .integer(Int64(days))
}
