// An act is the same bytes on every node.

import Suppression
import Testing

@testable import Storage

struct TrailTests {
    @Test("the name under which a node files a register is not in its act")
    func unfiled() {
        let rows: [[UInt8]] = ["key/1/a", "by/00ff/key/1/a", "key/1/b"].map { (name: String) in
            let register = Register(
                name: Array(name.utf8),
                generation: 1,
                final: false,
                value: [1],
                author: [2],
                signature: []
            )
            return Act.row(of: register, atMillis: 5)
        }
        #expect(rows[0] == rows[1])
        #expect(rows[0] != rows[2])
    }
}
