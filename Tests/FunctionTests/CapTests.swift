// Functions/cap: what it says, and how that travels.

import FunctionKit
import Suppression
import Testing

@testable import CapFunction

@Suite struct CapTests {
    @Test("marketing counts, receipts do not")
    func rules() {
        func rule(_ streamClass: StreamClass) -> Permission {
            let item = CheckItem(
                scope: .tenant,
                recipient: Recipient(high: 1, low: 2),
                streamClass: streamClass
            )
            return Cap.rule(item, nowMillis: 0)
        }
        #expect(rule(.marketing) == .atMost(3))
        #expect(rule(.transactional) == .allow)
    }

    @Test("a word is one byte, and to a host that does not count it is no allow")
    func bytes() {
        let bytes: [(Permission, UInt8, Int?)] = [
            (.allow, 1, nil), (.deny, 2, nil), (.notBefore(9), 3, nil), (.atMost(1), 4, 1),
            (.atMost(64), 67, 64), (.atMost(1_000), 67, 64), (.atMost(0), 2, nil),
            (.atMost(-1), 2, nil),
        ]
        for (permission, byte, most) in bytes {
            #expect(Abi.byte(permission: permission) == byte)
            #expect(Abi.most(of: byte) == most)
            #expect(Abi.decision(of: byte) == (permission == .allow ? .allow : .deny))
        }
        #expect([0, 68, 255].allSatisfy { Abi.most(of: $0) == nil })
    }
}
