// The body fields that a sender can misread, each with a description for the OpenAPI document.
//
// The meanings of the other fields are in the folder Meanings.

import Suppression
import Wire

/// Described fields of checks, prepared messages, suppressions, consents and preferences.
enum SenderFields {
    // MARK: Checks

    static let topic: Shape = Shape.text.orNull.described(
        "If it is omitted, the node denies a recipient who stopped any topic of the stream."
    )
    static let message: Shape = Shape.any.described(
        "A message ID, so that a frequency cap counts repeated checks of one message once."
    )
    static let preview: Shape = Shape.flag.orNull.described(
        "With `true`, the check spends no frequency cap and counts no allows, so never send on "
            + "the result. It cannot be combined with `signed`."
    )
    static let attributes: Shape = Shape.either(
        Shape.anyObject.orNull,
        Shape.list(Shape.anyObject.orNull)
    ).described("Values for the rules: one object for all addresses, or a list with one for each.")
    static let decision: Shape = Shape.words(["allow", "deny", "unknown"]).described(
        "Send only on `allow`, within a minute. Keep the message queued on `unknown`, and on "
            + "`deny` with `not_before`."
    ).named("Decision")
    static let notBefore: Shape = Shape.time.described(
        "A rule postponed the message: keep it queued despite `deny`, and check again at this time."
    )
    static let denialReason: Shape = Shape.text.orNull.described(
        "For `deny`, the suppression reason, or `invalid` for a malformed address. A denial "
            + "can lack it, so act on `decision`."
    )
    static let ruleReason: Shape = Shape.text.orNull.described(
        "Why the rule in `rule` denied or postponed the message, if it gave a reason."
    )
    static let staleness: Shape = Shape.count.orNull.described(
        "The age of the node's lease in milliseconds, or null if it had none for some results."
    )

    // MARK: Prepared messages

    static let refs: Shape = Shape.list(Shape.ref.orNull).orNull.described(
        "Your external ID, or null, for each address. An opt-out through the link stores it."
    )
    static let headers: Shape = Shape.object(
        ["List-Unsubscribe": .text, "List-Unsubscribe-Post": .text],
        optional: ["List-Id": .text, "CFBL-Address": .text, "CFBL-Feedback-ID": .text]
    ).described(
        "Add these headers to marketing mail without encoding or folding them, and sign them "
            + "with DKIM."
    ).named("MailHeaders")
    static let url: Shape = Shape.text.described(
        "Only for `allow`: this recipient's unsubscribe link, for the footer. Transactional mail "
            + "gets none from a node without `public_url`."
    )
    static let returnPath: Shape = Shape.text.described(
        "Only for `allow`, and if a mail domain is set: the envelope sender that receives bounces."
    )
    static let streamClass: Shape = Shape.words(["marketing", "transactional"]).described(
        "The class of the stream. Omit the unsubscribe headers from transactional mail."
    )
    static let also: Shape = Shape.list(.text).described(
        "If the tenant has domain rules, the hash of the address's domain."
    )

    // MARK: Suppressions

    static let suppressedStream: Shape = Shape.nameOrAll.described(
        "A stream, or `*` for all. `complaint`, `legal` and `erasure` always apply to all streams."
    )
    static let suppressionReason: Shape = Shape.reason.orNull.described(
        "Only `hard_bounce`, `manual`, `legal` and `erasure` stop transactional mail. The default "
            + "is `unsubscribe`, or `manual` for a transactional stream. An essential stream "
            + "needs a reason."
    )
    static let until: Shape = Shape.text.orNull.described(
        "When a `soft_bounce` or `pause` expires. A date without a time means the end of that day "
            + "in UTC."
    )
    static let occurredAt: Shape = Shape.any.described(
        "The time of a soft bounce, within the last 14 days. It cannot be combined with `until`."
    )
    static let durability: Shape = Shape.words(["quorum", "local"]).described(
        "`quorum` means that a majority of the voters has stored the write."
    )

    // MARK: Consents and preferences

    static let observed: Shape = Shape.list(.text, 1, Suppression.Limits.observedIDsCount).orNull
        .described("The write IDs to remove, from the record's `ids`. Any other opt-out stays.")
    static let evidence: Shape = Shape.object(["method": .filledText]).described(
        "How the recipient agreed, such as the `method` `double-opt-in`. Quell stores it."
    ).named("Evidence")
    static let stoppingRecords: Shape = Shape.list(.stop).described(
        "The records that still stop this mail after the consent."
    )
    static let version: Shape = Shape.text.described(
        "This value names the opt-outs that the response shows. Pass it back to resubscribe."
    )
    static let observedVersion: Shape = Shape.text.orNull.described(
        "The `version` that the recipient's form was built from. A later opt-out stays."
    )
    static let lift: Shape = Shape.list(.words(["complaint", "manual"])).orNull.described(
        "Further reasons for `true` to remove, besides `unsubscribe`, `import` and `pause`."
    )
    static let stoppingReasons: Shape = Shape.list(.text).described(
        "The reasons that stop this mail, and `domain` for a domain rule. Some can remain after a "
            + "successful change."
    )
}
