// What the mail server's configuration tells the milter, as macros of the MAIL command.
//
// These are not keys of the node, because the mail server must act on the same values while the
// node is down. Two settings could disagree, and marketing mail would then fail open.

/// The options of one message; the defaults apply if the mail server sends no macros.
package struct MilterOptions: Equatable, Sendable {
    /// How much the milter does.
    package enum Mode: String, Sendable {
        /// Counts what enforcement would do, and changes nothing.
        case observe
        /// Drops suppressed recipients, and keeps the application's headers and envelope sender.
        case suppress
        /// Also adds Quell's headers and return path.
        case enforce
    }

    package private(set) var mode: Mode = .enforce
    /// The mail server would have sent this message if the milter had not responded.
    private(set) var failsOpen: Bool = false
    private(set) var keepsSender: Bool = false
    /// The mail server expects a check at delivery, which needs `hasQueues`.
    private var rechecks: Bool = false
    /// The mail server reads a `DeliveryQueue` in the sender, and a `RecheckLabel` in the header.
    private(set) var hasQueues: Bool = false
    /// Observe mode counts unclassified mail by sender, and errors by cause.
    private(set) var observesDetails: Bool = false
    /// A rule's denial gets an SMTP reply with its reason; a discard cannot carry one.
    package private(set) var bouncesRuleDenials: Bool = false
    /// Set if a value is misspelled.
    private var misspelling: MilterError?

    /// Why the milter cannot work with these options.
    var fault: MilterError? {
        guard rechecks, !hasQueues else { return misspelling }
        return MilterError(
            "the Postfix settings are outdated; update main.cf and master.cf from Deploy/postfix"
        )
    }

    /// Reads a macro; other names are ignored.
    mutating func read(_ name: String, _ value: String) {
        switch name {
        case "{quell_mode}":
            guard let known = Mode(rawValue: value) else {
                misspelling = MilterError("quell_mode must be observe, suppress or enforce")
                return
            }
            mode = known
        case "{quell_fail_open}": failsOpen = flag(name, value)
        case "{quell_keep_sender}": keepsSender = flag(name, value)
        case "{quell_recheck}": rechecks = flag(name, value)
        case "{quell_queues}": hasQueues = flag(name, value)
        case "{quell_observe_details}": observesDetails = flag(name, value)
        case "{quell_bounce_rules}": bouncesRuleDenials = flag(name, value)
        // Postfix applies this one itself, but cannot report a misspelled value.
        case "{quell_fail_open_header}": _ = flag(name, value)
        default: break
        }
    }

    private mutating func flag(_ name: String, _ value: String) -> Bool {
        if value != "yes", value != "no" {
            misspelling = MilterError("\(name.dropFirst().dropLast()) must be yes or no")
        }
        return value == "yes"
    }

    /// Whether a copy goes to this queue; mail that fails open keeps Postfix's default transport.
    func uses(_ queue: DeliveryQueue) -> Bool { hasQueues && (queue == .marketing || !failsOpen) }
}
