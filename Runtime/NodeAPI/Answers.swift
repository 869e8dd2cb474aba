// Responses that both HTTP listeners send: JSON, and problem documents for errors.

package import Cluster
package import Wire

extension HTTPAnswer {
    /// A whole 200 answer in JSON.
    package mutating func json(_ body: (inout JSONWriter) -> Void) {
        json(status: .ok, body)
    }

    /// A whole answer in JSON.
    package mutating func json(status: HTTPStatus, _ body: (inout JSONWriter) -> Void) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Limits.jsonAnswerBytes)
        bytes.appendJSON(body)
        start(status)
        send("application/json", bytes.span)
    }

    /// Says why a request is not served.
    package mutating func refuse(_ refused: Refused) {
        if refused.code == .cacheNode { failure = .wrongNode }
        if let allowed = refused.allowed {
            methodNotAllowed(allowed)
        } else if let seconds = refused.retrySeconds {
            problem(refused.status, "Retry-After", String(seconds), refused.detail, refused.code)
        } else if refused.asksForBasic {
            let challenge: String = "Basic realm=\"quell\""
            problem(refused.status, "WWW-Authenticate", challenge, refused.detail, refused.code)
        } else {
            problem(refused.status, detail: refused.detail, code: refused.code)
        }
    }

    /// 405 with the methods that would work.
    package mutating func methodNotAllowed(_ allowed: String) {
        problem(.methodNotAllowed, "Allow", allowed, "Allowed here: \(allowed).")
    }

    /// 503 with Retry-After.
    package mutating func unavailable(_ detail: String, code: ErrorCode? = nil) {
        problem(.unavailable, "Retry-After", "2", detail, code)
    }

    /// A problem document with one more field in its head.
    private mutating func problem(
        _ status: HTTPStatus,
        _ name: StaticString,
        _ value: String,
        _ detail: String,
        _ code: ErrorCode? = nil
    ) {
        var bytes: [UInt8] = []
        bytes.appendJSON { json in
            json.beginObject()
            json.field("type", "about:blank")
            json.field("title", status.reason)
            json.field("status", status.code)
            json.field("detail", detail)
            if let code { json.field("code", code.rawValue) }
            json.endObject()
        }
        start(status)
        field(name, value)
        send("application/problem+json", bytes.span)
    }
}

extension Refusal {
    /// What went wrong, what is safe to assume, what to do.
    package var detail: String {
        switch self {
        case .notDurable:
            "The request is not yet on enough disks. Send it again."
        case .full: "This node's disk is full, so it accepts no writes. Try another node."
        case .busy: "Too many writes are waiting. Send the request again in a moment."
        case .failed: "This node's disk failed, so it accepts no writes. Try another node."
        case .otherBody:
            "This Idempotency-Key was already used with another body. Use a new key."
        case .unobserved:
            "An ID in `observed` names a write that this node does not have. Fetch the IDs again."
        case .superseded:
            "Another change of the voters came first. Check `quell voters list`, then try again."
        case .notChosen:
            "No majority of the voters responded in time. The change may still take effect; check "
                + "`quell voters list`."
        case .unready:
            "Too few other voters have caught up to replace that voter. Wait until `quell voters "
                + "list` shows them seated."
        case .evicted: "This node was evicted and accepts no writes. Try another node."
        case .outOfContact:
            "This node is out of contact with the voters, so it removes no suppression and erases "
                + "nothing. Try another node."
        }
    }

    package func write(into answer: inout HTTPAnswer) {
        switch self {
        case .otherBody: answer.problem(.unprocessable, detail: detail)
        case .unobserved, .superseded, .unready: answer.problem(.conflict, detail: detail)
        case .notDurable, .full, .busy, .failed, .notChosen, .evicted, .outOfContact:
            answer.unavailable(detail)
        }
    }
}

extension JSONWriter {
    /// `staleness_ms`, null without a proof.
    package mutating func staleness(_ nanos: UInt64?) {
        key("staleness_ms")
        if let nanos { integer(nanos / 1_000_000) } else { null() }
    }

    /// A list of nodes by name.
    package mutating func nodes(_ name: StaticString, _ all: [String]) {
        key(name)
        beginArray()
        for one in all.sorted() { string(one) }
        endArray()
    }
}
