// What is believed of a proxy: which networks, which header, which client.

import Testing

@testable import Servers

private func read(_ bytes: [UInt8]) -> ProxyHeader { ProxyHeader.read(bytes.span) }

private func address(_ text: String) -> IPAddress? { IPAddress(Array(text.utf8).span) }

private func has(_ networks: Networks, _ text: String) -> Bool? {
    address(text).map(networks.contains)
}

@Suite struct ProxyTests {
    @Test("a network holds its addresses and no others")
    func networks() {
        var networks = Networks()
        for text in ["10.1.0.0/16", "192.0.2.7", "2001:db8::/32", "fd00::1"] {
            let isAdded = networks.add(text)
            #expect(isAdded, "\(text)")
        }
        for text in ["10.1.255.9", "192.0.2.7", "::ffff:10.1.0.1", "2001:db8:ff::1", "fd00::1"] {
            #expect(has(networks, text) == true, "\(text)")
        }
        for text in ["10.2.0.1", "192.0.2.8", "2001:db9::1", "fd00::2", "::1"] {
            #expect(has(networks, text) == false, "\(text)")
        }
        for text in ["", "10.0.0.0/33", "10.0.0/8", "a/8", "::/129", "10.0.0.0/", "10.0.0.1:80"] {
            let isAdded = networks.add(text)
            #expect(!isAdded, "\(text)")
        }
        for text in ["10.0.0.010", "1:2:3:4:5:6:7:8:", "10.0.0.1\0", "[::1", "::1%lo"] {
            #expect(address(text) == nil, "\(text)")
        }
        #expect(address("[::1]:80")?.bits == 1 && address("10.0.0.1:80")?.four == 0x0A00_0001)
        #expect(has(.loopback, "127.9.9.9") == true && has(.loopback, "::1") == true)
        #expect(has(.loopback, "128.0.0.1") == false)
    }

    @Test("a header is read at its last byte, and not before")
    func cut() {
        let text = Array("PROXY TCP6 2001:db8::9 ::1 51234 8100\r\n".utf8)
        let fixed: [UInt8] = [13, 10, 13, 10, 0, 13, 10, 0x51, 0x55, 0x49, 0x54, 10]
        let binary = fixed + [0x21, 0x11, 0, 14, 203, 0, 113, 9, 10, 0, 0, 1, 1, 2, 3, 4, 9, 9]
        for (whole, client) in [(text, "2001:db8::9"), (binary, "203.0.113.9")] {
            for count in 0..<whole.count { #expect(read(Array(whole[..<count])) == .more) }
            let client = address(client)
            #expect(read(whole + [71]) == .client(client, bytes: whole.count))
        }
    }

    @Test("a proxy that speaks for itself has no client")
    func own() {
        #expect(read(Array("PROXY UNKNOWN\r\n".utf8)) == .client(nil, bytes: 15))
        let local: [UInt8] = [13, 10, 13, 10, 0, 13, 10, 0x51, 0x55, 0x49, 0x54, 10, 0x20, 0, 0, 0]
        #expect(read(local) == .client(nil, bytes: 16))
    }

    @Test(
        "what is no header is none",
        arguments: [
            "GET / HTTP/1.1\r\n", "PROXY TCP4 a b 1 2\r\n", "PROXY TCP4 1.2.3.4\r\n",
            "PROXY \n", "PROXY TCP4 1.2.3.4 1.2.3.4 1 2\n", "proxy TCP4 ",
        ]
    )
    func invalid(text: String) { #expect(read(Array(text.utf8)) == .invalid) }
}
