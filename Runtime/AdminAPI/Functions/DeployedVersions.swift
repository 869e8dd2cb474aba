// What the node reports to the admin routes about the versions of functions.

package import Cluster
package import FunctionHost
package import Servers

/// A question to every serving loop about what it runs.
package struct FunctionProbe {
    package let exchange: Exchange
    package let name: String
    /// The version that is asked for; nil: what serves.
    package let digest: String?
    package let deadline: Deadline
    package var digests: [String?] = []
    package var isWell = true

    package init(
        exchange: Exchange,
        name: String,
        digest: String?,
        deadline: Deadline,
        digests: [String?] = [],
        isWell: Bool = true
    ) {
        self.exchange = exchange
        self.name = name
        self.digest = digest
        self.deadline = deadline
        self.digests = digests
        self.isWell = isWell
    }
}

/// The versions that a cache node has, as it reported them.
package struct CacheVersions {
    package let report: CacheReport
    /// The report came through another member, so it lists only the versions that lag.
    package let isRelayed: Bool

    package init(_ report: CacheReport, isRelayed: Bool) {
        self.report = report
        self.isRelayed = isRelayed
    }
}

/// What an artifact says to people.
package struct ArtifactLabel {
    /// What its author calls the version.
    package let version: String
    /// What was said of it when it was deployed.
    package let message: String
    /// Public keys of those who vouch for it.
    let signers: [[UInt8]]
    /// What its digest would be without the message.
    package let bareDigest: ArtifactDigest?
    let reach: TenantReach
    /// Nil for a version of all tenants.
    package let owner: String?

    /// Reads the bytes of a file that was found whole; nil for what is none after all.
    package init?(_ bytes: [UInt8]) {
        do throws(LoadError) {
            let artifact = try Artifact(head: bytes)
            version = artifact.manifest.version
            message = artifact.manifest.message
            signers = artifact.signatures.map(\.signer)
            bareDigest = ArtifactDigest(artifact.bareDigest)
            reach = TenantReach(artifact.manifest)
            owner = artifact.manifest.owner
        } catch { return nil }
    }
}

extension Tally {
    /// The calls since the node loaded the version.
    package var counts: CallCounts {
        var counts: CallCounts = CallCounts()
        let (unavailable, others): (UInt64, UInt64) = serverErrors
        (counts.unavailable, counts.serverErrors) = (unavailable, unavailable + others)
        counts.failed = failedCount + failures(.breakerOpen)
        counts.calls = calls
        return counts
    }
}

extension FaultVote {
    /// The word for the cause of a vote or a report; nil for none.
    package static func word(for cause: UInt8) -> String? {
        switch cause {
        case .max: nil
        case serverErrors: "responses_5xx"
        case failures: "failures"
        default: CallFailure(rawValue: cause)?.word ?? "cause \(cause)"
        }
    }
}
