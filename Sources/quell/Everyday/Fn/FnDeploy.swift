// `quell fn publish|deploy|rollback`: a version onto every node, and the one before back.
//
//     deploy   build ─► fixtures ─► sign ─► publish ─► all live nodes ready ─► compare
//              ─► activate ─► ask every loop of every node
//
// Nothing is activated that some live node has refused; the version that serves goes on.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import FunctionProjects
import Node
import NodeConfig
import Wire

/// Where to deploy, and who signs.
struct DeployOptions: ParsableArguments {
    @OptionGroup var target: Target
    @Option(
        name: .long,
        help: """
            File with the deployer key; - reads standard input. (default: QUELL_DEPLOYER_KEY, else \
            keys/deployer.key next to cluster.json or to the installed node's quell.yaml)
            """
    )
    var deployerKey: String?

    /// The text of the deployer's key.
    func key() throws(Failure) -> [UInt8] {
        let variable = "QUELL_DEPLOYER_KEY"
        let named = ProcessInfo.processInfo.environment[variable]
        // A variable may hold the key itself, which no argument may.
        if deployerKey == nil, let named, FunctionProject.publicKey(of: Array(named.utf8)) != nil {
            return Array(named.utf8)
        }
        let given: String? = deployerKey ?? named
        let path: String = given ?? target.keysFolder + "/deployer.key"
        guard given != nil || FileManager.default.fileExists(atPath: path) else {
            throw Failure(
                .configuration,
                "no deployer key; pass --deployer-key FILE, or set \(variable). `quell init` "
                    + "created the first one as deployer.key, beside admin.key"
            )
        }
        let place = deployerKey == nil && named != nil ? variable : "--deployer-key"
        let text = try Given.keyFile(path, in: place)
        guard FunctionProject.publicKey(of: text) != nil else {
            throw Failure(
                .configuration,
                "\(place): not a deployer key; `quell init DIR` creates one"
            )
        }
        return text
    }
}

/// The values of a function's variables in one cluster.
struct VariableOptions: ParsableArguments {
    @Option(
        name: .customLong("var"),
        help: ArgumentHelp(
            "Value of a variable that function.yaml declares; repeat the flag for each.",
            valueName: "NAME=VALUE"
        )
    )
    var values: [String] = []
}

/// What is said of a version.
struct VersionNote: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: "Description of this version, shown by `quell fn versions`."
    )
    var message: String?
    @Option(
        name: .long,
        help: "Tenant that owns the function, which is then named TENANT/NAME; * means all."
    )
    var tenant: String?
    @Option(name: .long, help: "Name of the function in the cluster. (default: from function.yaml)")
    var name: String?
    @OptionGroup var variables: VariableOptions
}

/// What a deploy has come to.
struct Deployment {
    let activated: ActivatedFunction
    /// Node by node.
    var places: [VersionPlace]
    let millis: Int64
    /// The members that a watched rollout adds to the JSON.
    var verdict: [(String, JSONValue)] = []

    /// Section 10.5's shape.
    var json: String {
        let rows = places.map {
            JSONValue(members: [("name", .string($0.node)), ("state", .string($0.state))])
        }
        let trial = activated.trial.map { trial in
            [(trial.kind, JSONValue.string(trial.digest)), ("percent", .count(trial.percent))]
        }
        var more: [(String, JSONValue)] = [
            ("nodes", .array(rows)), ("millis", .count(millis)),
        ]
        if let region = activated.trial?.region { more.append(("region", .string(region))) }
        more += verdict
        return JSONValue(
            members: [
                ("name", .string(activated.name)), ("digest", .maybe(activated.digest)),
                ("generation", .count(activated.generation)),
            ] + (trial ?? []) + more
        ).text
    }

    var isEverywhere: Bool {
        let done = ["active", "canary", "shadow", "excluded", "unreachable"]
        return places.allSatisfy { done.contains($0.state) }
    }

