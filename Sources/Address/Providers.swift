// The mailbox provider of an address, from a list of the providers' own domains.
//
// Quell makes no DNS queries, so a custom domain is `other`, whoever hosts it.

public import Suppression

extension CanonicalAddress {
    /// The provider of the address that was read last; allocates nothing.
    public var provider: MailProvider {
        guard count > 0 else { return .unknown }
        var hash = FNV1a()
        var at: Int = CanonicalAddress.tagBytes + count - 1
        while at >= CanonicalAddress.tagBytes, block[at] != UInt8(ascii: "@") {
            hash.add(block[at])
            at -= 1
        }
        return providers[hash.value] ?? .other
    }
}

/// By the hash of a domain's bytes, last byte first.
private let providers: [UInt64: MailProvider] = {
    let domains: [MailProvider: String] = [
        .gmail: "gmail.com googlemail.com",
        .microsoft: """
        outlook.com outlook.de outlook.es outlook.fr outlook.it outlook.jp outlook.com.br \
        hotmail.com hotmail.be hotmail.ca hotmail.co.uk hotmail.de hotmail.es hotmail.fr \
        hotmail.it hotmail.nl live.com live.ca live.co.uk live.com.au live.de live.fr live.it \
        live.nl msn.com
        """,
        .yahoo: """
        yahoo.com yahoo.ca yahoo.co.in yahoo.co.uk yahoo.com.ar yahoo.com.au yahoo.com.br \
        yahoo.com.mx yahoo.de yahoo.es yahoo.fr yahoo.it ymail.com rocketmail.com aol.com \
        aim.com verizon.net
        """,
        .apple: "icloud.com me.com mac.com privaterelay.appleid.com",
        .gmx: "gmx.com gmx.at gmx.ch gmx.de gmx.fr gmx.net web.de mail.com",
        .proton: "proton.me protonmail.com protonmail.ch pm.me",
    ]
    var byHash: [UInt64: MailProvider] = [:]
    for (provider, list) in domains {
        for domain in list.split(separator: " ") {
            var hash = FNV1a()
            for byte in domain.utf8.reversed() { hash.add(byte) }
            byHash[hash.value] = provider
        }
    }
    return byHash
}()
