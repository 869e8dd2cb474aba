// The meanings of the fields of checks, links and observe mode. Meanings.swift explains the format.

extension Meanings {
    static let sending: String = """
        CheckRequest PrepareRequest
          stream: The stream of the message. With `*`, the node ignores `topic` and denies a
            recipient who has any active suppression in the tenant.
          addresses: The recipients to check. A malformed address is denied, and does not fail the
            request.
          tag: The campaign under which the node counts the allows. Rules can see it too.
          uncounted_tag: A campaign tag, as a string, that only the rules see. Use it for a message
            whose allow was counted before.
          refuse_caps: With `true`, the node returns 400 and counts nothing if a frequency cap would
            count the mail.

        PrepareRequest
          tag: The campaign under which the node counts the allows. The links carry it, and rules
            can see it too.
          tag_links: With `true`, the links carry the `uncounted_tag`.

        CheckResponse PrepareResponse
          results: One result for each address, in request order.
          statement: A signed copy of the decisions, if the query has `signed`. It does not cover
            links.

        CheckResult PrepareResult
          address: The address that was checked.
          since: When the suppression began, or null. Repeating an active opt-out does not change
            it. For a few seconds after a large import, its addresses are denied without `reason`
            and `since`.
          rule: The name of the `check` function that denied or postponed the message, if one did.
          recipient: The recipient hash, or null for a malformed address.

        MailHeaders
          List-Unsubscribe: The header with the unsubscribe link.
          List-Unsubscribe-Post: The header that offers one-click unsubscribing (RFC 8058).
          List-Id: The header that identifies the list. It is present if a mail domain is set.
          CFBL-Address: The header with the address for complaint reports. It is present if a mail
            domain is set.
          CFBL-Feedback-ID: The header that a complaint report repeats. It is present if a mail
            domain is set.

        ObserveRequest
          addresses: The recipients of the message.
          stream: The stream, as in a check. An unknown name gives the outcome `error`.
          topic: The topic, as in a check. An unknown name gives the outcome `error`.
          tag: A campaign tag for the rules to see.
          rule: A name for what chose the stream, which must never identify a recipient. The node
            stores the first 64 bytes. Omit it for unclassified mail. Beyond 500 rules and tags a
            day, rules count as `other`.
          outcome: Set this for mail that the sender would not check. The request then needs no
            `stream`.

        ObserveResponse
          outcomes: One word for each address, which says what enforcement would have done.

        LinksRequest
          stream: The stream that the links stop. With `*`, they apply to the whole tenant and the
            node ignores `topic`.
          topic: The topic that the links stop. Without it, they stop the whole stream.
          addresses: The recipients. One malformed address fails the whole request with 400.
          refs: Your external ID, or null, for each address. An opt-out through the link stores it.
          tag: The campaign under which an opt-out through these links is counted.

        LinksResponse
          links: One link for each address, in request order.

        UnsubscribeLink
          token: The encrypted token, which is the last part of the URL.
          url: The unsubscribe link, for the footer of the message.
          return_path: The envelope sender that receives bounces. It is present if a mail domain is
            set.

        PeopleRequest
          addresses: The addresses to hash.
          stream: A stream whose `class` the response should have.
          topic: A topic of that stream.

        PeopleResponse
          people: The recipient hashes in request order, with null for an invalid address.
          also: If the tenant has domain rules, a list for each address with the hash of its domain.
          class: The class of `stream`. It is absent if the tenant never had that stream or topic.

        UnsubscribeForm
          List-Unsubscribe: A mailbox provider sends this for a one-click opt-out (RFC 8058).
          confirm: The page's button sends `1`. The node then responds with a result page.
          scope: With `all`, the confirmed opt-out applies to the whole tenant.
          undo: The value of the undo button, which reverts that page's change. An expired or
            damaged value changes nothing.
          choice: What the recipient chose in the preference center. An unknown value stops the
            link's own stream and topic.
          topic: A topic to stop with `choice=topics`. It can be repeated.
          quell-form: This identifies a custom page's own form, such as a survey, which is no
            opt-out.

        Operations
          optOut-post: A page's own form gets 409 if the function has no `forms` or the recipient
            has no active opt-out, 413 if it is malformed or too large, and 503 if the function
            failed or the node could not store the answer.
          check-get: On the admin listener, a check takes one address, and returns `unknown` if a
            frequency cap would count it.
          prepare-post: Each call counts as a check does: against frequency caps unless it repeats a
            `message`, and as `allowed` under its `tag`. If neither the node nor the tenant has a
            `public_url`, a marketing stream gets 422, and the results of a transactional stream
            have no `url`, `headers` or `return_path`.
          links-post, manageLink-post: The node returns 422 if neither it nor the tenant has a
            `public_url`.
        """
}