    /// Prints it, and ends with 2 when some live node does not run it.
    func report(isJSON: Bool, failure: (code: FailureCode, text: String)? = nil) {
        // A table of active nodes would make a refusal look like a success.
        let showsNodes: Bool = failure == nil || !isEverywhere
        if isJSON {
            print(json)
        } else if showsNodes {
            var table: Table = Table(["Node", "State"])
            let usual: String = activated.trial?.kind ?? "active"
            for place in places.summarized(state: usual) {
                let isRemoved: Bool = activated.digest == nil && place.state == "active"
                table.add([
                    place.node,
                    isRemoved ? Terminal.words("deactivated", piped: "active") : place.state,
                ])
                if place.state == "unreachable" {
                    table.add(remark: "This node gets the change when it returns.", piped: nil)
                }
            }
            table.write()
            let first =
                ["check", "preferences", "unsubscribe"].contains(activated.name)
                ? "built-in" : "serves no more"
            let digest = activated.digest.map { String($0.prefix(12)) } ?? first
            let share: String? = activated.trial.map { trial in
                trial.kind == "shadow"
                    ? "; version \(trial.digest.prefix(12)) also runs on \(trial.percent)% of the "
                        + "requests as a shadow, whose results are discarded"
                    : "; \(trial.percent)% of the traffic goes to the \(trial.kind) version "
                        + "\(trial.digest.prefix(12))\(trial.regionWords)"
            }
            let version: String = digest == first ? "its built-in version" : "version \(digest)"
            let (absent, runs): (String, String) =
                failure == nil ? ("is deactivated", "now runs") : ("has no active version", "runs")
            let state: String = digest == "serves no more" ? absent : "\(runs) \(version)"
            print("\(activated.name) \(state)\(share ?? "") (took \(millis) ms)")
        }
        if activated.name == "check", activated.digest == nil, activated.trial == nil {
            note(
                "quell: `check` is not active, so only suppressions and other rules deny mail; "
                    + "`quell fn versions check` lists the stored versions"
            )
        }
        if let failure {
            fflush(nil)  // A log of both streams must end with the failure.
            note(failure.text)
            finish(failure.code)
        }
        if !isEverywhere { finish(.unknown) }
    }
}

/// One deploy, step by step.
struct Deployer {
    let doors: Endpoints
    private let started = ProcessInfo.processInfo.systemUptime

    init(_ doors: Endpoints) { self.doors = doors }

    var millis: Int64 { Int64((ProcessInfo.processInfo.systemUptime - started) * 1_000) }

    /// Publishes, waits, activates, probes.
    ///
    /// With `trial` it runs beside the active version.
    func deploy(
        _ packed: PackedFunction,
        _ trial: (kind: FunctionTrial, percent: Int)? = nil,
        options: ActivationOptions = ActivationOptions()
    ) throws(Failure) -> Deployment {
        let published: PublishedFunction = try upload(packed)
        if let trial {
            return try change { client throws(ClientError) in
                try client.tryFunction(
                    published.name,
                    trial.kind,
                    percent: trial.percent,
                    digest: published.digest
                )
            }
        }
        return try change { client throws(ClientError) in
            try client.activateFunction(
                published.name,
                digest: published.digest,
                options
            )
        }
    }

    /// Publishes a version, and waits until the nodes could run it.
    func upload(_ packed: PackedFunction) throws(Failure) -> PublishedFunction {
        let published = try doors.call { client throws(ClientError) in
            try client.publishFunction(packed.bytes)
        }
        let size: Int = packed.bytesCount
        try waitUntilReady(published, millis: 30_000 + Deployer.transferMillis(bytes: size))
        try waitForCaches(toFetch: published.digest, bytes: size)
        return published
    }

    /// Has a register written, and asks every loop whether it follows.
    func change(
        _ body: (QuellClient) throws(ClientError) -> ActivatedFunction
    ) throws(Failure) -> Deployment {
        try proved(try doors.call(body))
    }

    private func places(_ digest: String) throws(Failure) -> [VersionPlace] {
        let listing = try doors.call { client throws(ClientError) in try client.functions() }
        return listing.versions.first { $0.digest == digest }?.places ?? []
    }

