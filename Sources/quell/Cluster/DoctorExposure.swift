// The findings of `quell doctor` about link URLs, admin listeners and the place of backups.
//
// A node reports its own configuration and that of its connected peers, so one admin address is
// enough to compare a cluster.

import Client
import CommandSupport
import NodeConfig

/// What a security review would ask about.
enum ExposureCheck {
    /// The findings about a configuration file, whose node need not run.
    static func findings(of config: Config, at path: String) -> [Finding] {
        let node: Checkup.Node = (
            path, config.publicURL, config.isAdminOpen, config.hasBackupsOnDataDisk()
        )
        return findings(about: [node])
    }

    /// The findings about all nodes that the given ones are connected to.
    static func findings(_ doors: Endpoints) throws(Failure) -> [Finding] {
        let (checkup, members) = try doors.call { client throws(ClientError) in
            (try client.checkup(), try client.members().rows)
        }
        let nodes: [Checkup.Node] = checkup.nodes
        var found: [Finding] = findings(about: nodes)
        let unseen: [String] = members.filter { $0.state == "alive" }.map(\.name)
            .filter { name in !nodes.contains { $0.name == name } }
        if !unseen.isEmpty {
            found.append(
                .unseen("the configuration of \(list(unseen)): run `quell doctor` on these nodes")
            )
        }
        found += checkup.assumedForwarders.map { .warning(ForwardersVerb.advice(for: $0)) }
        for tenant in checkup.tenants where !tenant.publicURL.hasPrefix("https://") {
            found.append(notHTTPS(tenant.publicURL, of: "tenant " + tenant.name))
        }
        if !checkup.essentialWithTopics.isEmpty {
            found.append(essentialWithTopics(subject(checkup.essentialWithTopics)))
        }
        found += checkup.leakedLinkSecrets.map(leakedLinkSecret)
        let unmet: [Finding] = checkup.unmetPreconditions.map { Finding($0) }
        return found + notes(about: checkup) + shortened(unmet) + nearLimits(of: checkup)
    }

    /// A note for each lifetime limit that is four fifths used.
    private static func nearLimits(of checkup: Checkup) -> [Finding] {
        var (shared, ofTenants): ([Finding], [Finding]) = ([], [])
        for use in checkup.lifetimeLimits where use.used >= use.limit - use.limit / 5 {
            let owner: String = use.tenant.map { "tenant " + $0 } ?? "the cluster"
            let note: Finding = Finding(
                kind: .note,
                problem: "\(owner) has used \(use.used) of its limit of \(use.limit) \(use.name)",
                next: use.next + "; see Lifetime limits in the manual",
                cause: "lifetime_limit"
            )
            if use.tenant == nil { shared.append(note) } else { ofTenants.append(note) }
        }
        return shared + shortened(ofTenants)
    }

    private static func leakedLinkSecret(_ id: String) -> Finding {
        Finding(
            kind: .bad,
            problem: "a leaked cluster key has exposed the link secret \(id), with which an "
                + "attacker can remove any suppression, including a legal block",
            next: "run `quell link-secret add` and `quell backup --to DIR` once, then `quell "
                + "link-secret rm \(id)`",
            cause: "leaked_link_secret"
        )
    }

    /// Every warning, and a few notes of each cause, however many tenants have rules.
    private static func shortened(_ all: [Finding]) -> [Finding] {
        var found: [Finding] = all.filter { $0.kind != .note }
        let notes = Dictionary(grouping: all.filter { $0.kind == .note }) { $0.cause ?? "" }
        for (cause, same) in notes.sorted(by: { $0.key < $1.key }) {
            found += same.prefix(5)
            guard same.count > 5 else { continue }
            let problem: String = "\(same.count - 5) more like these; see GET /v1/doctor"
            found.append(Finding(kind: .note, problem: problem, cause: cause))
        }
        return found
    }

    /// The note about essential streams that have topics.
    static func essentialWithTopics(_ subject: String) -> Finding {
        Finding(
            kind: .note,
            problem: "\(subject) is essential but has topics, and a recipient who leaves one of "
                + "them is also denied in checks without a topic, such as for password resets",
            next: "send password resets in an essential stream that has no topics",
            cause: "essential_with_topics"
        )
    }

    /// Names the first few of these streams.
    private static func subject(_ streams: [(tenant: String, name: String)]) -> String {
        let names: [String] = streams.prefix(5).map { "\($0.name) of \($0.tenant)" }
        let others: String = streams.count > 5 ? " (and \(streams.count - 5) more)" : ""
        return "stream \(names.joined(separator: " and "))\(others)"
    }

    /// At most two notes, however many tenants there are.
    private static func notes(about checkup: Checkup) -> [Finding] {
        [true, false].compactMap { (isMarketing: Bool) -> Finding? in
            let streams = checkup.stoppableStreams.filter { $0.isMarketing == isMarketing }
            guard !streams.isEmpty else { return nil }
            let subject: String = ExposureCheck.subject(streams.map { ($0.tenant, $0.name) })
            return isMarketing
                ? Finding(
                    kind: .note,
                    problem: "\(subject) has the class marketing, so every unsubscribe from all "
                        + "mail stops it",
                    next: "send password resets in a stream added with --class transactional",
                    cause: "stream_class"
                )
                : Finding(
                    kind: .note,
                    problem: "\(subject) is not essential, so its unsubscribe link stops it",
                    next: "for the stream of password resets, run `quell stream set STREAM "
                        + "--tenant TENANT --essential`",
                    cause: "not_essential"
                )
        }
    }

    private static func findings(about nodes: [Checkup.Node]) -> [Finding] {
        let urls: [(url: String, names: String)] = Dictionary(grouping: nodes, by: \.publicURL)
            .map { ($0.key, list($0.value.map(\.name))) }.sorted { $0.url < $1.url }
        var found: [Finding] = []
        // The nodes of `quell dev` each link to their own port.
        if urls.count > 1, !urls.allSatisfy({ $0.url.hasPrefix("http://127.0.0.1:") }) {
            let each: String = urls.map { "\($0.url.isEmpty ? "none" : $0.url) on \($0.names)" }
                .joined(separator: "; ")
            found.append(.bad("public_url differs (\(each)): set the same URL on every node"))
        }
        found += urls.filter { !$0.url.hasPrefix("https://") }.map {
            notHTTPS($0.url, of: $0.names)
        }
        let exposed: [String] = nodes.filter(\.isAdminExposed).map(\.name)
        if !exposed.isEmpty {
            found.append(
                .warning(
                    "\(list(exposed)): other machines can reach the admin port without TLS: set "
                        + "`admin_listen: 127.0.0.1`, or turn on TLS"
                )
            )
        }
        let sharing: [String] = nodes.filter(\.hasBackupsOnDataDisk).map(\.name)
        if !sharing.isEmpty {
            found.append(
                .warning(
                    "\(list(sharing)): backups are on the data disk and would be lost with it: set "
                        + "`backup` to another disk, or set `backup_upload_command`"
                )
            )
        }
        return found
    }

    private static func notHTTPS(_ url: String, of owner: String) -> Finding {
        guard !url.isEmpty else {
            return .warning(
                "\(owner): public_url is not set, so marketing mail of tenants without their own "
                    + "domain is refused: set an https:// URL"
            )
        }
        return .warning(
            "\(owner): public_url \(url) is not https, which one-click unsubscribe requires: set "
                + "an https:// URL"
        )
    }

    private static func list(_ names: [String]) -> String { names.sorted().joined(separator: ", ") }
}
