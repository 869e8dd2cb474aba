// What a manifest may say on top: who may ask and where, and what the handler is told.
//
//     callers: basic,mailgun MAILGUN_SIGNING_KEY
//     headers: user-agent                     in lower case
//     variables: BRAND=Example%20Ltd          all but letters, digits and -._~ as %XX
//     secrets: SHOP_KEY                       names alone; a tenant sets the values
//     routes: /pages/*,/offer                 paths beside /f/NAME/ (FunctionRoute.swift)
//     sees: address,names                     what a check is told beside hashes and IDs
//     forms: true                             a page has its own forms, and may attach feedback
//     classes: marketing                      the one stream class that a check governs
//     use_previous: true                      the previous version may replace one that suppresses
//     required_variables: BRAND               every deploy must set these
//     deployed_variables: BRAND=Shop          from `--var`; fixtures do not see them
//     context, requires, reasons              of a check (RuleTerms.swift)
//
// These lines stand behind the sixteen that every manifest has, in this order, each only where it
// says something. So the manifests of earlier releases are as they were, to the byte.

public import FunctionKit

/// A value that stands in the manifest itself.
public struct Variable: Equatable, Sendable {
    /// As a secret's.
    public let name: String
    /// Any text.
    public let value: String

    /// Names a value.
    public init(name: String, value: String) {
        self.name = name
        self.value = value
    }
}

/// The lines that few functions need.
public struct Grants: Equatable, Sendable {
    /// How callers may prove who they are, besides an API key as `Bearer`.
    public var callers: [CallerProof] = []
    /// Headers of the request that the handler sees.
    public var headers: [String] = []
    /// Values that it sees.
    public var variables: [Variable] = []
    /// The variables that every deploy must set.
    public var requiredVariables: [String] = []
    /// The values from `--var`, which replace those of `variables` except in fixtures.
    public var deployedVariables: [Variable] = []
    /// Secrets that it sees.
    public var secrets: [String] = []
    /// Paths beside /f/NAME/.
    public var routes: [FunctionRoute] = []
    /// A check is told the recipient's address.
    public var seesAddress: Bool = false
    /// A check is told the names of stream and topic.
    public var seesNames: Bool = false
    /// A page gets the posts of its own forms, and may attach feedback to an opt-out.
    public var hasForms: Bool = false
    /// The one stream class that a check governs; nil if it governs both.
    public var onlyClass: StreamClass?
    /// The previous version may replace this one after a failure, although this one can suppress.
    public var usesPrevious: Bool = false
    /// What a check sees of the sender's context, what it requires, and its reasons.
    public var terms: RuleTerms = RuleTerms()

    /// The tenant for which the function verifies its own callers; nil if the node verifies them.
    public var callerTenant: String? { callers.first?.tenant }

    /// Whether an `http` function that can suppress may accept these methods.
    public func maySuppress(with methods: [FunctionMethod]) -> Bool {
        callerTenant == nil ? methods == [.post] : methods.contains(.post)
    }

    /// Whether a check is called for messages of this class.
    public func governs(_ streamClass: StreamClass) -> Bool {
        onlyClass == nil || onlyClass == streamClass
    }

    /// The flags of its batches of checks.
    var seesFlags: UInt8 {
        (seesAddress ? Abi.addressesFlag : 0) | (seesNames ? Abi.namesFlag : 0) | terms.contextFlags
    }

    /// None.
    public init() {}

    /// The lines, each with its end.
    var lines: [String] {
        func word(_ one: Variable) -> String { "\(one.name)=\(Grants.encoded(one.value))" }
        let variables: [String] = variables.map(word)
        let sees: [String] = (seesAddress ? ["address"] : []) + (seesNames ? ["names"] : [])
        let forms: [String] = hasForms ? ["true"] : []
        let classes: [String] = onlyClass.map { [$0.name] } ?? []
        let previous: [String] = usesPrevious ? ["true"] : []
        let all: [(String, [String])] = [
            ("callers", callers.map(\.words)), ("headers", headers), ("variables", variables),
            ("secrets", secrets), ("routes", routes.map(\.pattern)), ("sees", sees),
            ("forms", forms), ("classes", classes), ("use_previous", previous),
            ("required_variables", requiredVariables),
            ("deployed_variables", deployedVariables.map(word)),
        ]
        return (all + terms.lines).compactMap { name, words in
            words.isEmpty ? nil : "\(name): \(words.joined(separator: ","))\n"
        }
    }

