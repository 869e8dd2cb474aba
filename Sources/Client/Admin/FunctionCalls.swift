// The calls about functions: publish, activate, roll back, probe, and who may sign.

internal import Wire

/// An artifact that a node has taken.
public struct PublishedFunction: Sendable {
    /// The function.
    public let name: String
    /// Its identity in hexadecimal digits.
    public let digest: String
    /// The node's answer as one line of JSON.
    public let json: String
}

/// A version that serves from now on.
public struct ActivatedFunction: Sendable {
    /// The function.
    public let name: String
    /// Its identity; nil for what the nodes came with.
    public let digest: String?
    /// Counts the activations of this name.
    public let generation: Int64
    /// What is tried beside it from now on.
    public let trial: TrialRow?
    /// The node's answer as one line of JSON.
    public let json: String
}

extension ActivatedFunction {
    /// A function of which no version has served.
    package init(neverActivated name: String) {
        self.init(name: name, digest: nil, generation: 0, trial: nil, json: "")
    }
}

/// What is to be done with a version beside the one that serves.
public enum FunctionTrial: String, Sendable {
    /// It answers a share of recipients.
    case canary
    /// It is asked a share of requests as well, and its answers are compared.
    case shadow
}

/// A version on trial, as a register says it.
public struct TrialRow: Sendable {
    /// `canary` or `shadow`.
    public let kind: String
    /// Of 100 recipients.
    public let percent: Int64
    /// Which version.
    public let digest: String
    /// The only region that runs it; nil for all.
    package let region: String?

    init?(_ json: JSONValue?) {
        guard let json, let kind = json["kind"]?.string, let digest = json["digest"]?.string,
            let percent = json["percent"]?.integer
        else { return nil }
        self.kind = kind
        self.percent = percent
        region = json["region"]?.string
        self.digest = digest
    }
}

/// What one node has seen of a version that is watched.
public struct TrialReportRow: Sendable {
    /// The node.
    public let node: String
    /// The version.
    public let digest: String
    /// The node calls it broken.
    public let isBroken: Bool
    /// How a call failed last.
    public let cause: String?
    /// Calls.
    public let calls: Int64
    /// Of them failed.
    public let failed: Int64
    /// The calls that got a 5xx response.
    package let serverErrors: Int64
    /// Answers compared with those that were given.
    public let compared: Int64
    /// Of them others.
    public let differing: Int64
    /// Of them allows where the given one denies.
    public let loosened: Int64

    init?(_ json: JSONValue) {
        guard let node = json["node"]?.string, let digest = json["digest"]?.string else {
            return nil
        }
        self.node = node
        self.digest = digest
        isBroken = json["broken"]?.bool ?? false
        cause = json["cause"]?.string
        calls = json["calls"]?.integer ?? 0
        failed = json["failed"]?.integer ?? 0
        serverErrors = json["responses_5xx"]?.integer ?? 0
        compared = json["compared"]?.integer ?? 0
        differing = json["differing"]?.integer ?? 0
        loosened = json["loosened"]?.integer ?? 0
    }
}

/// One way in which calls of a version fail on a node.
public struct FaultRow: Sendable {
    /// The version.
    public let digest: String
    /// The word for it, such as `trap`.
    public let cause: String
    /// Where in the module, in bytes from its begin, the innermost function first.
    public let places: [Int]
    /// For a script's exception, its type, file and line.
    public let detail: String?
    /// How often.
    public let count: Int64
    /// When last, RFC 3339.
    public let last: String
    /// The first request, described.
    public let request: String

    init?(_ json: JSONValue) {
        guard let digest = json["digest"]?.string, let cause = json["cause"]?.string else {
            return nil
        }
        self.digest = digest
        self.cause = cause
        places = json["places"]?.array?.compactMap { $0.integer.map { Int($0) } } ?? []
        detail = json["detail"]?.string
        count = json["count"]?.integer ?? 0
        last = json["last"]?.string ?? ""
        request = json["request"]?.string ?? ""
    }
}

/// A line that a function logged.
public struct LogRow: Sendable {
    /// When, RFC 3339.
    public let at: String
    /// The version.
    public let digest: String
    /// Counts the lines of the version since its node began.
    public let number: Int64
    /// Its weight and its words.
    public let text: String

    init?(_ json: JSONValue) {
        guard let text = json["text"]?.string ?? json.string else { return nil }
        self.text = text
        at = json["at"]?.string ?? ""
        digest = json["digest"]?.string ?? ""
        number = json["number"]?.integer ?? 0
    }
}

