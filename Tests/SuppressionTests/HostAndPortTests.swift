// Splitting `host:port`.

import Suppression
import Testing

@Suite struct HostAndPortTests {
    @Test(
        "the port follows the last colon, and the host loses its brackets",
        arguments: [
            ("n1.example.com:8103", "n1.example.com", 8_103), ("[::1]:65535", "::1", 65_535),
            ("::1:1", "::1", 1), (":80", "", 80), ("[a:80", "[a", 80),
        ]
    )
    func splits(text: String, host: String, port: Int) {
        #expect(HostAndPort(text)?.host == host && HostAndPort(text)?.port == port)
    }

    @Test(
        "a port is a number from 1 to 65,535",
        arguments: ["", "a", "a:", "a:0", "a:65536", "a:+1", "[::1]", "a:99999999999999999999"]
    )
    func refuses(text: String) { #expect(HostAndPort(text) == nil) }
}
