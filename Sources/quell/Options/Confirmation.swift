// The question before a destructive command: which cluster, what effect, and whether to go on.
//
// Scripts are not asked, even if they run at a terminal. An interactive shell makes each command
// the leader of the terminal's foreground process group; a script's commands stay in its group.

import ArgumentParser
import CommandSupport
import Foundation

/// The option of destructive commands.
struct Confirmation: ParsableArguments {
    @Flag(name: .long, help: "Do not ask at a terminal, such as that of `ssh -t`.")
    var yes: Bool = false

    /// Asks at a terminal, and throws unless the person types `word`.
    ///
    /// `effect` is evaluated only for the question. `isAdmin` says which listeners to show.
    func require(
        _ effect: @autoclosure () throws -> String,
        on target: Target,
        isAdmin: Bool = true,
        typing word: String = "yes"
    ) throws {
        // Not positive if the terminal has no job control for this process.
        let foreground: pid_t = tcgetpgrp(STDIN_FILENO)
        guard !yes, isatty(STDIN_FILENO) == 1, Terminal.showsNotes,
            foreground <= 0 || foreground == getpid()
        else { return }
        try Confirmation.ask([try effect()], on: target, isAdmin: isAdmin, typing: word)
    }

    /// Shows the cluster and these lines, and throws unless the person types `word`.
    static func ask(
        _ lines: [String],
        on target: Target,
        isAdmin: Bool = true,
        typing word: String = "yes"
    ) throws(Failure) {
        note("Cluster: \(try target.description(isAdmin: isAdmin))")
        for line in lines { note(line) }
        note("Type \(word) to continue:")
        // Not `readLine`, which stays at the end of input after it has read an address or a key.
        let typed: String = String(decoding: FileHandle.standardInput.availableData, as: UTF8.self)
        guard
            typed.trimmingCharacters(in: .whitespacesAndNewlines).lowercased() == word.lowercased()
        else { throw Failure(.no, "nothing was changed") }
    }
}
