// How somebody agreed to get mail again, as the sender tells it: checked, put in order, sealed.
//
// Senders write what they like into it, so it may name people. It is stored and sent to other nodes
// as `TokenKeyRing.sealEvidence` makes it. The person's own address is refused all the same,
// however it is spelled or encoded: whoever opens the evidence later must not learn whose digest it
// belongs to.

import Address
import Cluster
import NodeAPI
import NodeCatalog
package import Storage
import Suppression
package import Token
import Wire
import WorkerCore

extension RecordRoutes {
    /// The member `evidence` of a request, checked and in its canonical form.
    func evidenceText(_ body: JSONValue) throws -> [UInt8] {
        guard let evidence = body["evidence"], evidence.members != nil,
            evidence["method"]?.string?.isEmpty == false
        else {
            throw Refused(
                .badRequest,
                "`evidence` must describe how the recipient agreed, such as "
                    + "{\"method\":\"double-opt-in\"}."
            )
        }
        let text = evidence.canonical.text
        guard text.utf8.count <= Suppression.Limits.evidenceBytes else {
            throw Refused(.contentTooLarge, "`evidence` is longer than 4 KiB.")
        }
        guard let address = try body.optional("address") else { return Array(text.utf8) }
        let search = AddressSearch(for: address)
        guard !search.isFound(in: evidence.strings.joined(separator: "\0")) else {
            throw Refused(
                .badRequest,
                "`evidence` contains the address itself, plain or encoded (such as %40 in a URL); "
                    + "refer to a record in your own system instead."
            )
        }
        return Array(text.utf8)
    }
}

extension KnownTenant {
    /// Evidence as it is stored under one record.
    func sealed(evidence text: [UInt8], of mark: MarkKey) throws -> [UInt8] {
        do throws(TokenError) {
            return try ring.sealEvidence(text, of: mark)
        } catch .tooLong {
            throw Refused(.contentTooLarge, "`evidence` is longer than 4 KiB.")
        } catch {
            throw Refused(
                .unavailable,
                "This node has not received the tenant's keys yet; try again."
            )
        }
    }
}

extension WorkerContext {
    /// Sealed evidence of a consent, which names the covered writes if they fit.
    ///
    /// Times alone cannot tell the audit whether a consent saw an opt-out that raced with it.
    func sealed(
        evidence: [UInt8],
        of record: MarkKey,
        covering writes: [Dot],
        _ tenant: KnownTenant
    ) throws -> [UInt8] {
        let ids: JSONValue = .array(writes.map { JSONValue.string($0.historyID) })
        let text: [UInt8] = evidence + Array("\n\(ids.text)".utf8)
        if text.count <= Suppression.Limits.evidenceBytes,
            let whole = try? tenant.sealed(evidence: text, of: record)
        {
            return whole
        }
        return try tenant.sealed(evidence: evidence, of: record)
    }
}

extension Proof {
    /// Whether the evidence shows that the recipient agreed to get mail.
    ///
    /// Every kind of undo is stored as a consent too, but it only corrects one write.
    package func isRecipientsConsent(_ ring: TokenKeyRing) -> Bool {
        guard let json = lines(ring).first
        else { return false }
        let others: [String] = ["undo", "import taken back", "imported exception", "probation"]
        return !others.contains(json["method"]?.string ?? "")
    }
}

extension JSONWriter {
    /// The consents that a mark was lifted by, with what each rests on; nothing where there is
    /// none.
    mutating func consents(of mark: MarkKey, in all: [Proof], _ ring: TokenKeyRing) {
        let proofs = all.filter { $0.key == mark }
        if proofs.isEmpty { return }
        key("consents")
        beginArray()
        for proof in proofs.sorted(by: { $0.millis < $1.millis }) {
            beginObject()
            key("at")
            if proof.millis > 0 { time(millis: proof.millis) } else { null() }
            key("evidence")
            evidence(of: proof, ring)
            endObject()
        }
        endArray()
    }

    /// What a consent rests on; null where that cannot be opened.
    mutating func evidence(of proof: Proof, _ ring: TokenKeyRing) {
        value(proof.lines(ring).first ?? .null)
    }
}

extension JSONValue {
    /// Every string in this value, including the names of members.
    fileprivate var strings: [String] {
        switch self {
        case .string(let text): [text]
        case .array(let all): all.flatMap { $0.strings }
        case .object(let all): all.flatMap { [$0.name] + $0.value.strings }
        case .null, .bool, .integer, .number: []
        }
    }
}
