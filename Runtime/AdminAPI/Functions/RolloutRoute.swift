// Functions on the admin listener: publish, activate, roll back, probe, and who may sign.
//
//     GET  /v1/functions            what serves, and what became of each artifact on each node
//     POST /v1/functions            the bytes of a .qfn -> {"name","digest","bytes"}; see
//                                   UploadRoute.swift
//     POST /v1/functions/plan       see Preconditions.swift
//     POST /v1/functions/activate   {"name","digest","force"?} -> {"name","digest","generation"}
//     POST /v1/functions/rollback   {"name","to"?} -> the same, with the digest that served before;
//                                   the next one goes further back
//     DELETE /v1/functions?name=    no version serves: 404 at /f/NAME/, or the built-in is back
//     POST /v1/functions/ban        see BanRoute.swift
//     POST /v1/functions/canary, shadow, promote    see TrialRoute.swift
//     POST /v1/functions/probe      {"name","digest"?}
//                                   -> {"name","digest","loops","answered","well"}
//     GET, POST, DELETE /v1/functions/prefixes      see PrefixRoute.swift
//     GET, POST, DELETE /v1/deployers   {"key","name"}; DELETE ?key= ends it for ever
//
// Publishing refuses at once what no node would run. Activating waits for a majority of voters that
// would run the version, then for the register to be durable.

package import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
package import NodeCatalog
import NodeConfig
package import Servers
import Suppression
import Token
import Wire

extension Manifest {
    /// What the version uses that nodes of the previous release cannot run.
    ///
    /// Nodes refuse to publish it, and so to activate it, until the cluster has these features.
    fileprivate var requiredFeatures: [Feature] {
        var features: [Feature] = hasDeployedVariables ? [.deployedVariables] : []
        if spec.capabilities.contains(.verify) { features.append(.publicKeys) }
        if grants.headers.contains("authorization") { features.append(.authorizationHeader) }
        if javaScriptLevel > 1, !features.contains(.publicKeys) { features.append(.fromHex) }
        return features
    }
}

extension JSONValue {
    /// Whether an activation is refused for a missing secret; `require_secrets` overrides `force`.
    func requiresSecrets() throws -> Bool {
        let isForced: Bool = try flag("force")
        return try self["require_secrets"]?.isNull == false ? flag("require_secrets") : !isForced
    }
}

extension AdminService {
    /// Refuses an artifact that may not be published; returns its digest.
    func admit(_ artifact: Artifact, by asker: FunctionAsker) throws -> ArtifactDigest {
        do throws(LoadError) {
            try artifact.verify(trusting: catalog.trustedDeployers)
        } catch {
            throw Refused(.forbidden, "The artifact is refused: \(error.description).")
        }
        let name = artifact.manifest.spec.name
        try authorize(asker, name, new: artifact.manifest)
        for feature in artifact.manifest.requiredFeatures { try catalog.require(feature) }
        if let refusal = artifact.manifest.grants.omittedVariables(replacing: nil) {
            throw Refused(.conflict, refusal)
        }
        guard let digest = ArtifactDigest(artifact.digest) else {
            throw Refused(.badRequest, "The artifact has no digest.")
        }
        try requireRoom(for: name)
        for case let same? in [digest, ArtifactDigest(artifact.bareDigest)]
        where catalog.banned.contains(same) { throw banned(same) }
        if let most = deploys.machine.exceededTablesLimit(by: name, bytes: artifact.bytesCount) {
            throw Refused(
                .conflict,
                "With this version, lookup tables would exceed the limit of \(most >> 20) MiB. "
                    + "Make it smaller, or delete other large versions with `quell fn ban`."
            )
        }
        return digest
    }

    /// An artifact is on the disk; whoever published it hears so.
    package func published(_ notice: ArtifactNotice, _ exchange: Exchange) {
        listener.complete(exchange) { AdminAnswer.published(notice).write(into: &$0) }
    }

    /// Authorizes a change of the active version, and applies `if_generation` and `keep_grant`.
    func authorize(_ asker: FunctionAsker, _ name: String, options body: JSONValue) throws
        -> FunctionAsker
    {
        try authorize(asker, name)
        if let given = body["if_generation"], !given.isNull {
            guard let generation = given.integer, generation >= 0 else {
                throw Refused(.badRequest, "`if_generation` must be a whole number.")
            }
            guard generation == catalog.activation(of: name)?.generation ?? 0 else {
                throw Refused(.conflict, "\(name) has another generation; see `quell fn status`.")
            }
        }
        var asker: FunctionAsker = asker
        let isGiven: Bool = body["keep_grant"]?.isNull == false
        asker.keepsGrant = try isGiven ? body.flag("keep_grant") : asker.isAdmin
        guard asker.isAdmin || !asker.keepsGrant else { throw Refused.grantNeedsAdmin }
        return asker
    }

