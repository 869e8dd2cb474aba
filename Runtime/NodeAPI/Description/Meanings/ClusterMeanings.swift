// The meanings of the fields of nodes, repair, backups and the audit log. Meanings.swift explains
// the format.

extension Meanings {
    static let cluster: String = """
        NodeStatus NodeStatusPeer Member VotersVoter DepartedNode CacheNodesResponseCache
        ReleasesResponseMember ReleasesResponseCache CheckupResponseNode *RequestByName
          name: The name of the node.
          id: The ID of the node.
          epoch: An ID of the node's current run.
          role: This is `voter`, `learner` (a voter that is catching up) or `edge` (a node that does
            not vote).
          holds: The storage mode: `all`, or `cache` for a cache node.
          cloned: This is `true` if a copy of the node's disk is running with the same ID. Both
            nodes reject writes until one stops.
          owed: The number of writes that the node acknowledged as `local` and that no majority has
            confirmed yet.

        NodeStatus
          ready: Whether `/readyz` returns 200.
          why: The cause if the node is not ready, or null.
          evicted: This is `true` if the node was evicted from the cluster. Stop it.
          lease: The node's lease.
          marks: A summary of all suppression records, including inactive ones. It lags a few
            seconds behind writes, and up to a million rows behind an import. Checks do not have
            this lag.
          probations: The number of domains on probation.
          backup: The time of the last backup, or null.
          tolerated_failures: How many more voters may fail, or null if that is unknown.
          findings: The problems of the whole cluster. A tenant's key gets only those about
            availability and the age of backups.
          notes: Facts that are no problems, such as a distant cache node.
          format: The format versions of this node.
          joining: The progress of a node that is joining, or null.
          restored: This is null unless a restored cluster waits for `quell recover accept`.
          off: The period for which the node was offline before this start, if it was longer than
            `max_offline`.
          last_damage: When the node last found damage on its disk, or null. A tenant's key gets
            null.
          mended: The number of records that the node fetched to mend that damage. A tenant's key
            gets 0.
          peers: The other nodes.
          functions: The functions that run on this node. A tenant's key does not see those of other
            tenants.

        NodeStatusLease
          valid: Whether the node has a valid lease.
          staleness_ms: The age of the lease in milliseconds, or null.

        NodeStatusMarks
          count: The number of records.
          digest: A digest of the records. Nodes with equal digests have equal records.

        NodeStatusFinding NodeStatusNote CheckupResponseUnmetPrecondition
        PlanFunctionResponseUnmetItem
          kind: How serious the finding is.
          cause: A name of the cause, for programs.
          node: The node that it concerns, or null.
          problem: What was found, for people.
          next: What to do about it.

        NodeStatusFormat
          runs: The format version of this release.
          disk: The format version of the node's disk.
          refused: The peers that were rejected for an incompatible version.

        NodeStatusFormatRefusedItem
          address: The network address of the peer.
          speaks: The versions that the peer supports.

        NodeStatusJoining
          percent: How far the copy has come, in percent.
          writes: The number of writes that the node has.
          of: The number of writes that it needs.
          bytes: The number of bytes that it has received.
          bytes_per_second: The rate at which it receives them.
          compared: The number of nodes with which it has compared all its records.
          missing: The number of known writes that it still lacks.

        NodeStatusOff
          from: When the node went offline.
          until: When it started again.

        NodeStatusPeer Member
          state: This is `alive`, `suspect`, `unreachable`, `left` or `evicted`.
          behind: The number of writes that the peer has not confirmed. It is 0 between two live
            replicas without a connection, so ask a voter about those.
          last_equal: When this node last compared equal with the peer, or null.
          address: The network address for peer connections.
          incarnation: The version of the membership record that nodes exchange about this member.

        MembersResponse
          members: The members, including this node.

        CacheNodesResponse
          caches: The cache nodes.
          unreported: The names of the other nodes that have sent no report.

        CacheNodesResponseCache
          state: Whether the cache node is ready, not ready or lost.
          lost: When it was lost, or null.
          failing: The functions that fail on it.
          lagging: The functions of which it runs another version than it should.
          site: The name of its site, or null.

        DepartedNode
          state: Whether the node has left or was evicted.

        Voters ChangeVotersResponse
          generation: The version number of the set of voters.
          joint: This is `true` while that set is being changed.
          confirmed: This is `true` once these voters have granted this node a lease.
          voters: The voters.

        VotersVoter
          lowest_epoch: The cluster treats the node as this voter only in this epoch and later ones.
          since: The generation in which the node became a voter.
          side: What happens to the voter in the current change.
          linked: Whether this node is connected to it.
          seated: Whether it has caught up with the other voters' writes.

        ChangeVotersRequestByName ChangeVotersRequestByNames
          action: The change to make.
          name: The voter to replace.
          by: The node that replaces it, if that has another name.
          names: The nodes to add or remove.

        ReleasesResponse FinalizeResponse ReleasesResponseMember ReleasesResponseCache
          format: The format version that the cluster uses.
          runs: The format version of the node's release, or null if it is unknown.
          finalized: Whether the upgrade is finalized.
          members: The members.
          caches: The cache nodes.
          waiting: The features that need a newer format.

        ReleasesResponseWaitingItem
          name: The name of the feature.
          title: A description of the feature, for people.
          format: The format version that it needs.

        FinalizeRequest
          action: The step to take.
          force: With `true`, the node finalizes although a shipped function of another release is
            active.

        RepairRequest
          peer: The only peer to compare with. The default is all peers.
          dry_run: With `true`, the node compares and repairs nothing.
          deep: With `true`, the node and its peers first verify all their records.

        RepairProgressResponse
          running: Whether a repair is running.
          peer: The peer that is being compared, or null.
          found: The number of differences that the repair has found so far.
          settled: How many of them it has handled.

        RepairResponse
          equal: Whether the compared nodes have the same records after the run.
          verdict: What the run found: `clean`, `differs` or `unknown`.
          peers: The result for each peer.
          deep: With `deep`, the result of verifying all these nodes together.
          damaged: This is `true` if the node is still damaged after a run with all its peers.

        RepairResponsePeer RepairResponsePeerHistory RepairResponsePeerSettings
          peer: The name of the peer.
          differences: The number of entries that differed.
          conflicts: The number of entries of which the two nodes have conflicting versions.
          pushed: The number of entries that were repaired on the peer.
          pulled: The number of entries that were repaired on this node.
          in_flight: The number of records that differed only because a write was still replicating.
          bytes_sent: The number of bytes that this node sent.
          bytes_received: The number of bytes that this node received.
          bytes_floor: The size of the missing records alone, in bytes.
          ratio: All transferred bytes divided by `bytes_floor`, or null if nothing differed.
          round_trips: The number of round trips of the comparison.
          seconds: The duration of the comparison.
          deep: With `deep`, the result of verifying this peer.
          untrusted: This is `true` if the peer was damaged or joining when it was compared.
          failure: Why the comparison failed, if it did.
          history: The counts for rows of history and evidence, which the other counts and sizes
            leave out. It is absent if they were not compared.
          settings: The counts for settings and keys.
          artifacts_missing: The number of function artifacts in use that one of the two nodes still
            lacks.

        DeepCheck
          marks_damaged: The number of records with a wrong checksum that a node has deleted and not
            yet recovered.
          memory_equal: Whether the records on disk match the summary of them that each node keeps
            in memory.

        BackupRequest
          after: The header of the previous backup, in hexadecimal.
          increment: Whether to make an incremental backup.

        BackupResponse
          backup: The ID of the backup, with which you download its pieces.
          whole: Whether it contains all writes that were acknowledged earlier.
          marks: The number of records in it.

        BackupResponse RecoveryResponse RecoveryResponseLost ChangeRecoveryResponse
        NodeStatusRestored
          whole_until: The data contains every opt-out that was acknowledged before this time.

        RecoveryResponse ChangeRecoveryResponse
          closed: This is `true` while checks return `unknown` instead of `allow`, until an operator
            accepts possible data loss.
          held: This is `true` if checks are closed because of a hold on this node.
          stuck: This is `true` if too few voters are trusted to grant a lease or to readmit the
            others.
          damaged: This is `true` if this node has lost records to corruption and no healthy node
            exists.
          distrust: The most urgent reason why a node is not trusted, or null.
          lost: This is null unless too many voters are missing.
          history: The history to which this node's backups belong. It is null until the node knows
            it.
          recovery_keys: The number of recovery keys.
          keys: The API keys that regain their full rights when you accept.
          admin_keys: The admin keys that regain their full rights when you accept.
          site_keys: The names of the site keys that regain their full rights when you accept.
          accepted: Whether possible data loss was accepted.
          public_key: After `lock`, the public recovery key.
          stop_first: This list is always empty.

        RecoveryResponseDistrust
          state: The name of the state.
          problem: What is wrong, for people.
          next: What to do about it.
          command: The command that ends the state, or null if it ends by itself.
          absent: The voters that are stopped or unreachable.

        RecoveryResponseLost
          voters: The names of the missing voters.
          wait_seconds: The time until `go-on` is possible.
          missing: The number of known writes that this node lacks.

        ChangeRecoveryRequest
          action: `accept` accepts possible data loss and resumes allowing mail. It gets 409 until a
            majority of the voters is connected and none of them lacks a known write. `hold` stops
            allowing mail, for use after restoring disk snapshots.

        ChangeRecoveryRequestByFrom
          action: `go-on` continues after the loss of a majority of the voters.
          from: The node from which the cluster continues.
          lost: The voters that are lost.

        ChangeRecoveryRequestByPublicKey
          action: `lock` sets the first recovery key. It gets 409 if one exists.
          public_key: The public recovery key, in hexadecimal.

        CheckupResponse
          nodes: This node and its connected peers.
          tenants: The tenants that have their own link URL.
          assumed_forwarders: The tenants for which Quell assumes a forwarder that has not announced
            itself.
          console_keys: The number of valid API keys with the scope `view` or `support`.
          leaked_link_secrets: The IDs of the valid link secrets from before a leaked cluster key
            was retired.
          stoppable_streams: The streams that may carry mail such as password resets, but that an
            unsubscribe can stop.
          essential_with_topics: The essential streams that have topics.
          expiring_keys: The API keys that expire soon.
          unmet_preconditions: What the cluster lacks for its active functions.
          lifetime_limits: How much of each lifetime limit is used.

        CheckupResponseNode
          public_url: The base URL of the node's links.
          admin_exposed: Whether other machines can reach the admin listener without TLS.
          backups_on_data_disk: Whether the node's only backups are on the disk of its data
            directory.
          keyless_metrics: Whether a request from loopback needs no key for `/metrics`.

        CheckupResponseLifetimeLimit
          name: What is limited.
          used: How much is used.
          limit: How much can be used.
          next: What to do before the limit is reached.
          tenant: The tenant, if the limit applies to one.

        TrailResponse
          acts: The entries of the audit log, unsorted.
          incomplete: This is `true` if the node's newest entries may be missing.

        TrailResponseAct
          at: When the setting was changed, or null if that is unknown.
          setting: The name of the replicated setting.
          generation: The version of the setting that the change wrote.
          ended: Whether the change deleted or revoked the setting.
          by: The name of the key that made the change, or null.
          what: A description of the new value, or null.
          tenant: The tenant that the setting belongs to, or null.
          signed_again: This is `true` if the entry only repeats a setting of a retired admin key.

        FactsResponse TellHeadResponse
          facts: The encoded ledger entries of this page.
          at: The node's time.
          ledger: The latest checkpoint of the ledger, or null before the first one.
          nodes: The names of all nodes that store records.
          expired: One entry for each retention rule.
          erased_tenants: The IDs of the erased tenants.

        FactsResponseExpiredItem
          tenant: The ID of the tenant.
          reason: The number of the reason to which the rule applies.
          before: The rule may have deleted events that ended before this time.

        TellHeadRequest *ResponseLedger
          number: The number of the checkpoint.
          head: The hash of the checkpoint.
          sealed: When the checkpoint was made.

        TrafficResponse
          minutes: Lists of one count per minute, with the current minute last. They cover all
            tenants and, except on a cache node, all nodes. An API key gets an empty object.
          at: The node's time.
          imports: The latest import of each tenant.

        TrafficResponseMinutes
          clicks: The opt-outs through unsubscribe links.
          acknowledged: The writes that were acknowledged.
          refused: The writes that were refused.
          allowed: The checks that returned `allow`.
          denied: The checks that returned `deny`.
          unknown: The checks that returned `unknown`.
          seen: The writes whose replication delay was measured.
          late: Those of them that took more than about a second.

        TrafficResponseImport
          rows: The number of imported rows.
          first: When the first row was stored.
          last: When the last row was stored.

        Operations
          leaveMember-post: Call this on any member. It returns 503 if the named node does not
            respond.
          evict-post, changeVoters-post: A 409 means that the change is not possible, such as
            evicting a voter, or that another change was made first.
          repair-post: The node responds when the repair has finished, or with 503 if four repairs
            are already waiting.
          finalize-post: A 409 lists the nodes that are not upgraded yet.
          backupPiece-get: The node returns 503 if the backup failed verification.
        """
}
