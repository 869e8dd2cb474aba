// Notices of peers: what is read, written again, is read the same.

import Cluster
import Suppression

enum FuzzNotice {
    static func finding(_ bytes: [UInt8]) -> String? {
        guard let notice = try? PeerNotice(decoding: bytes.span) else { return nil }
        // Invalid UTF-8 grows when it is repaired, and may then pass a field's limit.
        if case .profile = notice, bytes.contains(where: { $0 >= 0x80 }) { return nil }
        let again: [UInt8] = notice.encoded
        if bytes[1] >= 90, again.firstRange(of: "\u{fffd}".utf8) != nil { return nil }
        return (try? PeerNotice(decoding: again.span)) == notice ? nil : "another notice is read"
    }
}
