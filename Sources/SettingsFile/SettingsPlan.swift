// The difference between a settings file and a cluster, as requests and as lines for people.
//
// Making a plan sends nothing, and finds every error that can be known beforehand. Deletions come
// last, so a run that stops half way has deleted nothing that a later step would have replaced.

package import CommandSupport
import NodeAPI
import NodeCatalog
package import Wire

/// One line of the diff.
struct Difference {
    enum Action: String {
        case add, restore, change, remove, delete
    }

    let action: Action
    /// Tenant, stream and topic, as far as they apply.
    let names: [String]
    /// Nil for the tenant, stream or topic itself.
    var setting: String?
    var old: JSONValue = .null
    var new: JSONValue = .null
    var warning: String?
    /// The active suppressions of an item that is deleted.
    var optOutsCount: Int64?
    /// For a deleted topic, the opt-outs from its whole stream, which do not follow it to another.
    var streamOptOutsCount: Int64 = 0

    /// Such as `stream acme/news`, or `tenant acme: pages.color`.
    var subject: String {
        let item: String = "\(Level(rawValue: names.count - 1)?.word ?? "") "
        return item + names.joined(separator: "/")
            + (setting.map { ": " + Terminal.column($0) } ?? "")
    }

    var line: String {
        let signs: [Action: String] = [
            .add: "+", .restore: "+", .change: "~", .remove: "-", .delete: "-",
        ]
        let notes: [String?] = [action == .restore ? "restored" : nil, warning, optOutsText]
        let values: [String] = [old, new].filter { !$0.isNull }.map { value in
            let text: String = YAMLText.scalar(value)
            guard text.count > Limits.shownCharacters else { return text }
            return "\(text.prefix(Limits.shownCharacters))... (\(text.count) characters)"
        }
        let shown: String = values.joined(separator: " -> ")
        return "\(signs[action] ?? "") \(subject)"
            + (values.isEmpty ? "" : setting == nil ? " (\(shown))" : " = \(shown)")
            + notes.compactMap { $0.map { "  [\($0)]" } }.joined()
    }

    /// Such as `100 opt-outs`; nil unless it is a deletion.
    var optOutsText: String? {
        optOutsCount.map { $0 == 1 ? "1 opt-out" : "\($0) opt-outs" }
    }

    var json: JSONValue {
        JSONValue(members: [
            ("action", .string(action.rawValue)), ("tenant", .maybe(names.first)),
            ("stream", .maybe(names.dropFirst().first)),
            ("topic", .maybe(names.dropFirst(2).first)),
            ("setting", .maybe(setting)), ("old", old), ("new", new), ("warning", .maybe(warning)),
            ("opt_outs", .count(optOutsCount)),
        ])
    }
}

/// One request of a plan.
struct SettingsStep {
    enum Work {
        case create(streamClass: String, isEssential: Bool?)
        /// The settings that change, as the route takes them; null resets one.
        case set(SettingGroup, [JSONMember])
        case delete
    }

    let names: [String]
    let work: Work
    var differences: [Difference]
}