    /// Every live node has it ready; the first that cannot ends the deploy.
    private func waitUntilReady(_ published: PublishedFunction, millis: Int) throws(Failure) {
        let settled: Set<String> = [
            "ready", "active", "canary", "shadow", "excluded", "unreachable",
        ]
        let late: [String]? = try wait(for: published.digest, millis: millis, everyMillis: 25) {
            (version: VersionRow?) throws(Failure) -> [String]? in
            let places: [VersionPlace] = version?.places ?? []
            for place in places where place.state == "failed" {
                throw Failure(
                    .configuration,
                    "\(place.node) refuses \(published.name): \(place.why ?? "no reason given")"
                )
            }
            let late: [String] = places.filter { !settled.contains($0.state) }.map(\.node)
            return places.isEmpty || !late.isEmpty ? late : nil
        }
        guard let late else { return }
        let names: String = late.isEmpty ? published.name : late.joined(separator: ", ")
        throw Failure(
            .unreachable,
            "\(names) did not become ready within \(millis / 1_000) s; "
                + "nothing was activated; see `quell fn status`"
        )
    }

    /// Asks every loop of every node that can be reached, until all run the new version.
    func proved(_ activated: ActivatedFunction) throws(Failure) -> Deployment {
        var done = Deployment(activated: activated, places: [], millis: millis)
        for _ in Polling(pausingFor: .seconds(15), every: .milliseconds(25)) {
            var states = doors.addresses.compactMap { probe($0, activated) }
            let digest = activated.trial?.digest ?? activated.digest
            if let digest, doors.addresses.count == 1 {
                // One door alone is known: what it hears of the others, which takes a moment.
                states += try places(digest).filter { place in
                    !states.contains { $0.node == place.node }
                }
            }
            done = Deployment(activated: activated, places: states, millis: millis)
            if done.isEverywhere || states.contains(where: { $0.state == "failed" }) { break }
        }
        noteOtherNodes(after: done)
        return done
    }

    /// Names the other nodes that lag after 2 s or do not report; that changes no exit code.
    private func noteOtherNodes(after done: Deployment) {
        let name: String = done.activated.name
        let digest: String? = done.activated.trial?.digest ?? done.activated.digest
        let running: Set<String> = ["active", "canary", "shadow", "excluded"]
        let proven: [String] = done.places.filter { running.contains($0.state) }.map(\.node)
        var (late, missing): ([String], [String]) = ([], ["the other nodes"])
        var canaries: [String] = []
        for _ in Polling(pausingFor: .seconds(2), every: .milliseconds(100)) {
            let listing: FunctionListing? = try? doors.call { client throws(ClientError) in
                try client.functions()
            }
            guard let row = listing?.activations.first(where: { $0.name == name }) else { break }
            let version: VersionRow? = listing?.versions.first { $0.digest == digest }
            let all: [VersionPlace] = version.map { $0.places + $0.caches } ?? []
            canaries = all.filter { $0.state == "canary" }.summarized(state: "canary").map(\.node)
            let caches: [VersionPlace] =
                version?.caches.filter { !running.contains($0.state) } ?? []
            late = row.lagging.filter { !proven.contains($0) }
            missing = row.unreported.filter { !proven.contains($0) }
            if late.count <= caches.count(where: { $0.state == "failed" }) { break }
        }
        if let region = done.activated.trial?.region, !canaries.isEmpty {
            note("note: the canary in \(region) runs on \(canaries.joined(separator: ", "))")
        }
        for (nodes, problem) in [(late, "the change has not reached"), (missing, "no report from")]
        where !nodes.isEmpty {
            note("note: \(problem) \(nodes.joined(separator: ", ")); see `quell fn status \(name)`")
        }
    }

    private func probe(_ address: String, _ activated: ActivatedFunction) -> VersionPlace? {
        do throws(ClientError) {
            let client = try QuellClient(address: address, key: doors.key)
            let listing = try client.functions()
            let row = listing.functions.first { $0.name == activated.name }
            // Back to what the nodes came with: a module, where one is configured.
            let first = row?.source == "deployed" ? row?.digest : nil
            let wanted = activated.trial?.digest ?? activated.digest
            let own: VersionPlace? = listing.versions.first { $0.digest == wanted }?.places.first
            if activated.trial?.region != nil, own?.state == "excluded" { return own }
            let found = try client.probeFunction(activated.name, digest: wanted)
            let isThere =
                found.digest == wanted ?? first && found.isWell
                && (row?.generation ?? activated.generation) == activated.generation
            return VersionPlace(
                node: listing.node,
                state: isThere ? activated.trial?.kind ?? "active" : "behind",
                why: row?.error
            )
        } catch {
            guard case .unreachable = error else {
                return VersionPlace(node: address, state: "failed", why: error.description)
            }
            return VersionPlace(node: address, state: "unreachable", why: nil)
        }
    }
}

