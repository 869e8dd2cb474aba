// The part of function.yaml that few functions have: who may ask and where, and what the handler is
// told.

import FunctionHost
import FunctionKit
import NodeConfig

enum ManifestGrants {
    /// The keys of the section `capabilities`.
    static let capabilityKeys: [String] = ["stage", "log", "forms"]
    /// The keys of the section `failure`.
    static let failureKeys: [String] = ["policy", "use_previous"]

    /// Reads it; `stagedEffects` is what one call may stage, `routes` are its own paths.
    static func read(
        _ top: ManifestSection,
        _ kind: FunctionKind,
        _ stagedEffects: Int,
        _ routes: [FunctionRoute]
    ) throws(ConfigError) -> Grants {
        var grants = Grants()
        grants.callers = try callers(top)
        grants.headers = try top.texts("headers").map { $0.lowercased() }
        grants.variables = try top.pairs("variables").map {
            Variable(name: $0.name, value: $0.value)
        }
        grants.requiredVariables = try top.texts("required_variables")
        grants.secrets = try top.texts("secrets")
        grants.routes = routes
        let parts: [String] = ["address", "names"] + RuleTerms.contextWords.map(\.word)
        let sees: [String] = try top.list("sees", among: parts)
        grants.terms = RuleTerms(
            sees: sees,
            requires: try top.texts("requires"),
            reasons: try top.texts("reasons")
        )
        grants.seesAddress = sees.contains("address")
        grants.seesNames = sees.contains("names")
        grants.hasForms =
            try top.section("capabilities", allowed: capabilityKeys)?.flag("forms") ?? false
        grants.onlyClass = try onlyClass(top, kind)
        grants.usesPrevious =
            try top.section("failure", allowed: failureKeys)?.flag("use_previous") ?? false
        if let fault = grants.fault(kind, mayStage: stagedEffects > 0) {
            throw top.wrong(fault.line, "is not valid", fault.fix)
        }
        return grants
    }

    private static func onlyClass(
        _ top: ManifestSection,
        _ kind: FunctionKind
    ) throws(ConfigError) -> StreamClass? {
        let choices: String =
            "write `classes: [marketing]`, or `classes: [marketing, transactional]` if the rule "
            + "may also stop password resets and receipts"
        guard top.has("classes") else {
            if kind == .check { throw top.wrong("classes", "is missing", choices) }
            return nil
        }
        let all: [StreamClass] = [.marketing, .transactional]
        let names: [String] = try top.list("classes", among: all.map(\.name))
        let named: [StreamClass] = all.filter { names.contains($0.name) }
        guard kind == .check else {
            throw top.wrong("classes", "is set", "only kind check can have it; remove it")
        }
        guard !named.isEmpty else { throw top.wrong("classes", "is empty", choices) }
        return named == all ? nil : named[0]
    }

    private static func callers(_ top: ManifestSection) throws(ConfigError) -> [CallerProof] {
        let keys = ["proof", "header", "secret", "certificate", "tenant"]
        var callers: [CallerProof] = []
        for section in try top.sections("callers", allowed: keys) {
            let kind = try section.word("proof", CallerProof.kinds, otherwise: "")
            let proof = CallerProof(
                kind: kind,
                header: try section.optionalText("header"),
                secret: try section.optionalText("secret"),
                certificate: try section.optionalText("certificate"),
                tenant: try section.optionalText("tenant")
            )
            guard let proof else {
                throw section.wrong("proof", "is `\(kind)`", needs(kind))
            }
            callers.append(proof)
        }
        return callers
    }

    /// What a way to prove who calls takes beside its name.
    private static func needs(_ kind: String) -> String {
        let secret = "`secret: NAME`, a name of A-Z 0-9 _"
        return switch kind {
        case "basic": "write nothing beside it"
        case "header": "write `header: NAME` and nothing else beside it"
        case "function": "write `tenant: NAME` and nothing else beside it"
        case "sns": "write \(secret), and `certificate: NAME` beside it"
        case "hmac": "write `header: NAME` and \(secret), beside it"
        case "mailgun", "sendgrid", "svix", "postal", "mandrill":
            "write \(secret), and nothing else beside it"
        default: "choose \(CallerProof.kinds.joined(separator: ", "))"
        }
    }
}
