// Who sends a request to a function that may stage suppressions, found out before it runs.
//
//     an API key      as `Bearer`, or as its manifest says: the password of Basic, a header
//     a signature     of the service's own, under a secret that a tenant has set; the tenant whose
//                     secret fits is the one whose people are suppressed
//     anybody         with `proof: function`, for the manifest's tenant; API keys are not read
//
// Providers do not send a tenant's name, so the URL should: `?tenant=acme`. Without it, a signature
// counts only if it fits exactly one tenant. If it fits several, or may fit one of the tenants that
// the node has no time to try, the node responds with 503 so that the provider keeps the event.
// Whoever looks after the function hears in its log why a signature did not count.

import Cluster
package import FunctionHost
import FunctionKit
package import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
package import Wire
import WorkerCore

/// Who asks a function, as the host has found out.
struct FunctionCaller {
    let tenant: KnownTenant
    let sender: Sender
    /// The key or secret that the node has verified; nil if the function verifies its callers.
    var credential: FunctionGrant.Credential?
    /// False for an API key that has only the scope `webhook`.
    var mayErase: Bool = true
}

/// A signature that a request brings, and the secret that must fit.
private struct PresentedSignature {
    let secret: String
    /// Whether this value of the secret fits.
    let fits: (_ secret: [UInt8], _ tenant: KnownTenant) -> Bool
    /// False if the signature is too old for any secret to fit.
    var isFresh: Bool = true
    /// For the function's log when none does.
    var advice = ""
    /// If the signature may be genuine but its certificate is not stored: how to store it.
    var missingCertificate: ((_ secret: [UInt8], _ tenant: KnownTenant) -> String?)?

    init(secret: String, fits: @escaping (_ secret: [UInt8], _ tenant: KnownTenant) -> Bool) {
        self.secret = secret
        self.fits = fits
    }
}

/// A request's signature of one kind, and the tenants to try it with.
private struct SignatureTrial {
    let proof: CallerProof
    let signature: PresentedSignature
    let tenants: [KnownTenant]
    /// More tenants have set the secret than are tried.
    let isPartial: Bool

    func fits(_ tenant: KnownTenant) -> Bool {
        guard signature.isFresh, let value = tenant.secrets[signature.secret] else { return false }
        return signature.fits(value, tenant)
    }

    func missingCertificate(_ tenant: KnownTenant) -> String? {
        guard let value = tenant.secrets[signature.secret] else { return nil }
        return signature.missingCertificate?(value, tenant)
    }

    func keys(of tenant: KnownTenant) -> Set<[UInt8]> {
        proof.keys(in: tenant.secrets[signature.secret] ?? [])
    }
}

extension FunctionService {
    /// The text of an API key that a request brings in one of the ways that a function takes.
    package func keyText(
        _ proofs: [CallerProof],
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) -> [UInt8]? {
        guard proofs.first?.tenant == nil else { return nil }
        if let text = head.bearer(in: bytes) { return text }
        for proof in proofs {
            switch proof {
            case .basic: if let text = head.password(in: bytes) { return text }
            case .header(let name): if let text = head.value(of: name, in: bytes) { return text }
            case .mailgun, .sendgrid, .sns, .hmac, .svix, .postal, .mandrill, .function: continue
            }
        }
        return nil
    }

    /// The caller of a function with `proof: function`.
    ///
    /// - Throws: 503 while this node does not know the tenant; 404 once the tenant is deleted.
    func unverified(
        _ name: [UInt8],
        for tenantName: String,
        _ exchange: Exchange
    ) throws(Refused) -> FunctionCaller {
        let named: [KnownTenant] = worker.catalog.tenants(.named(Array(tenantName.utf8)))
        guard let tenant = named.first(where: { !$0.isDeleted }) else {
            noteRefusal(name, "the tenant \(tenantName) is unknown or deleted")
            throw named.isEmpty
                ? Refused(.unavailable, "This node does not know the function's tenant yet.")
                : Refused(.notFound, "The function's tenant was deleted.")
        }
        worker.attribute(to: tenant)
        return FunctionCaller(tenant: tenant, sender: Sender(peer: worker.peer(of: exchange)))
    }

