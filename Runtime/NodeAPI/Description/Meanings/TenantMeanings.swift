// The meanings of the fields of tenants and their settings. Meanings.swift explains the format.

extension Meanings {
    static let tenant: String = """
        TenantsResponse
          tenants: The tenants, including deleted ones but not purged ones.

        StreamsResponse
          streams: The tenant's streams, including deleted ones.

        TopicsResponse
          topics: The tenant's topics, including deleted ones.

        AddTenantRequest AddTenantResponse TenantsResponseTenant EndTenantResponse TenantPurge
        CheckupResponseTenant
          name: The name of the tenant.
          id: The ID of the tenant.

        AddStreamRequest AddStreamResponse StreamsResponseStream EndStreamResponse
        CheckupResponseStoppableStream CheckupResponseEssentialWithTopic
          name: The name of the stream.
          id: The ID of the stream.

        AddTopicRequest AddTopicResponse TopicsResponseTopic EndTopicResponse
          name: The name of the topic.
          id: The ID of the topic.

        TenantsResponseTenant StreamsResponseStream TopicsResponseTopic EndTenantResponse
        EndStreamResponse EndTopicResponse
          deleted: Whether it is deleted.
          restorable: Whether a `POST` of its name can restore it.
          erased: This is `true` once this node has finished erasing the tenant's data.
          warning: Something that is left to do. If an erasure lacked a function's active version,
            repeat the request later.

        AddTenantResponse AddStreamResponse AddTopicResponse
          restored: This is `true` if the request restored a deleted item.

        AddTenantRequest
          restore: With `true`, the request restores a deleted tenant of this name. Otherwise that
            name gets 409.
          starter: With `true`, a new tenant also gets the stream `marketing`, the essential stream
            `transactional`, and the API key `app` with the scopes `check` and `link`. The node
            returns 409 if the tenant already has a stream or that key, or was deleted.

        AddTenantResponse
          streams: With `starter`, the names of the new streams.
          key_name: With `starter`, the name of the new API key.
          key: With `starter`, the new API key. No later response shows it.
          scopes: With `starter`, the scopes of that key.

        AddStreamRequest
          class: The class of the stream. The default is `marketing`, but a new stream named
            `transactional` must state its class.

        AddStreamResponse StreamsResponseStream EssentialResponse SetEssentialRequest
        SetEssentialResponse
          essential: Whether the stream is essential, so that it continues when a recipient
            unsubscribes from it. Only a transactional stream can be essential.
          warning: This is present if the request had `"essential":false` for an essential stream.
            Only `POST /v1/essential` removes that setting.

        OptOutTotalsResponse
          opt_outs: The counts of this page. Add up those of all pages.

        OptOutTotalsResponseOptOut
          count: The number of active suppressions.

        TenantExportLine
          records: The recipient's records, including exceptions.
          erased: Whether the tenant's data was erased.

        PurgeTenantRequest
          now: With `true`, the node purges a tenant that was deleted less than 60 days ago.
            Otherwise it returns 409.
          dry_run: With `true`, the node makes the same checks and changes nothing.

        TenantPurge
          purged: Whether the tenant was purged.
          finished: Whether all members have deleted its data. Poll until this is `true`.
          unfinished: The members that may still have the tenant's data.
          unreachable: Those of them that are not connected to this node.

        DomainRulesResponse EnableDomainRulesRequest EnableDomainRulesResponse
          domain_rules: Whether domain rules are enabled. An attempt to disable them gets 409.

        AddressStorageResponse SetAddressStorageRequest SetAddressStorageResponse
          store_addresses: Whether Quell stores the addresses of the tenant's suppressed recipients.

        DomainsResponse SetDomainsRequest SetDomainsResponse CheckupResponseTenant
          public_url: The base URL of the tenant's links. Null means the node's.
          mail_domain: The domain of the tenant's inbound mail. Null means the node's.

        LabelsResponse SetLabelsRequest SetLabelsResponse
          labels: The `title`, `description` and `hidden` of the stream or topic.
          topic: The name of the topic. Without it, the labels are those of the stream.

        SetLabelsRequestLabels
          title: The title by language, such as `{"en":"News"}`.
          description: The description by language.
          hidden: Whether to hide it from the preference center.

        LookResponse SetLookRequest SetLookResponse
          pages: All branding of the recipient pages, with the names that a settings file has under
            `pages`. The logo is a `data:` URL.

        RetentionResponse SetRetentionRequest SetRetentionResponse
          days: The retention period for each reason, from 30 to 36,500 days, such as
            `{"hard_bounce":90}`. Null means no limit. A reason that a request omits does not
            change.

        SoftBouncesResponse SetSoftBouncesRequest SetSoftBouncesResponse
          count: On how many days an address must bounce softly before its marketing mail stops. 0
            turns the rule off.
          window_days: The period in which those days are counted.

        Operations
          look-get, setLook-post: A sign-up key gets 404 for a tenant that it did not create.
          addTenant-post: A sign-up key must send `"starter":true`. It gets 409 for every name that
            was ever used, and so does an admin key with the role `platform`.
          addStream-post: The node returns 422 for a new transactional stream without `essential`.
          addTopic-post: The node returns 409 for a new topic in an essential stream.
          exportTenant-get: A page has about 1 MiB, with one line for each recipient. Its last line
            has only `next`, `freshness`, `erased` and `node`. This also works for a deleted tenant.
            A node that cannot reach a majority returns 503.
          purgeTenant-post: The node returns 409 unless the tenant is deleted. The name of a purged
            tenant cannot be used again.
        """
}
