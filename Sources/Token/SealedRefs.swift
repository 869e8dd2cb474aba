// What a sender calls a person, as disks and other nodes have it.
//
//     version 1 | key u32 | sealed(text)       authenticated beside it: mark key 33 B
//
// A customer number is nobody's secret at the sender, and beside an opt-out on a stolen disk it
// says who has stopped mail. The keys are sealed under the cluster's secret, as for evidence.

public import Suppression

extension TokenKey {
    fileprivate func text(_ key: MarkKey) -> SealingKey {
        key.reason == .storedAddress ? address : ref
    }
}

extension TokenKeyRing {
    /// Seals a reference for its mark; the same every time.
    ///
    /// - Parameters:
    ///   - text: 1 to `Limits.refBytes` of Suppression.
    ///   - key: the mark whose person it names.
    /// - Returns: 33 bytes more than the text has.
    /// - Throws: `.unknownKey` when the ring is empty.
    public func sealRef(_ text: [UInt8], of key: MarkKey) throws(TokenError) -> [UInt8] {
        precondition(key.person.tenant == tenant)
        let sealing = try newest()
        let head = TokenKeyRing.head(sealing.id)
        return head + sealing.text(key).seal(text, header: TokenKeyRing.bound(head, to: key))
    }

    /// Reads a reference back.
    public func openRef(_ stored: [UInt8], of key: MarkKey) throws(TokenError) -> [UInt8] {
        let (head, id, sealed) = try TokenKeyRing.split(stored)
        return try self.key(id).text(key).open(sealed, header: TokenKeyRing.bound(head, to: key))
    }
}
