// What the deletions of a plan affect, and which of them may be renames.
//
// Opt-outs belong to a name. A file that renames a topic omits one topic and adds another, and
// the new one would allow every recipient who left the old one.

package import Client
package import CommandSupport

extension SettingsPlan {
    /// Asks the node for the opt-outs of each item that is deleted, or that stays but may have been
    /// renamed.
    package mutating func measureDeletions(with client: QuellClient) throws(Failure) {
        // The node reads a whole tenant to count them, so skip the items that nothing can replace.
        let families: Set<String?> = Set(added.map(SettingsPlan.family))
        let doubtful: [Difference] = keptItems.filter { families.contains(SettingsPlan.family($0)) }
        var items: [Difference] = deletions.map { $0.differences[0] } + doubtful
        do throws(ClientError) {
            let byTenant = Dictionary(grouping: items.indices) { items[$0].names[0] }
            for (tenant, places) in byTenant {
                let totals: [OptOutTotal] = try client.optOutTotals(of: tenant)
                for at in places {
                    let names: [String] = items[at].names
                    items[at].optOutsCount =
                        totals
                        .filter { $0.names.starts(with: names) }.map(\.count).reduce(0, +)
                    let stream: [String] = names.count == 3 ? [names[0], names[1], "*"] : []
                    items[at].streamOptOutsCount =
                        totals.filter { $0.names == stream }.map(\.count).reduce(0, +)
                }
            }
        } catch { throw Failure(error) }
        for at in deletions.indices { deletions[at].differences[0] = items[at] }
        omitted = items
    }

    /// Why the plan needs `--unrelated`; nil if it omits no opt-outs beside an addition.
    package var suspectedRename: String? {
        let affecting: [Difference] = omitted.filter { $0.optOutsCount != 0 }
        guard let (old, new) = firstReplacement(among: affecting) else { return suspectedMove }
        return "the file omits \(old.subject) (\(old.optOutsText ?? "")) and adds "
            + "\(new.subject). Opt-outs do not follow a rename, so those recipients would get mail "
            + "again. \(SettingsPlan.advice(for: old)) If the two are unrelated, pass --unrelated"
    }

    /// The same for a topic that leaves a stream which recipients have opted out of entirely.
    private var suspectedMove: String? {
        for old in omitted where old.streamOptOutsCount > 0 {
            let new: Difference? = added.first {
                $0.names.count > 1 && $0.names[0] == old.names[0] && $0.names[1] != old.names[1]
            }
            guard let new else { continue }
            return "the file omits \(old.subject) and adds \(new.subject). The opt-outs from the "
                + "whole stream \(old.names[1]) (\(old.streamOptOutsCount)) do not apply there, so "
                + "those recipients would get mail again. If the two are unrelated, pass "
                + "--unrelated"
        }
        return nil
    }

    private var added: [Difference] {
        changes.compactMap { step in
            if case .create = step.work { step.differences[0] } else { nil }
        }
    }

    private static func advice(for item: Difference) -> String {
        let key: String = item.names.count == 1 ? "pages.name" : "title"
        return "To change what recipients see, keep the name and set its `\(key)`."
    }

    /// Items of one family may replace each other.
    ///
    /// A tenant may replace a tenant. Within a tenant, any stream or topic may replace any other,
    /// because a topic can move to another stream or become one.
    private static func family(_ item: Difference) -> String? {
        item.names.count == 1 ? nil : item.names[0]
    }

    /// The first of these items that an added or restored one may replace.
    private func firstReplacement(among items: [Difference]) -> (Difference, Difference)? {
        let families: [String?: [Difference]] = Dictionary(grouping: added, by: SettingsPlan.family)
        for old in items {
            guard let all = families[SettingsPlan.family(old)] else { continue }
            return (old, all.first { $0.names.dropLast() == old.names.dropLast() } ?? all[0])
        }
        return nil
    }
}
