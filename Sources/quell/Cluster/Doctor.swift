// `quell doctor`: what will hurt one day, found on a good one.
//
//     this machine    configuration, keys that others can read, data on a disk that forgets or is
//                     full, a clock that nobody keeps right, descriptors, misspelled variables
//     the cluster     nodes that are not there or not ready, voters that fail together, writes that
//                     are owed, two releases, an old backup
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

/// One thing that was looked at.
struct Finding {
    enum Kind: String { case good, warning, bad, unseen }

    let kind: Kind
    let text: String

    static func good(_ text: String) -> Finding { Finding(kind: .good, text: text) }
    static func warning(_ text: String) -> Finding { Finding(kind: .warning, text: text) }
    static func bad(_ text: String) -> Finding { Finding(kind: .bad, text: text) }
    static func unseen(_ text: String) -> Finding { Finding(kind: .unseen, text: text) }
}

struct Doctor: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Diagnose problems on this machine and in the cluster.",
        discussion: """
            Checks key file permissions, the disk, the clock, QUELL_ variables, node health, voter \
            placement, backups, certificates, link URLs, admin listeners and expiring API keys.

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

    func run() throws {
        var found: [Finding] = []
        // First, because the certificate of `public_url` may come from the cluster's own authority.
        let nodes = Result { () throws(Failure) in try target.listedAdminNodes() }
        let path = config ?? InstalledNode.configuration
        if config != nil || FileManager.default.fileExists(atPath: path) {
            found += MachineCheck.findings(configuration: path)
        } else if !json {
            note("note: pass --config FILE to also check a node's keys, disk and clock")
        }
        found += MachineCheck.variables() + MachineCheck.engine()
        do { found += try ClusterCheck.findings(try nodes.get()) } catch {
            guard let failure = error as? Failure else { throw error }
            found.append(.unseen("the cluster: \(failure.description)"))
        }
        if json {
            let rows = found.map {
                JSONText.object([("kind", .text($0.kind.rawValue)), ("text", .text($0.text))])
            }
            print(JSONText.object([("findings", .list(rows))]))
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
        let folder = (config.clusterKeyFile as NSString).deletingLastPathComponent
        found += keys(in: folder)
        found.append(disk(of: config.dataDirectory))
        if !KernelClock.isKept {
            found.append(
                .warning("the clock is not synchronized: install chrony, or check the host")
            )
        }
        found += CertificateCheck.findings(config.linkBase)
        found += limits() + ExposureCheck.findings(of: config, at: path)
        return found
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

    private static func disk(of directory: String) -> Finding {
        var facts = statvfs()
        guard unsafe statvfs(directory, &facts) == 0 else {
            return .unseen("\(directory): cannot be looked at; ask as its owner")
        }
        if ["tmpfs", "ramfs"].contains(kind(of: directory)) {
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

    /// The kind of file system, by the mount that is nearest above.
    private static func kind(of directory: String) -> String? {
        let above = KernelFile.text("/proc/self/mounts").split(separator: "\n").compactMap {
            line -> (point: Substring, kind: Substring)? in
            let words = line.split(separator: " ")
            guard words.count > 2 else { return nil }
            let point = words[1] == "/" ? "/" : words[1] + "/"
            return (directory + "/").hasPrefix(point) ? (words[1], words[2]) : nil
        }
        // The last one of equal length lies on top.
        return above.reversed().max { $0.point.count < $1.point.count }.map { String($0.kind) }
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
        Variables.misspelled(in: ProcessInfo.processInfo.environment).map { name, meant in
            .warning(
                "\(name) is read by nothing"
                    + (meant.map { "; did you mean \($0)?" } ?? ": remove it")
            )
        }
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
        return [.warning("the certificate of \(address) ends in \(days) days: renew it")]
    }
}

/// What the nodes say of themselves and each other.
enum ClusterCheck {
    static func findings(_ all: Endpoints) throws -> [Finding] {
        do throws(Failure) { try all.requireOneCluster() } catch {
            return [.bad(error.description)]
        }
        let seen = try Survey(all)
        // A refused certificate is reported once, and must not end the other checks.
        let trusted: [String] = all.addresses.filter { !seen.untrusted.contains($0) }
        let doors: Endpoints = Endpoints(addresses: trusted, key: all.key, tenant: all.tenant)
        var found = seen.missed.map { Finding.bad("not reached: \($0)") }
        found += seen.lostVoters.map {
            .bad("voter \($0.name) is \($0.state): see `quell members`")
        }
        found += seen.replacements.map(Finding.bad)
        for node in seen.nodes {
            if !node.isReady {
                found.append(.bad("\(node.name) is not ready: \(node.why ?? "see its /readyz")"))
            }
            if let owed = node.owed, owed > 0 {
                found.append(
                    .warning("\(node.name) owes \(owed) writes to the voters: keep its disk")
                )
            }
        }
        found += seen.gone.map {
            .warning("\($0.name) was evicted and still runs: \(Survey.advice(on: $0))")
        }
        if let probation = seen.probation { found.append(.warning(probation)) }
        found += try together(doors) + backup(doors) + ExposureCheck.findings(doors)
        found += doors.addresses.flatMap(CertificateCheck.findings)
        if found.isEmpty { found.append(.good("all nodes are ready")) }
        return found
    }

    /// How old the last backup is, on every node the same.
    private static func backup(_ doors: Endpoints) throws -> [Finding] {
        let seconds = try doors.call { client throws(ClientError) in try client.backupSeconds() }
        // As the alert QuellBackupOld has it.
        guard let seconds, seconds > 129_600 else { return [] }
        let failing: [String] = doors.addresses.filter {
            (try? QuellClient(address: $0, key: doors.key).hasFailingUploads()) == true
        }
        guard failing.isEmpty else {
            return failing.map {
                Finding.warning("the node at \($0) cannot upload its backups: see its log")
            }
        }
        guard seconds.isFinite else {
            return [.warning("there is no backup: `quell backup` makes one")]
        }
        return [.warning("the last backup is \(Int(seconds / 3_600)) hours old: `quell backup`")]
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
            found.append(
                .warning(
                    "the upgrade is not finalized, so new features are not available: "
                        + "`quell upgrade finalize`"
                )
            )
        }
        return found
    }
}
