// The address that one cell means, for doors that take a person and no list.

public import Suppression

/// Reads one cell as a list's reader does.
public enum ListAddress {
    /// Every address that the cell may mean, the likeliest first; none for what is no address.
    public static func readings(_ cell: Span<UInt8>) -> [[UInt8]] {
        var found: [FoundAddress] = []
        AddressCell.read(cell, into: &found)
        return found.map(\.bytes)
    }

    /// What to tell somebody who suppresses an address that looks like a pattern.
    public static let wildcardWarning: String =
        "an address with `*` is stored as one literal mailbox, and matches no other address"

    /// Whether the caller must have meant a whole domain, which the address would not block.
    ///
    /// A bounce or a complaint of `*@example.com` is about that literal mailbox.
    public static func meansDomain(_ address: [UInt8], reason: Reason?) -> Bool {
        domain(ofPattern: address) != nil && reason?.isBounce != true && reason != .complaint
    }

    /// Whether an address in a cell has a character beyond ASCII; a name beside it does not count.
    static func isInternational(_ cell: String) -> Bool {
        cell.split { $0.isWhitespace || "<>,;\"".contains($0) }
            .contains { $0.contains("@") && !$0.allSatisfy(\.isASCII) }
    }

    /// The domain of `*@example.com` or `%@example.com`; nil for any other address.
    public static func domain(ofPattern address: [UInt8]) -> [UInt8]? {
        let isPattern: Bool = address.starts(with: "*@".utf8) || address.starts(with: "%@".utf8)
        return isPattern ? Array(address.dropFirst(2)) : nil
    }

    /// Whether an address looks like a pattern for a domain: `*@example.com`, `%@example.com`.
    public static func isWildcard(_ address: [UInt8]) -> Bool {
        let local: ArraySlice<UInt8> = address.prefix { $0 != UInt8(ascii: "@") }
        return local.contains(UInt8(ascii: "*")) || local == [UInt8(ascii: "%")]
    }
}
