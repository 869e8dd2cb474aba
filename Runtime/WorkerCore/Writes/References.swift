// What a sender calls its people: a customer number beside a link, a suppression or a row of a
// list, told again with each change of the mark.
//
//     ref ──► 1 to 64 bytes, no address ──► sealed for the mark ──► a write ahead of the mark's own
//
// A recipient who opts out is suppressed even if the external ID cannot be stored. An import leaves
// out a row's invalid ID, and counts it.

package import Cluster
import NodeAPI
package import NodeCatalog
import Storage
package import Suppression
import Token
package import Wire

/// Why a text is no reference.
package enum RefFault: Error {
    case length, control, address
}

extension WorkerContext {
    /// The member `ref` of a request; empty where there is none.
    package func ref(_ body: JSONValue) throws -> [UInt8] {
        guard let text = try body.optional("ref") else { return [] }
        return try ref(text, named: "`ref`")
    }

    /// The member `refs`, one for each address; nil where there is none.
    func refs(_ body: JSONValue, count: Int) throws -> [[UInt8]]? {
        guard let member = body["refs"], !member.isNull else { return nil }
        guard let items = member.array, items.count == count else {
            throw Refused(.badRequest, "`refs` must be a list with one entry for each address.")
        }
        return try items.enumerated().map { index, item in
            if item.isNull { return [] }
            guard let text = item.string else {
                throw Refused(.badRequest, "`refs[\(index)]` is neither a string nor null.")
            }
            return try ref(text, named: "`refs[\(index)]`")
        }
    }

    func ref(_ text: String, named name: String) throws -> [UInt8] {
        do throws(RefFault) { return try checkedRef(Array(text.utf8).span) } catch {
            let why =
                switch error {
                case .length: "must have 1 to \(Suppression.Limits.refBytes) bytes"
                case .control: "must have no control characters"
                case .address: "must have no `@`: an external ID must not be an email address"
                }
            throw Refused(.badRequest, "\(name) \(why).")
        }
    }

    /// The writes that keep a reference for each mark, to go ahead of the marks' own; none where
    /// the tenant's keys are not here.
    package func drafts(
        naming people: some Collection<(key: MarkKey, ref: [UInt8])>,
        _ tenant: KnownTenant
    ) -> [Draft] {
        var entries: ArraySlice<RefList.Entry> = []
        for (key, ref) in people where !ref.isEmpty && !tenant.isErased {
            do throws(TokenError) {
                let sealed = try tenant.ring.sealRef(ref, of: key)
                entries.append(RefList.Entry(key: key, sealed: sealed))
            } catch { continue }
        }
        var drafts: [Draft] = []
        while !entries.isEmpty {
            // A domain or an address can be three times as long as an external ID.
            let isLong = entries.contains { $0.sealed.count > Suppression.Limits.refBytes + 33 }
            let part = entries.prefix(Suppression.Limits.refsCount / (isLong ? 3 : 1))
            drafts.append(.refs(RefList(Array(part))))
            entries = entries.dropFirst(part.count)
        }
        return drafts
    }
}

/// Reads a reference as it was given.
package func checkedRef(_ text: Span<UInt8>) throws(RefFault) -> [UInt8] {
    guard (1...Suppression.Limits.refBytes).contains(text.count) else { throw .length }
    var bytes: [UInt8] = []
    for i in text.indices {
        if text[i] < 0x20 || text[i] == 0x7F { throw .control }
        if text[i] == UInt8(ascii: "@") { throw .address }
        bytes.append(text[i])
    }
    return bytes
}

extension KnownTenant {
    /// What the sender said; nil for nothing, and for what cannot be opened.
    package func text(of ref: KeptRef?, _ key: MarkKey) -> [UInt8]? {
        guard let ref else { return nil }
        do { return try ring.openRef(ref.sealed, of: key) } catch { return nil }
    }
}

extension WorkerContext {
    /// The write that stores a bounce's `BounceStatus`; none for 0, or if it cannot be stored.
    ///
    /// It must directly precede the bounce's own write, because the history pairs them by time.
    package func drafts(bounceStatus raw: UInt16, of key: MarkKey, _ tenant: KnownTenant) -> [Draft]
    {
        guard raw != 0, key.reason.isBounce else { return [] }
        return drafts(feedback: [UInt8(raw >> 8), UInt8(raw & 0xFF)], on: key, tenant)
    }
}
