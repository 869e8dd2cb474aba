// Keeps a check from counting twice when several nodes receive it.
//
// A frequency cap counts a recipient once for each message ID, so all attempts share an ID. A
// campaign counts every request with `tag`, so only one attempt at a time has it. The others send
// `uncounted_tag`, which only the rules and the links get.

internal import Client
internal import Foundation
internal import Synchronization

/// A random message ID, or nil if two addresses may be one person, whom a cap must count twice.
func sharedMessageID(for addresses: [String]) -> String? {
    var domains: [[UInt8]: Set<[UInt8]>] = [:]
    for address in addresses {
        guard let (local, domain) = fixedParts(of: address) else { continue }
        if let seen = domains[local], domain.isEmpty || seen.contains(domain) || seen.contains([]) {
            return nil
        }
        domains[local, default: []].insert(domain)
    }
    return UUID().uuidString
}

/// What all spellings of an address share; the domain is empty if it may stand for any other.
private func fixedParts(of address: String) -> (local: [UInt8], domain: [UInt8])? {
    let isASCII: Bool = address.utf8.allSatisfy { $0 < 0x80 }
    let text: String = isASCII ? address : address.decomposedStringWithCompatibilityMapping
    let bytes: [UInt8] = Array(text.lowercased().utf8)
    guard let at = bytes.lastIndex(of: UInt8(ascii: "@")) else { return nil }
    let domain: [UInt8] = Array(bytes[(at + 1)...])
    let isPlain: Bool = domain.allSatisfy(isFixed) && domain.last != UInt8(ascii: ".")
    return (bytes[..<at].filter(isFixed), isPlain ? domain : [])
}

private func isFixed(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x30...0x39, 0x61...0x7A: true
    default: "._+-".utf8.contains(byte)
    }
}

/// The right to send `tag`, which goes to the first attempt that connects.
final class TagClaim: Sendable {
    private let isTaken: Atomic<Bool> = Atomic(false)

    /// Connects, and tells `request` whether to send `tag`.
    func attempt<Value>(
        on client: QuellClient,
        _ request: (Bool) throws(ClientError) -> Value
    ) throws(ClientError) -> (value: Value, wasCounted: Bool) {
        try client.connect()
        let counts: Bool = !isTaken.exchange(true, ordering: .relaxed)
        do throws(ClientError) {
            return (try request(counts), counts)
        } catch {
            if counts, TagClaim.countedNothing(error) { isTaken.store(false, ordering: .relaxed) }
            throw error
        }
    }

    /// A gateway can return 500, 502 or 504 for a request that a node has counted.
    private static func countedNothing(_ error: ClientError) -> Bool {
        switch error {
        case .notPermitted: true
        case .refused(let status, _, _): status < 500 || status == 503
        case .invalidAddress, .unreachable, .malformedAnswer: false
        }
    }
}
