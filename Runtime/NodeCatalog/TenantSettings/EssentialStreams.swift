// The refusals that keep a set-up or a write from stopping password resets by accident.

package import NodeAPI
import Wire

/// The rule for a new stream, which nodes and `quell settings apply` share.
package enum NewStream {
    /// Throws if Quell would have to guess whether the stream carries password resets.
    package static func requireChoices(
        name: String,
        streamClass: String?,
        isEssential: Bool?
    ) throws(Refused) {
        if streamClass == nil, name == "transactional" {
            throw Refused(
                .unprocessable,
                "A stream named transactional needs a `class` (--class). The default, marketing, "
                    + "lets an unsubscribe stop its mail, and cannot be changed later."
            )
        }
        if streamClass == "transactional", isEssential == nil {
            throw Refused(
                .unprocessable,
                "A new transactional stream needs `essential`: true (--essential) for mail that "
                    + "no opt-out may stop, such as password resets, or false (--no-essential) for "
                    + "mail that recipients may leave."
            )
        }
    }
}

extension Refused {
    package static let topicOfEssentialStream: Refused = Refused(
        .conflict,
        "An essential stream takes no new topic, because a recipient who left that topic would "
            + "also lose password resets. Add it to a transactional stream that is not essential."
    )

    /// The response to a write without a reason, once that is stored.
    package static let essentialStream: Refused = Refused(
        .unprocessable,
        "The stream is essential, so its mail continues: Quell stored an unsubscribe from all "
            + "marketing mail instead. To confirm that, suppress with the reason `unsubscribe`. To "
            + "block the stream, including password resets, suppress with the reason `manual`.",
        code: .essentialStream
    )
}