    /// Whose signature a request without a key brings.
    ///
    /// - Throws: 401 where there is none that fits; 503, which providers retry, for a new
    ///   certificate and where the tenant is in doubt.
    func vouched(
        _ name: [UInt8],
        _ call: Call,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) throws(Refused) -> FunctionCaller {
        let proofs = functions.proofs(name)
        var trials: [SignatureTrial] = []
        var unset: [CallerProof] = []
        for proof in proofs {
            guard let secret = proof.secret, isClaimed(proof, head, bytes) else { continue }
            let tenants: [KnownTenant] = holders(of: secret, call)
            if tenants.isEmpty {
                unset.append(proof)
            } else if let signature = claim(proof, call, head, bytes) {
                let isPartial: Bool =
                    call.parameter("tenant") == nil
                    && worker.catalog.tenantsCount(.hasSecret(secret)) > tenants.count
                trials.append(
                    SignatureTrial(
                        proof: proof,
                        signature: signature,
                        tenants: tenants,
                        isPartial: isPartial
                    )
                )
            }
        }
        if proofs.contains(.basic), trials.contains(where: { precedesGrantedKey($0, name) }) {
            functions.note(name, "asked Amazon SNS for the granted key, which its URL must contain")
            throw .noProof(proofs)
        }
        for trial in trials {
            guard let tenant = trial.tenants.first(where: trial.fits) else { continue }
            let secret: String = trial.signature.secret
            if let other = rival(of: tenant, keys: trial.keys(of: tenant), in: trials) {
                let names: [String] = [tenant, other].map {
                    String(decoding: $0.name, as: UTF8.self)
                }
                throw ambiguous(name, trial, "\(secret) fits both \(names[0]) and \(names[1])")
            }
            return FunctionCaller(
                tenant: tenant,
                sender: Sender(service: secret, of: tenant.id),
                credential: .init(tenant: tenant.id, kind: .secret, name: secret)
            )
        }
        throw refusal(name, call, after: trials, unset: unset)
    }

    /// Whether Amazon SNS has signed for a tenant whose grant names an API key.
    ///
    /// SNS sends that key only after a 401, so the signature must not authenticate the request.
    private func precedesGrantedKey(_ trial: SignatureTrial, _ name: [UInt8]) -> Bool {
        guard trial.proof.isAmazons, let granted = grant(of: name)?.credential,
            granted.kind == .key,
            let owner = trial.tenants.first(where: { $0.id == granted.tenant })
        else { return false }
        return trial.fits(owner) || trial.missingCertificate(owner) != nil
    }

    /// Another tenant that the request may be for.
    ///
    /// Of the tenants that were not tried, only those with one of the signer's `keys` can fit.
    private func rival(
        of signer: KnownTenant,
        keys: Set<[UInt8]>,
        in trials: [SignatureTrial]
    ) -> KnownTenant? {
        for trial in trials {
            var others: [KnownTenant] = trial.tenants
            if trial.isPartial {
                let all: [KnownTenant] = worker.catalog.tenants(.hasSecret(trial.signature.secret))
                others += all.dropFirst(others.count).filter {
                    !keys.isDisjoint(with: trial.keys(of: $0))
                }
            }
            for other in others where other.id != signer.id {
                if trial.fits(other) || trial.missingCertificate(other) != nil { return other }
            }
        }
        return nil
    }

    /// Logs and counts a request that fits none of the tenants that were tried.
    private func refusal(
        _ name: [UInt8],
        _ call: Call,
        after trials: [SignatureTrial],
        unset: [CallerProof]
    ) -> Refused {
        if let named = call.parameter("tenant"), !unset.isEmpty,
            worker.catalog.tenants(.named(named)).allSatisfy(\.isDeleted)
        {
            // The name is a stranger's text, so the log does not repeat it.
            functions.note(name, "refused a request whose ?tenant= is unknown or deleted")
        } else {
            for secret in unset.compactMap(\.secret) {
                functions.note(name, "refused a request without a key; \(secret) is not set")
            }
        }
        for trial in trials {
            guard let advice = trial.tenants.compactMap(trial.missingCertificate).first else {
                continue
            }
            functions.note(name, advice)
            functions.count(name, 1, as: .unverified)
            return Refused(
                .unavailable,
                "The signing certificate is not stored yet; see `quell fn logs`. Send it again."
            )
        }
        if let trial = trials.first(where: { $0.isPartial && $0.signature.isFresh }) {
            let cause: String =
                "more than \(trial.tenants.count) tenants have set \(trial.signature.secret)"
            return ambiguous(name, trial, cause)
        }
        for signature in trials.map(\.signature) {
            functions.note(
                name,
                "refused a signature that does not match \(signature.secret)"
                    + (signature.advice.isEmpty ? "" : "; \(signature.advice)")
            )
        }
        // A first request of Amazon SNS is no failure: it expects a 401.
        let isSigned: Bool = unset.contains { !$0.signingHeaders.isEmpty && !$0.isAmazons }
        if isSigned || !trials.isEmpty { functions.count(name, 1, as: .refused) }
        return .noProof(functions.proofs(name))
    }

