// The numbers that tell two builds apart (DESIGN 15).
//
//     format N     on disk and between nodes, one number: 9 to N are spoken, 1 to N are read
//     finalize     the register `format` says N; only then is N written to disks
//
// Until then a node writes format 9, so that the release before can be started again, and each link
// speaks the newest version that both ends know. Afterwards none speaks an older one.

internal import Cluster
internal import Suppression

/// What this build is and what it understands.
public enum Version {
    /// SemVer of the project.
    public static let number = "0.10.0"
    /// Format of both environments on disk; 1 to N are read.
    public static let disk = Int(Format.newest)
    /// Frames between nodes; 9 to N are spoken.
    public static let wire = Int(Message.newest)
    /// Functions' ABI.
    public static let abi = 1

    /// Whether this program is unoptimised, as that of `make dev` is.
    #if DEBUG
        package static let isQuick: Bool = true
    #else
        package static let isQuick: Bool = false
    #endif
    /// What such a program adds to its version and its log.
    package static let quickNote: StaticString = "quick build, not for production or benchmarks"
}

/// The formats of this process.
///
/// A process can be told to be another release than it is, to try an upgrade while there is no
/// other release yet: Docs/decisions/0009 says what such a process does and what it
/// does not.
public struct Release: Equatable, Sendable {
    /// Tells the process which release it shall be: N. For tests, and in no manual.
    public static let variable = "QUELL_AS_FORMAT"

    /// The newest format that it reads, speaks and, once finalized, writes.
    public let format: UInt16

    /// What the build is, unless the environment says otherwise.
    public init(environment: [String: String]) throws(ConfigError) {
        guard let text = environment[Release.variable] else {
            format = UInt16(Version.disk)
            return
        }
        guard let number = UInt16(text), (Format.oldestLive...Format.newest).contains(number) else {
            let known: String = "from \(Format.oldestLive) to \(Format.newest)"
            throw ConfigError("\(Release.variable): `\(text)` is no format \(known)")
        }
        format = number
    }

    /// Versions of the peer protocol that it speaks in a cluster of this format.
    package func speaks(in cluster: UInt16) -> ClosedRange<UInt16> { min(cluster, format)...format }
}