struct FnPublish: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "publish",
        abstract: "Build, test, sign and upload a version without activating it.",
        discussion: """
            A .qfn file is uploaded without a local build or test, and signed only if it has no \
            signature yet.

            EXAMPLE
              quell fn publish greet
            """
    )
    @OptionGroup var folder: FnFolder
    @OptionGroup var options: DeployOptions
    @OptionGroup var note: VersionNote
    @OptionGroup var strictness: Strictness

    func run() throws {
        let packed = try folder.packed(options, note, strictness)
        try packed.requireTenantChoice(note.tenant, on: options.target)
        let done = try options.target.adminDoors().call { client throws(ClientError) in
            try client.publishFunction(packed.bytes)
        }
        if folder.json { return print(done.json) }
        print(
            "published version \(done.digest.prefix(12)) of \(done.name) without activating it\n"
                + "To activate it, repeat the command with `deploy` in place of `publish`."
        )
    }
}

struct FnDeploy: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "deploy",
        abstract: "Build, test, sign, upload and activate a version on every node.",
        discussion: """
            Every live node verifies, compiles and tests the version before it is activated. The \
            command then confirms that every worker thread of every node runs it. Exit code 2: the \
            version is active, but a live node does not run it yet.

            The command names the version that it replaces, and what the cluster lacks for the new \
            one, such as a secret.

            With --canary or --shadow, the current version stays active; see `quell fn canary` and \
            `quell fn shadow`. The first version of a function has nothing to run beside, so \
            deploy it without these flags, unless it is a rule, `preferences` or `unsubscribe`.

            A rule, a page or an http function that can suppress is first compared with the active \
            version: on both versions' fixtures, forms, manifests and table sizes, and for 5 \
            seconds as a shadow if the active version has served 100 calls. Stopping more mail \
            needs a fixture that shows it. Stopping less, or changing over a fifth of the \
            suppressions or decisions, needs --accept. A change of a rule's tables alone may stop \
            somewhat less. Exit code 1: the version was refused. 75: --compare or --min-calls \
            lacked calls or reports.

            With --watch, the command next runs a canary (10% unless --canary is given), and \
            promotes or ends it. Exit code 1: the canary was unhealthy. 75: it had too few calls, \
            or a node did not report.

            With --json, the result has name, digest, generation, millis and nodes, each with name \
            and state. A canary or shadow adds percent, and its digest as canary or shadow. A \
            regional canary adds region. A refusal, a promoted shadow, --compare and --watch add \
            outcome (promoted, unhealthy or inconclusive) and reason. The field accept has the \
            value that a refusal offers for --accept.

            EXAMPLE
              quell fn deploy greet --json
              quell fn deploy greet --compare 5m
              quell fn deploy block-list --accept deny_to_allow@60521aa17d05
              quell fn deploy greet/.build/greet.qfn --var BRAND=Example
              quell fn deploy greet --canary 10 --message "Shorter page"
              quell fn deploy greet --watch 5m --region eu
              quell fn deploy --shipped webhook
              quell fn deploy --shipped cap
            """
    )
    @Argument(help: "Directory that contains function.yaml, or a .qfn file.")
    var folder: String?
    @Option(
        name: .long,
        help: "Deploy a function that ships with Quell, without a compiler: cap or webhook."
    )
    var shipped: String?
    @Flag(name: .long, help: "Print the result as JSON.")
    var json: Bool = false
    @OptionGroup var options: DeployOptions
    @OptionGroup var note: VersionNote
    @OptionGroup var strictness: Strictness
    @Option(name: .long, help: "Deploy as a canary that serves this percentage of the traffic.")
    var canary: Int?
    @Option(
        name: .long,
        help: "Deploy as a shadow that also runs on this percentage of requests, for comparison."
    )
    var shadow: Int?
    @Flag(name: .long, help: "Build and test the version, and print what a deploy would do.")
    var dryRun: Bool = false
    @Flag(
        name: .long,
        help: """
            Replace a working version with one that lacks a required secret, or another rule with \
            a shipped one.
            """
    )
    var force: Bool = false
    @OptionGroup var rollout: RolloutOptions
    @OptionGroup var grant: GrantOption

    private var isCanary: Bool { canary != nil || rollout.watch != nil }
    /// The command only starts a shadow.
    private var isShadow: Bool { shadow != nil && rollout.compare == nil }

    func validate() throws {
        guard (folder == nil) != (shipped == nil) else {
            throw ValidationError("name either a directory or --shipped NAME")
        }
        if shipped != nil, !note.variables.values.isEmpty {
            throw ValidationError("a shipped function has no variables")
        }
        if let shipped, !PackedFunction.shippedNames.contains(shipped) {
            let names: String = PackedFunction.shippedNames.joined(separator: " or ")
            throw ValidationError("--shipped \(shipped): choose \(names)")
        }
        if rollout.compare != nil, isCanary || rollout.region != nil {
            throw ValidationError("--compare excludes --watch, --canary and --region")
        }
        if canary != nil, shadow != nil { throw ValidationError("use --canary or --shadow") }
        if isCanary, shadow != nil { throw ValidationError("use --watch or --shadow") }
        if isShadow, rollout.accept != nil || rollout.minCalls != nil {
            throw ValidationError("with --shadow, --accept and --min-calls need --compare")
        }
        if rollout.region != nil, !isCanary {
            throw ValidationError("--region needs --canary or --watch")
        }
        if grant.keepGrant != nil, isCanary || isShadow {
            throw ValidationError(
                "only the active version can have a grant; `quell fn promote` moves it"
            )
        }
        for percent in [canary, shadow].compactMap({ $0 }) where !(1...100).contains(percent) {
            throw ValidationError("\(percent): the percentage must be from 1 to 100")
        }
    }

    func run() throws {
        let doors = try options.target.adminDoors()
        let packed: PackedFunction =
            if let shipped {
                try .shipped(
                    shipped,
                    message: note.message,
                    tenant: note.tenant,
                    as: note.name,
                    deployerKey: try options.key()
                )
            } else {
                try FnFolder.parse(["--", folder ?? ""]).packed(options, note, strictness)
            }
        try packed.requireTenantChoice(note.tenant, on: options.target)
        if shipped != nil, note.name == nil { try packed.requireNoCapNamedCheck(doors) }
        let watch: RolloutWatch = RolloutWatch(
            deployer: Deployer(doors),
            packed: packed,
            options: rollout,
            requiresSecrets: !force,
            isJSON: json
        )
        if rollout.watch != nil { try watch.refuseGranted() }
        if rollout.comparedCallsCount != nil, packed.isForwarder {
            throw Failure(.usage, "a forwarder cannot run as a shadow; deploy it without --compare")
        }
        try DeployPreview(
            packed: packed,
            isTrial: isCanary || shadow != nil || rollout.compare != nil,
            isShadow: isShadow,
            isShipped: shipped != nil,
            isForced: force
        ).report(doors, isDryRun: dryRun)
        guard !dryRun else {
            let effect: String =
                "This will upload and deploy the version \(packed.digest.prefix(12))."
            return DryRun.report(effect, isJSON: json)
        }
        guard let shadow, isShadow else { return try compareAndDeploy(watch) }
        try watch.deployer.deploy(packed, (kind: .shadow, percent: shadow)).report(isJSON: json)
    }

    /// Uploads the version; if it passes the comparison, activates it or starts its canary.
    private func compareAndDeploy(_ rolloutWatch: RolloutWatch) throws(Failure) {
        var watch: RolloutWatch = rolloutWatch
        let (packed, deployer): (PackedFunction, Deployer) = (watch.packed, watch.deployer)
        let comparison: ShadowComparison = ShadowComparison(
            watch: watch,
            listing: try watch.listing()
        )
        if !isCanary { try comparison.requireAdminForGrant() }
        let granted: String? = comparison.activation?.granted
        watch.keepsGrant = grant.choice(mustMove: granted != nil && granted != packed.digest)
        _ = try deployer.upload(packed)
        let isActive: Bool = comparison.activation?.digest == packed.digest
        let ending: ShadowComparison.Ending? = try comparison.run(percent: shadow ?? 100)
        if let ending {
            let hasPassed: Bool = ending.result.outcome == .promoted
            if ending.hasShadow, !hasPassed || !isCanary {
                return try watch.conclude(
                    ending.generation,
                    ending.result,
                    resuming: comparison.canary(before: ending.generation)
                )
            }
            guard hasPassed else { return try watch.refuse(ending.result) }
            if ending.hasShadow {
                _ = try watch.end(ending.generation, because: "the version passed")
            }
        }
        if rollout.watch != nil, let duration = rollout.duration, !isActive {
            return try watch.runCanary(percent: canary ?? 10, for: duration)
        }
        let options: ActivationOptions = watch.guarded(ending?.generation)
        let done: Deployment = try deployer.change { client throws(ClientError) in
            if let canary, rollout.watch == nil {
                return try client.startCanary(
                    packed.name,
                    percent: canary,
                    digest: packed.digest,
                    region: rollout.region
                )
            }
            // The voters refuse to activate a running shadow that has stopped less mail.
            if ending?.result.permitsLoss == true,
                comparison.activation?.trial?.digest == packed.digest
            {
                return try client.promoteFunction(packed.name, isForced: true, options)
            }
            return try client.activateFunction(packed.name, digest: packed.digest, options)
        }
        guard rollout.watch != nil || rollout.comparedCallsCount != nil else {
            return done.report(isJSON: json)
        }
        watch.report(done, ending?.result ?? RolloutResult(.promoted, "it was already active"))
    }
}