/// What the register of a function says.
public struct ActivationRow: Sendable {
    /// The function.
    public let name: String
    /// Counts the activations of this name.
    public let generation: Int64
    /// What serves; nil: what the nodes came with.
    public let digest: String?
    /// What is tried beside it.
    public let trial: TrialRow?
    /// What voters took back with this generation.
    public let reverted: String?
    /// Who said so and why, a line each.
    public let votes: [String]
    /// What nodes have seen of the versions that are watched.
    public let reports: [TrialReportRow]
    /// The version that has the function's grant.
    package let granted: String?
    /// The nodes that report other versions.
    package let lagging: [String]
    /// The nodes whose figures are missing.
    package let unreported: [String]
    /// The calls of the canary or shadow on all nodes.
    package let results: ResponseRow?
    /// A shadow's outcomes on all nodes; nil without a shadow.
    package let comparison: ShadowCounts?

    /// The same as the result of a change.
    package var activated: ActivatedFunction {
        ActivatedFunction(
            name: name,
            digest: digest,
            generation: generation,
            trial: trial,
            json: ""
        )
    }

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let generation = json["generation"]?.integer
        else { return nil }
        self.name = name
        self.generation = generation
        digest = json["digest"]?.string
        trial = TrialRow(json["trial"])
        reverted = json["reverted"]?["digest"]?.string
        votes = (json["reverted"]?["votes"]?.array ?? []).map { vote in
            let (node, cause) = (vote["node"]?.string ?? "", vote["cause"]?.string ?? "")
            let (failed, calls) = (vote["failed"]?.integer ?? 0, vote["calls"]?.integer ?? 0)
            return "\(node): \(cause), \(failed) of \(calls) calls"
        }
        reports = json["reports"]?.array?.compactMap(TrialReportRow.init) ?? []
        granted = json["granted"]?.string
        lagging = json["lagging"]?.array?.compactMap(\.string) ?? []
        unreported = json["unreported"]?.array?.compactMap(\.string) ?? []
        results = json["results"].flatMap(ResponseRow.init)
        comparison = json["comparison"].flatMap(ResponseRow.init).map(ShadowCounts.init)
    }
}

/// What every serving loop of a node runs.
public struct ProbedFunction: Sendable {
    /// The digest that all loops run; nil for the built-in, or when they differ.
    public let digest: String?
    /// All loops answered every smoke request of it.
    public let isWell: Bool
}

/// A function as a node serves it.
public struct FunctionRow: Sendable {
    /// Its name.
    public let name: String
    /// What serves.
    public let digest: String
    /// Counts the activations of this name.
    public let generation: Int64
    /// `deployed` or `built-in`.
    public let source: String
    /// What is wrong with it, or went wrong last.
    public let error: String?
    /// Calls so far; 0 where `isCounted` is false.
    public let calls: Int64
    /// The node has told calls, log and faults: it does so of deployed functions, and to a key that
    /// may see them.
    public let isCounted: Bool
    /// The last lines that it logged, version by version.
    public let log: [LogRow]
    /// Ways in which its calls fail.
    public let faults: [FaultRow]
    /// Its exceptions with their messages, if they were requested from a node of `quell dev`.
    package let debugLog: [LogRow]
    /// Its paths beside `/f/NAME/`.
    public let routes: [String]

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let digest = json["digest"]?.string,
            let source = json["source"]?.string
        else { return nil }
        self.name = name
        self.digest = digest
        self.source = source
        generation = json["generation"]?.integer ?? 0
        error = json["error"]?.string
        calls = json["calls"]?.integer ?? 0
        isCounted = json["calls"] != nil
        log = (json["lines"] ?? json["log"])?.array?.compactMap(LogRow.init) ?? []
        faults = json["faults"]?.array?.compactMap(FaultRow.init) ?? []
        debugLog = json["debug_lines"]?.array?.compactMap(LogRow.init) ?? []
        routes = json["routes"]?.array?.compactMap(\.string) ?? []
    }

    /// Whether a version serves here of which the key may see no more than this.
    public var isHidden: Bool { source == "deployed" && !digest.isEmpty && !isCounted }
}

/// A version on one node.
public struct VersionPlace: Sendable {
    /// The node.
    public let node: String
    /// `active`, `canary`, `shadow`, `ready`, `preparing`, `failed`, `absent` or `unreachable`.
    ///
    /// A node outside a canary's region is `excluded` instead of `ready`.
    public let state: String
    /// Why it failed.
    public let why: String?

    /// Puts a place together.
    public init(node: String, state: String, why: String?) {
        self.node = node
        self.state = state
        self.why = why
    }
}