    /// Logs and counts a request whose tenant is in doubt, and raises the finding.
    private func ambiguous(_ name: [UInt8], _ trial: SignatureTrial, _ cause: String) -> Refused {
        noteRefusal(name, "\(cause); add ?tenant=NAME to the webhook URL")
        functions.noteAmbiguousTenant(name, atNanos: worker.now().bootNanos)
        // Amazon SNS sends its Basic credentials, which name the tenant, only after a 401.
        if trial.proof.isAmazons { return .noProof(functions.proofs(name)) }
        var refused: Refused = Refused(
            .unavailable,
            "The signature does not identify one tenant. Add `?tenant=NAME` to the webhook URL."
        )
        refused.retrySeconds = 2
        return refused
    }

    /// How much of a body may be read for its signature; 0 where the head shows that none can fit.
    ///
    /// So a stranger has nothing read where no secret is set, or where a service would have sent
    /// headers that are not there.
    package func signedBytes(
        _ name: [UInt8],
        _ call: Call,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) -> Int {
        var most = 0
        for proof in functions.proofs(name) {
            guard let secret = proof.secret, isClaimed(proof, head, bytes),
                !holders(of: secret, call).isEmpty
            else { continue }
            let own = proof.isOfOneMessage ? Limits.signedMessageBytes : .max
            most = max(most, own)
        }
        return most
    }

    /// Whether a head has all that this signature needs of it.
    private func isClaimed(
        _ proof: CallerProof,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) -> Bool {
        for header in proof.signingHeaders where head.value(of: header, in: bytes) == nil {
            return false
        }
        return true
    }

    /// Tenants that have set a secret, or the one that the URL names.
    private func holders(of secret: String, _ call: Call) -> [KnownTenant] {
        guard let named = call.parameter("tenant") else {
            let most: Int = NodeAPI.Limits.vouchingTenantsCount
            return worker.catalog.tenants(.hasSecret(secret), atMost: most)
        }
        return worker.catalog.tenants(.named(named)).filter {
            !$0.isDeleted && $0.secrets[secret] != nil
        }
    }

    /// The signature of one kind; nil where the request has none of it.
    private func claim(
        _ proof: CallerProof,
        _ call: Call,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) -> PresentedSignature? {
        let body = call.body
        switch proof {
        case .basic, .header, .function: return nil
        case .sendgrid(let secret):
            var said: [[UInt8]] = []
            for header in proof.signingHeaders {
                guard let value = head.value(of: header, in: bytes) else { return nil }
                said.append(value)
            }
            return PresentedSignature(secret: secret) { key, _ in
                ServiceSignature.isValid(said[0], over: said[1] + body, key: key)
            }
        case .hmac(let header, let secret):
            guard let said = head.value(of: header, in: bytes) else { return nil }
            return PresentedSignature(secret: secret) { key, _ in
                ServiceSignature.hmac(of: body, key: key).isSaid(by: said)
            }
        case .mailgun(let secret):
            guard body.count <= Limits.signedMessageBytes, let signature = MailgunSignature(body)
            else { return nil }
            var claim = PresentedSignature(secret: secret) { key, _ in
                ServiceSignature.hmac(of: signature.signedText, key: key).isSaid(by: signature.said)
            }
            claim.isFresh = isRecent(signature.seconds, nowMillis: worker.now().wallMillis)
            return claim
        case .sns(let topics, let certificate):
            guard body.count <= Limits.signedMessageBytes, let message = SNSMessage(body)
            else { return nil }
            return snsClaim(message, topics: topics, certificate: certificate)
        case .svix(let secret):
            var said: [[UInt8]] = []
            for name in proof.signingHeaders { said.append(head.value(of: name, in: bytes) ?? []) }
            let signature = SvixSignature(id: said[0], time: said[1], header: said[2], body: body)
            let isFresh = signature.seconds.map { isRecent($0, nowMillis: worker.now().wallMillis) }
            var claim = PresentedSignature(secret: secret) { keys, _ in signature.fits(keys) }
            claim.isFresh = isFresh == true
            return claim
        case .postal(let secret):
            let said = head.value(of: proof.signingHeaders[0], in: bytes) ?? []
            return PresentedSignature(secret: secret) { key, _ in
                ServiceSignature.isValid(rsa: said, over: body, key: key)
            }
        case .mandrill(let secret):
            let signature = MandrillSignature(
                header: head.value(of: proof.signingHeaders[0], in: bytes) ?? [],
                host: head.value(of: "host", in: bytes) ?? [],
                call
            )
            guard let signature else { return nil }
            var claim = PresentedSignature(secret: secret) { keys, _ in signature.fits(keys) }
            claim.advice = "Mandrill signs the URL, so a proxy must not change the Host or the path"
            return claim
        }
    }

