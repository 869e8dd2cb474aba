// Chooses the stream and topic of a message, from its `X-Quell-` headers and the node's rules.
//
//     user listmonk marketing/news           the SASL login name
//     sender @shop.example.com receipts      the envelope sender: an address, or @domain
//     from news@example.com marketing/news   the address in From, in the same way
//     header List-Id=offers marketing/offers a field exists, or contains the text after `=`
//     default skip                           everything else; `skip` passes it without a check
//
// The first rule that matches applies. Headers override its stream and topic, but not its tenant.

/// The key `milter_rules`.
package struct MilterRules: Equatable, Sendable {
    private enum Condition: Equatable, Sendable {
        case user(String)
        case sender(String)
        case author(String)
        case header(String, containing: [Character])
        case always

        func matches(_ message: MilterMessage) throws(MilterError) -> Bool {
            func fits(_ address: [UInt8], _ pattern: String) -> Bool {
                pattern.hasPrefix("@") ? address.ends(with: pattern) : address.lowered == pattern
            }
            switch self {
            case .user(let name): return message.user.lowered == name
            case .sender(let pattern): return fits(message.sender, pattern)
            case .author(let pattern): return fits(message.author, pattern)
            case .always: return true
            case .header(let name, let text):
                for field in message.fields where field.name == name {
                    if text.isEmpty { return true }
                    let decoded: HeaderText = HeaderText(field.value)
                    let value: [Character] = decoded.folded
                    if value.indices.contains(where: { value[$0...].starts(with: text) }) {
                        return true
                    }
                    guard decoded.charset != .unknown else {
                        throw MilterError("a rule cannot read the charset of \(name); use UTF-8")
                    }
                }
                return false
            }
        }
    }

    private struct Rule: Equatable, Sendable {
        let condition: Condition
        /// The condition as it is written; empty for `default`.
        let name: String
        /// Nil for `skip`.
        let place: Place?
    }

    /// `[TENANT@]STREAM[/TOPIC]`; whether these exist is decided with each message.
    struct Place: Equatable, Sendable {
        var tenant: ArraySlice<UInt8>?
        var stream: ArraySlice<UInt8>
        var topic: ArraySlice<UInt8>?

        init(_ text: [UInt8]) {
            stream = text[...]
            if let at = stream.firstIndex(of: UInt8(ascii: "@")) {
                (tenant, stream) = (stream[..<at], stream[(at + 1)...])
            }
            if let at = stream.firstIndex(where: { "/:".utf8.contains($0) }) {
                (stream, topic) = (stream[..<at], stream[(at + 1)...])
            }
        }

        var text: [UInt8] {
            var text: [UInt8] = tenant.map { Array($0) + "@".utf8 } ?? []
            text += stream
            if let topic { text += Array("/".utf8) + topic }
            return text
        }
    }

    static let noStream: MilterError = MilterError(
        "no stream for this message; add an X-Quell-Stream header or a rule in milter_rules"
    )

    private var rules: [Rule] = []

    /// No rules: only headers choose a stream.
    package init() {}

    /// Reads one rule from each text.
    package init(_ texts: [String]) throws(MilterError) {
        guard texts.count <= Limits.rulesCount else {
            throw MilterError("has more than \(Limits.rulesCount) rules")
        }
        for text in texts {
            let words: [[UInt8]] = text.utf8.split(whereSeparator: \.isBlank).map { Array($0) }
            guard let place = words.last, let condition = Self.condition(Array(words.dropLast()))
            else {
                throw MilterError(
                    "`\(text)` is not a rule; write `user NAME`, `sender ADDRESS`, `from @DOMAIN`, "
                        + "`header NAME=TEXT` or `default`, followed by STREAM/TOPIC or `skip`"
                )
            }
            guard rules.last?.condition != .always else {
                throw MilterError("`\(text)` is never reached; put `default` last")
            }
            let isSkipped: Bool = place.elementsEqual("skip".utf8)
            let written: [UInt8] = Array(words.dropLast().joined(separator: [0x20]))
            let name: String = condition == .always ? "" : String(decoding: written, as: UTF8.self)
            rules.append(
                Rule(condition: condition, name: name, place: isSkipped ? nil : Place(place))
            )
        }
    }

    private static func condition(_ words: [[UInt8]]) -> Condition? {
        guard words.count >= 2 else { return words.map(\.lowered) == ["default"] ? .always : nil }
        let hasText: Bool = words[0].lowered == "header" && words[1].contains(UInt8(ascii: "="))
        guard words.count == 2 || hasText else { return nil }
        let pattern: String = words[1].lowered
        let isAddress: Bool =
            pattern.contains("@") && !pattern.hasSuffix("@")
            && !pattern.contains { "*<>".contains($0) }
        switch words[0].lowered {
        case "user": return .user(pattern)
        case "sender" where isAddress: return .sender(pattern)
        case "from" where isAddress: return .author(pattern)
        case "header":
            let name: ArraySlice<UInt8> = words[1].prefix { $0 != UInt8(ascii: "=") }
            guard !name.isEmpty, !name.contains(UInt8(ascii: ":")) else { return nil }
            let all: [UInt8] = Array(words.dropFirst().joined(separator: [0x20]))
            let text: HeaderText = HeaderText(Array(all.dropFirst(name.count + 1)))
            return .header(name.lowered, containing: text.folded)
        default: return nil
        }
    }

    private func firstRule(for message: MilterMessage) throws(MilterError) -> Rule? {
        for rule in rules {
            if try rule.condition.matches(message) { return rule }
        }
        return nil
    }

    /// The name of what classifies a message, and the tenant of its rule or else of any rule.
    func origin(of message: MilterMessage) -> (rule: String, tenant: [UInt8]?) {
        var rule: Rule?
        do { rule = try firstRule(for: message) } catch { rule = nil }
        let tenant: ArraySlice<UInt8>? =
            rule?.place?.tenant ?? rules.compactMap { $0.place?.tenant }.first
        var name: String = message.isAutomaticResponse ? "bounce" : rule?.name ?? ""
        if message.fields["x-quell-stream"] != nil { name = "message" }
        return (name, tenant.map { Array($0) })
    }

    /// The `[TENANT@]STREAM[/TOPIC]` of a message; nil if it passes without a check.
    func place(of message: MilterMessage) throws(MilterError) -> [UInt8]? {
        let stream: [UInt8]? = try message.instruction("x-quell-stream")
        let topic: [UInt8] = try message.instruction("x-quell-topic") ?? []
        if stream == nil, message.isAutomaticResponse { return nil }
        var rule: Rule?
        do { rule = try firstRule(for: message) } catch {
            // A message that names its stream needs a rule only if rules choose the tenant.
            guard stream != nil, rules.allSatisfy({ $0.place?.tenant == nil }) else { throw error }
        }
        guard var place = stream.map(Place.init) ?? rule?.place else {
            if rule != nil, topic.isEmpty { return nil }
            throw Self.noStream
        }
        guard !place.stream.isEmpty else { throw MilterError("the stream's name is empty") }
        if let tenant = rule?.place?.tenant {
            guard place.tenant == nil || place.tenant == tenant else {
                throw MilterError("X-Quell-Stream names another tenant than the matching rule")
            }
            place.tenant = tenant
        }
        // A header that only repeats the rule's stream keeps the rule's topic.
        if topic.isEmpty, place.topic == nil, place.stream == rule?.place?.stream {
            place.topic = rule?.place?.topic
        }
        if !topic.isEmpty {
            guard stream == nil || place.topic == nil || place.topic == topic[...] else {
                throw MilterError("X-Quell-Stream and X-Quell-Topic name different topics")
            }
            place.topic = topic[...]
        }
        return place.text
    }
}

extension MilterMessage {
    /// The value of an `X-Quell-` field, which may be repeated only with the same value.
    func instruction(_ name: String) throws(MilterError) -> [UInt8]? {
        let values: [[UInt8]] = fields.filter { $0.name == name }.map(\.value)
        guard let value = values.first else { return nil }
        guard values.allSatisfy({ $0 == value }) else {
            throw MilterError("the header \(name) is given twice with different values")
        }
        let text: HeaderText = HeaderText(value)
        guard text.charset == .utf8 else {
            throw MilterError("the header \(name) is encoded in another charset than UTF-8")
        }
        return text.bytes
    }
}