/// A version on all nodes.
public struct VersionRow: Sendable {
    /// The function.
    public let name: String
    /// Its identity.
    public let digest: String
    /// When it was published, RFC 3339.
    public let published: String
    /// For each node that is receiving it slowly, a sentence with the amount so far.
    package let transfers: [String: String]
    /// What its author calls it.
    public let version: String
    /// What was said of it when it was deployed; empty for nothing.
    public let message: String
    /// The `NAME=VALUE` of each `--var`.
    package let variables: [String]
    /// Names of the deployers who signed it.
    public let signers: [String]
    /// Node by node, the asked one first.
    public let places: [VersionPlace]
    /// The same for the cache nodes.
    public let caches: [VersionPlace]

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let digest = json["digest"]?.string,
            let nodes = json["nodes"]?.array
        else { return nil }
        self.name = name
        self.digest = digest
        published = json["published"]?.string ?? ""
        version = json["version"]?.string ?? ""
        message = json["message"]?.string ?? ""
        variables = (json["variables"]?.array ?? []).map {
            "\($0["name"]?.string ?? "")=\($0["value"]?.string ?? "")"
        }
        signers = json["signed_by"]?.array?.compactMap(\.string) ?? []
        transfers = (json["transfers"]?.array ?? []).reduce(into: [:]) { all, one in
            all[one["node"]?.string ?? ""] = one["text"]?.string
        }
        places = VersionRow.places(nodes)
        caches = VersionRow.places(json["caches"]?.array ?? [])
    }

    private static func places(_ nodes: [JSONValue]) -> [VersionPlace] {
        nodes.compactMap { node in
            guard let name = node["name"]?.string, let state = node["state"]?.string else {
                return nil
            }
            let isExcluded: Bool = state == "ready" && node["excluded"]?.bool == true
            return VersionPlace(
                node: name,
                state: isExcluded ? "excluded" : state,
                why: node["why"]?.string
            )
        }
    }
}

/// A version that never serves again.
public struct BannedFunction: Sendable {
    /// The function.
    public let name: String
    /// The version.
    public let digest: String
    /// Whether it was serving until now.
    public let hasServed: Bool
    /// What serves in its place; nil: what the nodes came with, or nothing.
    public let successor: String?
    /// No version is left that could serve, and the nodes came with none.
    public let isLast: Bool
    /// The node's answer as one line of JSON.
    public let json: String

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let digest = json["digest"]?.string else {
            return nil
        }
        self.name = name
        self.digest = digest
        hasServed = json["serves"] != nil
        successor = json["serves"]?["digest"]?.string
        isLast = json["serves"]?["source"]?.string == "none"
        self.json = json.text
    }
}

/// All functions and versions, as one node sees them.
public struct FunctionListing: Sendable {
    /// The node that was asked.
    public let node: String
    /// What serves there.
    public let functions: [FunctionRow]
    /// What was published, by name, the newest first.
    public let versions: [VersionRow]
    /// What the registers say.
    public let activations: [ActivationRow]
    /// What never serves again.
    public let banned: [BannedFunction]
    /// The calls of each active version on each node.
    package let figures: [ResponseRow]
    /// The node's answer as one line of JSON.
    public let json: String
}

/// What a cache node has logged for one function.
public struct CacheLogRow: Sendable {
    /// The cache node; several may have one name.
    public let node: String
    /// Differs between cache nodes, and between the runs of one.
    public let id: String
    /// Whether it sent its log in time.
    public let isAnswered: Bool
    /// The last lines.
    public let log: [LogRow]
    /// Ways in which calls fail.
    public let faults: [FaultRow]

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let id = json["id"]?.string else { return nil }
        node = name
        self.id = id
        isAnswered = json["answered"]?.bool ?? false
        log = json["lines"]?.array?.compactMap(LogRow.init) ?? []
        faults = json["faults"]?.array?.compactMap(FaultRow.init) ?? []
    }
}

/// Somebody whose signature makes an artifact worth running.
public struct DeployerRow: Sendable {
    /// The public key in hexadecimal digits.
    public let key: String
    /// What people call the key.
    public let name: String
    /// Ended for ever.
    public let isRevoked: Bool
    /// Versions with its signature that serve or are on trial.
    public let runs: [(name: String, digest: String)]

    init?(_ json: JSONValue) {
        guard let key = json["key"]?.string, let name = json["name"]?.string else { return nil }
        self.key = key
        self.name = name
        isRevoked = json["revoked"]?.bool ?? false
        runs = (json["runs"]?.array ?? []).map {
            ($0["name"]?.string ?? "", $0["digest"]?.string ?? "")
        }
    }
}

