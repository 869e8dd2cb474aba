// Compares two stored versions without traffic: both versions' fixtures, the pages' forms, the
// manifests and the tables. It runs on the node's function thread.

package import Cluster
package import FunctionHost
import FunctionKit
import Suppression

/// Makes a `VersionInspection`.
package struct Inspector {
    /// A compiled version and its file; a module from the node's configuration has none.
    package typealias Stored = (version: FunctionVersion, file: [UInt8]?)

    /// Nil for the built-in function.
    private let active: Guest?
    private let new: Guest
    private let kind: FunctionKind
    /// The active version is the built-in function, or its module.
    private let isFirst: Bool
    private var result: VersionInspection = VersionInspection()

    /// Nil if the node has no memory for another instance.
    package static func inspect(_ new: Stored, against active: Stored?) -> VersionInspection? {
        let old: Artifact? = active?.file.flatMap { try? Artifact(head: $0) }
        let activeGuest: Guest? = active.flatMap { Guest.rehearsing($0.version) }
        guard let file = new.file, let artifact = try? Artifact(head: file),
            let guest = Guest.rehearsing(new.version), (activeGuest == nil) == (active == nil)
        else { return nil }
        let kind: FunctionKind = artifact.manifest.kind
        var inspector: Inspector = Inspector(
            active: activeGuest,
            new: guest,
            kind: kind,
            isFirst: old == nil
        )
        // The fixtures of another kind of function mean nothing to this one.
        if active.map({ $0.version.spec.kind == new.version.spec.kind }) ?? (kind != .http) {
            guard inspector.runFixtures() else { return nil }
        }
        var result: VersionInspection = inspector.result
        result.kind = kind.rawValue
        let replaced: [UInt8] = old?.bareDigest ?? Array((active?.version.digest ?? "").utf8)
        result.pair = artifact.pairHash(replacing: replaced)
        // The page of all tenants has its own manifest and tables.
        guard let old, let active, old.manifest.spec.name == artifact.manifest.spec.name else {
            return result
        }
        result.isTablesOnly = artifact.differsOnlyInTables(from: old)
        result.findings += artifact.manifest.changes(from: old.manifest).map {
            .init(.manifest, $0)
        }
        result.findings += new.version.shrunkTables(from: active.version).map { .init(.table, $0) }
        return result
    }

    private mutating func runFixtures() -> Bool {
        var done: Set<[UInt8]> = []
        for case let guest? in [new, active] {
            let isNew: Bool = guest === new
            // Of two equal requests, the one with an expected response counts.
            let all: [SmokeRequest] = guest.version.smoke
            for smoke in all.filter({ !$0.expected.isEmpty }) + all.filter(\.expected.isEmpty)
            where done.insert(smoke.request).inserted {
                guard let rehearsal = Rehearsal(smoke, of: guest.version) else { continue }
                let name: String = LogRing.shown(smoke.name.utf8)
                let title: String = "the \(isNew ? "new" : "active") version's fixture `\(name)`"
                guard let changes = run(rehearsal, name, title) else { return false }
                guard isNew, !smoke.expected.isEmpty else { continue }
                result.shown.formUnion(changes.filter { $0.direction == .more }.map(\.name))
            }
        }
        for (name, request) in Request.visits(to: kind) {
            let encoded: [UInt8] = (try? Abi.encode(request)) ?? []
            if isFirst, request.outcome == .page, !requireOptOut(on: request, name) { return false }
            if done.contains(encoded) { continue }
            guard run(Rehearsal(request), name, "`\(name)`") != nil else { return false }
        }
        return true
    }

    /// Records a first page that would lose opt-outs; false if the node could not call it.
    private mutating func requireOptOut(on request: Request, _ name: String) -> Bool {
        guard let page = FixtureResult(Rehearsal(request), on: new, of: kind) else { return false }
        if page.hasUnlistedBox || !FormControls.hasOptOut(page.controls) {
            let button: String = page.hasUnlistedBox ? "button for its topics" : "opt-out button"
            let detail: String = "on `\(name)`, the page has no working \(button)"
            result.findings.append(.init(.form, fixture: name, detail + page.formAdvice))
        }
        return true
    }

    /// Records how the versions differ on one request; nil if the node could not call one.
    private mutating func run(
        _ rehearsal: Rehearsal,
        _ name: String,
        _ title: String
    ) -> [OutcomeChange]? {
        // A node never gives a page's own form to the built-in page, so that has no response to it.
        if active == nil, case .request(let request) = rehearsal.input, request.isOwnForm {
            return []
        }
        guard let was = FixtureResult(rehearsal, on: active, of: kind),
            let now = FixtureResult(rehearsal, on: new, of: kind)
        else { return nil }
        let counts: ShadowTally = was.compared(with: now)
        var found: [VersionInspection.Finding] = counts.sorted.map {
            let detail: String =
                "on \(title), the active version \(was.words), and the new one \(now.words)"
            return VersionInspection.Finding($0.key, fixture: name, detail)
        }
        let (old, own): (Set<String>, Set<String>) = (was.controls, now.controls)
        // A new way to opt out harms no recipient.
        if !isFirst, was.hasSameStatus(as: now), old != own, old.union([FormControls.optOut]) != own
        {
            let changes: [String] = [
                ("has no working button for", old.subtracting(own)),
                ("has a new button for", own.subtracting(old)),
            ].compactMap { verb, controls in
                let names: [String] = controls.sorted().map { "`\(LogRing.shown($0.utf8))`" }
                return names.isEmpty ? nil : "\(verb) \(names.joined(separator: ", "))"
            }
            let detail: String =
                "on \(title), unlike the active version, the new version "
                + changes.joined(separator: ", and ") + now.formAdvice
            found.append(VersionInspection.Finding(.form, fixture: name, detail))
        }
        let lacking: String? = [new, active].compactMap { rehearsal.missingInput(of: $0?.version) }
            .first
        if let lacking, !found.isEmpty {
            let detail: String =
                "the versions differ on \(title), but it lacks an input that the other version "
                + "lists under `\(lacking)`"
            result.skipped.append((name, detail))
            return []
        }
        result.findings += found
        if counts.actingCalls > 0 { result.hasActed = true }
        return found.map(\.change)
    }
}