struct FnRollback: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rollback",
        abstract: "Reactivate the previous version, or stop a canary or shadow.",
        discussion: """
            A rollback compiles nothing. A second rollback goes one version further back; it does \
            not undo the first. If the last upload never became active, as after a comparison \
            refused it, the command needs --to. A deploy that fails before its upload leaves no \
            such trace, so never roll back because a deploy failed. To deactivate the first \
            version of a rule, use `quell fn rm`.

            With --json, the result has the fields that `quell fn deploy --help` lists.

            EXAMPLE
              quell fn rollback greet
              quell fn rollback greet --to 1acd071cca60
            """
    )
    @Argument(help: "Name of the function.")
    var name: String
    @Option(
        name: .long,
        help: "Digest of a published version, at least 8 digits. (default: the previous version)"
    )
    var to: String?
    @OptionGroup var grant: GrantOption
    @OptionGroup var change: FnChange

    func run() throws {
        try change.run { client throws(ClientError) in
            let row: ActivationRow? = try client.functions().activations.first { $0.name == name }
            let mustMove: Bool = row?.granted != nil && (to != nil || row?.trial == nil)
            let done: ActivatedFunction = try client.rollBackFunction(
                name,
                to: to,
                ActivationOptions(keepsGrant: grant.choice(mustMove: mustMove))
            )
            guard let digest = done.digest else { return done }
            // The rollback has happened, so a failure here must not be reported as its own.
            let plan: DeployPlan? = try? client.planFunction(name, digest: digest)
            for row in plan?.unmet ?? [] where row.kind == "warning" {
                note("warning: \(Finding(row).text)")
            }
            return done
        }
    }
}

