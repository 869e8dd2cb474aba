// The list of suppressed recipients, for a tenant that stores addresses.

internal import Client
internal import Foundation

/// One page of the suppressed recipients.
public struct Recipients: Sendable {
    /// An active suppression, or an exception that is in effect.
    public struct Record: Decodable, Sendable {
        /// The stream, or `*` for all mail.
        public let stream: String?
        /// The topic, or `*` for the whole stream.
        public let topic: String?
        /// Why the mail is stopped, or `exception`.
        public let reason: String
        /// False for an exception.
        public let suppressed: Bool
        /// When it began, RFC 3339.
        public let since: String?
        /// When it expires, RFC 3339.
        public let until: String?
        /// The external ID.
        public let ref: String?
        /// The domain of a domain rule.
        public let domain: String?
    }

    /// One recipient, or the rules of one domain.
    public struct Entry: Decodable, Sendable {
        /// The recipient hash.
        public let recipient: String
        /// Nil if Quell does not have it.
        public let address: String?
        /// The records that match the filter.
        public let records: [Record]
    }

    /// It can be empty although more pages follow.
    public let recipients: [Entry]
    /// Pass it as `after` for the next page; nil on the last one.
    public let next: String?
}

extension Quell {
    /// Reads up to `limit` suppressed recipients, at most 1,000; needs the scope `addresses`.
    public func recipients(
        after: String? = nil,
        limit: Int = 100,
        stream: String? = nil,
        reason: String? = nil
    ) throws(QuellError) -> Recipients {
        try have(patience: .milliseconds(2_500)) { client throws(ClientError) in
            let page: RecipientPage =
                try client.recipients(after: after, limit: limit, stream: stream, reason: reason)
            let json: String = "[" + page.entries.map(\.json).joined(separator: ",") + "]"
            do {
                let all = try JSONDecoder().decode([Recipients.Entry].self, from: Data(json.utf8))
                return Recipients(recipients: all, next: page.next)
            } catch { throw ClientError.malformedAnswer("the response holds no recipients") }
        }
    }

    /// The same without blocking a task.
    public func recipients(
        after: String? = nil,
        limit: Int = 100,
        stream: String? = nil,
        reason: String? = nil
    ) async throws(QuellError) -> Recipients {
        try await aside { () throws(QuellError) in
            try self.recipients(after: after, limit: limit, stream: stream, reason: reason)
        }
    }
}
