// POST /v1/functions/ban {"digest"}: a version that never serves again, on any node.
//
//     ban/DIGEST       for ever: no register takes it back, and no node runs, keeps or fetches it
//     function/NAME    written afterwards under a new lease, if it names the version, so that it
//                      names the version that takes over
//
// Nobody is asked for a vote: the version before may not be ready everywhere, and what is banned
// must end all the same. A node that has nothing else withholds (`check`) or answers 503 until it
// has.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    /// Bans a version; the answer says what serves in its place.
    func banFunction(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let text = try call.json().required("digest")
        let notices = deploys.machine.notices
        let named = catalog.activations.flatMap { row in
            [row.activation.digest, row.activation.trial?.digest, row.activation.revert?.digest]
                .compactMap { $0 } + row.activation.before
        }
        let own = deploys.runtime.states.compactMap { state in
            state.version.flatMap { ArtifactDigest(hex: $0.digest) }.map { (state.name, $0) }
        }
        let known = notices.map(\.digest) + named + catalog.bans.map(\.digest) + own.map(\.1)
        let digest = try version(text, among: known)
        // Another message makes another digest of the same code.
        let twins = deploys.twins(of: digest).subtracting(catalog.banned).union([digest]).sorted()
        let earlier: String? = catalog.bans.first { $0.digest == digest }?.name
        let configured = earlier == nil ? own.first { $0.1 == digest }?.0 : nil
        let name: String =
            earlier ?? notices.first { $0.digest == digest }?.name
            ?? activations(naming: twins).first?.name ?? configured ?? ""
        let bans = twins.map { (Setting.ban($0, name: name), final: true) }
        _ = try set(bans, by: admin, exchange, .json([]))
        guard changes.writes[exchange] != nil else { return .later }  // refused at once
        // An activation from an outdated node could replace a version that was deployed since.
        let replace: (AdminService) throws -> Void = { service in
            do {
                try service.replace(twins, by: admin, exchange) { next in
                    let builtIn: Successor? = configured.map { Successor(name: $0, digest: nil) }
                    return service.answer(digest, name, next ?? builtIn)
                }
            } catch { throw Refused.onlyBanned }
        }
        changes.continuations[exchange] = { service in
            do {
                _ = try service.whenFresh(
                    exchange,
                    by: admin,
                    rule: .required,
                    timeout: .onlyBanned,
                    attempt: replace
                )
            } catch { throw Refused.onlyBanned }
        }
        return .later
    }

    /// The stored activations that name one of these versions; the catalog's omit banned ones.
    private func activations(naming versions: [ArtifactDigest]) -> [Activation] {
        catalog.activations.compactMap { row in
            let stored: Register? = catalog.registers[Setting.function(row.activation).registerName]
            guard case .function(let activation)? = stored?.setting,
                versions.contains(where: activation.names)
            else { return nil }
            return activation.without(catalog.banned.subtracting(versions))
        }
    }

    /// Removes banned versions from the activations that name them, and responds.
    private func replace(
        _ versions: [ArtifactDigest],
        by admin: AdminKey,
        _ exchange: Exchange,
        reply: (Successor?) -> AdminAnswer
    ) throws {
        let activations: [Activation] = activations(naming: versions)
        let later = activations.map { versions.reduce($0) { deploys.machine.ending($1, in: $0) } }
        let serving: Int? = activations.firstIndex { $0.digest.map(versions.contains) ?? false }
        let answer: AdminAnswer = reply(serving.map { Successor(later[$0]) })
        guard !later.isEmpty else { return listener.complete(exchange) { answer.write(into: &$0) } }
        _ = try set(later.map { (Setting.function($0), final: false) }, by: admin, exchange, answer)
    }

    /// What serves in place of a version.
    private struct Successor {
        let name: String
        let digest: ArtifactDigest?

        init(name: String, digest: ArtifactDigest?) {
            self.name = name
            self.digest = digest
        }

        init(_ later: Activation) { self.init(name: later.name, digest: later.digest) }
    }

    private func answer(
        _ digest: ArtifactDigest,
        _ name: String,
        _ next: Successor?
    ) -> AdminAnswer {
        .object { json in
            json.field("name", name)
            json.field("digest", hexText(digest.bytes))
            json.field("banned", true)
            guard let next else { return }
            json.key("serves")
            json.beginObject()
            json.field("name", next.name)
            json.field("digest", next.digest.map { hexText($0.bytes) })
            let fallback: String = deploys.isBuiltIn(next.name) ? "built-in" : "none"
            json.field("source", next.digest != nil ? "deployed" : fallback)
            json.endObject()
        }
    }

    /// The version that somebody means by 8 to 64 hexadecimal digits.
    func version(_ text: String, among known: [ArtifactDigest]) throws -> ArtifactDigest {
        if let digest = ArtifactDigest(hex: text) { return digest }
        guard (8..<64).contains(text.count), text.allSatisfy(\.isHexDigit) else {
            throw Refused(.badRequest, "`digest` is not 8 to 64 hexadecimal digits.")
        }
        let found = Set(known.filter { hexText($0.bytes).hasPrefix(text.lowercased()) })
        guard let digest = found.first else {
            throw Refused(
                .notFound,
                "No version begins with \(text); `quell fn status` shows them."
            )
        }
        guard found.count == 1 else {
            throw Refused(
                .conflict,
                "\(found.count) versions begin with \(text); give more digits."
            )
        }
        return digest
    }

    /// Why a version is not taken any more.
    func banned(_ digest: ArtifactDigest) -> Refused {
        Refused(
            .conflict,
            "The version \(hexText(digest.bytes).prefix(12)) was banned permanently. Change the "
                + "function and deploy it again."
        )
    }
}

extension Refused {
    fileprivate static let onlyBanned: Refused = Refused(
        .unavailable,
        "The version is banned, but this node could not record which version replaces it. "
            + "Send the request again."
    )
}