struct FnRemove: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm",
        abstract: "Deactivate a function.",
        discussion: """
            Afterwards, /f/NAME/ returns 404. For `check`, `preferences` and `unsubscribe`, the \
            version that ships with the nodes takes over. `quell fn rollback` reactivates the \
            removed version.

            EXAMPLE
              quell fn rm greet
            """
    )
    @Argument(help: "Name of the function.")
    var name: String
    @OptionGroup var change: FnChange
    @OptionGroup var confirmation: Confirmation

    func run() throws {
        try confirmation.require(
            "This will deactivate the function \(name) on every node. Its routes or rules will "
                + "stop applying until `quell fn rollback \(name)`.",
            on: change.options.target
        )
        try change.run { client throws(ClientError) in try client.removeFunction(name) }
    }
}

struct FnBan: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ban",
        abstract: "Permanently block a version on every node.",
        discussion: """
            The version stops serving immediately, and no manual or automatic rollback can \
            reactivate it. The previous version takes over, or else the version that ships with \
            the nodes.

            EXAMPLE
              quell fn ban 1acd071cca60
            """
    )
    @Argument(help: "Digest of the version, at least 8 digits.")
    var digest: String
    @OptionGroup var look: FnLook
    @OptionGroup var confirmation: Confirmation

    func run() throws {
        try confirmation.require(
            "This will permanently block the version \(digest). If it is active, the previous "
                + "version takes over.",
            on: look.target
        )
        let done = try look.target.adminDoors().call { client throws(ClientError) in
            try client.banFunction(digest: digest)
        }
        if look.json { return print(done.json) }
        guard !done.name.isEmpty else {
            return print(
                """
                \(done.digest) is banned, but no node that was asked has such a version.
                If you meant one that serves, take its digest from `quell fn list`.
                """
            )
        }
        print("\(done.name) \(done.digest.prefix(12)) is banned")
        guard done.hasServed else { return }
        guard !done.isLast else {
            return print(
                """
                Nothing serves \(done.name) now: there was no version before it.
                `quell fn rollback \(done.name) --to DIGEST` lets another one serve; \
                `quell fn versions \(done.name)` shows them.
                """
            )
        }
        let successor = done.successor.map { String($0.prefix(12)) } ?? "what the nodes came with"
        print("\(done.name) now runs \(successor)")
    }
}

