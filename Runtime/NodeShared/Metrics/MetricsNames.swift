// Every metric of a node, declared here and nowhere else: quell_<module>_<noun>_<unit>.
//
// test_monitoring.py writes Docs/reference/metrics.md from this file and from the alert rules. Each
// MARK is a section of that page. A metric that no alert reads needs a "No alert" comment.

/// The names, as Prometheus sees them.
enum MetricName: String, CaseIterable {
    // MARK: Writes

    case acknowledge = "quell_write_acknowledge_seconds"
    case writeRefusals = "quell_write_refusals_total"
    case acknowledgments = "quell_write_acknowledged_total"
    case clicks = "quell_link_clicks_total"
    case owed = "quell_write_owed_changes"
    // No alert: `quell_write_local_age_seconds` has one.
    case localCount = "quell_write_local_count"
    case localAge = "quell_write_local_age_seconds"
    case visible = "quell_write_visible_seconds"
    case unseen = "quell_write_unseen_seconds"

    // MARK: Checks

    case checkAnswer = "quell_check_answer_seconds"
    case decisions = "quell_check_decisions_total"
    case leaseStaleness = "quell_lease_staleness_seconds"

    // MARK: Storage

    case logCommit = "quell_log_commit_seconds"
    // No alert: it measures traffic; divide by the number of commits for the batch size.
    case logRecords = "quell_log_records_total"
    // No alert: `quell_state_checkpoint_lag_changes` has one.
    case checkpoint = "quell_state_checkpoint_seconds"
    case checkpointLag = "quell_state_checkpoint_lag_changes"
    case marks = "quell_state_marks_count"
    // No alert: use the host's memory alert.
    case filter = "quell_state_filter_bytes"
    // No alert: it affects only speed.
    case deniedFromMemory = "quell_state_memory_denials_total"
    case damaged = "quell_state_damaged_total"
    case failed = "quell_store_failed_state"
    case diskFree = "quell_store_free_bytes"
    case diskSize = "quell_store_disk_bytes"

    // MARK: Worker threads and HTTP

    case loopLag = "quell_loop_lag_seconds"
    case overlay = "quell_loop_overlay_changes"
    case missed = "quell_loop_mailbox_full_total"
    case requests = "quell_http_requests_total"
    case connections = "quell_http_open_connections"
    case refused = "quell_http_refused_total"
    case crowded = "quell_loop_crowded_total"
    case overMemory = "quell_memory_refused_total"
    case turnedAway = "quell_loop_turned_away_total"
    // No alert: use it for autoscaling; `QuellLoopsLate` reports overload.
    case busy = "quell_loop_busy_seconds_total"

    // MARK: Tenants, TLS and reloads

    // No alert: shows which tenant causes traffic or errors.
    case responses = "quell_http_responses_total"
    // No alert: it measures traffic.
    case respCommands = "quell_resp_commands_total"
    // No alert: anyone who reaches a port can raise it.
    case refusedKeys = "quell_auth_refused_total"
    // No alert: scanners cause failures on any public port.
    case handshakes = "quell_tls_handshakes_total"
    case keyExpiry = "quell_key_expiry_seconds"
    case certificateExpiry = "quell_tls_expiry_seconds"
    case certificatesFailed = "quell_tls_reload_failed_state"
    case reloadFailed = "quell_config_reload_failed_state"
    // No alert: the operator chooses when to restart.
    case restartKeys = "quell_config_restart_keys"
    // No alert: requests are not affected.
    case droppedLines = "quell_access_log_dropped_total"
    // No alert: `quell_dependency_failing_state` shows the cause.
    case droppedLogLines = "quell_log_dropped_total"
    case dependencyFailing = "quell_dependency_failing_state"
    // No alert: the kernel reclaims mapped pages when it needs them.
    case resident = "quell_process_resident_bytes"
    // No alert: compare it with the memory limit of your machine or container.
    case anonymous = "quell_process_anonymous_bytes"

