// `quell doctor`: what will hurt one day, found on a good one.
//
//     this machine    configuration, keys that others can read, data on a disk that forgets or is
//                     full, a clock that nobody keeps right, descriptors, misspelled variables
//     the cluster     the findings that the nodes report, voters that fail together, two releases
//     exposure        link URLs, admin listeners, backups on the data disk (DoctorExposure.swift)
//     certificates    of links and of admin addresses, before they end
//
// Each finding is a line with its cure. What cannot be looked at is said, and is no success.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import FunctionProjects
import Glibc
import Node
import NodeConfig
import Wire

struct Doctor: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Diagnose problems on this machine and in the cluster.",
        discussion: """
            Examines every node through any voter: connections between voters, how many \
            failures the cluster tolerates, clocks, disks, backups, certificates, link URLs and \
            expiring API keys. Each finding names the next step. On a node's machine, it also \
            checks the configuration file and the permissions of key files, and reports why \
            the node has stopped.

            Exit code 0: no problem was found. 1: a problem was found. 2: a check could not be \
            run.

            EXAMPLE
              quell doctor
              quell doctor --config quell.yaml
            """
    )

    @OptionGroup var target: Target
    @Option(
        name: .long,
        help: "Configuration file of the node on this machine. (default: /etc/quell/quell.yaml)"
    )
    var config: String?
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false
    @Flag(
        name: .long,
        help: "Skip the checks that need a voter and an admin key, so that a `view` key is enough."
    )
    var edge: Bool = false

    func run() throws {
        var found: [Finding] = []
        // First, because the certificate of `public_url` may come from the cluster's own authority.
        let nodes = Result { () throws(Failure) in try target.listedAdminNodes() }
        let path = config ?? InstalledNode.configuration
        if config != nil || FileManager.default.fileExists(atPath: path) {
            found += MachineCheck.findings(configuration: path)
        } else if !json {
            note("note: pass --config FILE to also check a node's configuration and key files")
        }
        found += MachineCheck.variables() + MachineCheck.engine()
        var seen: Survey?
        do { try ClusterCheck.examine(try nodes.get(), atEdge: edge, &seen, into: &found) } catch {
            guard let failure = error as? Failure else { throw error }
            // The node's own text asks for an admin key, which does not belong on an edge machine.
            let text: String =
                edge && failure.code == .notPermitted
                ? "the node refuses the key: use an active `view` key with --no-tenant-only"
                : "the cluster: \(failure.description)"
            found.append(.unseen(text))
        }
        let dev: ClusterFile? = target.devCluster
        found = found.map { $0.adapted(to: dev) }
        if json {
            let members: [(String, JSONValue)] = [
                ("findings", .array(found.map(\.json))),
                ("tolerated_failures", .count(seen?.toleratedFailures)),
            ]
            print(JSONValue(members: members).text)
        } else if Terminal.isInteractive {
            Finding.show(found)
            if let text: String = seen?.toleranceText { print("\n" + text) }
        } else {
            for one in found { print("\(one.kind.rawValue)\t\(one.text)") }
        }
        if found.contains(where: { $0.kind == .bad || $0.kind == .warning }) { finish(.no) }
        if found.contains(where: { $0.kind == .unseen }) { finish(.unknown) }
    }
}

/// What this machine does to its node.
enum MachineCheck {
    static func findings(configuration path: String) -> [Finding] {
        let config: Config
        do { config = try Config(file: path, environment: [:], flags: [:]) } catch {
            return [.bad("\(error)")]
        }
        var found: [Finding]
        do {
            let days: Int = CertificateCheck.fewDays
            let warnings: [String] = try Node.checkTLS(config, warningDays: days)
            found = [.good("\(path) can be used")] + warnings.map(Finding.warning)
        } catch { found = [.bad(error.description)] }
        if let stopped = Finding.stoppedNode(config.name, directory: config.dataDirectory) {
            found = [stopped] + found.filter { $0.kind != .good }
        }
        let folder = (config.clusterKeyFile as NSString).deletingLastPathComponent
        found += config.isSite ? siteKeys(config, in: folder) : keys(in: folder)
        found.append(disk(of: config))
        if !KernelClock.isKept {
            found.append(
                .warning("the clock is not synchronized: install chrony, or check the host")
            )
        }
        found += CertificateCheck.findings(config.linkBase)
        found += limits() + ExposureCheck.findings(of: config, at: path)
        return found
    }

