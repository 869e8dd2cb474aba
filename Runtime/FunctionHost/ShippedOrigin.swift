// Recognizes a version that `quell fn deploy --shipped` has made, and the release that made it.
//
// The command writes both into the version's label. A copy from `quell fn new --like` keeps the
// label of its function.yaml, and is its author's to update.

import Foundation
import FunctionKit

/// The shipped function that a version is.
package struct ShippedOrigin: Sendable {
    /// The value of `--shipped`.
    package let name: String
    private let release: String

    /// The labels and fixtures of the webhooks whose label names no release.
    private static let webhookLabels: Set<String> = [
        "1.0.0", "1.1.0", "2.0.0", "3.0.0", "3.1.0", "3.2.0",
    ]
    private static let webhookFixtures: [String] = [
        "events", "one", "cut", "mailgun", "postmark", "brevo", "mailjet", "ses", "sparkpost",
        "resend", "postal", "mandrill", "platform", "unknown",
    ].map { "fixtures/\($0).http" }

    package init(name: String, release: String) {
        self.name = name
        self.release = release
    }

    /// Nil for a function that an author has written or adapted.
    package init?(_ version: FunctionVersion, label: String) {
        let words: [Substring] = label.split(separator: "-", maxSplits: 2)
        if words.count == 3, words[0] == "shipped", ["cap", "webhook"].contains(words[1]) {
            self.init(name: String(words[1]), release: String(words[2]))
        } else if ShippedOrigin.webhookLabels.contains(label), version.isLikeShippedWebhook {
            self.init(name: "webhook", release: "0")
        } else if label == "1.0.0", version.isLikeShippedCap {
            self.init(name: "cap", release: "0")
        } else {
            return nil
        }
    }

    /// The `version` of the manifest.
    package var label: String { "shipped-\(name)-\(release)" }

    package func isOlder(than release: String) -> Bool {
        self.release.compare(release, options: .numeric) == .orderedAscending
    }

    fileprivate static func isWebhook(fixtures: [String]) -> Bool {
        fixtures.starts(with: webhookFixtures.prefix(3))
            && fixtures.allSatisfy(webhookFixtures.contains)
    }
}

extension FunctionVersion {
    /// Whether only its code could tell it from the webhook; modules differ between compilers.
    fileprivate var isLikeShippedWebhook: Bool {
        guard script == nil, grants.variables.isEmpty, grants.routes.isEmpty, tables.isEmpty,
            ShippedOrigin.isWebhook(fixtures: smoke.map(\.name))
        else { return false }
        let bytes: [UInt8] = smoke[0].request
        guard let request = try? Abi.decodeRequest(bytes.span) else { return false }
        // `fn new` writes a copy's name into its fixtures, and `--name` does not.
        return request.base.isEmpty || request.base == Array("/f/webhook/".utf8)
    }

    /// The same for the cap.
    fileprivate var isLikeShippedCap: Bool {
        script == nil && spec.stateMinutes == 24 * 60 && grants == Grants()
            && smoke.map(\.name) == ["fixtures/marketing.http"]
            && smoke[0].expected == [Abi.byte(permission: .atMost(3))]
    }
}