    // MARK: Cache nodes

    // No alert: it measures traffic.
    case cacheHits = "quell_cache_hits_total"
    // No alert: it measures traffic.
    case cacheMisses = "quell_cache_misses_total"
    // No alert: it measures traffic.
    case cacheScanned = "quell_cache_scanned_total"
    // No alert: after 0.5 s the check returns `unknown`, which `QuellChecksUnknown` counts.
    case cacheWaiting = "quell_cache_waiting_checks"
    // No alert: `cache_memory` limits it.
    case cachePeople = "quell_cache_people_count"
    // No alert: their age has an alert.
    case outboxEntries = "quell_cache_outbox_entries"
    case outboxAge = "quell_cache_outbox_age_seconds"
    case outboxRefused = "quell_cache_outbox_refused_total"
    // No alert: beyond 400, a cache node is refused and uses another upstream node.
    case cacheGuests = "quell_cache_linked_nodes"
    // No alert: beyond 200, a node is refused and uses another upstream node.
    case siteNodes = "quell_site_linked_nodes"
    // No alert: after a theft, it shows how much the site wrote.
    case siteWrites = "quell_site_writes_total"

    // MARK: Links, bounces and inbound mail

    case badTokens = "quell_token_invalid_total"
    case hardBounces = "quell_bounce_hard_total"
    case senderRefusals = "quell_bounce_sender_refusals_total"
    case probations = "quell_bounce_probation_domains"
    // No alert: it measures traffic; mail that Quell defers waits in your mail server's queue, so
    // monitor that queue.
    case mails = "quell_mail_recipients_total"
    case milter = "quell_milter_messages_total"

    // MARK: Replication

    // No alert: `QuellPeerMissing` reports missing voters.
    case peersLinked = "quell_peer_linked_nodes"
    case peersMissing = "quell_peer_missing_nodes"
    // No alert: a stuck peer is reported as missing.
    case peersDropped = "quell_peer_dropped_total"
    case peerFirsts = "quell_peer_first_changes_total"
    case peerRepeats = "quell_peer_repeated_changes_total"
    case peersMalformed = "quell_peer_malformed_total"
    case peerStrangers = "quell_peer_strangers_total"
    case behind = "quell_peer_behind_changes"
    case lacking = "quell_peer_lacking_changes"
    // No alert: it measures traffic; `QuellSpreadStuck` reports missing acknowledgments.
    case receipts = "quell_peer_receipts_total"
    case cloned = "quell_peer_cloned_state"
    case refusedRegisters = "quell_register_refused_total"

    // MARK: Membership

    // No alert: the rate falls as `quell_member_doubt_state` rises.
    case memberProbes = "quell_member_probes_total"
    // No alert: a failure that matters makes this node suspect the member, which
    // `quell_member_suspicions_total` counts.
    case memberProbesFailed = "quell_member_failed_probes_total"
    // No alert: every restart of a member causes a suspicion; see `QuellNodeUnreachable` and
    // `QuellNodeAccused`.
    case memberSuspicions = "quell_member_suspicions_total"
    case memberRefutations = "quell_member_refutations_total"
    // No alert: `QuellNodeUnreachable` fires while a member stays unreachable.
    case memberDeaths = "quell_member_deaths_total"
    case memberRefused = "quell_member_refused_total"
    // No alert: a suspicion is resolved within seconds.
    case memberSuspects = "quell_member_suspect_nodes"
    case memberUnreachable = "quell_member_unreachable_nodes"
    case memberUnstable = "quell_member_unstable_nodes"
    case memberDoubt = "quell_member_doubt_state"

    // MARK: Repair and joining

    case repairDifferences = "quell_repair_differences_total"
    // No alert: it measures traffic.
    case repairBytes = "quell_repair_bytes_total"
    case repairUnequal = "quell_repair_unequal_peers"
    case repairCleanAge = "quell_repair_clean_age_seconds"
    case joiningLeft = "quell_join_lacking_changes"
    case repairDamaged = "quell_repair_damaged_state"
    case clockOffset = "quell_clock_offset_seconds"
    case verifyAge = "quell_verify_age_seconds"
    case corruptionFound = "quell_verify_corruptions_total"