extension Request {
    /// What every recipient does with a page, whether or not a fixture has it.
    fileprivate static func visits(to kind: FunctionKind) -> [(name: String, request: Request)] {
        guard kind.abi == .link else { return [] }
        let path: String = kind == .preferences ? "/u/TOKEN?preferences" : "/u/TOKEN"
        func request(_ body: String, _ outcome: Outcome) -> Request {
            Request(
                method: body.isEmpty ? .get : .post,
                path: Array("/u/".utf8),
                body: Array(body.utf8),
                contentType: body.isEmpty ? [] : Array("application/x-www-form-urlencoded".utf8),
                nowMillis: FixtureLink.nowMillis,
                claims: FixtureLink.claims,
                outcome: outcome,
                topics: kind == .preferences ? FixtureLink.topics : []
            )
        }
        let (body, outcome): (String, Outcome) =
            kind == .preferences ? ("choice=all", .chosen) : ("confirm=1", .confirmed)
        return [("GET \(path)", request("", .page)), ("POST \(path)", request(body, outcome))]
    }
}

/// The link of all fixtures.
private enum FixtureLink {
    static let nowMillis: UInt64 = 1_700_000_000_000
    static let claims: TokenClaims = TokenClaims(
        scope: Scope(stream: StreamID(raw: 0x6d61_726b), topic: TopicID(raw: 0x6e65_7773)),
        person: Person(
            tenant: TenantID(raw: 0x6465_6d6f),
            recipient: Recipient(high: 0x1111, low: 0x2222)
        ),
        tenantName: Array("demo".utf8),
        streamName: Array("marketing".utf8),
        topicName: Array("news".utf8)
    )
    static let topics: [TopicChoice] = [(0x6e65_7773, "news"), (0x6f66_6665, "offers")].map {
        TopicChoice(id: TopicID(raw: $0), name: Array($1.utf8))
    }
}
