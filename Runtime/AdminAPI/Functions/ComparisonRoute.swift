// What `quell fn deploy --compare` reads: `inspection` in the response of
// POST /v1/functions/plan, and a shadow's `comparison` in GET /v1/functions.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Wire

extension AdminService {
    /// Compares a published version with the active one, and then responds with `plan` and that.
    func inspect(
        _ body: JSONValue,
        by asker: FunctionAsker,
        _ exchange: Exchange,
        after plan: @escaping (inout JSONWriter) -> Void
    ) throws -> Disposition {
        let name: String = try body.required("name")
        // The plan may be about another function, which `manifest` names.
        try authorize(asker, name)
        let digest: String = hexText(try published(name, try body.required("digest")).bytes)
        let known: (activation: Activation, generation: UInt64)? = catalog.activation(of: name)
        let wanted: String? = known?.activation.digest.map { hexText($0.bytes) }
        let ready: [FunctionVersion] = deploys.ready(name)
        // Without a deployed version, a module from the node's configuration may be active.
        let active: FunctionVersion? =
            wanted == nil
            ? deploys.runtime.state(name)?.version : ready.first { $0.digest == wanted }
        guard let new = ready.first(where: { $0.digest == digest }), wanted == nil || active != nil
        else { throw Refused(.conflict, "This node has not compiled that version of \(name).") }
        guard new.spec.kind != .forward else {
            throw Refused(.conflict, "A function of kind forward has no shadow to compare.")
        }
        let hasBuiltIn: Bool = new.spec.kind == .check || deploys.isBuiltIn(name)
        let baseline: String = active != nil ? "version" : hasBuiltIn ? "built_in" : "none"
        let canSuppress: Bool =
            new.spec.kind == .http && new.spec.stagedEffects + (active?.spec.stagedEffects ?? 0) > 0
        // A tenant's first page can have no shadow, but replaces the page of all tenants.
        let local: String = FunctionName(name).local
        let shared: FunctionVersion? = hasBuiltIn ? nil : deploys.runtime.state(local)?.version
        let replaced: FunctionVersion? = active ?? shared
        let busy: String = "This node is too busy to compare the versions. Try again."
        let isQueued: Bool = deploys.inspect(new, against: replaced) { [weak self] inspection in
            self?.listener.complete(exchange) { answer in
                guard let inspection else { return answer.unavailable(busy) }
                answer.json { json in
                    json.beginObject()
                    plan(&json)
                    json.key("inspection")
                    json.beginObject()
                    json.field("baseline", baseline)
                    json.field("active", active?.digest)
                    json.field("generation", known?.generation ?? 0)
                    json.field("can_suppress", canSuppress)
                    json.members(of: inspection)
                    json.endObject()
                    json.endObject()
                }
            }
        }
        guard isQueued else { throw Refused(.unavailable, busy) }
        return .later
    }

    /// Writes how a shadow's outcomes compare on all nodes, and which nodes report.
    func comparison(
        of activation: Activation,
        _ generation: UInt64,
        _ view: FleetView,
        into json: inout JSONWriter
    ) {
        let members: [KnownPeer] = presentPeers
        let rows: [ShadowLedger.Row] = cluster.shadows.rows(
            of: activation,
            generation: generation,
            connected: view.connected.map(\.report),
            absent: view.unreported.map { name, _ in
                let member: KnownPeer? = members.first { $0.name == name }
                return (name, member == nil, member?.state == .alive)
            }
        )
        let reports: [ShadowReport] = rows.compactMap { $0.latest?.report }
        let counts: ShadowTally = reports.reduce(into: ShadowTally()) { $0.add($1.counts) }
        json.key("comparison")
        json.beginObject()
        json.field("calls", counts.calls)
        json.field("acting_calls", counts.actingCalls)
        json.field("skipped", counts.skipped)
        json.field("active_failed", counts.activeFailed)
        json.field("active_5xx", counts.active5xx)
        json.field("outcomes", counts.outcomes)
        json.field("changed", counts.changed)
        json.objects("differences", counts.sorted) { json, entry in
            json.members(of: entry.key)
            json.field("count", entry.value.count)
            let example: ShadowTally.Example = entry.value.example
            let node: ShadowReport? = reports.first {
                $0.counts.differences[entry.key]?.example == example
            }
            json.key("example")
            json.beginObject()
            json.moment("time", example.atMillis)
            json.field("node", node?.name)
            json.optional(
                "active_status",
                example.activeStatus == 0 ? nil : UInt64(example.activeStatus)
            )
            json.optional("new_status", example.newStatus == 0 ? nil : UInt64(example.newStatus))
            json.field("active_suppressions", Int(example.activeCount))
            json.field("new_suppressions", Int(example.newCount))
            json.field("field", example.field.isEmpty ? nil : example.field)
            json.endObject()
        }
        let now: RunningTime = now().running
        json.objects("nodes", rows) { json, row in
            json.field("name", row.name)
            json.field("cache", row.isCache)
            json.field("run", row.latest.map { hexText($0.report.run) })
            json.field("state", row.state.rawValue)
            json.optional(
                "report_age_ms",
                row.latest.map { now.nanos(since: $0.heard) / 1_000_000 }
            )
        }
        json.endObject()
    }
}

extension JSONWriter {
    fileprivate mutating func members(of inspection: VersionInspection) {
        field("kind", inspection.kind)
        field("pair", inspection.pair)
        field("tables_only", inspection.isTablesOnly)
        field("has_acted", inspection.hasActed)
        sortedNames("shown", Array(inspection.shown))
        objects("findings", inspection.findings) { json, finding in
            json.members(of: finding.change)
            json.field("fixture", finding.fixture)
            json.field("detail", finding.detail)
        }
        objects("skipped", inspection.skipped) { json, skipped in
            json.field("fixture", skipped.fixture)
            json.field("detail", skipped.detail)
        }
    }

    fileprivate mutating func members(of change: OutcomeChange) {
        field("kind", change.name)
        field("direction", change.direction.rawValue)
    }

    fileprivate mutating func optional(_ name: StaticString, _ number: UInt64?) {
        if let number { return field(name, number) }
        key(name)
        null()
    }

    fileprivate mutating func objects<Element>(
        _ name: StaticString,
        _ all: [Element],
        _ members: (inout JSONWriter, Element) -> Void
    ) {
        key(name)
        beginArray()
        for element in all {
            beginObject()
            members(&self, element)
            endObject()
        }
        endArray()
    }
}
