// Fixtures of functions that shape the pages of links, and of checks.
//
//     GET /u/TOKEN                        a link of tenant `demo`, about its topic `news`
//     POST /u/TOKEN                       what the node has done before is read
//     (a blank line, then) confirm=1      from the form, as on a node; `undo=late` comes too late
//     (or) quell-form=survey&why=x        the page's own form; the answer may have `Feedback: x`
//     GET /u/BROKEN                       a link that does not open
//
//     GET /v1/check?stream=marketing      one message; `transactional` is of that class, all else
//     Date: 2026-12-22T22:30:00Z          marketing. Answers: `allow`, `deny`, `at most 3`,
//                                         `not before 2026-12-23T07:00:00Z`
//     ...&topic=news&address=a@b.example  what a function sees with `sees`
//     ...&tenant=demo&tag=spring&attributes.country=DE

import Address
import FunctionHost
import FunctionKit
import NodeConfig
import Suppression
import Wire

extension FixtureText {
    private static let claims = TokenClaims(
        scope: Scope(stream: StreamID(raw: 0x6d61_726b), topic: TopicID(raw: 0x6e65_7773)),
        person: Person(
            tenant: TenantID(raw: 0x6465_6d6f),
            recipient: Recipient(high: 0x1111, low: 0x2222)
        ),
        tenantName: Array("demo".utf8),
        streamName: Array("marketing".utf8),
        topicName: Array("news".utf8)
    )
    private static let topics = [(0x6e65_7773, "news"), (0x6f66_6665, "offers")].map {
        TopicChoice(id: TopicID(raw: $0), name: Array($1.utf8))
    }

    /// A request to a link.
    static func link(
        _ head: [String],
        _ body: [UInt8],
        _ manifest: Manifest
    ) throws(ConfigError) -> [UInt8] {
        guard let (method, target) = asked(head), target[0].hasPrefix("/u/") else {
            throw ConfigError("line 1 is not a request to a link; write `GET /u/TOKEN`")
        }
        let fields = try fields(head)
        let isOpen = target[0] == "/u/TOKEN"
        let type = Array((fields["content-type"] ?? "application/x-www-form-urlencoded").utf8)
        let offers = manifest.kind == .preferences
        let intent = Intent.of(method: method, contentType: type, body: body, hasChoices: offers)
        var request = Request(
            method: method,
            path: Array("/u/".utf8),
            body: body,
            contentType: method == .post ? type : [],
            acceptLanguage: Array((fields["accept-language"] ?? "").utf8),
            nowMillis: fields["date"].flatMap { Timestamp.parse($0) } ?? nowMillis,
            claims: isOpen ? claims : nil,
            outcome: isOpen ? outcome(of: intent) : .badToken,
            topics: isOpen && offers ? topics : []
        )
        request.isOwnForm = isOpen && method == .post && intent == .page
        guard !request.isOwnForm || manifest.grants.hasForms else {
            throw ConfigError(
                "posts the page's own form; add `capabilities: {forms: true}` to function.yaml"
            )
        }
        do throws(AbiError) {
            return try Abi.encode(request)
        } catch { throw ConfigError("exceeds the size limit of a request") }
    }

    /// What a node has done before it asks for the page.
    private static func outcome(of intent: Intent) -> Outcome {
        switch intent {
        case .page, .choose(.topics([])): .page
        case .oneClick: .oneClick
        case .confirm(let all): all ? .confirmedAll : .confirmed
        case .undo(let token): token == Array("late".utf8) ? .undoRefused : .undone
        case .choose: .chosen
        }
    }

    /// A question about one message.
    static func check(_ head: [String], _ manifest: Manifest) throws(ConfigError) -> [UInt8] {
        let grants: Grants = manifest.grants
        guard let (_, target) = asked(head), target[0] == "/v1/check", target.count == 2 else {
            throw ConfigError(
                "line 1 is not a check request; write `GET /v1/check?stream=marketing`"
            )
        }
        let fields = try fields(head)
        var now = nowMillis
        if let date = fields["date"] {
            guard let read = Timestamp.parse(date) else {
                throw ConfigError("`Date: \(date)` is not a time; write 2026-12-22T22:30:00Z")
            }
            now = read
        }
        let isReceipt = target[1].split(separator: "&").contains("stream=transactional")
        let item = CheckItem(
            scope: claims.scope,
            recipient: claims.person.recipient,
            streamClass: isReceipt ? .transactional : .marketing
        )
        let query: [Substring] = target[1].split(separator: "&")
        let stream: [UInt8] = try value(of: "stream", in: query) ?? claims.streamName
        let topic: [UInt8] = try value(of: "topic", in: query) ?? []
        let address: [UInt8] = grants.seesAddress ? try address(in: query) : []
        var call: CheckCall = CheckCall()
        call.append(item, address: address.span) { _ in (stream, topic) }
        if grants.terms.contextFlags != 0 {
            call.attach(try context(in: query, manifest, item.streamClass))
        }
        guard let encoded = call.encoded(for: grants, nowMillis: now) else {
            throw ConfigError("exceeds the size limit of a check request")
        }
        return encoded
    }