    /// A site key protects the cluster only if the machine has none of the cluster's own keys.
    private static func siteKeys(_ config: Config, in folder: String) -> [Finding] {
        let path: String = config.clusterKeyFile
        var found: [Finding] = []
        var facts: stat = stat()
        if unsafe stat(path, &facts) == 0, facts.st_mode & 0o077 != 0 {
            found.append(.bad("\(path) can be read by others: chmod 600 \(path)"))
        }
        for name in ["cluster.key", "admin.key", "deployer.key", "recovery.key"] {
            for other in ["\(folder)/\(name)", "\(folder)/keys/\(name)"]
            where FileManager.default.fileExists(atPath: other) {
                found.append(.warning("\(other) does not belong on a site: remove it"))
            }
        }
        return found.isEmpty ? [.good("only its owner can read the site key")] : found
    }

    /// A key that others can read is nobody's secret, and the recovery key belongs elsewhere.
    private static func keys(in folder: String) -> [Finding] {
        var found: [Finding] = []
        for name in ["cluster.key", "admin.key", "deployer.key", "recovery.key"] {
            let path = "\(folder)/\(name)"
            var facts = stat()
            guard unsafe stat(path, &facts) == 0 else { continue }
            if facts.st_mode & 0o077 != 0 {
                found.append(.bad("\(path) can be read by others: chmod 600 \(path)"))
            }
            if name == "recovery.key" {
                found.append(
                    .warning(
                        "\(path) opens every backup: move it away from the nodes and their site"
                    )
                )
            }
        }
        if found.isEmpty { found.append(.good("keys are their owner's alone")) }
        return found
    }

    private static func disk(of config: Config) -> Finding {
        let directory: String = config.dataDirectory
        var facts = statvfs()
        guard unsafe statvfs(directory + "/.", &facts) == 0 else {
            let code: Int32 = errno
            if code == EACCES { return .unseen("\(directory): permission denied; use sudo") }
            let why: String = code == ENOENT ? "does not exist" : "is not a readable directory"
            return .warning(
                "\(directory) \(why): unless the node has yet to start for the first time, check "
                    + "`data` and the mount"
            )
        }
        if config.isDataInMemory {
            return .bad(
                "\(directory) lies in memory and is gone with the next start: move it to a "
                    + "disk"
            )
        }
        let (free, all) = (facts.f_bavail, max(1, facts.f_blocks))
        let percent = free * 100 / all
        guard percent >= 10 else {
            return .warning(
                "\(directory): \(percent) % of its disk is free; when it is full, opt-outs "
                    + "are refused"
            )
        }
        return .good("\(directory): \(percent) % of its disk is free")
    }

    /// A node raises its own limit as far as it may; a login has a lower one than the unit.
    private static func limits() -> [Finding] {
        var limit = rlimit()
        guard unsafe getrlimit(__rlimit_resource_t(7), &limit) == 0, limit.rlim_max < 4_096 else {
            return []
        }
        return [
            .warning("\(limit.rlim_max) descriptors are few connections: raise `ulimit -Hn`")
        ]
    }

    /// Whether functions can run here, and be tried.
    static func engine() -> [Finding] {
        do throws(Failure) {
            let problem = FunctionEngine.problem(program: try FunctionKitSources.program())
            return problem.map { [.bad("functions cannot run here: \($0)")] } ?? []
        } catch { return [.unseen("the engine of functions: \(error.description)")] }
    }

    static func variables() -> [Finding] {
        let environment: [String: String] = ProcessInfo.processInfo.environment
        let unread: [Finding] = Variables.misspelled(in: environment).map { name, meant in
            .warning(
                "\(name) is read by nothing"
                    + (meant.map { "; did you mean \($0)?" } ?? ": remove it")
            )
        }
        return Variables.renamed(in: environment).map { Finding.bad($0) } + unread
    }
}

/// Certificates of the nodes, or of the proxies before them.
enum CertificateCheck {
    /// Days that are enough to get another one: those of Let's Encrypt are renewed with 30 left.
    static let fewDays = 14

    /// What there is to say of the certificate at a URL; nothing where it begins with `http://`.
    static func findings(_ url: String) -> [Finding] {
        let scheme = "https://"
        guard url.hasPrefix(scheme) else { return [] }
        let address = scheme + url.dropFirst(scheme.count).prefix { $0 != "/" }
        let days: Int?
        do throws(ClientError) {
            days = try QuellClient.certificateDays(at: address)
        } catch {
            guard case .unreachable = error else { return [.bad(error.description)] }
            return [.unseen("the certificate of \(address): \(error.description)")]
        }
        guard let days, days < fewDays else { return [] }
        let left: String = Terminal.count(days, "day")
        return [.warning("the certificate of \(address) ends in \(left): renew it")]
    }
}