    /// Activates a version.
    func activateFunction(
        _ call: Call,
        by asker: FunctionAsker,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body = try call.json()
        let name = try body.required("name")
        let asker: FunctionAsker = try authorize(asker, name, options: body)
        let digest = try published(name, try body.required("digest"))
        let isStrict: Bool = try body.requiresSecrets()
        return try propose(name, .serve(digest), requiresSecrets: isStrict, by: asker, exchange)
    }

    /// Rolls back to the version before; where one is on trial, ends the trial.
    func rollBackFunction(
        _ call: Call,
        by asker: FunctionAsker,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body = try call.json()
        let name = try body.required("name")
        let asker: FunctionAsker = try authorize(asker, name, options: body)
        if let text = try body.optional("to") {
            return try propose(name, .goBack(try published(name, text)), by: asker, exchange)
        }
        guard let now = catalog.activation(of: name)?.activation else {
            throw inactive(name)
        }
        if now.trial != nil { return try propose(name, .endTrial, by: asker, exchange) }
        guard now.digest != nil || !now.before.isEmpty else {
            throw inactive(name)
        }
        let notices = deploys.machine.notices
        // An older one may have been forgotten since.
        let target = now.before.first { digest in notices.contains { $0.digest == digest } }
        if let obstacle = obstacle(toRollingBack: now, to: target) {
            // A version that was never active may have been refused, and --to is not compared.
            let own: [ArtifactNotice] = notices.filter { $0.name == name }
            let last: ArtifactNotice? = own.max { $0.publishedMillis < $1.publishedMillis }
            let wasActive: Bool = deploys.machine.unusedUpload(beside: now) == nil
            let offered: [ArtifactDigest?] = now.before + [wasActive ? last?.digest : nil]
            let others = own.filter { $0.digest != now.digest && offered.contains($0.digest) }
                .map { hexText($0.digest.bytes).prefix(12) }.joined(separator: ", ")
            throw Refused(
                .conflict,
                obstacle
                    + (others.isEmpty
                        ? "" : " `quell fn rollback \(name) --to DIGEST` takes any of: \(others).")
                    + (target == nil ? " `quell fn rm \(name)` deactivates the function." : "")
            )
        }
        return try propose(name, .goBack(target), by: asker, exchange)
    }

    /// Why a rollback that names no version is refused; nil if it may go to `target`.
    private func obstacle(toRollingBack now: Activation, to target: ArtifactDigest?) -> String? {
        let none: String = "No earlier version of \(now.name) is available."
        let removal: String = "A rollback would remove the version that stayed active."
        if now.revert != nil {
            return "The voters have already rolled \(now.name) back. "
                + (target == nil ? none : removal)
        }
        // Only a first page goes back to the built-in function, which has none of a rule's denials.
        let isFirstPage: Bool = deploys.isBuiltIn(now.name) && !now.isRule && now.before.isEmpty
        guard target != nil || isFirstPage else { return none }
        return deploys.machine.unusedUpload(beside: now).map { upload in
            "The last upload of \(now.name), \(hexText(upload.bytes).prefix(12)), is not known to "
                + "have become active, so there is no deploy to undo."
                + (target.map { " The previous version is \(hexText($0.bytes).prefix(12))." } ?? "")
        }
    }

    /// Has no version of a function serve; what did comes back with a rollback or a deploy.
    func removeFunction(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let name = try parameter(call, "name")
        guard let now = catalog.activation(of: name)?.activation,
            now.digest != nil || now.trial != nil
        else { throw inactive(name) }
        return try propose(name, .serve(nil), by: FunctionAsker(admin), exchange)
    }

    private func inactive(_ name: String) -> Refused {
        Refused(.notFound, "No version of \(name) is active; `quell fn list` has the names.")
    }

    /// The digest of a version that this node has, by 8 digits of it or more.
    func published(_ name: String, _ text: String) throws -> ArtifactDigest {
        let known = deploys.machine.notices.filter { $0.name == name }.map(\.digest)
        let digest = try version(text, among: known + catalog.bans.map(\.digest))
        guard !catalog.banned.contains(digest) else { throw banned(digest) }
        guard known.contains(digest) else {
            throw Refused(.notFound, "No such version of \(name) was published.")
        }
        return digest
    }

