// Why an address gives no link, for the log: once for each cause, with what to look at.
//
// A node with another cluster key hangs up without a word, as it does on any stranger. That and a
// closed port are the life of a network, and news only to a node that has no link at all.

import Servers
import Suppression

/// What the log has heard; a plain value.
struct DialFailures {
    private var told: Set<[String: String]> = []

    /// Only 0.9.0 connects to old nodes, whose cache nodes may still have opt-outs to deliver.
    static let wayBack: String =
        "install 0.9.0 here and on every other node, run `quell upgrade finalize`, and then upgrade"

    /// What to do about a node that speaks only these versions, or that is not finalized.
    static func advice(for theirs: ClosedRange<UInt16>, finalizedFormat: UInt16) -> String {
        let isUnfinalized: Bool = max(theirs.lowerBound, finalizedFormat) < Format.oldestLive
        return isUnfinalized ? wayBack : "upgrade the older node"
    }

    /// What the log should hear of a dial that failed; nil for nothing.
    mutating func news(
        _ address: [UInt8],
        _ why: PeerEnd,
        isAlone: Bool,
        isSite: Bool = false,
        finalizedFormat: UInt16
    ) -> [String: String]? {
        let help: String
        switch why {
        case .nameUnknown: help = "the host name does not resolve"
        case .garbage where isSite: help = "not a Quell site port, which is the base port + 9"
        case .garbage: help = "not a Quell peer port, which is the base port + 3"
        case .wrongKey, .forged, .otherCluster: help = "another cluster, or another cluster key"
        case .otherProtocol(let theirs):
            help = DialFailures.advice(for: theirs, finalizedFormat: finalizedFormat)
        case .malformed, .cloned, .farewell(.cloned), .farewell(.evicted):
            help = "see that node's log"
        case .failed, .peerClosed, .handshakeTime:
            guard isAlone else { return nil }
            help =
                isSite
                ? "it is down, this is not its site port, it has had no lease since its start, "
                    + "or the site key was revoked; see `quell site-key list`"
                : "it is down, this is not its peer port, or it has another cluster key"
        default: return nil
        }
        let facts = [
            "address": String(decoding: address, as: UTF8.self), "cause": "\(why)", "help": help,
        ]
        if told.count >= Limits.dialFailuresCount { told = [] }
        return told.insert(facts).inserted ? facts : nil
    }
}
