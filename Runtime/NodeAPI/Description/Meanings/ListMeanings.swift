// The meanings of the fields of imports, exports, the change feed, counts and signed statements.
// Meanings.swift explains the format.

extension Meanings {
    static let list: String = """
        ImportResponse
          accepted: The number of newly suppressed recipients. A repeated row counts under
            `already`. With `undo`, it is the number of recipients whose suppression was removed.
          already: The number of recipients who were already suppressed. With `undo`, it is the
            number who keep another suppression in the same record.
          invalid: The number of rejected rows. With `undo` and an ID, it counts unreadable records.
          rejected: The first 10,000 rejected rows.
          valid_rejected: The number of rejected rows that have a valid address or a recipient hash,
            or are too long to read. It is absent if there are none.
          doubtful: The rows that were not stored, because only a guess would suppress them.
          skipped: The rows that show an active subscription, or a removed or expired suppression.
          dates_left_out: The rows that got the current time, because their date is unreadable.
          reasons_left_out: The rows that got the `reason` parameter, because their own reason is
            unreadable.
          refs_left_out: The rows that lost their external ID, because it is invalid.
          copy_to_stream: This repeats the parameter. It is `false` unless `stream` is a marketing
            stream.
          essential: This is `true` if `stream` is an essential stream.
          streams: For the output of `quell export --addresses`, the streams in which its rows are
            suppressed.
          domain_rules: The number of rows that were imported as domain rules.
          before_consent: The rows that were imported although their date is earlier than the
            recipient's consent.
          resubscribed: The rows that were skipped because of a later consent. `skipped` includes
            them.
          unknown_scopes: The rows that name an unknown stream or topic, and were stored for their
            whole stream or in `stream`.
          imported_after_consent: The rows that were stored although `since` is earlier than the
            consent, because the exporting cluster imported them later.
          without_reason: The rows that give no reason for an essential stream, and were stored as
            an unsubscribe from all marketing mail.
          tenant_streams: With `identify`, the tenant's streams.
          expiring: The rows whose suppression expires.
          stops_transactional: The rows that stop transactional mail.
          exceptions: The rows that are exceptions of an export, and are in effect now.
          objections_accepted: A row that shows an opt-out beside its own reason, such as a bounce,
            has a second record. This is the number of new second records.
          objections_already: The number of second records that existed already.
          objections_skipped: The number of second records that were skipped.
          warnings: Sentences about columns, dates and reasons that the node did not use. It is
            absent if there are none.
          decisions: For a list with a subscription state, what the node did with each value.
          cluster: With `identify`, the ID of the cluster.
          tenant: With `identify`, the ID of the tenant.
          pepper: With `identify`, the ID of the tenant's hashing key.
          id: The ID of the import. Pass it as `undo` to undo the import, or as `id` to continue it.

        RowCount
          count: The number of affected rows. If there are none, the whole object is usually absent.
          line: The first affected line.

        RejectedRow
          line: The line of the row.
          why: Why the node rejected it.

        ImportResponseTenantStream
          name: The name of the stream.
          essential: Whether the stream is essential.

        ImportResponseDecision
          action: What the node did with these rows.
          column: The column that decided, or null if no cell did.
          value: The value in that column, or null if no cell decided.
          count: The number of rows.

        ImportOrderResponse
          buckets: Two hexadecimal digits for each line that you sent: the first byte of that
            address's hash, or `00` for an invalid address.

        ImportEchoesRequest
          service: The email provider.
          addresses: Addresses from that provider's suppression list.

        ImportEchoesResponse
          has_forwarder: Whether the tenant has a forwarder to this provider.
          echoes: For each address, whether a forwarder may have added it.

        ExportRow FeedEntry
          address: With `include=addresses`, the stored address, or null.

        ExportRow
          latest: When the newest opt-out in effect was written. An import compares this time with
            consents.
          latest_is_import: This is `true` if `latest` is the time of an import, and not that of the
            opt-out.
          pepper: The ID of the tenant's hashing key. Only a tenant with this key can import a row
            without an address.

        FeedEntry
          cursor: The position after this line. Store it as text of up to 200 characters, and pass
            it as `after` to resume.
          tenant: In the feed of all tenants, the name of the tenant.
          staleness_ms: Only the last line has this field, beside `cursor`. You have received every
            change that was durable this many milliseconds ago. If it is null, more entries are
            pending.

        ForwardFunctionResponse
          digest: The digest of the active version.
          artifact: The version's `.qfn` file in base64. It is absent if the parameter `known` is
            that digest.

        AnnounceForwarderRequest *ResponseForwarder
          service: The email provider to which the forwarder copies suppressions.
          stream: The stream that it forwards, or `*` for all.
          topic: The topic that it forwards, or `*` for all.
          class: The class of mail that the provider's list stops.
          id: A number that tells this forwarder from others.
          repair: Whether it also compares the provider's list with Quell's and repairs it.
          lagging: This is `true` if it has not reached the end of the feed for several minutes.
          overdue: This is `true` if its repair rounds fail or do not finish.
          conflicts: The number of conflicts that its repair has found.
          waiting: The number of changes in a plan that awaits confirmation.
          undelivered: The number of recipients whose opt-out the provider has refused, or whose
            address is unknown.

        AnnounceForwarderResponse ForwardersResponse EndForwardersResponse
          forwarders: The tenant's forwarders.
          assumed: This is `true` if Quell assumes that the tenant has a forwarder which has not
            announced itself.

        RecipientsResponse
          recipients: The suppressed recipients, in the order of their hashes. A page can be empty
            although `next` is not null.

        ListedRecipient
          address: The stored address, or null.
          records: The recipient's active suppressions and exceptions.

        FillAddressesRequest
          addresses: The addresses to store.

        FillAddressesResponse
          stored: The number of addresses that were stored.
          skipped: The number of valid addresses that were not stored, such as those of recipients
            without records.
          invalid: The number of malformed addresses.

        CountsResponse TenantCountsResponse ObservationsResponse
          from: The first day of the period, in UTC.
          to: The last day of the period, in UTC.
          counts: One row for each combination of the dimensions in `by`. A row has only those
            dimensions.

        TenantCountsResponse
          counts: One row for each tenant with counts in the period.

        CountsResponseCount TenantCountsResponseCount ObservationsResponseCount
          day: The day, in UTC.
          suppressed: The number of new suppressions.
          allowed: The number of allows in checks that had a tag.
          reason: The reason of the suppressions.
          source: How the suppressions arrived.
          tag: The campaign, or null for none.
          provider: The recipients' mailbox provider.

        TenantCountsResponseCount
          deleted: Whether the tenant is deleted.
          unsubscribe, complaint, hard_bounce, soft_bounce: The number of new suppressions with this
            reason.
          tagged_complaints: The number of complaints that have a tag.
          allowed_at_gmail: The number of tagged allows at Gmail, which reports no complaints.
          complaint_percent: The tagged complaints as a percentage of the tagged allows outside
            Gmail, or null if there are no such allows.

        ObservationsResponseCount
          recipients: The number of observed recipients.
          rule: What chose the stream, as the sender named it.
          outcome: What enforcement would have done.

        EventsResponse
          events: Up to 1,000 suppressions.
          next: Pass this value to the same node as `after` to get the next page. It is null on the
            last page.
          whole_since: The time from which this node's index of events is complete.

        EventsResponseEvent
          id: The write ID.
          at: When the suppression was written.
          tag: The campaign, or null for none.
          counted: Whether `GET /v1/counts` includes this event. It leaves out a repeat of an active
            suppression.

        ProofResponse
          key: The public key that signs statements now, in hexadecimal.
          keys: All public keys that are not retired.
          statement: A signed statement of the kind `head`, which is up to one second old.

        Operations
          imports-post: The body is a list of any length. With curl, use `--data-binary @FILE`,
            because `-d` removes line breaks. The node returns 200 even if it rejected rows without
            a valid address. After a 400, earlier rows may be stored; if a row or a column is
            doubtful, the problem document also has the fields of the response, and `detail` names
            the parameter that decides. A request with `id` gets 200 in place of 422, so read
            `valid_rejected` and `without_reason`. After a 503, importing the list again is safe. An
            import never shortens an existing suppression.
          importOrder-post: Send up to 10,000 addresses, one per line. The node stores nothing.
          importEchoes-post: If the tenant has such a forwarder, a stale node or a cache node
            returns 503.
          export-get: If the connection closes before the final HTTP chunk, the export is
            incomplete. The node first waits for a majority of the voters to confirm that it is up
            to date, and returns 503 if they do not. The header `Quell-Freshness` is then `current`.
            With `allow_stale=true`, it can also be `stale`, or `restored` while the node waits for
            `quell recover accept`. The export has every write that was durable at the time in the
            header `Quell-Complete-Until`.
          recipients-get, fillAddresses-post: The node returns 409 unless the tenant stores
            addresses.
          changes-get: With `Accept: text/event-stream`, the node sends the entries as server-sent
            events. It returns 503 if it cannot confirm that its data is recent, or if its feed is
            behind by more than `staleness_bound`.
          allChanges-get: A cursor of one tenant's feed returns 400.
          announceForwarder-post: A forwarder repeats this request every two minutes, with its
            status.
          counts-get: The response has up to 50,000 rows. The default of `by` is `day,reason`.
        """
}
