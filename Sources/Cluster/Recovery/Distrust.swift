// The states in which a node or its voters are not trusted, and the exit from each.
//
// The log, `quell doctor` and `quell recover` all take their advice from here, and the simulator
// follows it.

/// A state of distrust, and what ends it.
package struct Distrust: Equatable, Sendable {
    /// The raw value is the state's name in `GET /v1/recovery`.
    package enum State: String, CaseIterable, Sendable {
        case clone
        case majorityLost = "majority_lost"
        case provenLoss = "proven_loss"
        case tooFewTrusted = "too_few_trusted"
        case held
        case damagedEverywhere = "damaged_everywhere"
        case emptyVoter = "empty_voter"
        case outdatedCopy = "outdated_copy"
        case unreadWitness = "unread_witness"
        case damaged
        case distrustedVoter = "distrusted_voter"
        case learner
        case copiedReplica = "copied_replica"
        case unconfirmedDowntime = "unconfirmed_downtime"
    }

    /// What ends a state.
    package enum Exit: Equatable, Sendable {
        case automatic
        case replace(String)
        case accept
        case recoverFrom(String)
        /// No voter is left; the text is the command that restores from this node's disk.
        case restore(String)
        case stopCopy
    }

    package let state: State
    /// The node that the state is about; after the loss of a majority, a surviving node.
    package let node: String
    /// The voters that are stopped, or that this node cannot reach.
    package let absent: [String]
    /// The voters will confirm no lease, or readmit no voter, until absent voters return or an
    /// operator acts.
    package let isStuck: Bool
    /// So many disks are in doubt that the operator may want to import opt-outs before accepting.
    let suggestsHold: Bool
    /// The command that restores a cluster from this node's disk, if it reaches no voter's disk.
    let restoreCommand: String?

    package var exit: Exit {
        switch state {
        case .unreadWitness, .damaged, .distrustedVoter, .learner, .copiedReplica: .automatic
        case .emptyVoter, .outdatedCopy: .replace(node)
        case .provenLoss, .tooFewTrusted, .held, .damagedEverywhere, .unconfirmedDowntime: .accept
        case .majorityLost: restoreCommand.map(Exit.restore) ?? .recoverFrom(node)
        case .clone: .stopCopy
        }
    }

    /// The command to run; nil if the state ends by itself.
    package var command: String? {
        switch exit {
        case .automatic: nil
        case .replace(let name): "quell voters replace \(name)"
        case .accept: "quell recover accept"
        case .recoverFrom(let name): "quell recover --from \(name)"
        case .restore(let command): command
        case .stopCopy: "systemctl stop quell"
        }
    }

    /// What is wrong.
    package var problem: String { words.problem }

    /// The next step, which includes `command`.
    package var next: String {
        guard let command else { return "wait; " + words.step }
        var steps: [String] = []
        if !absent.isEmpty, state == .tooFewTrusted || state == .majorityLost {
            steps.append("start or reconnect " + absent.joined(separator: ", "))
        }
        if suggestsHold, state == .tooFewTrusted || state == .provenLoss {
            steps.append("to import missing opt-outs, first run `quell recover hold`")
        }
        return (steps + ["\(words.step), run `\(command)`"]).joined(separator: "; ")
    }

    private var words: (problem: String, step: String) {
        let resume: String = "to resume sending although opt-outs may be missing"
        return switch state {
        case .clone: ("two nodes use the ID of \(node)", "on the machine with the copy")
        case .majorityLost where restoreCommand != nil:
            ("all voters are missing", "if every voter's data is lost for good, stop \(node)")
        case .majorityLost:
            ("a majority of the voters is missing", "if the missing voters' data is lost for good")
        case .provenLoss: ("the voters have lost writes", resume)
        case .tooFewTrusted: ("too few voters are trusted to readmit the others", resume)
        case .held: ("checks fail closed after a restore or a hold", resume)
        case .damagedEverywhere:
            ("no healthy node has the damaged records", "to continue without them")
        case .emptyVoter: ("\(node) has a new disk and does not vote", "if its old data is gone")
        case .outdatedCopy:
            (
                "\(node) runs on a copy from before its last admission, and does not vote",
                "if the original has stopped"
            )
        case .unreadWitness:
            ("\(node) has not read its witness file", "a lease from the other voters ends that")
        case .damaged: ("\(node) has damaged records", "it repairs them from other nodes")
        case .distrustedVoter:
            (
                "\(node) was offline for long or runs on a copy",
                "the other voters readmit it, unless `quell doctor` names a command for it"
            )
        case .learner: ("\(node) does not vote yet", "it is catching up")
        case .copiedReplica: ("\(node) runs on a copy", "its next lease ends the doubt")
        case .unconfirmedDowntime:
            (
                "\(node) was offline for long, so its backups count as complete only until then",
                "if no disk was rolled back"
            )
        }
    }
}
