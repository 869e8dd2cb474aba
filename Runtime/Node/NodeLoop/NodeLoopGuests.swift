// Writes that cache nodes pass to this node.

import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression

extension NodeLoop {
    /// Asks the Core for what a cache node has taken, under its click's id.
    func requested(_ write: HandedWrite, isAgain: Bool, number: UInt64) {
        if let refusal = admission.refusal(of: write) { return answer(.guest(number), refusal) }
        var planner: WritePlanner = newPlanner()
        if guests.isFromSite(write: number),
            !planner.hasRoom(forSite: write.drafts, core: core, isKnown: knows)
        {
            return answer(.guest(number), .busy)
        }
        let drafts: [Draft] = withUndoneImports(merged(withoutVoidAddresses(write)))
        let starts: [MarkKey: UInt64] = starts(of: write, &planner)
        submit(
            drafts,
            &planner,
            policy: .strict,
            stamp: write.stamp,
            isResent: isAgain,
            offersUndo: write.offersUndo,
            actor: evidence(of: write),
            label: write.label,
            starts: starts
        ) { .guest(number, undoable: $0) }
    }

    /// Whether the catalog has a tenant's stream or topic, deleted or not.
    func knows(_ tenant: TenantID, _ scope: Scope) -> Bool {
        catalog.tenant(tenant)?.words(of: scope) != nil
    }

    /// The author of a write, or the time of the click if the write was delayed.
    private func evidence(of write: HandedWrite) -> UInt64 {
        guard write.actor == 0, let millis = write.delayedMillis(arrivingAt: now().wallMillis),
            write.mayBeKept
        else { return write.actor }
        return SuppressingDot.evidence(clickedMillis: millis)
    }

    /// The drafts of a write, without the addresses that `quell addresses off` has made void.
    ///
    /// Their entries stay as blanks, because the cache node expects a write ID for each draft.
    private func withoutVoidAddresses(_ write: HandedWrite) -> [Draft] {
        let millis: UInt64 = write.requestedMillis
        return write.drafts.map { (draft: Draft) -> Draft in
            guard case .refs(let refs) = draft else { return draft }
            let entries: [RefList.Entry] = refs.entries.map { (entry: RefList.Entry) in
                guard entry.key.reason == .storedAddress,
                    let storage = catalog.tenant(entry.key.person.tenant)?.settings.addresses,
                    storage.voids(requestedMillis: millis)
                else { return entry }
                return RefList.Entry(key: entry.key, sealed: RefList.Entry.blank)
            }
            return .refs(RefList(entries, isAmendment: refs.isAmendment))
        }
    }

    /// Dates a delayed opt-out by its click, unless a consent came later.
    private func starts(of write: HandedWrite, _ planner: inout WritePlanner) -> [MarkKey: UInt64] {
        let now: Instant = now()
        guard let millis = write.delayedMillis(arrivingAt: now.wallMillis),
            let person = write.keys.first?.person, let known = planner.records(of: person)
        else { return [:] }
        do {
            if known.all.records.contains(where: { $0.mark?.covered.isEmpty != true }) {
                let consents: [Proof] = try view.proofs(of: person) + view.coming(of: person).proofs
                if consents.contains(where: { $0.millis >= millis }) { return [:] }
            }
        } catch { return [:] }
        return Dictionary(write.keys.map { ($0, millis) }) { first, _ in first }
    }

    /// The rows of a list as this node would have staged them: who has stopped mail before keeps
    /// date and door, which a cache node does not know.
    private func merged(_ drafts: [Draft]) -> [Draft] {
        guard drafts.contains(where: \.isImport) else { return drafts }
        view.endTurn()
        let seconds = now().wallMillis / 1_000
        return drafts.flatMap { draft -> [Draft] in
            switch draft {
            case .suppress(let key, .imported, let end, let resolution):
                let sources = view.standing(key, atSeconds: seconds)?
                    .sources(keepingWriteTime: true)
                let source: Source = sources.map { $0.own.showing($0.shown) } ?? .imported
                return [.suppress(key, source: source, expiresSeconds: end, resolution)]
            case .list(let list, _) where list.source == .imported:
                return merged(list, atSeconds: seconds)
            default: return [draft]
            }
        }
    }

    private func merged(_ list: SuppressionList, atSeconds seconds: UInt64) -> [Draft] {
        var groups: [(source: Source, recipients: [Recipient], millis: [UInt64], shown: [Source])] =
            []
        let keepsWriteTime: Bool = list.origin?.keepsWriteTime == true
        for n in 0..<list.count {
            let standing = view.standing(list.key(n), atSeconds: seconds)
            let (source, shown): (Source, Source) =
                standing?.sources(keepingWriteTime: keepsWriteTime) ?? (.imported, .imported)
            let at = groups.firstIndex { $0.source == source } ?? groups.count
            if at == groups.count { groups.append((source, [], [], [])) }
            if keepsWriteTime { groups[at].shown.append(shown) }
            let millis = list.millis.isEmpty ? 0 : list.millis[n]
            groups[at].recipients.append(list.recipients[n])
            groups[at].millis.append(standing?.since(millis) ?? millis)
        }
        return groups.map { group in
            Draft.suppressions(
                of: group.recipients,
                tenant: list.tenant,
                .stated(list.reason, in: list.scope),
                source: group.source,
                millis: group.millis.contains { $0 > 0 } ? group.millis : [],
                origin: list.origin,
                shownSources: group.shown
            )
        }
    }
}
