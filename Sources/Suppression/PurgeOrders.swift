// The orders that purge tenants, and what belongs to a purged tenant.
//
// An order is the final, empty setting `purged/TENANT`. It has no signature, because a signed
// setting stops counting when its key is retired, and the tenant would return without its records.
// Every order of a tenant has the same bytes, so concurrent orders need no winner. Since format 7.
//
// A node that takes over the absence of a record gets the order with it: the order replaces the
// content of each of the tenant's writes, under that write's ID. Docs/internals/design.md has the
// rules, and Cluster's `PurgeProgress` decides when a node may delete.

#if !hasFeature(Embedded)
    /// A set of purged tenants.
    public struct PurgeOrders: Equatable, Sendable {
        /// The names of all orders begin with this.
        public static let namePrefix: [UInt8] = Array("purged/".utf8)

        /// The kinds of settings that belong to one tenant, whose names are `KIND/TENANT[/...]`.
        private static let tenantKinds: Set<[UInt8]> = Set(
            [
                "tenant", "tenant-claim", "stream", "topic", "key", "key-limits", "token-key",
                "secret", "domain-rules", "erased", "undo", "forwarder", "forwarder-status",
                "domains", "pages", "retention", "soft-bounces", "labels", "addresses",
            ].map { (kind: String) in Array(kind.utf8) }
                + StreamFlag.allCases.map { (flag: StreamFlag) in Array(flag.rawValue.utf8) }
        )

        /// The purged tenants.
        public private(set) var tenants: Set<TenantID> = []
        /// The same on two nodes that have the same orders; 0 without orders.
        public private(set) var hash: UInt64 = 0

        /// No tenant is purged.
        public init() {}

        /// These tenants are purged.
        public init(_ tenants: some Sequence<TenantID>) {
            for tenant in tenants { insert(tenant) }
        }

        /// Whether no tenant is purged.
        public var isEmpty: Bool { tenants.isEmpty }

        /// Whether a tenant is purged.
        public func contains(_ tenant: TenantID) -> Bool {
            !tenants.isEmpty && tenants.contains(tenant)
        }

        /// Whether a row belongs to a purged tenant, given a key that begins with the tenant's ID.
        public func contains(ownerOfRow key: [UInt8]) -> Bool {
            !isEmpty && TenantID(leading: key).map(contains) == true
        }

        /// Adds an order, and returns whether it is new.
        @discardableResult
        public mutating func insert(_ tenant: TenantID) -> Bool {
            guard tenants.insert(tenant).inserted else { return false }
            hash &+= SplitMix.mixed(tenant.raw)
            return true
        }

        /// The setting that purges a tenant.
        public static func order(for tenant: TenantID) -> Register {
            Register(
                name: namePrefix + Array(hexText(tenant.raw).utf8),
                generation: 1,
                final: true,
                value: [],
                author: [],
                signature: []
            )
        }

        /// The tenant that the setting of this name purges; nil for any other name.
        public static func tenant(orderedBy name: [UInt8]) -> TenantID? {
            name.starts(with: namePrefix) ? tenant(in: name.dropFirst(namePrefix.count)) : nil
        }

        /// The tenant that a setting belongs to; nil for an order and for the cluster's settings.
        ///
        /// The name may be the one on disk, `by/KEY/NAME`.
        public static func owner(ofSetting name: [UInt8]) -> TenantID? {
            var words: ArraySlice<ArraySlice<UInt8>> = name.split(
                separator: UInt8(ascii: "/"),
                maxSplits: 4,
                omittingEmptySubsequences: false
            )[...]
            if words.first?.elementsEqual("by".utf8) == true { words = words.dropFirst(2) }
            guard let kind = words.popFirst(), tenantKinds.contains(Array(kind)) else { return nil }
            return words.first.flatMap(tenant(in:))
        }

        /// The purged tenant that a setting belongs to; nil if the setting stays.
        public func purgedOwner(ofSetting name: [UInt8]) -> TenantID? {
            guard !isEmpty, let owner = PurgeOrders.owner(ofSetting: name) else { return nil }
            return contains(owner) ? owner : nil
        }

        /// A change without the content of purged tenants; nil if it has none.
        ///
        /// The result has the same write IDs. It sets the order, unless the change also has
        /// external IDs of other tenants, which stay.
        public func replacement(of change: Change) -> Change? {
            guard !isEmpty else { return nil }
            let body: Change.Body
            if let refs = change.refs, refs.entries.contains(where: isKept) {
                guard !refs.entries.allSatisfy(isKept) else { return nil }
                body = .refs(RefList(refs.entries.filter(isKept), isAmendment: refs.isAmendment))
            } else {
                guard let tenant = change.owner, contains(tenant) else { return nil }
                let order: Register = PurgeOrders.order(for: tenant)
                if case .merged(let merged) = change.body {
                    body = .merged(Merged(.register(order), dots: merged.dots))
                } else {
                    body = .register(order)
                }
            }
            return Change(dot: change.dot, time: change.time, body: body)
        }

        private func isKept(_ entry: RefList.Entry) -> Bool { !contains(entry.key.person.tenant) }

        /// Reads 16 lower-case digits; ID 0 stands for all tenants, and cannot be purged.
        private static func tenant(in digits: ArraySlice<UInt8>) -> TenantID? {
            guard digits.count == 16 else { return nil }
            var raw: UInt64 = 0
            for digit in digits {
                guard let value = digit.hexValue, hexDigit(value) == digit else { return nil }
                raw = raw << 4 | UInt64(value)
            }
            return raw == 0 ? nil : TenantID(raw: raw)
        }
    }

    extension TenantID {
        fileprivate init?(leading bytes: [UInt8]) {
            guard bytes.count >= 8 else { return nil }
            self.init(raw: bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) })
        }
    }

    extension Change {
        /// The kind of an import's note about repeated rows, whose body begins with the tenant.
        package static let repeatsKind: UInt8 = 9

        /// The tenant whose record, setting or note this is; for external IDs, that of the first.
        fileprivate var owner: TenantID? {
            if let register { return PurgeOrders.owner(ofSetting: register.name) }
            switch body {
            case .suppress(let key, _), .consent(let key, _, _): return key.person.tenant
            case .list(let list): return list.tenant
            case .merged(let merged): return merged.mark?.key.person.tenant
            case .refs(let refs): return refs.entries[0].key.person.tenant
            case .opaque(Change.repeatsKind, let bytes): return TenantID(leading: bytes)
            case .register, .holds, .own, .opaque: return nil
            }
        }
    }
#endif
