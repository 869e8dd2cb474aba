// Observe mode: what enforcement would do with a message, as far as the message itself shows it.

/// What the node counts for a message that the milter accepts unchanged.
package struct MilterObservation: Sendable {
    /// The next step of enforcement.
    package enum Step: Sendable {
        case check(MilterCheck)
        case skip
        /// The message would be deferred until an operator changes something.
        case error
    }

    package let step: Step
    /// What classified the message; empty if nothing but `default` did.
    package let rule: String
    /// The tenant that counts a message without a valid stream; nil if the rules name none.
    package let tenant: [UInt8]?

    /// Plans the message as enforcement would.
    package init(_ message: MilterMessage, rules: MilterRules) {
        (rule, tenant) = rules.origin(of: message)
        step = Self.step(message, rules)
    }

    private static func step(_ message: MilterMessage, _ rules: MilterRules) -> Step {
        do {
            let plan: MessagePlan = try MessagePlan(message, rules: rules)
            if let check = plan.check { return .check(check) }
            _ = try plan.edits(nil)
            return .skip
        } catch { return .error }
    }
}
