// Frames that may be lost: they come behind the others, and never while something waits.

import Suppression
import Testing

@testable import Servers

@Suite struct PeerAsideTests {
    @Test("a frame aside arrives behind those of its turn")
    func behind() throws {
        let rig = try PeerRig()
        let (one, two) = (try rig.node(1), try rig.node(2))
        try rig.dial(one, two)
        rig.until { one.link != nil && two.link != nil }
        #expect(one.send([1]))
        #expect(one.sendAside([7]))
        #expect(one.send([2]))
        rig.until { two.frames.count == 2 && two.asides.count == 1 }
        #expect(two.frames == [[1], [2]])
        #expect(two.asides == [[7]])
        rig.close()
    }

    @Test("while a peer does not read, a frame aside is not sent, and others are")
    func yields() throws {
        let rig = try PeerRig()
        let (one, two) = (try rig.node(1), try rig.node(2))
        try rig.dial(one, two)
        rig.until { one.link != nil && two.link != nil }
        two.isAsleep = true
        let frame = [UInt8](repeating: 3, count: 256 << 10)
        var sent = 0
        // Until the kernel takes no more and the stream holds the rest.
        while one.sendAside([7]), sent < 200 {
            #expect(one.send(frame))
            sent += 1
            rig.pass(turns: 5)
        }
        #expect(sent < 200)
        #expect(one.send([1]))
        two.isAsleep = false
        rig.until { two.frames.last == [1] }
        #expect(two.asides.count == sent)
        #expect(one.sendAside([8]))
        rig.until { two.asides.last == [8] }
        rig.close()
    }
}
