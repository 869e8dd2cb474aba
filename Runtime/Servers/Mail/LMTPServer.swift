// A server for mails that a mail server hands over, on one loop.
//
// It takes the envelope and the content, and promises nothing: what the service answers for each
// recipient is all that the mail server hears, and until then it keeps the mail.

public import EventLoop
public import Wire

/// A mail as it was handed over.
public struct LMTPMail: Sendable {
    /// Empty for the sender of bounces.
    public let sender: [UInt8]
    /// At least one, as the service has taken them.
    public let recipients: [[UInt8]]
    /// Its beginning, `LMTPServer.contentBytes` at most.
    public let content: [UInt8]
}

/// Takes mails; all calls on the server's loop.
public protocol LMTPService: AnyObject {
    /// Whether there is such a mailbox; nil for yes.
    func refuses(_ recipient: [UInt8]) -> LMTPReply?

    /// Takes a mail; `LMTPServer.complete` answers for it later.
    ///
    /// - Returns: an answer for all recipients at once, where that is known already.
    func take(_ mail: LMTPMail, _ exchange: Exchange) -> LMTPReply?
}

/// A server for mails.
public final class LMTPServer: Server {
    /// Bytes of a mail that are kept: what a report or a person says stands before what is quoted
    /// and attached, and Postfix quotes 50,000 bytes.
    public static let contentBytes = 262_144

    let service: any LMTPService

    /// Makes a server that listens nowhere yet.
    ///
    /// The loop keeps the server until `close`, and the server its service.
    /// - Throws: when the loop has no room for its timer.
    public init(
        loop: Loop,
        service: any LMTPService,
        bounds: ServerBounds
    ) throws(LoopError) {
        self.service = service
        try super.init(loop, bounds)
    }

    override func connection(at place: Place, _ stream: Stream) -> Connection {
        LMTPConnection(self, place, stream)
    }

    /// Gives the answers to a mail, one for each recipient; before `flush` in a turn.
    public func complete(_ exchange: Exchange, _ replies: [LMTPReply]) {
        guard let connection = connection(of: exchange) as? LMTPConnection,
            connection.awaits(exchange)
        else { return }
        connection.complete(replies)
    }
}
