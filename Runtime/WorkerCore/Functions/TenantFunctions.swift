// The rules and pages that apply to one tenant, on one worker thread.
//
//     rules    those of all tenants, then the tenant's own; each group by name
//     pages    the tenant's own, or else the one of all tenants

import FunctionHost

/// A function of kind `check` that has a version, or should have one.
final class ServedRule {
    let function: ServedFunction
    let reasons: RuleReasons
    let trialReasons: RuleReasons
    /// Whether its active version or the one on trial sees the tenant, the tag or attributes.
    let seesContext: Bool
    /// Whether the active version sees the tag or attributes, which only the sender knows.
    let dependsOnSender: Bool
    /// The same for the canary or shadow.
    let trialDependsOnSender: Bool

    init(_ function: ServedFunction, _ causes: inout RuleCauses) {
        let state: FunctionState = function.state
        self.function = function
        reasons = causes.reasons(of: state.name, state.version)
        trialReasons = causes.reasons(of: state.name, state.trial?.version)
        let terms: [RuleTerms] = [state.version, state.trial?.version].compactMap {
            $0?.grants.terms
        }
        seesContext = terms.contains { $0.contextFlags != 0 }
        dependsOnSender = state.version?.grants.terms.dependsOnSender ?? false
        trialDependsOnSender = state.trial?.version.grants.terms.dependsOnSender ?? false
    }
}

/// One tenant's view of the functions, or that of all tenants without functions of their own.
final class TenantFunctions {
    private(set) var rules: [ServedRule] = []
    private(set) var unsubscribe: ServedFunction?
    private(set) var preferences: ServedFunction?
    /// Whether checks must bring their addresses along.
    private(set) var seesAddresses: Bool = false
    /// How many messages the rules are asked about in one turn.
    private(set) var pieceCount: Int = Limits.firstPieceCount

    /// Starts with the functions of all tenants, if there are any.
    init(inheriting shared: TenantFunctions? = nil) {
        guard let shared else { return }
        rules = shared.rules
        unsubscribe = shared.unsubscribe
        preferences = shared.preferences
        seesAddresses = shared.seesAddresses
    }

    /// Follows how many messages the rules have lately decided in one time slice.
    func resizePieces(to fittingCount: Int) {
        // It grows slowly, because a piece can be quick only for being denied by the records.
        let most: Int = min(2 * pieceCount, Limits.largestPieceCount)
        pieceCount = min(max(fittingCount, Limits.smallestPieceCount), most)
    }

    /// Adds a rule or a page; false for a function of another kind.
    func add(_ function: ServedFunction, _ causes: inout RuleCauses) -> Bool {
        switch FunctionName(function.state.name).local {
        case FunctionSpec.unsubscribe.name: unsubscribe = function
        case FunctionSpec.preferences.name: preferences = function
        default:
            guard function.state.isRule else { return false }
            // The built-in check allows everything.
            guard function.isLacking || !function.isBuiltIn else { break }
            rules.append(ServedRule(function, &causes))
            seesAddresses = seesAddresses || function.seesAddresses
        }
        return true
    }
}