extension QuellClient {
    /// Hands an artifact to the node, which spreads it.
    public func publishFunction(_ bytes: [UInt8]) throws(ClientError) -> PublishedFunction {
        let step: Int = QuellClient.artifactPieceBytes
        var query: [(StaticString, String)] = bytes.count > step ? [("offset", "0")] : []
        var offset: Int = 0
        while true {
            var request = Request(.post, "/v1/functions", query: query)
            request.body = Array(bytes[offset...].prefix(step))
            request.contentType = "application/octet-stream"
            let json = try ask(request)
            offset += step
            guard let name = json["name"]?.string, let digest = json["digest"]?.string,
                (json["missing"] == nil) == (offset >= bytes.count)
            else { throw unexpected("published function") }
            guard offset < bytes.count else {
                return PublishedFunction(name: name, digest: digest, json: json.text)
            }
            query = [("offset", "\(offset)"), ("digest", digest)]
        }
    }

    /// The bytes of an artifact that a node takes in one request.
    package static var artifactPieceBytes: Int { 393_216 }

    /// Lets a published version serve on every node.
    public func activateFunction(
        _ name: String,
        digest: String
    ) throws(ClientError) -> ActivatedFunction {
        try activateFunction(name, digest: digest, ActivationOptions())
    }

    /// The same with options.
    package func activateFunction(
        _ name: String,
        digest: String,
        _ options: ActivationOptions
    ) throws(ClientError) -> ActivatedFunction {
        var request = Request(post: "/v1/functions/activate") { json in
            options.write(into: &json)
            json.field("name", name)
            json.field("digest", digest)
        }
        request.isRepeatable = false
        return try activated(request)
    }

    /// Lets the version serve that did before.
    ///
    /// - Parameter digest: a published version, by 8 digits of it or more; nil: the one before.
    public func rollBackFunction(
        _ name: String,
        to digest: String? = nil
    ) throws(ClientError) -> ActivatedFunction {
        try rollBackFunction(name, to: digest, ActivationOptions())
    }

    /// The same with options.
    package func rollBackFunction(_ name: String, to digest: String?, _ options: ActivationOptions)
        throws(ClientError) -> ActivatedFunction
    {
        var request = Request(post: "/v1/functions/rollback") { json in
            options.write(into: &json)
            json.field("name", name)
            if let digest { json.field("to", digest) }
        }
        request.isRepeatable = false
        return try activated(request)
    }

    /// Has no version of a function serve; a built-in one is back.
    public func removeFunction(_ name: String) throws(ClientError) -> ActivatedFunction {
        var request = Request(.delete, "/v1/functions", query: [("name", name)])
        request.isRepeatable = false
        return try activated(request)
    }

    /// Puts a version on trial, changes its share, or ends the trial with 0 percent.
    ///
    /// - Parameter digest: nil: the version that is on trial already.
    public func tryFunction(
        _ name: String,
        _ trial: FunctionTrial,
        percent: Int,
        digest: String?
    ) throws(ClientError) -> ActivatedFunction {
        var request = Request(post: "/v1/functions/\(trial.rawValue)") { json in
            json.field("name", name)
            json.field("percent", percent)
            if let digest { json.field("digest", digest) }
        }
        request.isRepeatable = false
        return try activated(request)
    }

    /// Lets the version serve that is on trial.
    public func promoteFunction(_ name: String) throws(ClientError) -> ActivatedFunction {
        try promoteFunction(name, isForced: false)
    }

    /// The same; with `isForced`, also if a node has reported against the version.
    public func promoteFunction(
        _ name: String,
        isForced: Bool
    ) throws(ClientError) -> ActivatedFunction {
        try promoteFunction(name, isForced: isForced, ActivationOptions())
    }

    /// The same with options.
    package func promoteFunction(
        _ name: String,
        isForced: Bool,
        _ options: ActivationOptions
    ) throws(ClientError) -> ActivatedFunction {
        var request = Request(post: "/v1/functions/promote") { json in
            options.write(into: &json)
            json.field("name", name)
            if isForced { json.field("force", true) }
        }
        request.isRepeatable = false
        return try activated(request)
    }

    /// Bans a version for ever.
    ///
    /// - Parameter digest: 8 digits of it or more.
    public func banFunction(digest: String) throws(ClientError) -> BannedFunction {
        let json = try ask(Request(post: "/v1/functions/ban") { $0.field("digest", digest) })
        guard let banned = BannedFunction(json) else { throw unexpected("ban") }
        return banned
    }

