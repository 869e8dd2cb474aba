// A recipient's topics, for the email settings page of an application.
//
// These calls need the scope `resubscribe`. They describe the stored records, and do not
// replace `check` or `prepare` before a message is sent.

internal import Client
internal import Foundation

/// What one recipient gets of one stream.
public struct Preferences: Decodable, Sendable {
    /// One topic of the stream.
    public struct Topic: Decodable, Sendable {
        /// Its name in the API.
        public let name: String
        /// Its title for recipients.
        public let title: String
        /// Its description for recipients.
        public let description: String?
        /// Whether the preference center leaves it out.
        public let hidden: Bool
        /// Whether no suppression stops it.
        public let allowed: Bool
        /// The reasons that stop it, and `domain` for a domain rule.
        public let stoppedBy: [String]
    }

    /// Pass it to `setPreferences`, which then removes only the opt-outs that this state shows.
    public let version: String
    /// The stream.
    public let stream: String
    /// Whether nothing stops any mail of the stream.
    public let allowed: Bool
    /// The reasons that stop some of it.
    public let stoppedBy: [String]
    /// Every topic of the stream.
    public let topics: [Topic]

    fileprivate init(json: String) throws(ClientError) {
        let decoder: JSONDecoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        do { self = try decoder.decode(Preferences.self, from: Data(json.utf8)) } catch {
            throw .malformedAnswer("the response holds no preferences; is it a Quell node?")
        }
    }
}

extension Quell {
    /// Reads which topics of a stream a recipient gets.
    ///
    /// `language` chooses the titles, and has the form of `Accept-Language`.
    public func preferences(
        of address: String,
        stream: String,
        language: String? = nil
    ) throws(QuellError) -> Preferences {
        let bare: String = bareAddress(address)
        return try have { client throws(ClientError) in
            try Preferences(
                json: try client.preferences(address: bare, stream: stream, language: language)
            )
        }
    }

    /// The same without blocking a task.
    public func preferences(
        of address: String,
        stream: String,
        language: String? = nil
    ) async throws(QuellError) -> Preferences {
        try await aside { () throws(QuellError) in
            try self.preferences(of: address, stream: stream, language: language)
        }
    }

    /// Stops and resubscribes topics; returns once that is durable.
    ///
    /// - Parameters:
    ///   - address: the recipient.
    ///   - stream: of the topics.
    ///   - topics: false stops a topic and true resubscribes it; `*` is the whole stream.
    ///   - version: of the state that the recipient saw; required with any true.
    ///   - evidence: how the recipient agreed, with at least `method`; required with any true.
    ///   - lift: `complaint` or `manual`, to remove suppressions of that reason too.
    ///   - ref: your external ID for the recipient.
    /// - Returns: the new state, in which a topic can still be stopped, such as by a hard bounce.
    /// - Throws: `QuellError`, with the status 409 if the recipient has opted out since `version`.
    public func setPreferences(
        of address: String,
        stream: String,
        topics: [String: Bool],
        version: String? = nil,
        evidence: [String: String] = [:],
        lift: [String] = [],
        ref: String? = nil
    ) throws(QuellError) -> Preferences {
        let bare: String = bareAddress(address)
        return try write { client throws(ClientError) in
            let json: String = try client.setPreferences(
                address: bare,
                stream: stream,
                topics: topics,
                version: version,
                evidence: evidence,
                lift: lift,
                ref: ref
            )
            return try Preferences(json: json)
        }
    }

    /// The same without blocking a task.
    public func setPreferences(
        of address: String,
        stream: String,
        topics: [String: Bool],
        version: String? = nil,
        evidence: [String: String] = [:],
        lift: [String] = [],
        ref: String? = nil
    ) async throws(QuellError) -> Preferences {
        try await aside { () throws(QuellError) in
            try self.setPreferences(
                of: address,
                stream: stream,
                topics: topics,
                version: version,
                evidence: evidence,
                lift: lift,
                ref: ref
            )
        }
    }

    /// The URL of a page on which the recipient can stop and resubscribe topics for 24 hours.
    ///
    /// Give it only to a recipient whom your application has authenticated.
    public func manageLink(
        for address: String,
        stream: String,
        ref: String? = nil
    ) throws(QuellError) -> String {
        let bare: String = bareAddress(address)
        return try have { client throws(ClientError) in
            try client.manageLink(address: bare, stream: stream, ref: ref)
        }
    }

    /// The same without blocking a task.
    public func manageLink(
        for address: String,
        stream: String,
        ref: String? = nil
    ) async throws(QuellError) -> String {
        try await aside { () throws(QuellError) in
            try self.manageLink(for: address, stream: stream, ref: ref)
        }
    }
}
