// The part after the @: a host name as A-labels, or an address literal written out in one way.
//
// UTS 46 non-transitional: sharp s and the joiners stay themselves, as registries and browsers have
// it since 2016 (`fass.de` and `faß.de` are two domains with two owners). An `xn--` label must
// survive the way to Unicode and back, or it would be a second spelling of something else.

private import CUnicode
private import Glibc

enum Domain {
    /// The canonical form of a domain that is not empty and holds no control character.
    static func canonical(_ bytes: [UInt8]) throws(AddressError) -> [UInt8] {
        if bytes[0] == 0x5b { return try literal(bytes) }
        let lowered = bytes.map(Ascii.lowered)
        if lowered.allSatisfy({ $0 < 0x80 }), !holdsEncodedLabel(lowered) {
            return try host(lowered)
        }
        var name: UnsafeMutablePointer<UInt8>?
        let flags = Int32(IDN2_NFC_INPUT.rawValue | IDN2_NONTRANSITIONAL.rawValue)
        let code = unsafe idn2_lookup_u8(lowered + [0], &name, flags)
        guard code == IDN2_OK.rawValue, let name = unsafe name else { throw .domain }
        defer { unsafe idn2_free(name) }
        var ascii: [UInt8] = []
        var at = 0
        while unsafe name[at] != 0 {
            unsafe ascii.append(Ascii.lowered(name[at]))
            at += 1
        }
        return try host(ascii)
    }

    private static func holdsEncodedLabel(_ bytes: [UInt8]) -> Bool {
        bytes.split(separator: 0x2e).contains { $0.starts(with: [0x78, 0x6e, 0x2d, 0x2d]) }
    }

    /// Checks labels and lengths of a lower-case ASCII name; strips one trailing dot.
    private static func host(_ bytes: [UInt8]) throws(AddressError) -> [UInt8] {
        let name = bytes.last == 0x2e ? Array(bytes.dropLast()) : bytes
        guard name.count <= Limits.addressBytes else { throw .tooLong }
        for label in name.split(separator: 0x2e, omittingEmptySubsequences: false) {
            guard let first = label.first, let last = label.last, first != 0x2d, last != 0x2d,
                label.count <= Limits.labelBytes, label.allSatisfy(Ascii.isHost)
            else { throw .domain }
        }
        guard !name.isEmpty else { throw .domain }
        return name
    }

    /// `[1.2.3.4]` or `[IPv6:...]`, the latter as eight groups without leading zeros.
    private static func literal(_ bytes: [UInt8]) throws(AddressError) -> [UInt8] {
        guard bytes.count >= 3, bytes.last == 0x5d else { throw .domain }
        let inside = bytes[1..<(bytes.count - 1)].map(Ascii.lowered)
        let tag = Array("ipv6:".utf8)
        let isSix: Bool = inside.starts(with: tag)
        let text: String = String(decoding: inside[(isSix ? tag.count : 0)...], as: UTF8.self)
        var groups: [UInt16] = [UInt16](repeating: 0, count: 8)
        // It accepts one spelling of an IPv4 address: four decimal numbers without leading zeros.
        guard unsafe inet_pton(isSix ? AF_INET6 : AF_INET, text, &groups) == 1 else {
            throw .domain
        }
        guard isSix else { return bytes }
        let digits: [String] = groups.map { String(UInt16(bigEndian: $0), radix: 16) }
        return Array("[ipv6:\(digits.joined(separator: ":"))]".utf8)
    }
}
