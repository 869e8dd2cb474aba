// A server for one question of mail servers, on one loop: may this recipient be written to?
//
// Neither protocol knows keys or names of callers, so whoever reaches the port may ask.

public import EventLoop
public import Wire

/// Answers mail servers; all calls on the server's loop.
public protocol MailService: AnyObject {
    /// Answers a question.
    ///
    /// - Returns: nil for later; then `MailServer.complete` gives the answer.
    func answer(_ question: MailQuestion, _ speech: MailSpeech, _ exchange: Exchange) -> MailWord?
}

/// A server of one of the protocols; policy is its service's.
public final class MailServer: Server {
    let service: any MailService
    let speech: MailSpeech

    /// Makes a server that listens nowhere yet.
    ///
    /// The loop keeps the server until `close`, and the server its service.
    /// - Throws: when the loop has no room for its timer.
    public init(
        loop: Loop,
        service: any MailService,
        speech: MailSpeech,
        bounds: ServerBounds
    ) throws(LoopError) {
        self.service = service
        self.speech = speech
        try super.init(loop, bounds)
    }

    override func connection(at place: Place, _ stream: Stream) -> Connection {
        MailConnection(self, place, stream)
    }

    /// Gives the answer to a question that was promised for later; before `flush` in a turn.
    public func complete(_ exchange: Exchange, _ word: MailWord) {
        guard let connection = connection(of: exchange) as? MailConnection,
            connection.awaits(exchange)
        else { return }
        connection.complete(word)
    }
}