    /// Reads what `lines` wrote; whoever does compares the bytes.
    init(_ lines: ArraySlice<Substring>) throws(LoadError) {
        for line in lines {
            let parts = line.split(separator: ": ", maxSplits: 1)
            let words = parts.count == 2 ? parts[1].split(separator: ",") : []
            switch parts.first {
            case "callers": callers = words.compactMap(CallerProof.init(words:))
            case "headers": headers = words.map(String.init)
            case "variables": variables = words.compactMap(Grants.variable)
            case "required_variables": requiredVariables = words.map(String.init)
            case "deployed_variables": deployedVariables = words.compactMap(Grants.variable)
            case "secrets": secrets = words.map(String.init)
            case "routes": routes = words.compactMap { FunctionRoute(String($0)) }
            case "sees":
                (seesAddress, seesNames) = (words.contains("address"), words.contains("names"))
            case "forms": hasForms = true
            case "classes": onlyClass = words == ["marketing"] ? .marketing : .transactional
            case "use_previous": usesPrevious = true
            case "context", "requires", "reasons": terms.read(parts.first, words.map(String.init))
            default: throw .artifact("`\(parts.first ?? "")` of its manifest is not known")
            }
        }
    }

    /// The line that no manifest may have, and what to do about it; nil when all is well.
    public func fault(_ kind: FunctionKind, mayStage: Bool) -> (line: String, fix: String)? {
        let most = Limits.grantedNamesCount
        let names = variables.map(\.name) + secrets
        let rule = "names must be unique and have 1 to 64 of A-Z 0-9 _, a letter first"
        let isWhole = names.allSatisfy(CallerProof.isSecret) && Set(names).count == names.count
        if !callers.isEmpty {
            if !mayStage || kind != .http {
                return (
                    "callers",
                    "only a function of kind http that stages suppressions can have callers"
                )
            }
            if callers.count > Limits.callersCount {
                return ("callers", "write \(Limits.callersCount) at most")
            }
            if callers.count > 1, callers.contains(where: { $0.tenant != nil }) {
                return ("callers", "`proof: function` admits every caller; remove the others")
            }
        }
        if !headers.isEmpty {
            if kind != .http { return ("headers", "only a function of kind http can read them") }
            if headers.count > most { return ("headers", "write \(most) at most") }
            if !headers.allSatisfy(CallerProof.isHeader) || Set(headers).count != headers.count {
                return ("headers", "write names of headers, each once")
            }
            // With `proof: function`, the node withholds a header that holds one of its keys.
            let keys: [String] =
                callerTenant == nil ? ["authorization"] + callers.compactMap(\.keyHeader) : []
            if keys.contains(where: headers.contains) {
                return ("headers", "a function cannot read the caller's key; leave it out")
            }
        }
        if !variables.isEmpty {
            if !isWhole { return ("variables", rule) }
            let bytes: Int = [variables, servingVariables].reduce(0) { most, all in
                max(most, all.reduce(0) { $0 + $1.value.utf8.count })
            }
            if variables.count > most || bytes > Limits.variablesBytes {
                return ("variables", "write \(most) at most, \(Limits.variablesBytes) bytes in all")
            }
        }
        let declared: [String] = variables.map(\.name)
        if let name = requiredVariables.first(where: { !declared.contains($0) }) {
            return ("required_variables", "give \(name) a value for fixtures under `variables`")
        }
        if !secrets.isEmpty {
            if kind != .http, kind != .forward {
                return ("secrets", "only a function of kind http or forward can read them")
            }
            if secrets.count > most { return ("secrets", "write \(most) at most") }
            if !isWhole { return ("secrets", rule) }
        }
        if !routes.isEmpty {
            if kind == .check || kind == .forward {
                return ("routes", "a \(kind.rawValue) function has no routes")
            }
            if kind != .http, !routes.allSatisfy(\.isOpen) {
                return ("routes", "write `/pages/*` where a link's token follows")
            }
            if routes.count > Limits.routesCount {
                return ("routes", "write \(Limits.routesCount) at most in addition to /f/")
            }
            if Set(routes).count != routes.count { return ("routes", "write each path once") }
        }
        if let fault = terms.fault(kind) { return fault }
        if seesFlags != 0, kind != .check {
            return ("sees", "only a function of kind check can have it")
        }
        if onlyClass != nil, kind != .check {
            return ("classes", "only a function of kind check can have it")
        }
        if usesPrevious, !mayStage || kind != .http {
            return ("failure", "only an http function that can suppress can have `use_previous`")
        }
        if hasForms, kind.abi != .link {
            return ("capabilities", "only kinds unsubscribe and preferences can have `forms`")
        }
        return nil
    }