    private func snsClaim(_ message: SNSMessage, topics: String, certificate: String)
        -> PresentedSignature
    {
        let shared = worker.catalog.sharedSecrets[certificate]
        // Nil for another topic: strangers can name any certificate, but do not know the topic.
        let check = { (known: [UInt8], tenant: KnownTenant) -> ServiceSignature.Certification? in
            guard message.isOf(known) else { return nil }
            return ServiceSignature.certification(
                message.signature,
                over: message.signedText,
                by: tenant.secrets[certificate] ?? shared ?? [],
                usesSHA256: message.usesSHA256
            )
        }
        var claim = PresentedSignature(secret: topics) { check($0, $1) == .valid }
        claim.missingCertificate = { known, tenant in
            guard let link = message.certificateLink, check(known, tenant) == .unknownKey else {
                return nil
            }
            return "Amazon SNS signed with a certificate that is not in \(certificate). Add it to "
                + "the stored ones, or replace them: "
                + "curl -s \(link) | quell fn secret set \(certificate)"
        }
        return claim
    }

    /// Answers Amazon's question whether a topic may report here.
    ///
    /// The node opens no link: whoever looks after the function finds it in the log, and opens it.
    func confirm(_ name: [UInt8], _ call: Call, into answer: inout HTTPAnswer) {
        guard let message = SNSMessage(call.body), let link = message.confirmLink else {
            return answer.problem(
                .unprocessable,
                detail: "This is not a valid Amazon SNS confirmation."
            )
        }
        functions.note(name, "to confirm the subscription to \(message.topic), open \(link)")
        answer.start(.ok)
        answer.send("text/plain; charset=utf-8", "Noted; `quell fn logs` shows the link.\n")
    }
}

/// Whether a signature's time is within the period in which providers retry.
private func isRecent(_ seconds: UInt64, nowMillis: UInt64) -> Bool {
    let now = nowMillis / 1_000
    return (seconds > now ? seconds - now : now - seconds) < Limits.signatureSeconds
}

extension [UInt8] {
    /// Whether these are the bytes that somebody names in hexadecimal digits or in base64, maybe
    /// behind `sha256=`.
    fileprivate func isSaid(by text: [UInt8]) -> Bool {
        let text = text.holds("sha256=", at: 0) ? Array(text.dropFirst(7)) : text
        let lower = text.map(\.lowercasedASCII)
        return constantTimeEqual(Array(hexText(self).utf8), lower)
            || ServiceSignature.decoded(base64: text).map { constantTimeEqual(self, $0) } ?? false
    }
}

extension Refused {
    /// 401 that says how to prove who asks.
    static func noProof(_ proofs: [CallerProof]) -> Refused {
        Refused(
            .unauthorized,
            "The request is not authenticated. Send an API key of scope webhook as "
                + "`Authorization: Bearer KEY`, or a credential that the function's manifest lists."
        ).challenging(proofs)
    }

    /// The same, and where the function takes Basic, the client is told to try that.
    package func challenging(_ proofs: [CallerProof]) -> Refused {
        var refused = self
        refused.asksForBasic = status == .unauthorized && proofs.contains(.basic)
        return refused
    }
}
