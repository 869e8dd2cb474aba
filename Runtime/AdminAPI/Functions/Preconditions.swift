// What a version of a function needs of the cluster, and what the cluster lacks of that.
//
// `POST /v1/functions/plan` reports it before a deploy, and `quell doctor` for the active versions.
// A deploy key is told only about its own tenant's secrets and the shared ones.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    /// Says what activating a version would do; changes nothing.
    func planFunction(
        _ call: Call,
        by asker: FunctionAsker,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let manifest: (spec: FunctionSpec, grants: Grants) = try planned(call.json(), by: asker)
        let name: String = manifest.spec.name
        let unmet: [HealthFinding] = preconditions(manifest.spec, manifest.grants, for: asker)
        let refusal: String? =
            variableRefusal(name, manifest.grants)
            ?? (maySeeSecrets(asker, manifest.grants) ? secretRefusal(name, manifest.grants) : nil)
        let activation: Activation? = catalog.activation(of: name)?.activation
        let configured: FunctionVersion? = deploys.runtime.states.first {
            $0.name == name && $0.generation == 0
        }?.version
        let running: [ArtifactDigest?] = [activation?.digest, activation?.trial?.digest]
        var replaced: [String] = running.compactMap { $0.map { hexText($0.bytes) } }
        if activation == nil, let configured { replaced = [configured.digest] }
        let versions: [FunctionVersion] = deploys.ready(name) + [configured].compactMap { $0 }
        let labels: [ArtifactDigest: ArtifactLabel] = deploys.labels
        let trial: String? = activation?.trial.map { hexText($0.digest.bytes) }
        let plan: (inout JSONWriter) -> Void = { json in
            json.field("name", name)
            json.key("replaces")
            json.beginArray()
            for digest in replaced {
                let label: ArtifactLabel? = ArtifactDigest(hex: digest).flatMap { labels[$0] }
                let version: FunctionVersion? = versions.first { $0.digest == digest }
                json.beginObject()
                json.field("digest", digest)
                json.field("version", label?.version ?? "")
                json.field("message", label?.message ?? "")
                json.field("active", digest != trial)
                json.field("has_cap", (version?.spec.stateMinutes ?? 0) > 0)
                json.field(
                    "same_manifest",
                    version?.spec == manifest.spec && version?.grants == manifest.grants
                )
                json.endObject()
            }
            json.endArray()
            json.key("unmet")
            json.preconditions(unmet)
            json.field("refusal", refusal)
        }
        if try call.json().flag("compare") {
            return try inspect(call.json(), by: asker, exchange, after: plan)
        }
        answer.json { json in
            json.beginObject()
            plan(&json)
            json.endObject()
        }
        return .answered
    }

    /// The version that a request describes: by its manifest, or by name and digest.
    private func planned(
        _ body: JSONValue,
        by asker: FunctionAsker
    ) throws -> (spec: FunctionSpec, grants: Grants) {
        guard let text = try body.optional("manifest") else {
            let name: String = try body.required("name")
            try authorize(asker, name)
            let digest: String = hexText(try published(name, try body.required("digest")).bytes)
            guard let version = deploys.ready(name).first(where: { $0.digest == digest }) else {
                throw Refused(.conflict, "This node has not compiled that version of \(name).")
            }
            return (version.spec, version.grants)
        }
        let manifest: Manifest
        do throws(LoadError) {
            manifest = try Manifest(canonical: Array(text.utf8))
        } catch { throw Refused(.badRequest, "`manifest`: \(error.description).") }
        // Without the new manifest, which nobody has signed: a refusal would tell whether the
        // tenant that it names exists.
        try authorize(asker, manifest.spec.name)
        return (manifest.spec, manifest.grants)
    }

    /// What the cluster lacks for its active versions, canaries and shadows.
    var activePreconditions: [HealthFinding] {
        var seen: Set<HealthFinding> = []
        return runningVersions.flatMap { preconditions($0.spec, $0.grants, for: nil) }
            .filter { seen.insert($0).inserted } + grantFindings(as: .warning) + outdatedFunctions
    }

    /// The functions that read a secret of a tenant, or with nil the shared secret.
    func users(ofSecret secret: String, of tenant: String?) -> [String] {
        let users: [FunctionVersion] = runningVersions.filter { version in
            let grants: Grants = version.grants
            if tenant != nil, grants.callers.contains(where: { $0.secrets.contains(secret) }) {
                return true
            }
            guard version.spec.kind != .forward, grants.secrets.contains(secret) else {
                return false
            }
            guard let owner = grants.callerTenant else { return true }
            return tenant.map { $0 == owner } ?? (activeTenant(owner)?.secrets[secret] == nil)
        }
        return Set(users.map(\.spec.name)).sorted()
    }

    /// Refuses to remove something that functions use, unless the request has `force=true`.
    func refuseRemoval(of item: String, usedBy users: [String], _ call: Call) throws(Refused) {
        guard !users.isEmpty, call.parameter("force") != Array("true".utf8) else { return }
        throw Refused(
            .conflict,
            "\(item) is in use by \(Set(users).sorted().joined(separator: ", ")), whose calls "
                + "would fail. Nothing was changed. Deploy a version that does not use it, or "
                + "pass --force."
        )
    }

    /// Why a version may not run: it would use a variable's test value.
    func variableRefusal(_ name: String, _ wanted: Grants) -> String? {
        let now: Activation? = catalog.activation(of: name)?.activation
        // After `quell fn rm`, the removed version counts.
        let last: ArtifactDigest? = now?.digest ?? now?.previous
        return wanted.omittedVariables(replacing: last.flatMap(deploys.grants(of:)))
    }

    /// Why a version may not replace the active one: only the new one would lack a secret.
    func secretRefusal(_ name: String, _ wanted: Grants) -> String? {
        guard let active = catalog.activation(of: name)?.activation.digest,
            !catalog.banned.contains(active)
        else { return nil }
        let grants: Grants? = deploys.grants(of: active)
        func refusal(_ effect: String, _ secret: String, _ tenant: String?) -> String {
            "This version of \(name) would \(effect), because the secret \(secret) is not set. "
                + "The active version stays. Run `quell fn secret set \(secret) "
                + "--tenant \(tenant ?? "TENANT")`, or pass --force."
        }
        guard let tenant = wanted.callerTenant else {
            let owner: String? = FunctionName(name).tenant
            guard let grants, grants.callers.allSatisfy({ !$0.secrets.isEmpty }),
                !grants.callers.isEmpty, unsetCallerSecrets(grants, of: owner).isEmpty
            else { return nil }
            return unsetCallerSecrets(wanted, of: owner).first.map {
                refusal("refuse every signed call", $0, owner)
            }
        }
        if let grants, let owner = grants.callerTenant, !unsetSecrets(grants, of: owner).isEmpty {
            return nil
        }
        return unsetSecrets(wanted, of: tenant).first.map {
            refusal("answer every call with 503", $0, tenant)
        }
    }

    var runningVersions: [FunctionVersion] {
        let all: [Activation] = catalog.activations.map(\.activation).sorted { $0.name < $1.name }
        return all.flatMap { (activation: Activation) -> [FunctionVersion] in
            let running: [ArtifactDigest?] = [activation.digest, activation.trial?.digest]
            return deploys.ready(activation.name).filter { version in
                ArtifactDigest(hex: version.digest).map { running.contains($0) } ?? false
            }
        }
    }

    private func activeTenant(_ name: String) -> KnownTenant? {
        catalog.tenants(.named(Array(name.utf8))).first { !$0.isDeleted }
    }

    /// The secrets that neither the tenant nor all tenants have; with nil, that no tenant has.
    private func unsetSecrets(_ grants: Grants, of tenant: String?) -> [String] {
        grants.secrets.filter { catalog.sharedSecrets[$0] == nil && !isSet($0, for: tenant) }
    }

    /// The secrets that callers lack; none if one way to authenticate works.
    private func unsetCallerSecrets(_ grants: Grants, of tenant: String?) -> [String] {
        let unset: [[String]] = grants.callers.map { $0.secrets.filter { !isSet($0, for: tenant) } }
        return unset.contains([]) ? [] : unset.flatMap { $0 }
    }

    private func isSet(_ secret: String, for tenant: String?) -> Bool {
        guard let tenant else { return catalog.tenantsCount(.hasSecret(secret)) > 0 }
        return activeTenant(tenant)?.secrets[secret] != nil
    }

    /// Whether the secrets that a version reads are the asker's to know; nil is an admin.
    private func maySeeSecrets(_ asker: FunctionAsker?, _ grants: Grants) -> Bool {
        guard let asker, !asker.isAdmin, let owner = grants.callerTenant else { return true }
        return owner == asker.tenantName
    }

    private func preconditions(
        _ spec: FunctionSpec,
        _ grants: Grants,
        for asker: FunctionAsker?
    ) -> [HealthFinding] {
        var found: [HealthFinding] = []
        // A forwarder has its secrets in a file.
        if spec.kind != .forward, maySeeSecrets(asker, grants) {
            let own: String? = asker?.isAdmin == false ? asker?.tenantName : nil
            found = secretFindings(spec.name, grants, of: grants.callerTenant ?? own)
        }
        let all: NodeProfile.Limitations = profiles.reduce(config.profile.limitations) {
            $0.union($1.limitations)
        }
        let listeners: [String] =
            (all.contains(.resp) ? ["RESP"] : [])
            + (all.contains(.postfix) ? ["Postfix's policy service and tables"] : [])
        if !grants.terms.requires.isEmpty, !listeners.isEmpty {
            let names: String = grants.terms.requires.joined(separator: ", ")
            let mail: String = grants.onlyClass.map { "all \($0.name) mail" } ?? "all mail"
            found.append(
                HealthFinding(
                    .note,
                    "attribute_not_passed",
                    "\(spec.name) requires \(names), which \(listeners.joined(separator: " and ")) "
                        + "cannot pass, so it postpones \(mail) that is checked there",
                    next: "check that mail over HTTP or with the milter, or replace `requires` "
                        + "with `sees: [attributes]`"
                )
            )
        }
        if spec.stateMinutes > 0, all.contains(.cacheNode) || !cluster.cacheVersions.isEmpty {
            found.append(
                HealthFinding(
                    .note,
                    "cap_on_cache_nodes",
                    "\(spec.name) has a frequency cap, which cache nodes cannot count, so they "
                        + "return `unknown` for the mail that it caps",
                    next: "check that mail on voters or replicas"
                )
            )
        }
        return found
    }

    private func secretFindings(
        _ name: String,
        _ grants: Grants,
        of tenant: String?
    ) -> [HealthFinding] {
        let isRequired: Bool = grants.callerTenant != nil
        var unset: [(secret: String, effect: String)] = unsetSecrets(grants, of: tenant).map {
            ($0, isRequired ? "answers every call with 503" : "runs without it")
        }
        unset += unsetCallerSecrets(grants, of: tenant).map {
            ($0, "refuses the callers that sign with it")
        }
        let owner: String = tenant.map { " for the tenant \($0)" } ?? ""
        return unset.map { secret, effect in
            HealthFinding(
                isRequired ? .warning : .note,
                "secret_unset",
                "the secret \(secret) is not set\(owner), so \(name) \(effect)",
                next: "run `quell fn secret set \(secret) --tenant \(tenant ?? "TENANT")`"
            )
        }
    }
}

extension JSONWriter {
    /// A list of unmet preconditions.
    mutating func preconditions(_ all: [HealthFinding]) {
        beginArray()
        for finding in all {
            beginObject()
            field("kind", finding.kind == .note ? "note" : "warning")
            field("cause", finding.cause)
            field("problem", finding.problem)
            field("next", finding.next)
            endObject()
        }
        endArray()
    }
}
