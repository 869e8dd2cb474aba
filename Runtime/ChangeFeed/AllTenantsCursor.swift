// The cursor of GET /v1/changes/all: a tenant's cursor with a prefix, so that neither feed accepts
// the other's.
//
//     all-L-N           among the changes, which have one order for all tenants
//     all-L-N-TENANT    among the current records; TENANT is the ID of the tenant being listed

import Cluster
import NodeShared
import Suppression

/// A position in the feed of all tenants.
enum AllTenantsCursor {
    private static let prefix: String = "all-"
    /// A fixed width, so that a truncated cursor cannot name another tenant.
    private static let tenantDigitsCount: Int = 20

    static func text(_ cursor: FeedCursor, listing tenant: TenantID) -> String {
        guard case .state = cursor.place else { return prefix + cursor.text }
        let digits: String = String(tenant.raw)
        let padding: String = String(repeating: "0", count: tenantDigitsCount - digits.count)
        return "\(prefix)\(cursor.text)-\(padding)\(digits)"
    }

    /// Reads `after` without its seal; nil if this feed cannot have issued it.
    static func start(_ text: [UInt8]) -> FeedStart? {
        guard text.starts(with: prefix.utf8) else {
            let start: FeedStart? = FeedStart(text: text)
            return start == .state || start == .end ? start : nil
        }
        let parts: [Substring] = String(decoding: text.dropFirst(prefix.count), as: UTF8.self)
            .split(separator: "-", omittingEmptySubsequences: false)
        let plain: String = parts.prefix(2).joined(separator: "-")
        guard let cursor = FeedCursor(text: Array(plain.utf8)) else { return nil }
        guard case .state = cursor.place else { return parts.count == 2 ? .behind(cursor) : nil }
        guard parts.count == 3, parts[2].count == tenantDigitsCount, let raw = UInt64(parts[2])
        else { return nil }
        return .listing(cursor, TenantID(raw: raw))
    }
}
