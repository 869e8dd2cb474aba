// Who did something: the names of API keys and admin keys for the history and the audit log.
//
// A write stores only the leading 64 bits of the hash of its key. Revoked and retired keys stay in
// the catalog, so their names can still be looked up.

package import Cluster
import Storage
package import Suppression
import Token

/// The key behind a write, by name.
package enum ActorName {
    case key(String)
    case admin(String)

    /// As the audit log shows it.
    package var words: String {
        switch self {
        case .key(let name): "key " + name
        case .admin(let name): "admin " + name
        }
    }
}

extension Dot {
    /// The write ID, as the history and the audit log show it.
    package var historyID: String {
        // A tenant's export has one for each event, so its parts do not become strings first.
        var text: [UInt8] = []
        text.append(atMost: 54) { out in
            out.put(idPart: origin.node.raw)
            out.put(idPart: origin.epoch.raw)
            out.put(digitsOf: UInt64(sequence))
        }
        return String(decoding: text, as: UTF8.self)
    }
}

extension ByteWriter {
    /// Writes a number as `hexText` does, and a hyphen.
    fileprivate mutating func put(idPart number: some FixedWidthInteger & UnsignedInteger) {
        for shift in stride(from: number.bitWidth - 4, through: 0, by: -4) {
            put(byte: hexDigit(UInt8(truncatingIfNeeded: number >> shift) & 15))
        }
        put("-")
    }
}

extension Catalog {
    /// The imports that a tenant has undone.
    package func undoneImports(of tenant: TenantID) -> UndoneImports {
        UndoneImports(of: tenant) { [registers] in registers[$0] }
    }

    /// Evidence as it is stored: with the key that recorded it.
    package func attributed(_ evidence: [UInt8], to key: KnownKey, isBulk: Bool) -> [UInt8] {
        ConsentAuthor(actor: key.principal, isBulk: isBulk).prepended(to: evidence)
    }

    /// Names an admin key, or an API key of one tenant or of any, by `KnownKey.principal`.
    package func actorName(_ principal: UInt64, of tenant: TenantID? = nil) -> ActorName? {
        if let name = adminNames[principal] { return .admin(name.isEmpty ? "first" : name) }
        guard let key = anyKey(principal: principal), tenant == nil || key.tenant == tenant else {
            return nil
        }
        return .key(key.name)
    }
}

extension Draft {
    package static let undoName: [UInt8] = Array("undo".utf8)

    /// Enters an undo in the trail; `evidence` is what each of its consents says.
    package static func undoAct(_ evidence: [UInt8], atMillis millis: UInt64) -> Draft {
        .register(
            Register(
                name: undoName,
                generation: millis,
                final: false,
                value: evidence,
                author: [],
                signature: []
            )
        )
    }
}

extension Register {
    /// The name for the log, whatever bytes somebody gave it.
    package var printableName: String {
        let bytes = name.prefix(96).map { (0x21...0x7E).contains($0) ? $0 : UInt8(ascii: "?") }
        return String(decoding: bytes, as: UTF8.self)
    }
}