/// What `quell settings apply` will do.
package struct SettingsPlan {
    private let prunes: Bool
    private(set) var changes: [SettingsStep] = []
    var deletions: [SettingsStep] = []
    /// The tenants, streams and topics among `kept`.
    private(set) var keptItems: [Difference] = []
    private let isForEmptyCluster: Bool
    /// The omitted items whose opt-outs `measureDeletions` has counted.
    var omitted: [Difference] = []
    /// What the cluster has and the file lacks, and that stays because `prunes` is false.
    package private(set) var kept: [String] = []

    var steps: [SettingsStep] { changes + deletions }

    /// The diff.
    package var lines: [String] { steps.flatMap(\.differences).map(\.line) }
    /// The same as JSON objects.
    package var json: [JSONValue] { steps.flatMap(\.differences).map(\.json) }
    /// Tenants, streams and topics that will be deleted.
    package var deleted: [String] { deletions.flatMap(\.differences).map(\.subject) }
    /// Deleted tenants that come back, and with them their API keys.
    package var restoredTenants: [String] {
        changes.flatMap(\.differences).filter { $0.action == .restore && $0.names.count == 1 }
            .map(\.subject)
    }
    /// Retention periods that become shorter, and so delete history permanently.
    package var shortened: [String] { warned(isPermanent: false) }
    /// Settings that will be turned on, and cannot be turned off again.
    package var permanent: [String] { warned(isPermanent: true) }

    private func warned(isPermanent: Bool) -> [String] {
        changes.flatMap { step -> [String] in
            guard case .set(let group, _) = step.work, group.form.isPermanent == isPermanent else {
                return []
            }
            return step.differences.filter { $0.warning != nil }.map(\.subject)
        }
    }

    /// Compares a file with a cluster.
    package init(from stored: StoredSettings, to wanted: WantedSettings, prunes: Bool)
        throws(Failure)
    {
        self.prunes = prunes
        isForEmptyCluster = stored.isEmpty
        try compare(stored.tenants, wanted.tenants, .tenant, below: [])
    }

    private mutating func compare(
        _ stored: [StoredItem],
        _ wanted: [WantedItem],
        _ level: Level,
        below parents: [String]
    ) throws(Failure) {
        let byName = Dictionary(stored.map { ($0.name, $0) }) { first, _ in first }
        for item in wanted {
            let names: [String] = parents + [item.name]
            let old: StoredItem? = byName[item.name]
            let hasTopicsFirst: Bool = try item.getsTopicsFirst(old, isInEmpty: isForEmptyCluster)
            var first: WantedItem = item
            if hasTopicsFirst { first.isEssential = false }
            try create(first, unless: old, level, names)
            // A file that omits `essential` keeps it, even with `prunes`.
            for group in level.groups
            where !group.isEssential || (item.isEssential != nil && !hasTopicsFirst) {
                try compare(old, item, group, names)
            }
            guard let below = level.below else { continue }
            try compare(old?.children ?? [], item.children, below, below: names)
            for group in level.groups where group.isEssential && hasTopicsFirst {
                try compare(old, item, group, names)
            }
        }
        let named: Set<String> = Set(wanted.map(\.name))
        for item in stored where !item.isDeleted && !named.contains(item.name) {
            let names: [String] = parents + [item.name]
            let gone = Difference(action: .delete, names: names)
            if prunes {
                deletions.append(SettingsStep(names: names, work: .delete, differences: [gone]))
            } else {
                kept.append(gone.subject)
                keptItems.append(gone)
            }
        }
    }

    private mutating func create(
        _ item: WantedItem,
        unless old: StoredItem?,
        _ level: Level,
        _ names: [String]
    ) throws(Failure) {
        var added = Difference(action: .add, names: names)
        guard let old else {
            let streamClass: String = item.streamClass ?? "marketing"
            if level == .stream {
                do throws(Refused) {
                    try NewStream.requireChoices(
                        name: item.name,
                        streamClass: item.streamClass,
                        isEssential: item.isEssential
                    )
                } catch { throw item.source.fault("\(added.subject): \(error.detail)") }
                added.new = .string(streamClass)
            }
            let work: SettingsStep.Work = .create(
                streamClass: streamClass,
                isEssential: item.isEssential
            )
            return changes.append(SettingsStep(names: names, work: work, differences: [added]))
        }
        guard !old.isDeleted || old.isRestorable else {
            throw item.source.fault(
                "\(added.subject) was deleted permanently, and its name cannot be used again"
            )
        }
        guard item.streamClass == nil || item.streamClass == old.streamClass else {
            throw item.source.fault(
                "\(added.subject) has the class \(old.streamClass ?? ""), which cannot be changed; "
                    + "add a stream with another name"
            )
        }
        guard old.isDeleted else { return }
        let work: SettingsStep.Work = .create(
            streamClass: old.streamClass ?? "marketing",
            isEssential: nil
        )
        let restored = Difference(action: .restore, names: names)
        changes.append(SettingsStep(names: names, work: work, differences: [restored]))
    }

    private mutating func compare(
        _ existing: StoredItem?,
        _ item: WantedItem,
        _ group: SettingGroup,
        _ names: [String]
    ) throws(Failure) {
        let stored: [JSONMember] = existing?.settings[group.route] ?? []
        // Settings that this release does not know are in neither of the two, and so they stay.
        let old: JSONValue = .object(group.inFile(stored))
        let file: JSONValue = .object(
            (item.settings[group.route] ?? []).map { group.respelled($0, like: old) }
        )
        let new: JSONValue = (prunes ? .null : old).overlaid(with: file)
        if !prunes {
            let pruned: JSONValue = JSONValue.null.overlaid(with: file)
            kept += SettingsPlan.leaves(new, pruned, at: []).map { leaf in
                Difference(action: .remove, names: names, setting: group.path(of: leaf.path))
                    .subject
            }
        }
        var changed: [JSONMember] = []
        var differences: [Difference] = []
        for name in SettingsPlan.keys(old, new) {
            let before: JSONValue = JSONValue.object(stored)[name] ?? group.unset(name)
            let after: JSONValue
            do throws(Refused) { after = try group.form.read(name, new[name] ?? .null) } catch {
                throw item.source.fault("\(group.path(of: [name])): \(error.detail)")
            }
            guard !SettingsPlan.isSame(before, after) else { continue }
            changed.append(JSONMember(name: name, value: after))
            let shown: JSONValue = after == group.unset(name) ? .null : group.form.write(after)
            differences += SettingsPlan.leaves(old[name] ?? .null, shown, at: [name]).map { leaf in
                Difference(
                    action: leaf.old.isNull ? .add : leaf.new.isNull ? .remove : .change,
                    names: names,
                    setting: group.path(of: leaf.path),
                    old: leaf.old,
                    new: leaf.new,
                    warning: existing == nil ? nil : group.form.warning(before, after)
                )
            }
        }
        guard !differences.isEmpty else { return }
        do throws(Refused) {
            try group.check(
                group.body(of: changed, over: stored.filter { old[$0.name] != nil }),
                streamClass: item.streamClass ?? existing?.streamClass ?? "marketing"
            )
        } catch { throw item.source.fault(error.detail) }
        changes.append(
            SettingsStep(names: names, work: .set(group, changed), differences: differences)
        )
    }

    /// The values that differ, down to those that are no maps.
    private static func leaves(
        _ old: JSONValue,
        _ new: JSONValue,
        at path: [String]
    ) -> [(path: [String], old: JSONValue, new: JSONValue)] {
        guard [old, new].allSatisfy({ $0.isNull || $0.members != nil }) else {
            return isSame(old, new) ? [] : [(path, old, new)]
        }
        return keys(old, new).flatMap {
            leaves(old[$0] ?? .null, new[$0] ?? .null, at: path + [$0])
        }
    }

    private static func keys(_ old: JSONValue, _ new: JSONValue) -> [String] {
        let added: [JSONMember] = (new.members ?? []).filter { old[$0.name] == nil }
        return ((old.members ?? []) + added).map(\.name).sorted()
    }

    /// Byte by byte: Swift's equality of strings takes two spellings of an accent for one.
    private static func isSame(_ left: JSONValue, _ right: JSONValue) -> Bool {
        left.canonical.text.utf8.elementsEqual(right.canonical.text.utf8)
    }
}

