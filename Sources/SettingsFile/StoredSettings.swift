// The tenants, streams and topics of a cluster with their settings, and their export.

package import Client
package import CommandSupport
import NodeAPI
import NodeCatalog
import Wire

/// What a setting belongs to.
enum Level: Int, Sendable {
    case tenant, stream, topic

    var word: String { "\(self)" }
    /// The key under which a file lists them.
    var key: String { word + "s" }
    var below: Level? { Level(rawValue: rawValue + 1) }
    var groups: [SettingGroup] { SettingGroup.all.filter { $0.level == self } }
}

/// A tenant, stream or topic as the cluster has it.
struct StoredItem {
    let name: String
    var isDeleted: Bool = false
    var isRestorable: Bool = false
    /// Of a stream.
    var streamClass: String?
    /// By route, as the route returns them.
    var settings: [String: [JSONMember]] = [:]
    var children: [StoredItem] = []
}

/// All settings of a cluster, or of one tenant, as one node had them.
package struct StoredSettings {
    let tenants: [StoredItem]
    /// Whether the cluster has no tenant at all.
    let isEmpty: Bool

    /// Reads them from a node that has every acknowledged change.
    ///
    /// The settings of a deleted item are read only if `wanted` would restore it.
    package init(
        from client: QuellClient,
        tenant only: String?,
        for wanted: WantedSettings? = nil
    ) throws(ClientError) {
        try client.awaitCurrentSettings()
        let byName = Dictionary((wanted?.tenants ?? []).map { ($0.name, $0) }) { first, _ in first }
        var tenants: [StoredItem] = []
        let rows: [TenantRow] = try client.tenants().rows
        isEmpty = rows.isEmpty
        for row in rows where only == nil || row.name == only {
            var tenant = StoredItem(
                name: row.name,
                isDeleted: row.isDeleted,
                isRestorable: row.isRestorable
            )
            if tenant.isNeeded(for: byName[row.name]) { try tenant.readStreams(from: client) }
            try tenant.readSettings(.tenant, below: [], for: byName[row.name], from: client)
            tenants.append(tenant)
        }
        // The list omits purged tenants, whose names cannot be added again.
        for name in Set(byName.keys).subtracting(tenants.map(\.name))
        where try client.purgeProgress(of: name).isPurged {
            tenants.append(StoredItem(name: name, isDeleted: true))
        }
        self.tenants = tenants.sorted { $0.name < $1.name }
    }

    /// The text of a settings file, and the settings that this release cannot write into one.
    package func exported(
        tenant only: String?,
        asJSON: Bool
    ) throws(Failure) -> (text: String, unknown: [String]) {
        if let only, !tenants.contains(where: { !$0.isDeleted }) {
            throw Failure(.usage, "unknown tenant \(only); `quell tenant list` shows them")
        }
        var unknown: [String] = []
        let root: JSONValue = .object([StoredItem.exported(tenants, .tenant, below: [], &unknown)])
        do { return (try asJSON ? root.text : YAMLText.text(of: root), unknown) } catch {
            throw Failure(.configuration, "cannot write the settings as YAML: \(error)")
        }
    }
}

extension StoredItem {
    fileprivate func isNeeded(for wanted: WantedItem?) -> Bool {
        !isDeleted || isRestorable && wanted != nil
    }

    /// Reads the streams and topics of a tenant.
    fileprivate mutating func readStreams(from client: QuellClient) throws(ClientError) {
        let topics: [TopicRow] = try client.topics(tenant: name, orDeleted: isDeleted).rows
        children = try client.streams(tenant: name, orDeleted: isDeleted).rows.map { stream in
            StoredItem(
                name: stream.name,
                isDeleted: stream.isDeleted,
                isRestorable: stream.isRestorable,
                streamClass: stream.streamClass,
                children: topics.filter { $0.stream == stream.name }.map {
                    StoredItem(
                        name: $0.name,
                        isDeleted: $0.isDeleted,
                        isRestorable: $0.isRestorable
                    )
                }
            )
        }
    }

    fileprivate mutating func readSettings(
        _ level: Level,
        below parents: [String],
        inDeleted: Bool = false,
        for wanted: WantedItem?,
        from client: QuellClient
    ) throws(ClientError) {
        guard isNeeded(for: wanted) else { return }
        let names: [String] = parents + [name]
        let orDeleted: Bool = inDeleted || isDeleted
        for group in level.groups {
            settings[group.route] = try group.stored(of: names, client, orDeleted: orDeleted)
        }
        guard let below = level.below else { return }
        for at in children.indices {
            let child: WantedItem? = wanted?.children.first { $0.name == children[at].name }
            try children[at]
                .readSettings(below, below: names, inDeleted: orDeleted, for: child, from: client)
        }
    }

    fileprivate static func exported(
        _ items: [StoredItem],
        _ level: Level,
        below parents: [String],
        _ unknown: inout [String]
    ) -> JSONMember {
        var all: [JSONMember] = []
        for item in items where !item.isDeleted {
            let names: [String] = parents + [item.name]
            var members: [JSONMember] = []
            if let word = item.streamClass {
                members = [JSONMember(name: "class", value: .string(word))]
            }
            for group in level.groups {
                let stored: [JSONMember] = item.settings[group.route] ?? []
                let known: [JSONMember] = group.inFile(stored)
                unknown += stored.filter { group.inFile([$0]).isEmpty }
                    .map { "\(names.joined(separator: "/")): \(group.path(of: [$0.name]))" }
                if group.isEssential, known.isEmpty, item.streamClass == "transactional" {
                    members.append(JSONMember(name: "essential", value: .bool(false)))
                }
                guard case .section(let key) = group.form.keys else {
                    members += known
                    continue
                }
                if !known.isEmpty { members.append(JSONMember(name: key, value: .object(known))) }
            }
            if let below = level.below, item.children.contains(where: { !$0.isDeleted }) {
                members.append(exported(item.children, below, below: names, &unknown))
            }
            all.append(JSONMember(name: item.name, value: .object(members)))
        }
        return JSONMember(name: level.key, value: .object(all))
    }
}

extension SettingGroup {
    /// The settings that are not at their default, in a fixed order.
    func stored(
        of names: [String],
        _ client: QuellClient,
        orDeleted: Bool = false
    ) throws(ClientError) -> [JSONMember] {
        let json: JSONValue = try client.settings(at: route, of: names, orDeleted: orDeleted)
        guard let members = (form.member.map { json[$0] } ?? json)?.canonical.members else {
            throw .malformedAnswer("\(route) did not return settings; is it a Quell node?")
        }
        return members.filter { ![.null, .object([]), unset($0.name)].contains($0.value) }
    }

    /// A setting's default, as the route has it.
    func unset(_ name: String) -> JSONValue { (try? form.read(name, .null)) ?? .null }

    /// Stored settings as a file has them, without those that this release does not know.
    func inFile(_ stored: [JSONMember]) -> [JSONMember] {
        stored.compactMap { setting in
            if case .direct(let names) = form.keys, !names.contains(setting.name) { return nil }
            let value: JSONValue = form.write(setting.value)
            guard (try? form.read(setting.name, value)) != nil else { return nil }
            return JSONMember(name: setting.name, value: value)
        }
    }

    /// How messages name a setting, such as `pages.color`.
    func path(of names: [String]) -> String {
        guard case .section(let key) = form.keys else { return names.joined(separator: ".") }
        return ([key] + names).joined(separator: ".")
    }
}
