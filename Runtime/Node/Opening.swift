// The ports of a node open together.
//
// Each loop binds its own listeners, on its own thread. No loop answers before all have done so:
// whoever got an answer at one port, as from `/livez`, is not refused at another.

import Foundation

/// Where the loops of a starting node wait for each other.
final class Opening: Sendable {
    private let unbound: DispatchGroup = DispatchGroup()

    /// - Parameter loopsCount: the serving loops and the node loop.
    init(loopsCount: Int) {
        for _ in 0..<loopsCount { unbound.enter() }
    }

    /// This loop listens; returns when all do.
    func waitForOthers() {
        unbound.leave()
        unbound.wait()
    }

    /// This loop will never listen; the others go on, so that the node can end in order.
    func withdraw() { unbound.leave() }
}
