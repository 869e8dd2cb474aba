// Chooses a failure status that the calling email provider retries.
//
//     Amazon SNS    retries only 5xx and 429
//     EventBridge   the same, and 401, 407 and 409
//     Brevo         retries only 429
//     the others    retry any failure that a node reports after authentication
//
// Any other status makes these providers discard the event, which may be an opt-out. Brevo has
// no header of its own, so the node also recognizes it by the URL and by a field of its events.

import FunctionKit
package import NodeAPI
package import Wire

/// Which statuses a caller retries.
package enum RetryRule {
    case anyFailure
    case serverErrors
    case tooManyRequests

    package init(_ call: Call, _ head: borrowing RequestHead, _ bytes: Span<UInt8>) {
        let agent = head.value(of: "user-agent", in: bytes) ?? []
        if head.value(of: "x-amz-sns-message-type", in: bytes) != nil
            || agent.holds("Amazon/EventBridge/", at: 0)
        {
            self = .serverErrors
            return
        }
        let body = call.body
        let isBrevo =
            call.parameter("provider")?.equals("brevo") == true
            || agent.holds(ignoringCase: "brevo", at: 0)
            || agent.holds(ignoringCase: "sendinblue", at: 0)
            || body.indices.prefix(Limits.providerSearchBytes).contains {
                body[$0] == 0x22 && body.holds("\"ts_event\"", at: $0)
            }
        self = isBrevo ? .tooManyRequests : .anyFailure
    }

    /// The status to send instead of this one.
    package func status(for status: HTTPStatus) -> HTTPStatus {
        guard status.code >= 400 else { return status }
        return switch self {
        case .anyFailure: status
        case .serverErrors: status.code < 500 ? .unavailable : status
        case .tooManyRequests: .tooManyRequests
        }
    }
}

extension HTTPAnswer {
    /// Reports a failure with a status that the caller retries.
    package mutating func fail(_ status: HTTPStatus, _ detail: String, _ rule: RetryRule) {
        let sent = rule.status(for: status)
        if sent == .unavailable { return unavailable(detail) }
        start(sent)
        if sent == .tooManyRequests { field("Retry-After", "2") }
        problem(sent, detail: detail)
    }
}