    /// What to say about a parameter that a check request does not have; nil if it has none such.
    static func unknownParameter(inCheck bytes: [UInt8]) -> String? {
        guard let (_, target) = asked(split(unmarked(bytes)).head), target.count == 2 else {
            return nil
        }
        let unknown: Substring? = target[1].split(separator: "&").first { field in
            !["stream=", "topic=", "address=", "tenant=", "tag=", CheckAttributes.queryPrefix]
                .contains { field.hasPrefix($0) }
        }
        return unknown.map {
            "`\($0)` is not known; write `stream=`, `topic=`, `address=`, `tenant=`, `tag=` or "
                + "`attributes.NAME=`"
        }
    }

    /// The tenant, tag and attributes of a check.
    private static func context(
        in query: [Substring],
        _ manifest: Manifest,
        _ streamClass: StreamClass
    ) throws(ConfigError) -> CheckContext {
        let owner: [UInt8]? = FunctionName(manifest.spec.name).tenant.map { Array($0.utf8) }
        var context: CheckContext = CheckContext(
            tenant: try value(of: "tenant", in: query) ?? owner ?? claims.tenantName,
            tag: try value(of: "tag", in: query) ?? []
        )
        let most: Int = Suppression.Limits.tagBytes
        guard max(context.tenant.count, context.tag.count) <= most else {
            throw ConfigError("`tenant` and `tag` have \(most) bytes at most")
        }
        for field in query where field.hasPrefix(CheckAttributes.queryPrefix) {
            let key: String = String(field.prefix { $0 != "=" })
            let name: [UInt8] = Array(key.utf8.dropFirst(CheckAttributes.queryPrefix.utf8.count))
            let value: [UInt8] = try value(of: key, in: [field]) ?? []
            if let problem = context.attributes.admit(name: name, value: value) {
                throw ConfigError(problem)
            }
        }
        let terms: RuleTerms = manifest.grants.terms
        guard manifest.grants.governs(streamClass), terms.missing(in: context.attributes) != nil
        else { return context }
        let wanted: String = terms.requires.map { "&attributes.\($0)=VALUE" }.joined()
        throw ConfigError("lacks an attribute that the function requires; add `\(wanted)`")
    }

    /// The address of a check, in the form in which a node passes it to the function.
    private static func address(in query: [Substring]) throws(ConfigError) -> [UInt8] {
        let given: [UInt8] = try value(of: "address", in: query) ?? Array("ada@example.com".utf8)
        var address: CanonicalAddress = CanonicalAddress()
        do { try address.read(given.span) } catch {
            throw ConfigError("`address` is not an e-mail address")
        }
        return address.copy()
    }

    private static func value(
        of name: String,
        in query: [Substring]
    ) throws(ConfigError) -> [UInt8]? {
        guard let field = query.first(where: { $0.hasPrefix(name + "=") }) else { return nil }
        let text: [UInt8] = Array(field.utf8.dropFirst(name.utf8.count + 1))
        guard let value = Percent.decode(text.span, in: text.indices, plusIsSpace: false) else {
            throw ConfigError("`\(name)` has a `%` without two hexadecimal digits")
        }
        return value
    }

    /// The word about that message.
    static func permission(_ line: String) throws(ConfigError) -> [UInt8] {
        if line == "allow" { return [Abi.byte(permission: .allow)] }
        if line == "deny" { return [Abi.byte(permission: .deny)] }
        if line.hasPrefix("deny ") {
            let code: UInt32 = Abi.reasonCode(line.utf8.dropFirst(5))
            return [Abi.deniedWithReason]
                + (0..<4).map { UInt8(truncatingIfNeeded: code >> (8 * $0)) }
        }
        let (often, later) = ("at most ", "not before ")
        if line.hasPrefix(often), let most = Int(line.dropFirst(often.count)), most > 0 {
            return [Abi.byte(permission: .atMost(most))]
        }
        if line.hasPrefix(later), let time = Timestamp.parse(String(line.dropFirst(later.count))) {
            let seconds = UInt32(clamping: (time + 999) / 1_000)
            return [Abi.byte(permission: .notBefore(time))]
                + (0..<4).map { UInt8(truncatingIfNeeded: seconds >> (8 * $0)) }
        }
        throw ConfigError(
            "`\(line)` is not a decision; write `allow`, `deny`, `deny REASON`, `at most 3` or "
                + "`not before 2026-12-23T07:00:00Z`"
        )
    }
}