    // MARK: Functions

    case functionEvents = "quell_function_events_total"
    case overdueRules = "quell_function_overdue_rules"
    case functionCalls = "quell_function_calls_total"
    case functionFailures = "quell_function_failures_total"
    case functionServerErrors = "quell_function_responses_5xx_total"
    case functionPostponed = "quell_function_postponed_total"
    case functionOverload = "quell_function_overload_total"
    // No alert: a drained node runs them before it stops.
    case departedCalls = "quell_function_departed_calls"
    case functionDenied = "quell_function_denied_total"
    // No alert: divide by calls for the mean; `quell_check_answer_seconds` has an alert.
    case functionTime = "quell_function_busy_seconds_total"
    // No alert: this is normal, because a function cannot override a suppression.
    case functionOverruled = "quell_function_overruled_total"
    case functionMissing = "quell_function_missing_state"
    case functionGeneration = "quell_function_generation_state"
    // No alert: it measures traffic.
    case functionCompared = "quell_function_compared_total"
    // No alert: differences are expected; `quell fn status` shows them.
    case functionDiffering = "quell_function_differing_total"
    case functionLoosened = "quell_function_loosened_total"
    case functionReverted = "quell_function_reverted_state"

    // MARK: Function state

    case keptBytes = "quell_function_kept_bytes"
    case keptLimit = "quell_function_kept_limit_bytes"
    // No alert: `quell_function_kept_bytes` has an alert.
    case keptRecords = "quell_function_kept_records"
    // No alert: the disk alerts cover it.
    case keptUnwritten = "quell_function_kept_unwritten_records"
    // No alert: limited to 1 MiB per second to each node.
    case keptSent = "quell_function_kept_sent_bytes_total"
    // No alert: `quell_peer_malformed_total` has an alert for invalid peer messages.
    case keptMalformed = "quell_function_kept_malformed_total"
    case keptAhead = "quell_function_kept_ahead_nodes"
    case counted = "quell_function_counted_total"

    // MARK: Node and backups

    case ready = "quell_node_ready_state"
    case writable = "quell_node_writable_state"
    case findings = "quell_health_findings_count"
    case adminOpen = "quell_node_admin_open_state"
    case closed = "quell_recovery_closed_state"
    case off = "quell_node_off_seconds"
    case start = "quell_node_start_seconds"
    case backupAge = "quell_backup_age_seconds"
    case backupFailures = "quell_backup_failures_count"
    case uploadsPending = "quell_backup_upload_pending_files"
    case uploadFailures = "quell_backup_upload_failures_total"
    case build = "quell_node_build_labels"

