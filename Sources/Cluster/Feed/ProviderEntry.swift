// Decides what provider repair does with one entry of a provider's suppression list.
//
//     class        the entry                                    action
//     owned        was added by the forwarder                   delete when unwanted
//     recorded     was stored in Quell by a webhook or import   delete when unwanted, after consent
//     uncertain    may be either                                report when unwanted
//     new          is none of these                             import
//
// The first matching row applies. All times are seconds since 1970.

/// What the forwarder has saved about an address.
package enum EntryNote: Hashable, Sendable {
    /// It may have added the address.
    case intent
    /// It has added the address, no later than this time on the provider's clock.
    case owned(UInt32)
    /// An entry up to this time needs no import.
    case seen(UInt32)
}

/// What a recipient's history says about one list.
package struct EntryHistory: Sendable {
    /// A suppression of the entry's scope and kind that a webhook or an import wrote.
    package struct Report: Sendable {
        /// What has become of it.
        package enum State: Sendable { case active, consented, undoneOrExpired }

        let seconds: UInt32
        let state: State

        package init(seconds: UInt32, _ state: State) {
            self.seconds = seconds
            self.state = state
        }
    }

    /// Quell wants the address on the list.
    package var isWanted: Bool = false
    /// The recipient has or had a record that the forwarder copies.
    package var hasRecord: Bool = false
    package var reports: [Report] = []
    /// Events before this time may be missing.
    package var completeSince: UInt32 = 0

    package init() {}
}

/// An entry of a provider's list.
package struct ProviderEntry: Hashable, Sendable {
    /// What to do with an entry.
    package enum Action: Sendable { case keep, importIt, delete, conflict }

    /// Seconds by which an entry's timestamp may follow the `Date` of the response that added it:
    /// one for rounding, and one for the clocks of the provider's servers.
    private static let slackSeconds: Int = 2

    package let seconds: UInt32
    /// The provider says that the recipient or a mail server caused it, and not an API call.
    package let isRecipients: Bool

    package init(seconds: UInt32, isRecipients: Bool = false) {
        self.seconds = seconds
        self.isRecipients = isRecipients
    }

    /// The note once a listing has shown this entry: an intent explains only the first one.
    package func listed(_ note: EntryNote?) -> EntryNote? {
        note == .intent && !isRecipients ? .seen(seconds) : note
    }

    /// Whether this entry stays without an import while it is wanted, whatever the history says.
    package func isKnown(_ note: EntryNote?, stateCreated: UInt32) -> Bool {
        isExplained(by: note) || seconds <= stateCreated
    }

    /// Decides from a history that was read after the entry, with a majority's confirmation.
    package func action(_ note: EntryNote?, stateCreated: UInt32, _ history: EntryHistory) -> Action
    {
        if case .owned(let added)? = note, seconds <= added, !isRecipients {
            // Without any record, the cluster has lost the opt-out for which the entry was added.
            return history.isWanted ? .keep : history.hasRecord ? .delete : .conflict
        }
        let states = history.reports.filter { $0.seconds >= seconds }.map(\.state)
        let isOld: Bool = seconds <= stateCreated || seconds < history.completeSince
        guard !states.isEmpty || isExplained(by: note) || isOld && history.hasRecord else {
            return .importIt
        }
        if history.isWanted || states.contains(.active) { return .keep }
        return states.contains(.consented) ? .delete : .conflict
    }

    private func isExplained(by note: EntryNote?) -> Bool {
        switch note {
        case nil: false
        case .intent?: !isRecipients
        case .owned(let added)?: !isRecipients && Int(seconds) <= Int(added) + Self.slackSeconds
        case .seen(let time)?: seconds <= time
        }
    }
}