    /// Asks the voters; the answer comes with the register, or with their refusal.
    func propose(
        _ name: String,
        _ proposal: RolloutRequest,
        requiresSecrets: Bool = false,
        by asker: FunctionAsker,
        _ exchange: Exchange
    ) throws -> Disposition {
        let (digest, isBack): (ArtifactDigest?, Bool) =
            switch proposal {
            case .serve(let digest): (digest, false)
            case .promote(let digest, _): (digest, false)
            case .goBack(let digest): (digest, true)
            case .test(let trial): (trial.digest, false)
            case .endTrial: (nil, false)
            }
        if let digest {
            if !asker.isAdmin { try refuseMore(than: name, digest) }
            try requireSameRole(name, digest)
            try refuseTaken(by: name, digest, isBack: isBack)
        }
        try refuseOtherCallers(of: name, digest, proposal, by: asker)
        let earlier: [ArtifactDigest] = catalog.activation(of: name)?.activation.before ?? []
        if let digest, !(isBack && earlier.contains(digest)),
            let grants = deploys.grants(of: digest), let refusal = variableRefusal(name, grants)
        {
            throw Refused(.conflict, refusal)
        }
        if requiresSecrets, let grants = digest.flatMap(deploys.grants(of:)),
            let refusal = secretRefusal(name, grants)
        {
            throw Refused(.conflict, refusal)
        }
        let leavesGrant: Bool = leavesGrant(of: name, proposal, for: digest)
        guard asker.isAdmin || !leavesGrant else { throw Refused.grantNeedsAdmin }
        var mover: FunctionAsker = asker
        mover.keepsGrant = asker.keepsGrant && leavesGrant
        if mover.keepsGrant {
            // Without a new lease, this node could carry over a grant that was just withdrawn.
            let known: (activation: Activation, generation: UInt64)? = catalog.activation(of: name)
            return try whenFresh(exchange, by: nil) { service in
                guard service.catalog.activation(of: name)?.generation == known?.generation else {
                    throw Refused(.conflict, RolloutRefusal.raced.words)
                }
                _ = try service.carriedGrant(of: name, to: digest)
                service.deploys.ask(name, proposal, by: mover, for: exchange)
            }
        }
        deploys.ask(name, proposal, by: mover, for: exchange)
        return .later
    }

    /// Refuses a key's version that would be told more than an admin has let the function know.
    private func refuseMore(than name: String, _ digest: ArtifactDigest) throws {
        guard let wanted = deploys.grants(of: digest) else {
            throw Refused(.conflict, RolloutRefusal.notReady.words)
        }
        let admitted = catalog.activation(of: name)?.activation.admitted
        let known = admitted.flatMap(deploys.grants(of:)) ?? Grants()
        guard let line = wanted.surplus(over: known) else { return }
        throw Refused(
            .forbidden,
            "This version declares `\(line)`, but the version of \(name) that an admin activated "
                + "last does not. An admin has to activate it."
        )
    }

    /// A majority would run it: the register says so from now on.
    package func record(
        _ activation: Activation,
        _ generation: UInt64,
        by asker: FunctionAsker,
        _ exchange: Exchange
    ) {
        // The catalog is ahead of the machine for the rest of a turn.
        let before = catalog.activation(of: activation.name)
        guard (before?.generation ?? 0) + 1 == generation else {
            return refuse(exchange, .raced)
        }
        let reply = AdminAnswer.object { json in
            json.field("name", activation.name)
            json.field("digest", activation.digest.map { hexText($0.bytes) })
            json.field("generation", generation)
            if let trial = activation.trial { json.trial(trial) }
        }
        var whole: Activation = activation
        whole.isNamedRule =
            (activation.digest ?? activation.trial?.digest).flatMap { isNamedRule(whole.name, $0) }
            ?? before?.activation.isNamedRule ?? false
        if whole.isRule, let digest = whole.digest {
            whole.ruleClasses = RuleClasses(only: deploys.grants(of: digest)?.onlyClass)
        }
        do {
            var settings = [(asker.granted(whole, after: before?.activation), final: false)]
            if asker.keepsGrant, let grant = try carriedGrant(of: whole.name, to: whole.digest) {
                settings.append((grant, final: false))
            }
            _ = try set(settings, signedBy: asker.signer, exchange, reply)
        } catch {
            let why = error as? Refused ?? Refused(.unavailable, "\(error)")
            listener.complete(exchange) { $0.problem(why.status, detail: why.detail) }
        }
    }

