// Finds the changes between two artifacts that a shadow's traffic does not show.
//
// The active version's manifest admits the requests during a trial, so the new one takes effect
// only with the promotion.

import Crypto
import Suppression

extension Manifest {
    /// Lines that only people read, or that follow from the code, or whose effect a call shows.
    private static let freeKeys: Set<Substring> = [
        "version", "message", "javascript", "artifact_bytes", "capabilities", "log_bytes", "table",
        "variables", "required_variables", "deployed_variables", "reasons",
    ]
    private static let limitKeys: Set<Substring> = [
        "memory_pages", "deadline_ms", "request_bytes", "response_bytes", "host_calls",
        "staged_effects",
    ]
    private static let growingKeys: Set<Substring> = [
        "routes", "callers", "headers", "sees", "context",
    ]

    fileprivate var values: [Substring: Substring] {
        var values: [Substring: Substring] = [:]
        for line in String(decoding: canonical, as: UTF8.self).split(separator: "\n") {
            let key: Substring = line.prefix { $0 != ":" }
            values[key] = line.dropFirst(key.count + 2)
        }
        return values
    }

    /// A clause for each change that needs a person's approval.
    package func changes(from active: Manifest) -> [String] {
        let (old, new): ([Substring: Substring], [Substring: Substring]) = (active.values, values)
        return Set(old.keys).union(new.keys).sorted().compactMap { key in
            let (was, now): (Substring, Substring) = (old[key] ?? "", new[key] ?? "")
            guard was != now, !isHarmless(key, was, now, active) else { return nil }
            let shown: [String] = [was, now].map { $0.isEmpty ? "nothing" : "`\($0)`" }
            return "`\(key == "context" ? "sees" : key)` changes from \(shown[0]) to \(shown[1])"
        }
    }

    private func isHarmless(
        _ key: Substring,
        _ was: Substring,
        _ now: Substring,
        _ active: Manifest
    ) -> Bool {
        switch key {
        case "host_calls" where spec.capabilities.isEmpty: true
        // From then on, the node refuses callers without credentials.
        case "staged_effects" where kind == .http && was == "0": false
        case "callers" where grants.callerTenant != active.grants.callerTenant: false
        case "routes" where splitsRoute(of: active): false
        case _ where Manifest.limitKeys.contains(key): Int(now) ?? 0 > Int(was) ?? 0
        case _ where Manifest.growingKeys.contains(key):
            Set(was.split(separator: ",")).isSubset(of: now.split(separator: ","))
        default: Manifest.freeKeys.contains(key)
        }
    }

    /// Whether a new route lies below an old one, and so changes the path that a handler reads.
    private func splitsRoute(of active: Manifest) -> Bool {
        Set(grants.routes).subtracting(active.grants.routes).contains { added in
            active.grants.routes.contains { $0.isOpen && added.path.hasPrefix($0.path + "/") }
        }
    }
}

extension Artifact {
    /// Whether the code and the manifest are another artifact's, apart from tables and labels.
    package func differsOnlyInTables(from other: Artifact) -> Bool {
        let both: [[Substring: Substring]] = [manifest, other.manifest].map {
            $0.values.filter { !["version", "message", "table"].contains($0.key) }
        }
        return wasm == other.wasm && both[0] == both[1]
    }

    /// Twelve hexadecimal digits that stand for a change from one version to this one.
    package func pairHash(replacing active: [UInt8]) -> String {
        hexText(Array(SHA256.hash(data: active + bareDigest).prefix(6)))
    }
}

extension FunctionVersion {
    /// A clause for each table that has lost more than a tenth of its keys, and more than ten.
    package func shrunkTables(from active: FunctionVersion) -> [String] {
        active.tables.compactMap { old in
            let count: Int = tables.first { $0.entry.name == old.entry.name }?.keysCount ?? 0
            guard old.keysCount - count > max(old.keysCount / 10, 10) else { return nil }
            return "the table `\(old.entry.name)` shrinks from \(old.keysCount) to \(count) keys"
        }
    }
}