    /// The text of the `# HELP` line.
    ///
    /// It is not escaped, so use no backslash and no line break.
    /// Begin with a word, so that a search for `NAME 1` finds only the sample.
    var help: String {
        switch self {
        case .acknowledge: "Time from parsing a write to sending its response."
        case .writeRefusals: "Writes that the node refused, by cause."
        case .acknowledgments: "Writes that the node acknowledged, by durability (quorum or local)."
        case .clicks:
            "Acknowledged opt-outs made through unsubscribe links, including undos of them."
        case .localCount:
            "Writes that the node acknowledged as local. It keeps its value across restarts."
        case .localAge:
            "Time since the node last acknowledged a write as local, or +Inf. It continues across "
                + "restarts, without the downtime before the last start."
        case .owed:
            "Writes of this node not yet known to be on a majority of voters: those "
                + "acknowledged as local, and those from before a restart until the voters confirm "
                + "them."
        case .visible:
            "Time from accepting a write until this node and every connected full node have "
                + "committed it. Sampled when more than 16 writes are in flight."
        case .unseen:
            "Age of the oldest write of this node that a connected node has not confirmed."
        case .checkAnswer: "Time that the node takes to answer one check."
        case .decisions: "Checks answered, by decision (allow, deny or unknown)."
        case .leaseStaleness:
            "Age of the lease, which confirms that this node's data is up to date. NaN "
                + "without a lease."
        case .logCommit: "Duration of one commit to the write log, including fsync."
        case .logRecords: "Changes committed to the write log."
        case .checkpoint:
            "Duration of one checkpoint, which merges the write log into the database."
        case .checkpointLag:
            "Changes that are in the write log and in memory but not yet checkpointed."
        case .marks: "Suppression records on disk."
        case .filter: "Memory used by the lookup tables that answer checks."
        case .deniedFromMemory: "Denials whose reason came from denial_memory."
        case .damaged: "Checks that read a stored value with a wrong checksum."
        case .failed: "Whether a disk operation has failed and the node is about to exit (1 or 0)."
        case .diskFree: "Free space on the file system of the data directory."
        case .diskSize: "Size of the file system of the data directory."
        case .loopLag: "Delay with which timers run on the worker threads and the main loop."
        case .overlay:
            "Changes that a worker thread keeps in memory until its database snapshot "
                + "includes them."
        case .missed:
            "Changes that did not fit into a worker thread's queue. The thread has no lease "
                + "until it catches up."
        case .requests: "Requests received on the public port."
        case .connections: "Open connections on the public port."
        case .refused: "Requests refused because they were malformed or exceeded a limit."
        case .crowded:
            "Requests over 4 KiB refused because the listener was already receiving 64 MiB "
                + "of other requests."
        case .overMemory: "Large batches refused because the node was near its memory limit."
        case .turnedAway:
            "Connections closed without a response because of a connection limit, too many "
                + "errors from one client, or a missing PROXY header."
        case .busy: "CPU time used by each worker thread. Its rate is the thread's utilization."
        case .cacheHits: "Checks that this cache node answered from memory."
        case .cacheMisses: "Recipients that this cache node looked up on an upstream node."
        case .cacheScanned: "Cache misses that an upstream node decided, and that were not stored."
        case .cacheWaiting: "Recipients whose records or verdicts this cache node is waiting for."
        case .cachePeople: "Recipients that this cache node holds in memory."
        case .cacheGuests: "Cache nodes that use this node as their upstream node."
        case .siteNodes: "Nodes of each site that use this node as their upstream node."
        case .siteWrites: "Permitted writes that each site has sent to this node, with repeats."
        case .outboxEntries: "Opt-outs that this cache node resends until they are durable."
        case .outboxAge: "Age of the oldest entry in the outbox; 0 if it is empty."
        case .outboxRefused: "Opt-outs that were not kept because the outbox was full."
        case .overdueRules:
            "Rules whose mail this node postpones because it has not loaded their active version."
        case .keyExpiry: "When each API key with an expiry expires, in seconds since 1970."
        case .badTokens: "Link tokens that could not be decrypted or verified."
        case .hardBounces:
            "Hard bounces that webhooks and inbound mail reported to this node, for all tenants, "
                + "including repeated reports."
        case .senderRefusals:
            "Reported bounces that suppress no recipient, because the sender, the message or the "
                + "network caused them."
        case .mails:
            "Recipients of mail received over LMTP, by outcome: opt_out, complaint, bounce, "
                + "soft_bounce, nothing, unproven (the sender was told to use the link) or review "
                + "(stored for a person to read). unreadable counts failures of the parser."
        case .milter:
            "Messages that the milter has handled, by outcome: prepared, dropped (suppressed), "
                + "skipped (not checked), deferred (will be retried), misconfigured (deferred "
                + "until the rules or the message change), rejected (not an address, or bounced "
                + "for a rule), observed (observe mode), unchecked (sent although the node could "
                + "not decide) or misrouted (marketing mail on the fail-open route, whatever its "
                + "result)."
        case .probations:
            "Domains whose hard bounces are on probation (treated as temporary) after a mass "
                + "bounce."
        case .peersLinked: "Other nodes that this node is connected to."
        case .peersMissing: "Voters that this node is not connected to."
        case .peersDropped:
            "Messages dropped because a peer was disconnected or not reading. The peer "
                + "fetches missed writes later."
        case .peerFirsts: "Writes received from peers for the first time."
        case .peerRepeats: "Duplicate writes received from peers."
        case .peersMalformed: "Invalid messages from peers that have the cluster key."
        case .peerStrangers:
            "Connections and packets on the peer port that lacked the cluster key or arrived "
                + "while too many connections were open."
        case .cloned: "Whether this node sees two nodes using the same node ID (1 or 0)."
        case .refusedRegisters:
            "Replicated settings refused because no admin key of this cluster signed them."
        case .memberProbes: "Liveness probes that this node sent, normally one per second."
        case .memberProbesFailed:
            "Liveness probes that got no response, directly or through other nodes."
        case .memberSuspicions: "Times that this node suspected another member of having failed."
        case .memberRefutations: "Times that this node refuted a suspicion that it had failed."
        case .memberDeaths: "Times that this node saw a member become unreachable."
        case .memberRefused: "Membership packets and records refused as invalid."
        case .memberSuspects: "Members currently suspected of having failed."
        case .memberUnreachable: "Members currently considered unreachable."
        case .memberUnstable: "Members that recently became unreachable and returned twice."
        case .memberDoubt: "Local health score, from 0 (this node's probes succeed) to 8 (worst)."
        case .repairDifferences:
            "Records that differed from a peer's in the comparisons that this node started."
        case .repairBytes:
            "Payload bytes sent and received in the comparisons that this node started."
        case .repairUnequal:
            "Peers that still differed or were unreachable at the end of the last comparison."
        case .repairDamaged:
            "Whether the stored records differ from what this node wrote (1 or 0). A damaged "
                + "node has no lease and is not a source for other nodes."
        case .clockOffset:
            "Seconds by which this machine's clock is ahead of the voters'; 0 within 5 seconds."
        case .repairCleanAge:
            "Seconds since this node last compared equal with a peer; 0 with only one voter."
        case .verifyAge:
            "Seconds since this node last finished verifying all its records, or since its start."
        case .corruptionFound: "Times that this node found corrupt or missing records on its disk."
        case .joiningLeft: "Writes that this node must still fetch to finish joining the cluster."
        case .behind:
            "Writes committed on this node that a peer has not confirmed, by peer. Counts "
                + "all writes for a peer that has never connected."
        case .lacking:
            "Writes that a connected node has and this node has not committed, by the peer "
                + "that accepted them."
        case .receipts:
            "Commit acknowledgments exchanged with peers, by direction (sent or received)."
        case .functionCalls: "Calls of WebAssembly functions, by function and version."
        case .functionFailures:
            "Failed function calls, by function, version and cause."
        case .functionEvents:
            "Events reported to functions at /f/NAME/, by outcome: staged (suppresses a "
                + "recipient), ignored (needs no action), unread (not understood, or names no "
                + "recipient), unverified (signed with an unknown Amazon SNS certificate), "
                + "widened (unknown stream or topic), inferred (stopped marketing mail instead of "
                + "a transactional stream), echo (forwarded by Quell), skipped (perhaps "
                + "forwarded by Quell), discarded (because of the response's status), purged "
                + "(dropped because its tenant is purged) or refused (whole requests)."
        case .functionTime: "Time spent in function calls that returned a response."
        case .functionOverruled:
            "Times that a check function returned allow and the node returned deny or "
                + "unknown instead."
        case .functionMissing:
            "Whether the built-in version runs although WebAssembly is configured, or this "
                + "node lacks the cluster's active version (1 or 0)."
        case .functionGeneration:
            "Sequence number of each function's current activation. 0 is the version that "
                + "the node was installed with."
        case .functionCompared:
            "Responses of a shadow version that were compared with those of the active version."
        case .functionDiffering:
            "Responses of a shadow version that differed from those of the active version."
        case .functionLoosened:
            "Checks that only a shadow version allowed, and requests whose suppression it lost."
        case .functionDenied: "Messages that a check function denied or postponed, by reason."
        case .functionServerErrors: "Responses of HTTP functions with status 503 or another 5xx."
        case .functionPostponed:
            "Messages postponed because the active check failed, and requests refused because "
                + "a function that can suppress failed."
        case .functionOverload:
            "Calls that waited too long for an overloaded function, by outcome: left, refused "
                + "or dropped."
        case .departedCalls: "Calls that wait for a function although their callers have left."
        case .functionReverted:
            "Whether the function was rolled back automatically and not activated again "
                + "since (1 or 0)."
        case .keptBytes: "Memory used by function state, such as the counts for frequency caps."
        case .keptLimit: "Memory limit for function state (state_memory)."
        case .keptRecords: "Records of function state. Each counted message is one record."
        case .keptUnwritten:
            "Records of function state not yet written to disk, normally those of the last second."
        case .keptSent: "Bytes of function state sent to other nodes."
        case .keptMalformed: "Invalid function state messages received from peers."
        case .keptAhead:
            "Nodes whose counts are dated over a minute ahead of this node's clock. While "
                + "there is one, checks that count messages are denied."
        case .counted:
            "Checks that count messages, by outcome. Allowed: taken, known. Denied: spent "
                + "(cap reached), full (no capacity), early (the node just started, or a clock is "
                + "ahead)."
        case .responses:
            "HTTP responses, by listener, status and tenant. The tenant is empty unless a request "
                + "to the public listener had a valid API key or link."
        case .respCommands: "RESP checks, writes and feed reads, by tenant."
        case .refusedKeys:
            "Requests whose key was refused, by listener and cause (invalid or forbidden)."
        case .handshakes:
            "TLS handshakes, by listener and outcome (completed, failed, timed_out or evicted)."
        case .certificateExpiry:
            "Time at which each certificate in use expires, in seconds since the Unix epoch."
        case .certificatesFailed: "Whether the TLS files have changed and cannot be used (1 or 0)."
        case .reloadFailed: "Whether the last reload by SIGHUP failed (1 or 0)."
        case .restartKeys: "Configuration keys that the last reload found to need a restart."
        case .droppedLines: "Access and decision log lines lost to a slow or failed destination."
        case .droppedLogLines: "Lines of the node's log lost because the output was slow or failed."
        case .dependencyFailing: "Whether a log, the cluster key file or DNS fails (1 or 0)."
        case .resident: "Resident memory of the process, including mapped database pages."
        case .anonymous: "Resident memory of the process that is not backed by a file."
        case .ready: "Whether /readyz returns 200 (1 or 0)."
        case .writable: "Whether /readyz?for=unsubscribe returns 200 (1 or 0)."
        case .findings: "Problems that this node sees in the whole cluster, by cause."
        case .adminOpen:
            "Whether the admin port listens beyond loopback without TLS (1 or 0)."
        case .closed: "Whether a restored or held cluster waits for quell recover accept (1 or 0)."
        case .off:
            "Time that the node was offline before this start, if over 10 minutes. Reported "
                + "for one day; +Inf for a new node."
        case .start: "Start time of the node, in seconds since the Unix epoch."
        case .backupAge:
            "Age of the newest verified backup that this node knows of. With an upload command, "
                + "only uploaded backups count. +Inf if there is none."
        case .backupFailures: "Scheduled backups that have failed since the last successful one."
        case .uploadsPending: "Backup files that the upload command has not uploaded yet."
        case .uploadFailures: "Attempts to upload a backup file that failed."
        case .build: "Always 1. The labels give the node's name and version."
        }
    }
}
