// What a check function declares about its inputs and its reasons, and what a sender may pass.
//
//     context: tenant,tag,attributes     in function.yaml, these are words under `sees`
//     requires: country                  a message without one of these attributes is postponed
//     reasons: no_consent,too_young      the reasons with which it may deny

public import FunctionKit

/// Why a rule has denied or postponed a message.
public struct DenialReason: Equatable, Sendable {
    /// Its place in `RuleTerms.reasonNames`.
    public let index: Int

    /// The rule gave no reason.
    public static let unnamed: DenialReason = DenialReason(index: 0)
    /// The rule failed, or this node cannot run it.
    public static let failed: DenialReason = DenialReason(index: 1)
    /// The rule's frequency cap is spent, or cannot be counted now.
    public static let cap: DenialReason = DenialReason(index: 2)
    fileprivate static let builtInNames: [String] = ["unnamed", "rule_failed", "frequency_cap"]
}

/// The part of a manifest that only rules have.
public struct RuleTerms: Equatable, Sendable {
    /// The words under `sees` that ask for a part of the context, with their flags in a request.
    public static let contextWords: [(word: String, flag: UInt8)] = [
        ("tenant", Abi.tenantFlag), ("tag", Abi.tagFlag), ("attributes", Abi.attributesFlag),
    ]

    /// The flags of the parts that the rule sees.
    public private(set) var contextFlags: UInt8 = 0
    /// The attributes without which it is not called.
    public private(set) var requires: [String] = []
    /// The reasons that it may give.
    public private(set) var reasons: [String] = []
    private var codes: [UInt32] = []

    /// A rule that requires attributes also sees them.
    public init(sees: [String] = [], requires: [String] = [], reasons: [String] = []) {
        for (word, flag) in RuleTerms.contextWords where sees.contains(word) {
            contextFlags |= flag
        }
        if !requires.isEmpty { contextFlags |= Abi.attributesFlag }
        self.requires = requires
        self.reasons = reasons
        codes = reasons.map { Abi.reasonCode($0.utf8) }
    }

    /// Whether the manifest declares none of this.
    public var isEmpty: Bool { contextFlags == 0 && reasons.isEmpty }

    /// Whether the rule sees the tag or attributes.
    public var dependsOnSender: Bool { contextFlags & ~Abi.tenantFlag != 0 }

    /// The name of each reason that a denial by this rule can have.
    public var reasonNames: [String] {
        DenialReason.builtInNames + reasons + requires.map { "missing_attribute:\($0)" }
    }

    /// The declared reason with this code.
    public func reason(code: UInt32) -> DenialReason? {
        codes.firstIndex(of: code).map { DenialReason(index: DenialReason.builtInNames.count + $0) }
    }

    /// The name of the declared reason with this code.
    package func name(ofReason code: UInt32) -> String? {
        codes.firstIndex(of: code).map { reasons[$0] }
    }

    /// The reason for the first required attribute that is missing; nil if none is.
    public func missing(in attributes: CheckAttributes) -> DenialReason? {
        let found: Int? = requires.firstIndex { name in
            attributes.firstValue { $0.elementsEqual(name.utf8) } == nil
        }
        return found.map { DenialReason(index: DenialReason.builtInNames.count + codes.count + $0) }
    }

    /// The attribute that a reason of `missing(in:)` is about; nil for any other reason.
    public func attribute(missingFor reason: DenialReason) -> String? {
        let at: Int = reason.index - DenialReason.builtInNames.count - codes.count
        return requires.indices.contains(at) ? requires[at] : nil
    }

    private var sees: [String] {
        RuleTerms.contextWords.filter { contextFlags & $0.flag != 0 }.map(\.word)
    }

    /// The names and words of its lines in a signed manifest.
    var lines: [(String, [String])] {
        [("context", sees), ("requires", requires), ("reasons", reasons)]
    }

    /// Takes one of those lines.
    mutating func read(_ name: Substring?, _ words: [String]) {
        self = RuleTerms(
            sees: name == "context" ? words : sees,
            requires: name == "requires" ? words : requires,
            reasons: name == "reasons" ? words : reasons
        )
    }

    /// The key of function.yaml that is not valid, and what to do about it.
    func fault(_ kind: FunctionKind) -> (line: String, fix: String)? {
        let lists: [(key: String, names: [String], most: Int)] = [
            ("requires", requires, Limits.attributesCount),
            ("reasons", reasons, Limits.ruleReasonsCount),
        ]
        for (key, names, most) in lists where !names.isEmpty {
            if kind != .check { return (key, "only a function of kind check can have it") }
            if names.count > most { return (key, "write \(most) at most") }
            if !names.allSatisfy({ isRuleName($0.utf8) }) || Set(names).count != names.count {
                return (key, "names must be unique and have \(ruleNameWords)")
            }
        }
        if let taken = reasons.first(where: DenialReason.builtInNames.contains) {
            return ("reasons", "Quell itself reports `\(taken)`; choose another name")
        }
        guard Set(codes).count != codes.count else { return nil }
        return ("reasons", "two names have the same hash; rename one")
    }
}

private let ruleNameWords: String = "1 to \(Limits.ruleNameBytes) of a-z 0-9 _, a letter first"

private func isRuleName(_ name: some Collection<UInt8>) -> Bool {
    name.count <= Limits.ruleNameBytes && name.first.map { (0x61...0x7a).contains($0) } == true
        && name.allSatisfy {
            (0x61...0x7a).contains($0) || (0x30...0x39).contains($0) || $0 == 0x5f
        }
}

extension CheckAttributes {
    /// The start of a query parameter that passes an attribute.
    public static let queryPrefix: String = "attributes."

    /// Adds a sender's attribute, unless its value is empty; returns why it is refused, or nil.
    public mutating func admit(name: [UInt8], value: [UInt8]) -> String? {
        guard isRuleName(name) else { return "An attribute's name must have \(ruleNameWords)." }
        var subject: String { "The attribute `\(String(decoding: name, as: UTF8.self))`" }
        guard value.count <= Limits.attributeValueBytes else {
            return "\(subject) has more than \(Limits.attributeValueBytes) bytes."
        }
        guard String(validating: value, as: UTF8.self) != nil,
            !value.contains(where: { $0 < 0x20 || $0 == 0x7f })
        else { return "\(subject) must be UTF-8 without control characters." }
        var count: Int = 0
        let known: ArraySlice<UInt8>? = firstValue {
            count += 1
            return $0.elementsEqual(name)
        }
        if let known { return known.elementsEqual(value) ? nil : "\(subject) is given twice." }
        guard !value.isEmpty else { return nil }
        guard count < Limits.attributesCount,
            bytes.count - 2 * count + name.count + value.count <= Limits.attributesBytes
        else {
            return "A message can have \(Limits.attributesCount) attributes, with "
                + "\(Limits.attributesBytes) bytes of names and values in all."
        }
        append(name: name, value: value)
        return nil
    }
}
