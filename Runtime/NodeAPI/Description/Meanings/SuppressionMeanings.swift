// The meanings of the fields of suppressions, consents, history and preferences. Meanings.swift
// explains the format.

extension Meanings {
    static let suppression: String = """
        SuppressRequest
          address: The recipient's email address. Pass either this or `domain`.
          topic: The topic to stop. If it is missing or `*`, the whole stream stops. The node
            ignores it if `stream` is `*`.
          tag: The campaign under which the suppression is counted.

        SuppressResponse
          id: The write ID.
          until: When the record expires, if it does. An existing suppression can make this later
            than you requested. Checks deny for another 60 seconds, to allow for clock differences.
          note: A warning that the reason does not stop transactional mail.
          all_marketing: This is `true` beside a `note` if the record stops every marketing stream,
            as an `unsubscribe` from an essential stream does.
          receipt: A signed receipt, if the query has `receipt`.

        SuppressionsResponse
          marks: The suppression records, one for each combination of stream, topic and reason.
            Records that are no longer active are included.
          domain_marks: The domain rules for the address's domain.

        SuppressionRecord ListedRecord ExportRow FeedEntry HistoryEntry RemainingSuppression
        HistoryResponseIncompleteItem EventsResponseEvent
          stream: The stream that the record covers, or `*` for all. It is null if the node does not
            know the name.
          topic: The topic that the record covers, or `*` for all. It is null if the node does not
            know the name.
          reason: Why the mail is suppressed. Records with the reason `exception` or `consent` never
            suppress.
          suppressed: This is false if the suppression expired or a consent removed it. The
            recipient may still have other suppressions.
          since: When the suppression began.
          until: When the suppression expires, if it does.
          stopped_since: When an import stopped the mail again, if a consent is later than the
            imported `since`.
          source: How the suppression arrived: `one-click`, `page`, `api`, `import`, `resp`,
            `function` or `mail`.
          domain: The domain, if the record is a domain rule.
          overrides_stream: For an exception, the stream of the wider record that it overrides.
          overrides_reason: For an exception, the reason of the wider record that it overrides.
          active: For an exception, whether it applies now.
          feedback: The text that a page attached to the opt-out, if any.

        SuppressionRecord
          ids: The IDs of the writes that suppress the address. Pass them to `POST /v1/consents` as
            `observed`.
          consents: The consents that removed the suppression. Reading them needs the scope
            `consent` too.

        SuppressionRecordConsent
          at: When the consent was recorded, or null if that is unknown.
          evidence: How the recipient agreed.

        ConsentRequest
          address: The recipient's email address. Pass either this or `domain`.
          stream: The stream of the record, as `GET /v1/suppressions` shows it.
          topic: The topic of the record, as `GET /v1/suppressions` shows it.
          reason: The reason of the record, as `GET /v1/suppressions` shows it.

        Evidence
          method: How the recipient agreed, such as `double-opt-in`. You can add fields of your own
            beside it.

        ConsentResponse
          covered: The number of IDs in `observed`. None of those suppressions is in effect now.
          already: How many of them were removed before this request, if any.
          left: The IDs of the record's other suppressions, which are still in effect.

        HistoryResponse TenantExportLine
          history: The recipient's events, oldest first.
          whole_since: The time from which this node's history of the address is complete. An outage
            moves it forward until a repair restores it. It is null during an erasure, or if a limit
            may have dropped an event.
          expired_before: A retention rule may have deleted events that ended before this time. It
            is null without such a rule.
          incomplete: The records that may lack an opt-out or its removal.
          fresh: This is `true` if the request had `fresh=true`, and a majority has confirmed the
            node's data.

        HistoryResponseIncompleteItem
          id: The write ID of a removed suppression that this node has no event for, or null if any
            event may be missing.

        HistoryEntry
          at: The time of the event, or null if this node does not know it.
          event: This is `suppressed`, or `lifted` when a consent removed a suppression.
          id: The write ID.
          key: The name of the API key behind a consent, an undo, an erasure or a `POST
            /v1/suppressions`.
          admin: The name of the admin key behind such a request.
          import: The ID of the import that wrote the suppression.
          written: When the suppression was written, if `at` is earlier because it is an import's
            date, or the time of a click that waited in a cache node's outbox. After a later
            consent, an import's `at` is the time of the write.
          tag: The campaign that was stored with the suppression, if any.
          provider: The mailbox provider that was stored with the suppression, if any.
          stands: Whether the suppression is still active.
          lifted: When a consent removed the suppression.
          lifted_unseen: This is `true` if the suppression was removed and this node does not know
            when.
          bounce_status: The status code of a bounce, such as `5.1.1` or `550`.
          bounce_meaning: The standard meaning of that code in English. Quell's own finding comes
            first if it differs.
          consent: For a `lifted` event, this is `true` if its evidence shows a consent, and not an
            undo.
          evidence: The evidence of a consent. Reading it needs the scope `consent` too.
          exceptions: The single topics to which the recipient has resubscribed despite this
            suppression.

        HistoryEntry CountsResponseCount EventsResponseEvent
          tags: The names of all tags that have this tag's hash, if there are several.

        HistoryEntryException
          at: When the recipient resubscribed to the topic.

        UndoRequestByDomain UndoRequestByTag UndoRequestByStream UndoBouncesRequest
          reason: The reason of the suppressions to remove.
          domain: The part of the address after `@`, or `*` for all domains.
          tag: The campaign whose page opt-outs to remove. The node returns 409 if another tag has
            the same hash.
          from: The start of the window, as a time or as a date in UTC. It is inclusive.
          to: The end of the window, as a time or as a date in UTC. It is inclusive.
          source: Only blocks that this source alone wrote are removed. `apply` needs it.
          apply: With `true`, the node removes the suppressions. Otherwise it only counts them.

        UndoResponse UndoBouncesResponse
          applied: Whether the undo was applied.
          operation: The ID of the undo in each recipient's history.
          hard_bounces: The number of matching hard bounces.
          on_probation: The number of matching bounces that probation stored as soft bounces.
          kept: The number of matching suppressions that the undo cannot remove, such as blocks that
            another source wrote too.
          outside: The number of the domain's bounces on probation that are outside the window.
          opt_outs: For a tag, the number of matching opt-outs.
          blocks: For a stream, the number of blocks that only `source` wrote.
          sources: For a stream, all blocks of that stream and topic, by source.

        UndoResponseSource
          source: How the blocks arrived.
          import: The import that wrote them, or null.
          count: The number of blocks.

        SetPreferencesRequest
          topics: `true` or `false` for each topic to change. The name `*` means the whole stream.
          evidence: How the recipient agreed. It is required if a topic is `true`.

        Preferences
          allowed: Whether the recipient may receive mail of the stream.
          topics: The state of each topic of the stream.

        TopicPreference
          name: The name of the topic.
          title: The topic's title, in the language of `Accept-Language`.
          description: The topic's description in that language, or null.
          hidden: Whether the topic is hidden from the preference center.
          allowed: Whether the recipient may receive mail of this topic.

        ManageLinkResponse
          url: The link, whose path is `/u/m/TOKEN`.
          expires: When the link expires. It then returns 404.

        Operations
          suppress-post: With `domain`, the request adds a domain rule, or gets 409 if the tenant
            has not enabled them. If it has both `address` and `domain`, the node suppresses the
            address and then returns 400. A deleted stream or topic is accepted. A 422 means that
            the `Idempotency-Key` was used with a different body, that `occurred_at` is too old, or
            has the code `essential_stream`. After a 503, the write may still take effect.
          suppressions-get: If a large import may contain the address, the node first waits until it
            has added that import to its database. A record's `ref` and `consents` can appear a few
            seconds after the write that sets them.
          consent-post: If `observed` is missing, the node returns 409 with the record's `ids`. The
            scope `resubscribe` cannot remove a legal block, an erasure or a domain rule. A 409
            without `ids` means that the node has not received one of the listed writes, so read the
            IDs from this node again.
          history-get: An event appears when the node acknowledges the write, or a few seconds later
            for a large import. A node that was offline lacks some events until the next repair.
          undo-post: An invalid domain or time window returns 422. After a 503, some suppressions
            may already be removed, so repeat the request.
          undoBounces-post: This also works for a deleted tenant.
          setPreferences-put: The node returns 409 if the recipient has opted out since `version`
            was read, or was erased. It returns 503 if it is a cache node, or cannot confirm that it
            is up to date. If only `version`, `evidence`, `lift` or another topic causes an error,
            the `false` values are still stored, and the error's `detail` says so.
        """
}
