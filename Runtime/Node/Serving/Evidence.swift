// How somebody agreed to get mail again, as the sender tells it: checked, put in order, sealed.
//
// Senders write what they like into it, so it may name people. It is stored and sent to other nodes
// as `TokenKeyRing.sealEvidence` makes it. The person's own address is refused all the same,
// however it is spelled: whoever opens the evidence later must not learn whose digest it belongs
// to.

import Cluster
import Storage
import Suppression
import Token
import Wire

extension ServingLoop {
    /// The member `evidence` of a consent, sealed for its mark; equal for all ways to write it.
    func evidence(
        _ body: JSONValue,
        of mark: MarkKey,
        _ tenant: KnownTenant
    ) throws -> [UInt8] {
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
        let address = try body.required("address").lowercased()
        guard !text.lowercased().contains(address), !names(evidence, mark.person, tenant) else {
            throw Refused(
                .badRequest,
                "`evidence` contains the address itself; refer to a record in your own system "
                    + "instead."
            )
        }
        do throws(TokenError) {
            return try tenant.ring.sealEvidence(Array(text.utf8), of: mark)
        } catch .tooLong {
            throw Refused(.contentTooLarge, "`evidence` is longer than 4 KiB.")
        } catch {
            throw Refused(
                .unavailable,
                "This node has not received the tenant's keys yet; try again."
            )
        }
    }

    /// Whether some word in there is this person's address, in any spelling that means them.
    private func names(_ value: JSONValue, _ person: Person, _ tenant: KnownTenant) -> Bool {
        switch value {
        case .string(let text):
            text.split { $0.isWhitespace || "<>()[],;:".contains($0) }.contains { word in
                // Quotes may belong to the address, `"ada"@example.com`, or stand around it.
                word.contains("@")
                    && [word, word.trimmed(of: "\""), word.trimmed(of: "'")].contains {
                        recipient(Array($0.utf8).span, tenant) == person.recipient
                    }
            }
        case .array(let all): all.contains { names($0, person, tenant) }
        case .object(let all):
            all.contains {
                names(.string($0.name), person, tenant) || names($0.value, person, tenant)
            }
        case .null, .bool, .integer, .number: false
        }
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
        do {
            value(try JSONValue(parsing: try ring.openEvidence(proof.evidence, of: proof.key)))
        } catch { null() }
    }
}

extension Substring {
    fileprivate func trimmed(of sign: Character) -> Substring {
        guard let first = firstIndex(where: { $0 != sign }),
            let last = lastIndex(where: { $0 != sign })
        else { return "" }
        return self[first...last]
    }
}