    /// Answers why it is not activated.
    package func refuse(_ exchange: Exchange, _ refusal: RolloutRefusal) {
        let isTemporary = refusal == .noMajority || refusal == .busy
        listener.complete(exchange) {
            $0.problem(isTemporary ? .unavailable : .conflict, detail: refusal.words)
        }
    }

    // MARK: probes

    /// Asks every serving loop for what it runs.
    func probeFunction(
        _ call: Call,
        by asker: FunctionAsker,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body = try call.json()
        let name = try body.required("name")
        try authorize(asker, name)
        let digest = try body.optional("digest")
        deploys.probe(name, digest, for: exchange)
        return .later
    }

    /// Says what the loops run; the digest only where all of them run the same.
    package func answer(_ probe: FunctionProbe) {
        let isOne = probe.digests.count == config.loops && Set(probe.digests).count == 1
        let (loops, digest) = (config.loops, isOne ? probe.digests.first ?? nil : nil)
        listener.complete(probe.exchange) { answer in
            answer.json { json in
                json.beginObject()
                json.field("name", probe.name)
                json.field("digest", digest)
                json.field("loops", loops)
                json.field("answered", probe.digests.count)
                json.field("well", probe.isWell && isOne)
                json.endObject()
            }
        }
    }

    // MARK: deployers

    func deployers(into answer: inout HTTPAnswer) {
        let rows = catalog.deployers
        let signers = deploys.labels.mapValues(\.signers)
        let running = catalog.activations.flatMap { activation, _ in
            [activation.digest, activation.trial?.digest].compactMap { $0 }
                .map { (name: activation.name, digest: $0) }
        }
        answer.json { json in
            json.beginObject()
            json.key("deployers")
            json.beginArray()
            for row in rows {
                json.beginObject()
                json.field("key", hexText(row.publicKey))
                json.field("name", row.name)
                json.field("revoked", row.isRevoked)
                json.key("runs")
                json.beginArray()
                for (name, digest) in running {
                    guard signers[digest]?.contains(row.publicKey) == true else { continue }
                    json.beginObject()
                    json.field("name", name)
                    json.field("digest", hexText(digest.bytes))
                    json.endObject()
                }
                json.endArray()
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
    }

    func addDeployer(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body = try call.json()
        let key = try deployerKey(try body.required("key"))
        let name = try body.optional("name") ?? "deployer"
        guard name.utf8.count <= Cluster.Limits.nameBytes else {
            throw Refused(.badRequest, "`name` is longer than 64 bytes.")
        }
        let reply = AdminAnswer.deployer(key, name)
        if let known = catalog.deployers.first(where: { $0.publicKey == key }) {
            guard !known.isRevoked else {
                throw Refused(.conflict, "This deployer key was revoked; create another.")
            }
            // Perhaps on this disk alone so far.
            let standing = Setting.deployer(publicKey: key, name: known.name).registerName
            return try confirm([standing], by: admin, exchange, reply)
        }
        let setting = Setting.deployer(publicKey: key, name: name)
        return try set([(setting, final: false)], by: admin, exchange, reply)
    }

    func endDeployer(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let text = call.parameter("key").map { String(decoding: $0, as: UTF8.self) } ?? ""
        let key = try deployerKey(text)
        let setting = Setting.deployer(publicKey: key, name: "")
        guard catalog.registers[setting.registerName] != nil else {
            throw Refused(
                .notFound,
                "Unknown deployer key; `quell deployer list` shows them.",
                code: .unknownKey
            )
        }
        return try finish(setting.registerName, by: admin, exchange, .deployer(key, ""))
    }

    private func deployerKey(_ text: String) throws -> [UInt8] {
        guard let key = ArtifactDigest(hex: text) else {
            throw Refused(.badRequest, "`key` is not the 64 hexadecimal digits of a public key.")
        }
        return key.bytes
    }
}

extension AdminAnswer {
    fileprivate static func published(_ notice: ArtifactNotice) -> AdminAnswer {
        .object { json in
            json.field("name", notice.name)
            json.field("digest", hexText(notice.digest.bytes))
            json.field("bytes", Int(notice.bytes))
        }
    }

    fileprivate static func deployer(_ key: [UInt8], _ name: String) -> AdminAnswer {
        .object { json in
            json.field("key", hexText(key))
            json.field("name", name)
        }
    }
}
