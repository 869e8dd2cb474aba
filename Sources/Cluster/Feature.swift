// The features that wait for `quell upgrade finalize`, each with the format that introduced it.
//
// Docs/reference/compatibility.md has the same table, and a test compares the two. Storage cannot
// import this module, and checks the layouts of its own files.

public import Suppression

/// Something that nodes of an earlier release would ignore, refuse or misread.
///
/// The raw value is its name in `GET /v1/upgrade`.
public enum Feature: String, CaseIterable, Sendable {
    case externalIDs = "external_ids"
    case keyRotation = "key_rotation"
    case counts
    case softBounces = "soft_bounces"
    case preferences
    case domainRules = "domain_rules"
    case labels
    case pageOptions = "page_options"
    case tenantDomains = "tenant_domains"
    case tenantErasure = "tenant_erasure"
    case keyLimits = "key_limits"
    case supportScope = "support_scope"
    case receiptKeys = "receipt_keys"
    case javaScript = "javascript"
    case functionOptions = "function_options"
    case feedback
    case provenance
    case indexErasure = "index_erasure"
    case largeRecords = "large_records"
    case recoveryClaims = "recovery_claims"
    case repairCuts = "repair_under_traffic"
    case historyRepair = "history_repair"
    case departures
    case notices
    case localAcknowledgments = "local_acknowledgments"
    case scans
    case lateBounces = "late_soft_bounces"
    case largeManageLinks = "large_manage_links"
    case failureOptions = "failure_options"
    case functionCallers = "function_callers"
    case cacheLogs = "cache_logs"
    case healthReports = "health_reports"
    case largePages = "large_pages"
    case settingsRepair = "settings_repair"
    case majorityClock = "majority_clock"
    case membershipOverTCP = "membership_over_tcp"
    case forwarders
    case providerRepair = "provider_repair"
    case restoring
    case narrowScopes = "narrow_scopes"
    case storedAddresses = "stored_addresses"
    case observations
    case importWrites = "import_writes"
    case rules
    case undeliveredReports = "undelivered_reports"
    case outbox
    case ruleClasses = "rule_classes"
    case lookupTables = "lookup_tables"
    case edgeReports = "edge_reports"
    case essentialStreams = "essential_streams"
    case historyGaps = "history_gaps"
    case clickTimes = "click_times"
    case functionGrants = "function_grants"
    case tenantPurge = "tenant_purge"
    case platformKeys = "platform_keys"
    case fleetReports = "fleet_reports"
    case tenantOnlyKeys = "tenant_only_keys"
    case settingOrder = "setting_order"
    case adminRoles = "admin_roles"
    case bounceStatuses = "bounce_statuses"
    case siteKeys = "site_keys"

    /// The first format, and version of the peer protocol, that has the feature.
    public var firstFormat: UInt16 { row.format }

    /// What messages and the upgrade guide call the feature.
    public var title: String { row.title }

    /// Whether a cluster of this format, or a peer connection of this version, has the feature.
    ///
    /// `format` is nil for a cluster that has never been finalized.
    public func isAvailable(in format: UInt16?) -> Bool { format ?? 0 >= firstFormat }

    private var row: (format: UInt16, title: String) {
        switch self {
        case .externalIDs: (3, "external IDs")
        case .keyRotation: (3, "admin key changes and key rotation")
        case .counts: (4, "tags and counts")
        case .softBounces: (4, "soft bounce rules")
        case .preferences: (4, "the preferences API")
        case .domainRules: (4, "domain rules")
        case .labels: (4, "titles of streams and topics")
        case .pageOptions: (4, "sign-up URLs, light colors and regional languages on pages")
        case .tenantDomains: (4, "a tenant's own domains")
        case .tenantErasure: (4, "tenant erasure")
        case .keyLimits: (4, "API key limits")
        case .supportScope: (4, "the scope `support`")
        case .receiptKeys: (4, "receipt key rotation")
        case .javaScript: (4, "JavaScript and TypeScript functions")
        case .functionOptions: (4, "`sees`, `forms` and newer `kind`, `callers` or `limits` values")
        case .feedback: (4, "survey answers")
        case .provenance: (4, "import IDs and the full audit log")
        case .indexErasure: (4, "erasure from the index of write IDs")
        case .largeRecords: (4, "records with more than 512 writes")
        case .recoveryClaims: (4, "detection of concurrent recovery key changes")
        case .repairCuts: (4, "repair under traffic")
        case .historyRepair: (4, "repair of history and evidence")
        case .departures: (4, "`quell leave` on any member and handover by evicted nodes")
        case .notices: (4, "cluster-wide key usage and configuration checks")
        case .localAcknowledgments: (4, "stored counts of `local` acknowledgments")
        case .scans: (4, "scans through cache nodes")
        case .lateBounces: (5, "counting of soft bounces that are reported out of order")
        case .largeManageLinks: (5, "manage links for more than 48 opt-outs")
        case .failureOptions: (5, "`classes` and `use_previous` in function.yaml")
        case .functionCallers: (5, "`proof: function`, hashes and `classifyBounce` in functions")
        case .cacheLogs: (5, "function logs of cache nodes")
        case .healthReports: (5, "health reports between nodes")
        case .largePages: (5, "custom pages above 16 KiB")
        case .settingsRepair: (5, "repair of settings")
        case .majorityClock: (5, "comparison of the time of day")
        case .membershipOverTCP: (5, "membership over TCP")
        case .forwarders: (5, "forwarder announcements")
        case .providerRepair: (5, "provider repair and the scope `history`")
        case .restoring: (5, "restoring deleted tenants, streams and topics")
        case .narrowScopes: (5, "the scopes `webhook` and `resubscribe`")
        case .storedAddresses: (5, "stored addresses")
        case .observations: (5, "observe mode")
        case .importWrites: (5, "undo of imports that repeat another source")
        case .rules: (5, "named rules, tenants' functions, and rules' attributes and reasons")
        case .undeliveredReports: (6, "a forwarder's count of undelivered opt-outs")
        case .outbox: (6, "the outbox file of cache nodes")
        case .ruleClasses: (6, "the classes of a rule that a node has not loaded")
        case .lookupTables: (6, "lookup tables in functions")
        case .edgeReports: (6, "addresses for cache nodes, and their relayed reports")
        case .essentialStreams: (6, "essential streams")
        case .historyGaps: (7, "restoring the start of the history after an outage")
        case .clickTimes: (7, "the time of a replayed click in the history")
        case .functionGrants: (7, "functions that name the tenant of a suppression")
        case .tenantPurge: (7, "purging a tenant")
        case .platformKeys: (7, "sign-up keys and feed keys")
        case .fleetReports: (8, "reports from all nodes, and regional or watched canaries")
        case .tenantOnlyKeys: (8, "tenant-only keys")
        case .settingOrder: (8, "ordering of settings by the clock")
        case .adminRoles: (8, "admin keys with a role")
        case .bounceStatuses: (8, "the status codes of bounces")
        case .siteKeys: (9, "site keys")
        }
    }
}

extension StreamFlag {
    /// Nodes refuse a change of the flag until the cluster has this feature.
    public var feature: Feature {
        switch self {
        case .essential: .essentialStreams
        }
    }
}