    /// What to do about rules that conflict with `sees`; nil if there are none.
    public func seesConflict(_ spec: FunctionSpec) -> String? {
        if seesAddress, spec.capabilities.contains(.log) {
            return "a function that sees addresses cannot log; remove `log` from `capabilities`"
        }
        if spec.kind == .check, !variables.isEmpty, spec.requestBytes < Limits.variablesCheckBytes {
            return "`variables` need `limits.request_bytes` of \(Limits.variablesCheckBytes)"
        }
        let least: Int =
            terms.contextFlags == 0 ? Limits.detailedCheckBytes : Limits.contextCheckBytes
        guard seesFlags != 0, spec.requestBytes < least else { return nil }
        return "it needs `limits.request_bytes` of at least \(least)"
    }

    /// The first secret that a function needs to verify its callers, and that has no value.
    ///
    /// A script would sign with the text "undefined", which a forger knows too.
    public func missingSecret(among values: NamedValues) -> String? {
        guard callerTenant != nil else { return nil }
        let known: [[UInt8]] = values.pairs.map(\.name)
        return secrets.first { !known.contains(Array($0.utf8)) }
    }

    /// The secrets of a fixture, where each value is the secret's name.
    var fixtureSecrets: NamedValues {
        NamedValues(secrets.map { (name: Array($0.utf8), value: Array($0.utf8)) })
    }

    /// The deployed variables, and those of these secrets that the manifest names.
    func variables(with secrets: NamedValues) -> NamedValues {
        let own = servingVariables.map { (name: Array($0.name.utf8), value: Array($0.value.utf8)) }
        return NamedValues(own + secrets.only(self.secrets).pairs)
    }

    /// What this names under `sees`, `secrets`, `routes` or `callers` and another version does
    /// not; nil: nothing.
    public func surplus(over other: Grants) -> String? {
        if seesAddress, !other.seesAddress { return "sees: [address]" }
        if let secret = secrets.first(where: { !other.secrets.contains($0) }) {
            return "secrets: \(secret)"
        }
        if let route = routes.first(where: { !other.routes.contains($0) }) {
            return "routes: \(route.pattern)"
        }
        let known = other.callers.map(\.words)
        return callers.map(\.words).first { !known.contains($0) }.map { "callers: \($0)" }
    }

    /// Text as one word of a line.
    static func encoded(_ value: String) -> String {
        value.utf8.map { byte -> String in
            switch byte {
            case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f, 0x7e:
                String(UnicodeScalar(byte))
            default: "%" + hexText(byte)
            }
        }.joined()
    }

    private static func variable(_ text: Substring) -> Variable? {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else { return nil }
        return decoded(parts[1]).map { Variable(name: String(parts[0]), value: $0) }
    }

    /// What `encoded` wrote; nil for what cannot be read.
    static func decoded(_ word: Substring) -> String? {
        let bytes = Array(word.utf8)
        return Percent.decode(bytes.span, in: bytes.indices, plusIsSpace: false).map {
            String(decoding: $0, as: UTF8.self)
        }
    }
}

extension Request {
    /// The same as one version may see it: of what the host knows, only what its manifest names.
    func told(by grants: Grants) -> Request {
        if grants.variables.isEmpty, headers == NamedValues(), variables == NamedValues() {
            return self
        }
        var told = self
        told.headers = headers.only(grants.headers)
        told.variables = grants.variables(with: variables)
        return told
    }
}

extension NamedValues {
    fileprivate func only(_ names: [String]) -> NamedValues {
        let names = names.map { Array($0.utf8) }
        return NamedValues(pairs.filter { names.contains($0.name) })
    }
}