/// What the nodes say of themselves and each other.
enum ClusterCheck {
    /// Adds findings as it goes, so that a failed call does not hide the earlier ones.
    static func examine(
        _ all: Endpoints,
        atEdge: Bool,
        _ survey: inout Survey?,
        into found: inout [Finding]
    ) throws {
        do throws(Failure) { try all.requireOneCluster() } catch {
            return found.append(.bad(error.description))
        }
        let seen: Survey = try Survey(all, skipsRefusals: true)
        survey = seen
        let before: Int = found.count
        found += seen.missed.map { Finding.bad("not reached: \($0)") }
        found += seen.findings.map { Finding($0) }
        found += seen.gone.map {
            .warning("\($0.name) was evicted and still runs: \(Survey.advice(on: $0))")
        }
        let answering: [String] = seen.nodes.compactMap { seen.addresses[$0.nodeID] }
        found += answering.flatMap(CertificateCheck.findings)
        if atEdge {
            if found[before...].allSatisfy({ $0.kind != .bad }) {
                found += seen.nodes.map(readiness)
            }
            for node in seen.nodes where node.role == "voter" {
                found.append(.unseen("\(node.name) is a voter: omit --edge, or query an edge node"))
            }
        } else {
            guard seen.nodes.contains(where: { !$0.isCache }) else {
                let text: String = "a cache node cannot compare zones and link URLs: query a voter"
                return found.append(.unseen(text))
            }
            let doors: Endpoints = Endpoints(addresses: answering, key: all.key, tenant: all.tenant)
            found += try together(doors) + ExposureCheck.findings(doors)
            found += EngineCheck.findings(doors) + unfinishedRollouts(doors)
        }
        let hasLoss: Bool = seen.notes.contains {
            ["cache_lost", "site_revoked"].contains($0.cause)
        }
        if !atEdge, !hasLoss, found[before...].allSatisfy({ $0.kind == .note }) {
            found.append(.good("all nodes are ready"))
        }
        found += seen.nodes.compactMap { node in
            node.lastComparisons.map { .good("\(node.name) \($0)") }
        }
        // The preconditions have the same finding as a warning.
        found += seen.notes.filter { $0.cause != "grant_inactive" }.map { Finding($0) }
    }

    /// A note for each canary or shadow, which a cancelled job may have left behind.
    private static func unfinishedRollouts(_ doors: Endpoints) -> [Finding] {
        // A node that does not respond has its own finding.
        let listing: FunctionListing? = try? doors.call { client throws(ClientError) in
            try client.functions()
        }
        return (listing?.activations ?? []).compactMap { row in
            guard let trial = row.trial else { return nil }
            return Finding(
                kind: .note,
                problem: "version \(trial.digest.prefix(12)) of \(row.name) runs as a "
                    + "\(trial.kind) (\(trial.percent)%\(trial.regionWords))",
                next: "unless a rollout is in progress, end it with "
                    + "`quell fn \(trial.kind) \(row.name) "
                    + (trial.kind == "shadow" ? "--percent 0`" : "0`"),
                cause: "function_trial"
            )
        }
    }

    private static func readiness(_ node: NodeStatus) -> Finding {
        node.isReady
            ? .good("\(node.name) is ready")
            : .bad("\(node.name) is not ready: \(node.why ?? "see its /readyz")")
    }

    /// What fails together: voters in one zone, and nodes of two releases for long.
    private static func together(_ doors: Endpoints) throws -> [Finding] {
        let (members, releases) = try doors.call { client throws(ClientError) in
            (try client.members().rows, try client.releases())
        }
        var found: [Finding] = []
        let voters = members.filter { $0.role == "voter" }
        if voters.count == 1 {
            found.append(
                .warning(
                    "one voter: with its disk all opt-outs are gone; add two (`quell voters add`)"
                )
            )
        } else if let zone = voters.first?.zone, voters.allSatisfy({ $0.zone == zone }) {
            found.append(
                .warning(
                    "all voters are in zone \(zone) and fail together: give each its own `zone`"
                )
            )
        }
        let runs = Set(releases.rows.compactMap(\.runs))
        if runs.count > 1 {
            let words = runs.sorted().map { "\($0)" }.joined(separator: " and ")
            found.append(.warning("nodes run releases of formats \(words): finish the upgrade"))
        } else if !releases.isFinalized {
            found.append(.warning("the upgrade is not finalized: `quell upgrade finalize`"))
        }
        return found
    }
}
