// The findings of `quell doctor` about how nodes find their cluster and each other.

import Client

/// Judges what the nodes report of themselves.
enum MemberCheck {
    static func findings(about nodes: [Checkup.Node]) -> [Finding] {
        let founders: [Finding] = nodes.filter(\.mayFoundAgain).map {
            .bad(
                "\($0.name) could create a second, empty cluster after losing its disk: set "
                    + "`bootstrap: false`, list the other nodes in `join`, and restart it"
            )
        }
        let blocked: [String] = Set(nodes.filter(\.isUDPBlocked).map(\.name)).sorted()
        guard !blocked.isEmpty else { return founders }
        let text: String =
            "UDP from \(blocked.joined(separator: ", ")) to a peer is blocked, so failure "
            + "detection uses TCP: open the peer port for UDP on every node"
        return founders + [.warning(text)]
    }
}
