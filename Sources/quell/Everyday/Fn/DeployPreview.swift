// What `quell fn deploy` says before it uploads: what it replaces, and what the cluster lacks.
//
// All of it goes to standard error, so that the command's result stays as scripts read it.

import Client
import CommandSupport
import FunctionProjects

/// A deploy that is about to begin.
struct DeployPreview {
    let packed: PackedFunction
    /// The version will run beside the active one.
    let isTrial: Bool
    /// Its responses will be discarded, so it cannot fail a call.
    var isShadow: Bool = false
    let isShipped: Bool
    let isForced: Bool

    /// Prints the effects, and throws if the deploy needs `--force`.
    func report(_ doors: Endpoints, isDryRun: Bool) throws(Failure) {
        let plan: DeployPlan
        do {
            plan = try doors.call { client throws(ClientError) in
                try client.planFunction(manifest: packed.manifestText, digest: packed.digest)
            }
        } catch {
            // A dry run also works without a cluster. A node that refuses the plan refuses the
            // upload too, and says more about why.
            guard isDryRun || error.code != .unreachable && !guardsRules else { throw error }
            if isDryRun { note("warning: not compared with the cluster: \(error.description)") }
            return
        }
        let others: [DeployPlan.Replaced] = plan.replaced.filter { $0.digest != packed.digest }
        if guardsRules, let other = others.first(where: { !$0.hasSameManifest }) {
            throw unrelated("another rule, \(words(for: other))")
        }
        for other in others where !(isTrial && other.isActive) {
            let role: String = other.isActive ? "" : "the canary or shadow "
            note("note: this replaces \(role)\(words(for: other))")
        }
        for row in plan.unmet {
            note("\(row.kind): \(Finding(row).text)")
        }
        if let refusal = plan.refusal, !isShadow, !isForced { throw Failure(.usage, refusal) }
    }

    /// Whether the deploy must not replace a rule that the shipped function does not resemble.
    private var guardsRules: Bool { isShipped && packed.isRule && !isForced }

    private func words(for other: DeployPlan.Replaced) -> String {
        let labels: String = other.labels.filter { !$0.isEmpty }.joined(separator: ", ")
        return "version \(other.digest.prefix(12)) of \(packed.name)"
            + (labels.isEmpty ? "" : " (\(Terminal.column(labels)))")
    }

    private func unrelated(_ other: String) -> Failure {
        Failure(
            .usage,
            "this would replace \(other); pass --name NAME to run both, or --force to replace it"
        )
    }
}
