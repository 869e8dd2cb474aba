// Takes what an e-mail service reports, and stages the suppressions that follow from it.
//
//     POST /f/webhook/STREAM/TOPIC    one event or a list of them (Event.swift), as SendGrid,
//                                     Mailgun, Postmark, Brevo, Mailjet, Amazon SES or SparkPost
//                                     send them
//
//     a bounce        hard_bounce, all mail: the address is dead
//     one for now     soft_bounce, all mail: ends by itself
//     not even tried  what the service says why; `import`, all mail, where it only says that the
//                     address is on its own list
//     a complaint     complaint, all mail
//     an unsubscribe  unsubscribe, of STREAM and TOPIC; all mail without them
//
//     200   everything that the body asks for is staged, and kept before the answer leaves
//     400   no JSON list of events: half a body stages nothing
//     422   an event that is not known here, or is about nobody; the others are kept all the same
//
// What was answered with 200 a service forgets; all else it shows as failed, and most send it
// again. So 200 is never said to a body of which anything was not understood: that may have been an
// opt-out. What was understood is staged the first time, and changes nothing when it comes again.
// The log names the event (`quell fn logs webhook`), and it counts as unread
// (`quell_function_events_total`).
//
// Amazon SNS asks first whether it may send (`SubscriptionConfirmation`): the host answers that,
// and shows the link in this function's log.

public import FunctionKit

/// Answers the reports of an e-mail service.
public enum Webhook {
    /// Stages what the events ask for.
    ///
    /// - Parameters:
    ///   - request: its path names stream and topic, its body is JSON.
    ///   - context: receives a suppression for each event that is one.
    /// - Returns: 200 or 422 with the number staged, or 400; no part of the body.
    public static func handle(_ request: Request, _ context: inout Context) -> Response {
        var walk = JSONWalk(request.body)
        guard walk.isWhole() else {
            context.unreadCount = 1
            return answer(400, "The body is no JSON list of events; nothing was staged.\n")
        }
        var reports = Reports(path: request.path)
        reports.read(&walk, &context)
        if reports.stagedCount == 0, reports.isNobodys {
            return answer(
                422,
                """
                An event here is about nobody: no e-mail address in `email`, `recipient`,
                `rcpt_to` or `emailAddress`. Nothing was staged.

                """
            )
        }
        if reports.stagedCount == 0, context.unreadCount > 0, context.ignoredCount == 0 {
            return answer(
                422,
                """
                No event here is known: looked for its name in `event`, `RecordType`,
                `notificationType`, `eventType` and `type`. Nothing was staged.

                """
            )
        }
        guard context.unreadCount > 0 else { return answer(200, " staged.\n", reports.stagedCount) }
        context.keepsStaged = true
        let status: UInt16 = reports.isWhole ? 200 : 422
        return answer(status, " staged, the rest was not understood.\n", reports.stagedCount)
    }

    private static func answer(
        _ status: UInt16,
        _ text: StaticString,
        _ count: Int? = nil
    ) -> Response {
        var body: [UInt8] = []
        if let count { body.append(decimal: count) }
        body.append(text)
        var type: [UInt8] = []
        type.append("text/plain; charset=utf-8")
        return Response(status: status, contentType: type, body: body)
    }
}

/// What became of the events of one body.
private struct Reports {
    private let words = Words()
    /// Of the path; empty where it has none.
    private var stream: [UInt8] = []
    private var topic: [UInt8] = []
    private(set) var stagedCount = 0
    /// An event was understood, and about nobody.
    private(set) var isNobodys = false
    /// Nothing is missing but people whose addresses are none, to whom nobody can write.
    private(set) var isWhole = true

    init(path: [UInt8]) {
        var slashes = 0
        for byte in path {
            if byte == 0x2f {
                slashes += 1
            } else if slashes == 0 {
                stream.append(byte)
            } else if slashes == 1 {
                topic.append(byte)
            }
        }
    }

    /// Takes one event, or each of a list.
    ///
    /// - Parameter isOpened: the text came in an envelope, and holds no further one.
    mutating func read(
        _ walk: inout JSONWalk,
        isOpened: Bool = false,
        _ context: inout Context
    ) {
        let isList = walk.takes(0x5b)
        if isList, walk.takes(0x5d) { return }
        var event = Event(words)
        repeat {
            event.read(&walk)
            if !isOpened, event.isEnvelope(walk.bytes) {
                open(walk.text(at: event.message), &context)
            } else if !isOpened, let inner = event.inner(walk.bytes) {
                var list = walk.moved(to: inner)
                read(&list, isOpened: true, &context)
            } else {
                take(event, walk, &context)
            }
        } while isList && walk.goesOn()
    }

    /// Takes the message of Amazon SNS.
    private mutating func open(_ message: [UInt8], _ context: inout Context) {
        var walk = JSONWalk(message)
        if walk.isWhole() {
            read(&walk, isOpened: true, &context)
        } else if message.holds("Successfully validated SNS topic", at: 0) {
            context.ignoredCount += 1
        } else {
            isWhole = false
            context.unreadCount += 1
        }
    }

    /// Tells whoever looks after the function what to add to Words.swift; once for a body.
    private func report(_ name: [UInt8]) {
        var line: [UInt8] = []
        line.append("answered 422: no such event is known: ")
        line.append(contentsOf: name)
        log(line, .warning)
    }

    private mutating func take(_ event: Event, _ walk: JSONWalk, _ context: inout Context) {
        let meaning = event.meaning(walk.bytes)
        guard let reason = meaning.reason else {
            if meaning == .nothing {
                context.ignoredCount += 1
            } else {
                if isWhole { report(event.shownName(walk.bytes)) }
                isWhole = false
                context.unreadCount += 1
            }
            return
        }
        let isWish = reason == .unsubscribe
        var isAboutSomebody = false
        for place in event.addresses {
            let address = walk.text(at: place)
            guard address.looksLikeAddress else { continue }
            context.suppress(
                address: address,
                stream: isWish ? stream : [],
                topic: isWish ? topic : [],
                reason,
                atMillis: event.atMillis(walk.bytes)
            )
            stagedCount += 1
            isAboutSomebody = true
        }
        if !isAboutSomebody {
            isNobodys = true
            if !event.addresses.contains(where: { walk.bytes[$0] == 0x22 }) { isWhole = false }
            context.unreadCount += 1
        }
    }
}

extension [UInt8] {
    /// Something on both sides of an `@`, and no longer than an effect may be; the host reads it
    /// whole.
    fileprivate var looksLikeAddress: Bool {
        guard count <= FunctionKit.Limits.effectAddressBytes else { return false }
        for at in 0..<count where self[at] == 0x40 { return at > 0 && at < count - 1 }
        return false
    }
}
