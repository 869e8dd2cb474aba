// The tenants, streams and topics of a settings file, validated without asking a node.

import Address
package import CommandSupport
import NodeAPI
import NodeCatalog
import NodeConfig
import Wire

/// A tenant, stream or topic as the file has it.
struct WantedItem {
    let name: String
    /// For errors.
    let source: FileValue
    /// Of a stream, if the file names it.
    var streamClass: String?
    /// The same.
    var isEssential: Bool?
    /// By route, as the file has them.
    var settings: [String: [JSONMember]] = [:]
    var children: [WantedItem] = []
}

/// A valid settings file.
package struct WantedSettings {
    let tenants: [WantedItem]

    /// Reads a file, or standard input for `-`; with `tenant`, the others in it are left out.
    package init(file path: String, tenant only: String?) throws(Failure) {
        let root: FileValue = try FileReader.read(path)
        let missing: Failure = root.fault("expected `tenants:`, as `quell settings export` writes")
        guard case .map(let entries) = root.content else { throw missing }
        for (key, value) in entries where key != Level.tenant.key {
            throw value.fault(WantedItem.unknown(key, among: [Level.tenant.key]))
        }
        guard let list = entries.first?.value else { throw missing }
        tenants = try WantedItem.all(in: list, .tenant).filter { only == nil || $0.name == only }
        if let only, tenants.isEmpty { throw list.fault("the file has no tenant \(only)") }
    }
}

extension WantedItem {
    /// Reads a map by name, or a list of names.
    fileprivate static func all(in list: FileValue, _ level: Level) throws(Failure) -> [WantedItem]
    {
        // A truncated file or an empty template must not make --prune delete everything.
        if case .nothing = list.content {
            throw list.fault("`\(level.key)` has no value; write `\(level.key): {}` for none")
        }
        guard case .list(let names) = list.content else {
            return try list.entries(of: level.key).map { entry throws(Failure) in
                try WantedItem(entry.key, entry.value, level)
            }
        }
        var items: [WantedItem] = []
        var seen: Set<String> = []
        for value in names {
            guard case .text(let name) = value.content else {
                throw value.fault("a list of \(level.key) has only names; write `NAME:` for more")
            }
            guard seen.insert(name).inserted else { throw value.fault("`\(name)` is listed twice") }
            items.append(
                try WantedItem(name, FileValue(place: value.place, content: .nothing), level)
            )
        }
        return items
    }

    private init(_ name: String, _ source: FileValue, _ level: Level) throws(Failure) {
        self.init(name: name, source: source)
        do throws(AddressError) { try Names.validate(name) } catch {
            throw source.fault("`\(name)` is not a valid \(level.word) name: \(error.text)")
        }
        for (key, value) in try source.entries(of: name) {
            if let below = level.below, key == below.key {
                children = try WantedItem.all(in: value, below)
            } else if level == .stream, key == "class" {
                streamClass = try value.json(of: key).string
                guard streamClass == "marketing" || streamClass == "transactional" else {
                    throw value.fault("`class` must be marketing or transactional")
                }
            } else if let group = level.groups.first(where: { $0.fileKeys.contains(key) }) {
                var entries: [(key: String, value: FileValue)] = [(key, value)]
                if case .section = group.form.keys { entries = try value.entries(of: key) }
                for entry in entries { try add(entry.key, entry.value, to: group) }
            } else {
                var known: [String] = level.groups.flatMap(\.fileKeys)
                if level == .stream { known.append("class") }
                if let below = level.below { known.append(below.key) }
                throw value.fault(WantedItem.unknown(key, among: known))
            }
        }
    }

    private mutating func add(
        _ name: String,
        _ value: FileValue,
        to group: SettingGroup
    ) throws(Failure) {
        let json: JSONValue = try value.json(of: name)
        do throws(Refused) {
            // Only `false` removes `essential`, so an empty text is invalid there.
            let given: JSONValue = group.isEssential ? json : JSONValue.null.overlaid(with: json)
            let read: JSONValue = try group.form.read(name, given)
            if group.isEssential { isEssential = read.bool }
        } catch { throw value.fault("\(group.path(of: [name])): \(error.detail)") }
        settings[group.route, default: []].append(JSONMember(name: name, value: json))
    }

    fileprivate static func unknown(_ key: String, among known: [String]) -> String {
        let near: String? = known.first { editDistance($0, String(key.prefix(64))) <= 2 }
        let valid: String = known.isEmpty ? "none" : known.joined(separator: ", ")
        return "unknown key `\(key)`; "
            + (near.map { "did you mean `\($0)`?" } ?? "valid keys here: \(valid)")
    }
}

extension SettingGroup {
    fileprivate var fileKeys: [String] {
        switch form.keys {
        case .section(let key): [key]
        case .direct(let names): names
        }
    }
}

extension JSONValue {
    /// This value with the changes that a file makes to it; null if nothing is left.
    ///
    /// Maps are merged key by key, an empty text removes a value, and all else replaces it.
    func overlaid(with change: JSONValue) -> JSONValue {
        guard case .object(let changes) = change else {
            return change == .string("") ? .null : change
        }
        let kept: [JSONMember] = (members ?? []).filter { change[$0.name] == nil }
        let changed: [JSONMember] = changes.map {
            JSONMember(name: $0.name, value: (self[$0.name] ?? .null).overlaid(with: $0.value))
        }
        let all: [JSONMember] = kept + changed.filter { !$0.value.isNull }
        return all.isEmpty ? .null : JSONValue.object(all).canonical
    }
}
