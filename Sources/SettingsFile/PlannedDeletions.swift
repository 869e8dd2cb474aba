// What the deletions of a plan affect, and which of them may be renames.
//
// Opt-outs belong to a name. A file that renames a topic deletes one topic and adds another, and
// the new one would allow every recipient who left the old one.

package import Client
package import CommandSupport

extension SettingsPlan {
    /// Asks the node how many opt-outs each deletion affects.
    package mutating func measureDeletions(with client: QuellClient) throws(Failure) {
        guard !deletions.isEmpty else { return }
        do throws(ClientError) {
            let byTenant = Dictionary(grouping: deletions.indices) { deletions[$0].names[0] }
            for (tenant, places) in byTenant {
                let totals: [OptOutTotal] = try client.optOutTotals(of: tenant)
                for at in places {
                    let names: [String] = deletions[at].names
                    deletions[at].differences[0].optOutsCount =
                        totals
                        .filter { $0.names.starts(with: names) }.map(\.count).reduce(0, +)
                    let stream: [String] = names.count == 3 ? [names[0], names[1], "*"] : []
                    deletions[at].differences[0].streamOptOutsCount =
                        totals.filter { $0.names == stream }.map(\.count).reduce(0, +)
                }
            }
        } catch { throw Failure(error) }
    }

    /// Why the plan needs `--unrelated`; nil if it deletes no opt-outs beside an addition.
    package var suspectedRename: String? {
        let affecting: [Difference] = deletions.flatMap(\.differences)
            .filter { $0.optOutsCount != 0 }
        guard let (old, new) = firstReplacement(among: affecting) else { return suspectedMove }
        return "the file deletes \(old.subject) (\(old.optOutsText ?? "")) and adds "
            + "\(new.subject). Opt-outs do not follow a rename, so those recipients would get mail "
            + "again. \(SettingsPlan.advice(for: old)) If the two are unrelated, pass --unrelated"
    }

    /// The same for a topic that leaves a stream which recipients have opted out of entirely.
    private var suspectedMove: String? {
        for old in deletions.flatMap(\.differences) where old.streamOptOutsCount > 0 {
            let new: Difference? = added.first {
                $0.names.count > 1 && $0.names[0] == old.names[0] && $0.names[1] != old.names[1]
            }
            guard let new else { continue }
            return "the file deletes \(old.subject) and adds \(new.subject). The opt-outs from the "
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

    /// A warning if the file omits an item, which stays without `--prune`, and adds another.
    package var suspectedCopy: String? {
        guard let (old, new) = firstReplacement(among: keptItems) else { return nil }
        return "if \(new.subject) is meant to replace \(old.subject), the opt-outs will not "
            + "carry over. \(SettingsPlan.advice(for: old))"
    }

    private static func advice(for item: Difference) -> String {
        let key: String = item.names.count == 1 ? "pages.name" : "title"
        return "To change what recipients see, keep the name and set its `\(key)`."
    }

    /// The first of these items that an added or restored one may replace.
    ///
    /// A tenant may replace a tenant. Within a tenant, any stream or topic may replace any other,
    /// because a topic can move to another stream or become one.
    private func firstReplacement(among omitted: [Difference]) -> (Difference, Difference)? {
        func family(_ item: Difference) -> String? { item.names.count == 1 ? nil : item.names[0] }
        let families: [String?: [Difference]] = Dictionary(grouping: added, by: family)
        for old in omitted {
            guard let all = families[family(old)] else { continue }
            return (old, all.first { $0.names.dropLast() == old.names.dropLast() } ?? all[0])
        }
        return nil
    }
}
