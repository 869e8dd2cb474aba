// The meanings of the fields of functions, their versions and their secrets. Meanings.swift
// explains the format.

extension Meanings {
    static let function: String = """
        FunctionsResponse
          engine: The WebAssembly engine of this node, or null if it has none.
          functions: The versions that run on this node.
          activations: The versions that should be running in the cluster.
          versions: The published versions, with their state on each node.
          banned: The banned versions.
          figures: The calls of each active version on each node, since the node loaded it.
          fleet_reports: This is always `true`.

        FunctionStatus FunctionVersion FunctionTrial RunningTrial Activation ActivateRequest
        RollbackRequest PromoteRequest BanRequest BanResponse BanResponseServes ProbeRequest
        ProbeResponse PlanFunctionRequest PlanFunctionResponse PlanFunctionResponseReplace
        FunctionsResponseActivation FunctionsResponseVersion FunctionsResponseBannedItem
        FunctionsResponseFigure DeployersResponseDeployerRun *Grant *GrantRequest *GrantResponse
        *ResponseCacheLine *ResponseMemberLine FunctionStatusLine FunctionStatusDebugLine *Fault
        *Report *Vote *ActivationResults
          name: The name of the function.
          digest: The version's SHA-256 digest.
          generation: A number that increases with each activation of the function.
          bytes: The size of the version in bytes.
          version: The version label that the deployer gave.
          message: The message that the deployer gave.
          calls: The number of calls.
          failed: The number of calls that failed.
          responses_5xx: The number of responses with a 5xx status.
          responses_503: How many of those had the status 503.
          trial: The canary or shadow, if one is running.

        FunctionStatus
          source: Whether the function is built in or deployed. A module loaded through the
            configuration is `deployed` with generation 0.
          error: The function's latest problem, if it has one.
          named_rule: This is `true` for a `check` function that has another name.
          overruled: How often a `check` function tried to allow a suppressed recipient.
          failures: The number of failed calls for each cause.
          log: The text of the recent log lines.
          routes: The function's custom routes.
          image: For a script, the SHA-256 hash of its initial memory.
          debug_lines: With `debug=true`, exceptions with their messages. It is empty except on a
            node of `quell dev`.

        FunctionStatus CacheLogsResponseCache CacheLogsResponseMember
          lines: The function's recent log lines.
          faults: The function's recent failures.

        *ResponseCacheLine *ResponseMemberLine FunctionStatusLine FunctionStatusDebugLine
          at: When the function wrote the line.
          number: The sequence number of the line.
          text: The text of the line.

        *Fault
          cause: Why the calls failed.
          places: The call stack, as byte offsets in the module.
          count: How often this failure occurred.
          first: When it first occurred.
          last: When it last occurred.
          request: A description of a request that failed.
          detail: For a script's exception, its type, file and line.

        CacheLogsResponse
          caches: The logs of the cache nodes.
          members: The logs of the other members.

        CacheLogsResponseCache CacheLogsResponseMember VersionOnNode FunctionsResponseFigure
          id: The ID of the node. Cache nodes can share a name, but not an ID.
          answered: This is false if the node did not respond in time.

        CacheLogsResponseCache CacheLogsResponseMember VersionOnNode ShadowComparisonNode
          name: The name of the node.

        FunctionsResponseFigure ShadowComparisonNode *Report *Vote *Transfer *Example
          node: The name of the node.
          cache: Whether the node is a cache node.

        FunctionsResponseActivation
          digest: The digest of the active version, or null if the function is deactivated.
          previous: The digest of the version that a rollback would activate, or null.
          granted: The digest of the version that has the function's grant.
          lagging: The nodes that run something else.
          unreported: The nodes without a report.
          results: The counts of the canary or shadow on all nodes.
          comparison: For a shadow, how its results compare with the active version's.
          reverted: The automatic rollback that led to this activation, if there was one.
          reports: What each node reports about the active version and the canary or shadow.

        *ActivationResults
          verdict: How the 5xx responses compare with the active version's: `not_worse`, `worse`,
            `much_worse`, or `failing` if most calls got one.
          summary: The same comparison, for people.
          missing: For a watched canary, the nodes of its region that have no recent report.
          oldest_report_ms: For a watched canary, the age of the oldest report in milliseconds.

        *ActivationReverted
          digest: The digest of the version that was rolled back.
          votes: The nodes that asked for the rollback.

        *Report *Vote
          cause: Why the version failed on the node, or null.
          broken: Whether the version's circuit breaker has opened on the node.
          compared: The number of calls that the node compared with the active version.
          differing: How many of those had another result.
          loosened: How many of those allowed mail that the active version denied.

        FunctionsResponseVersion
          published: When the version was published.
          signed_by: The names of the deployers who signed it.
          variables: The variables that were set with `--var`.
          transfers: The nodes that are receiving the version slowly.
          nodes: The state of the version on each member.
          caches: The state of the version on each cache node.

        FunctionsResponseVersionVariable
          name: The name of the variable.
          value: The value of the variable.

        *Transfer
          text: The progress of the transfer, for people.

        VersionOnNode
          state: The state of the version on that node, such as `active`, `canary`, `absent` or
            `unreachable`.
          generation: The generation in which the node runs the version, or 0 if it does not.
          excluded: This is `true` for a node outside a canary's region.
          why: Why the node could not load the version, if it failed.

        FunctionVersion
          missing: For an upload in pieces, the number of bytes that are still to come.

        ActivateRequest RollbackRequest PromoteRequest
          force: With `true`, the node activates a version that lacks a required secret, or a canary
            or shadow that a node reports against. Otherwise it returns 409.
          require_secrets: This turns the check for required secrets on or off, whatever `force`
            says.
          keep_grant: With an admin key, the function's grant moves to the version that becomes
            active, unless this is `false`.
          if_generation: The node returns 409 unless the function has this generation.
          to: The digest of the version to return to. The first 8 digits are enough.

        Activation
          digest: The digest of the active version, or null if the function is deactivated.

        FunctionTrial RunningTrial
          kind: Whether the version runs as a `canary` or as a `shadow`.
          percent: The share of the traffic that the version gets. A request with 0 stops the canary
            or shadow.
          region: The region to which a canary is limited, or `*` for all. It stays when the
            percentage changes.
          watched: Whether the canary is watched. It stays when the percentage changes.

        BanResponse
          banned: Whether the version is banned.
          serves: If the version was active, its replacement.

        BanResponseServes
          source: This is `deployed`, `built-in`, or `none` if no function replaces the version.

        ProbeResponse
          loops: The number of worker threads.
          answered: How many of them responded.
          well: Whether all of them run the version.

        PlanFunctionRequest
          manifest: The text of the manifest in a `.qfn` file. Pass either this, or the `name` and
            `digest` of a published version.
          compare: With `true` and a `digest`, the response also has `inspection`.

        PlanFunctionResponse
          replaces: The versions that this one would replace.
          unmet: What the cluster lacks for this version.
          refusal: Why the node would refuse the version, or null.
          inspection: How the version differs from the active one on its fixtures.

        PlanFunctionResponseReplace
          active: Whether this is the active version.
          same_manifest: Whether it has the same manifest as the new version.
          has_cap: Whether it has a frequency cap.

        PlanFunctionResponseInspection
          kind: The kind of the function.
          baseline: What the new version was compared with: an active `version`, the `built_in`
            function, or `none` if no shadow can run.
          active: The digest of the active version, or null.
          generation: The generation of the active version.
          pair: A hash of the two versions, which `quell fn deploy --accept` takes.
          can_suppress: Whether it is an `http` function that can suppress recipients.
          tables_only: This is `true` if the code and the manifest are the same, apart from lookup
            tables.
          has_acted: This is `true` if either version suppressed, denied, postponed or capped on
            some fixture.
          shown: The kinds of difference that the author has shown to be intended. The new version
            does more in that way on a new fixture, and that fixture states its expected response.
          findings: The differences in fixtures, forms, the manifest and lookup tables.
          skipped: The fixtures that could not run, because they lack an input.

        *InspectionFinding *InspectionSkippedItem ShadowComparisonDifference
          kind: The kind of difference, such as `loses_unsubscribe`.
          direction: Whether the new version does `less`, does `more`, or `fails`. Differences in a
            form, the manifest or a table, and timeouts, are `other`.
          fixture: The name of the fixture, if one is concerned.
          detail: An explanation for people.
          count: How often the difference occurred.
          example: One call that had this difference.

        ShadowComparison
          calls: The number of compared calls on all nodes. For a rule, it counts messages.
          acting_calls: In how many of them either version suppressed, denied, postponed or capped.
          active_5xx: The number of compared calls that got a 5xx from the active version.
          skipped: The number of calls that were not compared, because the node was busy or the
            shadow's circuit breaker was open.
          active_failed: The number of calls that were not compared, because the active version
            failed.
          outcomes: The number of compared messages or suppressions. A call without any counts as
            one.
          changed: How many of those outcomes differ.
          differences: The differences, by kind.
          nodes: The nodes that take part in the comparison.

        *Example
          time: When the call was made.
          active_status: The HTTP status of the active version, or null.
          new_status: The HTTP status of the new version, or null.
          active_suppressions: The number of suppressions that the active version returned.
          new_suppressions: The number of suppressions that the new version returned.
          field: The field that differs, or that the node refuses. For a rule, it is the declared
            reason of the stricter decision. For a form, it is the lost button.

        ShadowComparisonNode
          run: An ID that changes with each start of the node.
          state: This is `reporting`, `loading`, `silent` (connected, but without a report on this
            comparison), `lost`, `stopped` (in order) or `unreachable` (it never reported).
          report_age_ms: The age of the node's latest report in milliseconds, or null.

        GrantsResponse
          grants: The grants of all functions.

        *Grant *GrantRequest *GrantResponse
          digest: The version that has the grant. In a request, it is the version that must be
            active.
          tenant: The tenant that owns the key or secret.
          key: The name of the API key that requests must have.
          secret: The name of the secret that must sign requests.
          active: This is false while another version is active, or if the key or secret is gone.
          deleted: Whether the grant is withdrawn.

        PrefixesResponse
          prefixes: The allowed prefixes.

        PrefixesResponsePrefix AddPrefixRequest AddPrefixResponse EndPrefixResponse
          prefix: A path prefix for custom routes, such as `/pages`.
          allowed: Whether functions may have routes under it.

        DeployersResponse
          deployers: The deployer keys.

        DeployersResponseDeployer AddDeployerRequest AddDeployerResponse EndDeployerResponse
          key: The deployer's public key, in hexadecimal.
          name: The name of the deployer.
          revoked: Whether the key is revoked.
          runs: The running versions that this key signed.

        SecretsResponse
          secrets: The tenant's secrets, without their values.

        SecretsResponseSecret SetSecretRequest SetSecretResponse EndSecretResponse
          name: The name of the secret.
          value: The value, which replaces any earlier one. No response shows it.
          set: Whether the secret is set.
          warning: This is present if signed webhooks now need `?tenant=` in their URL.
          deleted: Whether the secret is deleted.
          used_by: With `force=true`, the functions whose active version uses the secret.

        Operations
          function-get, function-post: The function also serves its custom routes. The node returns
            401 if the function can write suppressions and the request has no valid key or
            signature. It returns 413 if the request exceeds the function's `request_bytes` or would
            suppress too many recipients, and 422 if no returned suppression has a valid address. A
            503 means that no version could respond, that this caller recently caused too many
            failures, or that the suppressions are not durable.
          publish-post: The body is a `.qfn` file, or its next piece, of up to 384 KiB. All pieces
            must reach one node, less than 30 seconds apart. The node returns 403 if no trusted
            deployer signed the version.
          activate-post, rollback-post, promote-post: A 409 means that the version cannot be
            activated now, for example because another function has its route. A 503 means that no
            majority responded, or that another activation is in progress. If the function has a
            grant, a deploy key gets 403 for any version but the granted one.
        """
}