extension FnFolder {
    /// What a folder becomes, or a file that was built before: that one is not built again, and
    /// is signed only if it has no signature.
    fileprivate func packed(
        _ options: DeployOptions,
        _ note: VersionNote,
        _ strictness: Strictness
    ) throws(Failure) -> PackedFunction {
        guard folder.hasSuffix(".qfn") else {
            let key = try options.key()
            let built: BuiltFunction = try BuiltFunction(try project())
            return try built.proved(
                key,
                message: note.message,
                tenant: note.tenant,
                name: note.name,
                variables: note.variables.values,
                reports: strictness.applied(to: try built.tried())
            )
        }
        var packed: PackedFunction
        do throws(NodeFailure) {
            packed = try PackedFunction(prebuilt: folder)
            for report in strictness.applied(to: packed.tried(path: folder)) {
                guard let problem = report.problem else { continue }
                throw .configuration("\(folder): \(report.name): \(problem); nothing was deployed")
            }
            let built = packed.digest
            if let name = note.name { try packed.rename(to: name) }
            if let tenant = note.tenant { try packed.assign(to: tenant) }
            if let message = note.message { try packed.say(message) }
            try packed.set(variables: note.variables.values)
            if packed.digest != built { FaultNames.keep(from: built, of: packed.digest) }
        } catch { throw Failure(.configuration, error.description) }
        guard !packed.isSigned else { return packed }
        let key = try options.key()
        do throws(NodeFailure) {
            try packed.sign(key)
        } catch { throw Failure(.configuration, error.description) }
        return packed
    }
}

extension BuiltFunction {
    /// The signed artifact, once every fixture has passed.
    func proved(
        _ deployerKey: [UInt8],
        message: String? = nil,
        tenant: String? = nil,
        name: String? = nil,
        variables: [String],
        reports: [FixtureReport]
    ) throws(Failure) -> PackedFunction {
        for report in reports {
            guard let problem = problem(report) else { continue }
            throw Failure(
                .configuration,
                "\(project.folder)/\(report.name): \(problem); nothing was deployed"
            )
        }
        // The exit code is that of a node's refusal.
        if let problem = project.manifestProblem(for: wasm) { throw Failure(.usage, problem) }
        return try packed(
            deployerKey,
            message: message,
            tenant: tenant,
            name: name,
            variables: variables,
            reports: reports
        )
    }
}
