// What a caller hears about a write: the words for every answer of the gate, in one place.

package import Cluster
package import FunctionKit
import NodeAPI
package import NodeCatalog
package import RecipientPages
import Servers
import Suppression
package import Wire

/// The gate's decision, ready to be written out.
package enum WriteOutcome {
    /// Acknowledged; `text` is the page or the id that the answer carries, `until` when the mark
    /// ends by itself, in seconds since 1970.
    case durable(Durability, text: [UInt8], until: UInt64? = nil)
    /// Not acknowledged.
    case refused(Refusal)

    func write(
        _ waiting: PendingWrite.Answer,
        receipt: String?,
        look: PageLook? = nil,
        into answer: inout HTTPAnswer
    ) {
        switch self {
        case .durable(let durability, let text, let until):
            switch waiting {
            case .optOut(let response, _, _):
                let isShown = response.isPage
                let body = receipt.flatMap { isShown ? text.showing(receipt: $0, look) : nil }
                response.write(
                    body: body ?? text,
                    durability: durability,
                    receipt: receipt,
                    isRetried: response.status == 503,
                    into: &answer
                )
            case .suppression(_, let key, let isWeak):
                answer.json { json in
                    json.beginObject()
                    json.key("id")
                    json.string(text.span)
                    json.field("durability", durability.name)
                    if let receipt { json.field("receipt", receipt) }
                    if let until {
                        json.key("until")
                        json.time(millis: until * 1_000)
                    }
                    if isWeak, key.scope == .tenant { json.field("all_marketing", true) }
                    if isWeak, let name = key.reason.name {
                        json.field(
                            "note",
                            "Transactional mail is still allowed: the reason \(name) does not stop "
                                + "it, but manual does."
                        )
                    }
                    json.endObject()
                }
            case .resp, .imported, .staged, .mailed, .undone: break  // each has its own writer
            case .step: break
            case .consent(let covered, let already, let left, let stops):
                answer.json { json in
                    json.beginObject()
                    json.field("covered", covered)
                    if already > 0 { json.field("already", already) }
                    json.key("left")
                    json.beginArray()
                    for id in left { json.string(id.span) }
                    json.endArray()
                    json.key("stopped_by")
                    json.value(stops)
                    json.endObject()
                }
            }
        case .refused(let refusal):
            if case .optOut(let response, _, _) = waiting, response.isPage {
                answer.tryAgain(PageTranslator(ofPage: response.body, look), look)
            } else {
                refusal.write(into: &answer)
            }
        }
    }
}

extension PendingWrite.Answer {
    /// Whether the answer has room for an undo.
    var offersUndo: Bool {
        if case .optOut(let response, _, _) = self { return response.hasUndoPlace }
        if case .step(let keys, _) = self { return !keys.isEmpty }
        return false
    }
}

extension WriteOutcome {
    /// One reply for each command of the run that waited.
    func write(_ waiting: PendingWrite.Answer, into replies: inout RESPReplies) {
        guard case .resp(let owed) = waiting else { return }
        for reply in owed {
            switch (self, reply) {
            case (_, .denied(let denied)): replies.error(denied.text)
            case (.durable, .added(let count)): replies.integer(count)
            case (.durable, .addedInPart): replies.error(RESPDenied.member.text)
            case (.refused(let refusal), _): replies.error(refusal.respError)
            }
        }
    }
}

extension Refusal {
    /// The error of RESP; a client library raises it.
    var respError: StaticString {
        switch self {
        case .notDurable: "NOTDURABLE not yet on enough disks; nothing is lost, send it again"
        case .full: "NOTDURABLE this node's disk is full; try another node"
        case .busy: "NOTDURABLE too many writes are waiting; send it again in a moment"
        case .failed: "NOTDURABLE this node's disk failed; try another node"
        case .evicted: "NOTDURABLE this node was evicted; try another node"
        case .outOfContact: "NOTDURABLE this node is out of contact; try another node"
        case .otherBody, .unobserved, .superseded, .notChosen, .unready:
            "REFUSED the request was refused"
        }
    }
}

extension Response {
    /// Whether a person reads it in a browser.
    var isPage: Bool { contentType.holds(ignoringCase: "text/html", at: 0) }

    /// Sends a function's response with the headers that every page must carry.
    package func write(
        body: [UInt8],
        durability: Durability?,
        receipt: String? = nil,
        isRetried: Bool = false,
        into answer: inout HTTPAnswer
    ) {
        answer.start(isRetried ? .unavailable : HTTPStatus.of(status))
        if isRetried { answer.field("Retry-After", "2") }
        for header in PageHeaders.all { answer.field(header.name, header.value) }
        if let receipt { answer.field("Quell-Receipt", receipt) }
        if let durability { answer.field("Quell-Durability", durability.header) }
        answer.send(type: contentType.span, body.span)
    }
}

extension Durability {
    /// The value of `Quell-Durability`.
    package var header: StaticString {
        switch self {
        case .quorum: "quorum"
        case .local: "local"
        }
    }
}

extension HTTPStatus {
    /// The statuses that a page may have; anything else is a bad response.
    static func of(_ code: UInt16) -> HTTPStatus {
        switch code {
        case 200: .ok
        case 400: .badRequest
        case 404: .notFound
        case 409: .conflict
        case 413: .contentTooLarge
        default: .internalError
        }
    }
}

extension HTTPAnswer {
    /// What a person reads whose button was not stored: never a problem document, never a 4xx.
    package mutating func tryAgain(_ translator: PageTranslator, _ look: PageLook?) {
        let page = translator.tryAgain(look)
        page.write(body: page.body, durability: nil, isRetried: true, into: &self)
    }
}
