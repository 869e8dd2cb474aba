// The log and the crowd at the peer port.

import Servers
import Testing

@testable import Node

@Suite struct StrangersTests {
    @Test("the log hears of the first stranger at once, then once a minute of all since")
    func told() {
        var strangers = Strangers()
        func due(at seconds: UInt64) -> [String: String]? {
            strangers.due(now: seconds * 1_000_000_000)
        }
        #expect(due(at: 1) == nil)
        strangers.note(Array("192.0.2.1:5".utf8), .wrongKey)
        #expect(due(at: 2) == ["causes": "wrongKey 1", "address": "192.0.2.1:5"])
        for _ in 0..<5_000 { strangers.note(Array("192.0.2.2:6".utf8), .garbage) }
        strangers.note(Array("192.0.2.3:7".utf8), .wrongKey)
        #expect(due(at: 61) == nil)
        #expect(due(at: 62) == ["causes": "garbage 5000, wrongKey 1", "address": "192.0.2.3:7"])
        #expect(due(at: 200) == nil)
    }
}
