// The evidence of a consent, as disks and other nodes have it.
//
//     version 1 | key u32 | sealed(zlib stream of the text)
//                           authenticated beside it: mark key 33 B
//
// Earlier releases stored the text itself, a JSON object, so a first byte `{` means that. They take
// 4 KiB of evidence at most and would end a link over more: that is why the text is compressed,
// which saves more than the 33 bytes that sealing adds, whatever the text. The keys are sealed
// under the cluster's secret, which is sealed under the cluster key, which is in no data directory.

internal import CZlib
public import Suppression

extension TokenKeyRing {
    /// Seals the evidence of a consent for its mark; the same every time.
    ///
    /// - Throws: `.tooLong` when it comes out above `Limits.evidenceBytes` of Suppression.
    public func sealEvidence(_ text: [UInt8], of key: MarkKey) throws(TokenError) -> [UInt8] {
        precondition(key.person.tenant == tenant)
        let sealing = try newest()
        let head = TokenKeyRing.head(sealing.id)
        let header = TokenKeyRing.bound(head, to: key)
        let sealed = try head + sealing.evidence.held().seal(packed(text), header: header)
        guard sealed.count + ConsentAuthor.encodedBytes <= Suppression.Limits.evidenceBytes else {
            throw .tooLong
        }
        return sealed
    }

    /// Reads evidence back: what `sealEvidence` made, or what lay there in the clear before it.
    public func openEvidence(_ stored: [UInt8], of key: MarkKey) throws(TokenError) -> [UInt8] {
        let stored = ConsentAuthor.removed(from: stored)
        if stored.first == UInt8(ascii: "{") { return stored }
        let (head, id, sealed) = try TokenKeyRing.split(stored)
        let header = TokenKeyRing.bound(head, to: key)
        return try unpacked(try self.key(id).evidence.held().open(sealed, header: header))
    }
}

private func packed(_ text: [UInt8]) throws(TokenError) -> [UInt8] {
    let room = Suppression.Limits.evidenceBytes
    return try unsafe converted(text, room: room) { target, count, source, size in
        unsafe compress2(target, &count, source, size, Z_BEST_COMPRESSION)
    }
}

private func unpacked(_ bytes: [UInt8]) throws(TokenError) -> [UInt8] {
    let room = Suppression.Limits.evidenceBytes
    return try unsafe converted(bytes, room: room) { target, count, source, size in
        unsafe uncompress(target, &count, source, size)
    }
}

/// One call of zlib from one buffer into another.
private func converted(
    _ bytes: [UInt8],
    room: Int,
    _ convert: (UnsafeMutablePointer<UInt8>?, inout UInt, UnsafePointer<UInt8>?, UInt) -> Int32
) throws(TokenError) -> [UInt8] {
    var result = [UInt8](repeating: 0, count: room)
    var count = UInt(room)
    let code = unsafe result.withUnsafeMutableBufferPointer { target in
        unsafe bytes.withUnsafeBufferPointer { source in
            unsafe convert(target.baseAddress, &count, source.baseAddress, UInt(source.count))
        }
    }
    switch code {
    case Z_OK: return Array(result.prefix(Int(count)))
    case Z_BUF_ERROR: throw .tooLong
    default: throw .malformed
    }
}
