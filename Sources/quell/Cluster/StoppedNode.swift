// Findings that need the files of a node on this machine: why it is down, and where its log is.

import CommandSupport
import Foundation
import Node
import NodeConfig

extension Finding {
    /// Why the node of a data directory is down; nil if it runs, or if this user cannot tell.
    static func stoppedNode(_ name: String, directory: String) -> Finding? {
        guard FileManager.default.isReadableFile(atPath: directory + "/owner.lock"),
            Spawn.owner(of: directory) == nil
        else { return nil }
        let cause: String? = LastFailure(in: directory).cause
        let problem: String =
            cause.map { "\(name) is not running; it last failed with: \($0)" }
            ?? "\(name) is not running, and has recorded no failure"
        let next: String? = cause == nil ? "start it; if that fails, read its log" : nil
        return Finding(kind: .bad, problem: problem, next: next, cause: "node_stopped", node: name)
    }

    /// Replaces advice for systemd if the node belongs to `quell dev`.
    func adapted(to dev: ClusterFile?) -> Finding {
        guard let directory: String = dev?.nodes.first(where: { $0.name == node })?.directory,
            let advice: String = next
        else { return self }
        let folder: String = (directory as NSString).deletingLastPathComponent
        let word: String = shellWord(folder)
        let restart: String = "`quell dev stop --dir \(word)` and your `quell dev` command"
        var copy: Finding = self
        if cause == "node_down" {
            let why: String = LastFailure(in: directory).cause ?? "read \(directory).log"
            copy.next = "\(why); to restart it, run \(restart)"
            return copy
        }
        copy.next =
            advice
            .replacingOccurrences(of: "`systemctl restart quell` on \(node ?? "")", with: restart)
            .replacingOccurrences(of: "`systemctl restart quell`", with: restart)
            .replacingOccurrences(of: "`journalctl -u quell -n 50`", with: directory + ".log")
        return copy
    }
}
