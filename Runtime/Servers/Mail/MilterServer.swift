// A milter on one loop: it reads whole messages from a mail server, and has its service check each.
//
// The protocol has no authentication, so any client that reaches the port can get links.

package import EventLoop
package import Milter

/// The result of a message's check.
package enum MilterVerdict {
    case allow(MilterLink)
    case deny
    /// The text names the rule and its reason.
    case deniedByRule(String)
    /// The recipient is not an email address.
    case invalid(String)
    /// The node cannot decide.
    case unknown(String)
    /// A later attempt may succeed.
    case later(String)
    /// The stream, topic or tag is wrong.
    case misconfigured(String)
}

/// What became of a message; a label of `quell_milter_messages_total`.
package enum MilterOutcome: Int, CaseIterable {
    case prepared, dropped, skipped, deferred, misconfigured, rejected, observed, unchecked
    /// Marketing mail on the fail-open route; counted instead of its result.
    case misrouted
}

/// Checks messages; all calls on the server's loop.
package protocol MilterService: AnyObject {
    /// The queue for the class of a message's stream; nil if the node does not know the stream.
    func queue(for check: MilterCheck) -> DeliveryQueue?

    /// Calls `finish` once, at once or in a later turn.
    func prepare(
        _ check: MilterCheck,
        _ exchange: Exchange,
        then finish: @escaping (MilterVerdict) -> Void
    )

    /// Counts what enforcement would do, and calls `finish` in the same way.
    func observe(
        _ observation: MilterObservation,
        _ exchange: Exchange,
        then finish: @escaping () -> Void
    )

    func count(_ outcome: MilterOutcome)
}

/// A server of the milter protocol.
package final class MilterServer: Server {
    /// Applied to each message when it is complete.
    package var rules: MilterRules = MilterRules()

    let service: any MilterService

    /// Makes a server that does not listen yet.
    package init(loop: Loop, service: any MilterService, bounds: ServerBounds) throws(LoopError) {
        self.service = service
        try super.init(loop, bounds)
    }

    override func connection(at place: Place, _ stream: Stream) -> Connection {
        MilterConnection(self, place, stream)
    }
}