    func activated(_ request: Request) throws(ClientError) -> ActivatedFunction {
        let json = try ask(request)
        guard let name = json["name"]?.string, let generation = json["generation"]?.integer else {
            throw unexpected("activation")
        }
        return ActivatedFunction(
            name: name,
            digest: json["digest"]?.string,
            generation: generation,
            trial: TrialRow(json["trial"]),
            json: json.text
        )
    }

    /// Asks every serving loop of the node for its smoke requests.
    ///
    /// - Parameter digest: the version that is asked for; nil: what serves.
    public func probeFunction(
        _ name: String,
        digest: String? = nil
    ) throws(ClientError) -> ProbedFunction {
        let request = Request(post: "/v1/functions/probe") { json in
            json.field("name", name)
            if let digest { json.field("digest", digest) }
        }
        let json = try ask(request)
        guard let isWell = json["well"]?.bool else { throw unexpected("probe") }
        return ProbedFunction(digest: json["digest"]?.string, isWell: isWell)
    }

    /// What serves on the node, and what became of each version.
    ///
    /// - Parameter others: more nodes, whose cache nodes are added. One that does not answer is
    ///   left out, as the listing itself shows which nodes are unreachable.
    public func functions(
        withCachesOf others: [QuellClient] = []
    ) throws(ClientError) -> FunctionListing {
        var json: JSONValue = try ask(Request(.get, "/v1/functions"))
        for other in others {
            guard let more = try? other.ask(Request(.get, "/v1/functions")) else { continue }
            json = json.addingCaches(of: more)
        }
        return try functionListing(json)
    }

    /// The same as `functions`, with each function's `debugLog`.
    package func functionsWithDebugLogs() throws(ClientError) -> FunctionListing {
        try functionListing(try ask(Request(.get, "/v1/functions", query: [("debug", "true")])))
    }

    private func functionListing(_ json: JSONValue) throws(ClientError) -> FunctionListing {
        guard let functions = json["functions"]?.array, let versions = json["versions"]?.array,
            let node = json["node"]?.string
        else { throw unexpected("functions") }
        return FunctionListing(
            node: node,
            functions: functions.compactMap(FunctionRow.init),
            versions: versions.compactMap(VersionRow.init),
            activations: json["activations"]?.array?.compactMap(ActivationRow.init) ?? [],
            banned: json["banned"]?.array?.compactMap(BannedFunction.init) ?? [],
            figures: json["figures"]?.array?.compactMap(ResponseRow.init) ?? [],
            json: json.text
        )
    }

    /// A function's log on each cache node that this node knows.
    public func cacheLogs(of function: String) throws(ClientError) -> Listing<CacheLogRow> {
        let request: Request = Request(.get, "/v1/functions/logs", query: [("name", function)])
        return try listing(try ask(request), "caches", CacheLogRow.init)
    }

    /// Whose signature counts.
    public func deployers() throws(ClientError) -> Listing<DeployerRow> {
        try listing(try ask(Request(.get, "/v1/deployers")), "deployers", DeployerRow.init)
    }

    /// Lets a key sign functions.
    public func addDeployer(key: String, name: String) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/deployers") { json in
                json.field("key", key)
                json.field("name", name)
            }
        )
    }

    /// Ends a key for ever; what it has signed and is active goes on.
    public func removeDeployer(key: String) throws(ClientError) -> Changed {
        try change(Request(.delete, "/v1/deployers", query: [("key", key)]))
    }
}

extension JSONValue {
    /// This listing of functions with the cache nodes that only another node's listing has.
    fileprivate func addingCaches(of other: JSONValue) -> JSONValue {
        let versions: [JSONValue] = (self["versions"]?.array ?? []).map { version in
            let digest: String? = version["digest"]?.string
            let theirs: [JSONValue] = other["versions"]?.array ?? []
            let same: JSONValue? = theirs.first { $0["digest"]?.string == digest }
            var caches: [JSONValue] = version["caches"]?.array ?? []
            let known: Set<String?> = Set(caches.map { $0["id"]?.string })
            caches += (same?["caches"]?.array ?? []).filter { !known.contains($0["id"]?.string) }
            caches.sort { $0["name"]?.string ?? "" < $1["name"]?.string ?? "" }
            return version.replacing("caches", by: .array(caches))
        }
        return replacing("versions", by: .array(versions))
    }

    private func replacing(_ name: String, by value: JSONValue) -> JSONValue {
        var all: [JSONMember] = members ?? []
        let at: Int = all.firstIndex { $0.name == name } ?? all.count
        if at < all.count { all.remove(at: at) }
        all.insert(JSONMember(name: name, value: value), at: at)
        return .object(all)
    }
}
