// Request IDs, response counters and the access log of an HTTP connection.
//
// Every response passes through `recordResponse`, whichever route wrote it and however late. A
// request gets an ID only if a log needs it or the client has sent one, so other requests pay for
// one counter and nothing else.

internal import EventLoop
internal import Wire

/// What is kept of a request with an ID until its response is written.
struct RequestTrace {
    let id: String
    var method: String = "-"
    var route: String = "-"
    let beganNanos: UInt64 = Clock.bootNanoseconds()
}

extension HTTPServer {
    /// The ID of a request that has no response yet, which the response then carries too.
    package func requestID(of exchange: Exchange) -> String? {
        guard let connection = connection(of: exchange) as? HTTPConnection, let recorder else {
            return nil
        }
        if connection.trace == nil { connection.trace = RequestTrace(id: recorder.newRequestID()) }
        return connection.trace?.id
    }
}

extension HTTPConnection {
    /// Where the three digits stand in `HTTP/1.1 200 OK`.
    private static let statusOffset: Int = 9

    /// Prepares the record of the request that the service is about to see.
    func recordRequest(_ bytes: Span<UInt8>) {
        guard let recorder = server.recorder else { return }
        recorder.tenant = 0
        let sent: HTTPRange = framing.requestID
        guard recorder.logsRequests || sent.isPresent else { return }
        let id: String? = HTTPConnection.requestID(bytes.extracting(sent.range))
        let head: RequestHead = framing.head
        trace = RequestTrace(
            id: id ?? recorder.newRequestID(),
            method: "\(head.method)".uppercased(),
            route: server.service.routeName(head: head, bytes: bytes)
        )
    }

    /// Counts and logs the response that begins at `answerStart`, and adds the request's headers.
    func recordResponse() {
        if let names = unknownParameters.take() { addField("Quell-Unknown-Parameters: \(names)") }
        guard let recorder = server.recorder else { return }
        let at: Int = answerStart + HTTPConnection.statusOffset
        let status: Int =
            Int(output[at] & 15) * 100 + Int(output[at + 1] & 15) * 10 + Int(output[at + 2] & 15)
        recorder.count(status: status, tenant: tenant)
        if status == 401 || status == 403, framing.head.authorization.isPresent {
            let cause: KeyRefusal = status == 401 ? .invalid : .forbidden
            recorder.refusedKey(cause, client: client ?? place.peer, requestID: trace?.id)
        }
        if trace != nil || recorder.logsRequests { finishTrace(status: status, recorder) }
        tenant = 0
    }

    private func finishTrace(status: Int, _ recorder: RequestRecorder) {
        // A malformed request has not reached the service, and has no trace yet.
        let trace: RequestTrace = trace.take() ?? RequestTrace(id: recorder.newRequestID())
        addField("X-Request-Id: \(trace.id)")
        log(trace, status: status, recorder)
    }

    /// Inserts a header line after the status line of the current response.
    private func addField(_ line: String) {
        guard let lineEnd = output[answerStart...].firstIndex(of: 0x0A) else { return }
        output.insert(contentsOf: "\(line)\r\n".utf8, at: lineEnd + 1)
    }

    /// Logs a request whose client closed the connection first.
    ///
    /// It may still have taken effect.
    func recordAbandoned() {
        guard let recorder = server.recorder, let trace = trace.take() else { return }
        log(trace, status: 0, recorder)
    }

    private func log(_ trace: RequestTrace, status: Int, _ recorder: RequestRecorder) {
        guard recorder.logsRequests else { return }
        recorder.listener.log.request(
            AccessRecord(
                listener: recorder.listener.name,
                requestID: trace.id,
                method: trace.method,
                route: trace.route,
                status: status,
                tenant: recorder.name(of: tenant),
                nanoseconds: Clock.bootNanoseconds() - trace.beganNanos
            )
        )
    }

    /// The client's ID, unless it could hold an email address or break a log line.
    private static func requestID(_ text: Span<UInt8>) -> String? {
        guard (1...Limits.requestIDBytes).contains(text.count) else { return nil }
        var id: String = ""
        for index in text.indices {
            let character = Character(Unicode.Scalar(text[index]))
            guard character.isASCII,
                character.isLetter || character.isNumber || "-_.:".contains(character)
            else { return nil }
            id.append(character)
        }
        return id
    }
}