extension WantedItem {
    /// Whether this is a stream that gets new topics, and only then becomes essential.
    ///
    /// An essential stream takes no new topic, but an export must apply to an empty cluster.
    fileprivate func getsTopicsFirst(_ old: StoredItem?, isInEmpty: Bool) throws(Failure) -> Bool {
        let wasEssential: Bool = old?.settings[SettingGroup.essentialRoute]?.isEmpty == false
        guard isEssential ?? wasEssential else { return false }
        let known: Set<String> = Set((old?.children ?? []).filter { !$0.isDeleted }.map(\.name))
        guard let topic = children.first(where: { !known.contains($0.name) }) else { return false }
        guard isInEmpty else {
            let detail: String = Refused.topicOfEssentialStream.detail
            throw topic.source.fault("topic \(name)/\(topic.name): \(detail)")
        }
        return true
    }
}

extension SettingGroup {
    /// A title or description with its languages spelled as stored, because `pt-br` is `pt-BR`.
    fileprivate func respelled(_ setting: JSONMember, like old: JSONValue) -> JSONMember {
        guard form.member == "labels", let texts = setting.value.members else { return setting }
        let stored: [String] = (old[setting.name]?.members ?? []).map(\.name)
        let respelled: [JSONMember] = texts.map { text in
            let name: String? = stored.first { $0.lowercased() == text.name.lowercased() }
            return JSONMember(name: name ?? text.name, value: text.value)
        }
        return JSONMember(name: setting.name, value: .object(respelled))
    }

    /// What a POST must have so that these settings change, and no others.
    func body(of changed: [JSONMember], over stored: [JSONMember]) -> [JSONMember] {
        guard form.replacesAll else { return changed }
        return stored.filter { JSONValue.object(changed)[$0.name] == nil }
            + changed.filter { !$0.value.isNull }
    }
}
