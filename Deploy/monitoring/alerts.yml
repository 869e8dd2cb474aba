# Alerts for Prometheus. Each description ends with the first command to run.
#
# Severity `page` is for symptoms: opt-outs fail or are at risk, or mail is held back. Their causes,
# and failures that the cluster tolerates, are a `ticket`. No alert fires for a restart of up to two
# minutes. Docs/reference/metrics.md lists every metric with its alert. Scrape at least every 30 s.
groups:
  - name: quell-promises
    rules:
      - alert: QuellChecksUnknown
        expr: |
          sum by (instance) (rate(quell_check_decisions_total{decision="unknown"}[2m]))
            / sum by (instance) (rate(quell_check_decisions_total[2m])) > 0.001
            unless on (instance) quell_join_lacking_changes > 0
        for: 4m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} returns unknown for {{ $value | humanizePercentage }} of checks'
          description: >-
            The node cannot confirm that its data is up to date, so it fails closed and senders hold
            back mail. No opt-out is lost. Check whether the lease is invalid or a worker thread is
            missing changes. If other nodes are healthy, remove this one from the load balancer.
            First: `quell status`.

      - alert: QuellNoNodeReady
        # The last hour, because Kubernetes removes a deleted pod from the targets.
        expr: count(last_over_time(up{job="quell"}[1h])) unless count(quell_node_ready_state == 1)
        for: 3m
        labels: {severity: page}
        annotations:
          summary: 'no node is ready, so senders hold back mail'
          description: >-
            All nodes are down, a majority of the voters is missing, or a restored cluster waits for
            `quell recover accept`. The tickets that fire with this alert name the cause. First:
            `quell doctor`.

      - alert: QuellFinding
        # The causes that are left out have alerts of their own.
        expr: |
          max by (cause) (quell_health_findings_count{
            cause!~"backup_.*|certificate|clock|disk_space|function.*|joining|key_expiry",
            cause!~"forwarder_.*|local_writes|node_down|not_ready|not_writable|probation|reload",
            cause!~"outbox|rule_overdue"}) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: 'quell doctor reports a problem: {{ $labels.cause }}'
          description: >-
            The nodes have reported this finding for 15 minutes. For example, `tolerance` means that
            the cluster survives fewer failures than its size promises. First: `quell doctor`.

      - alert: QuellForwarderPlanWaits
        expr: max(quell_health_findings_count{cause="forwarder_plan"}) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: A provider's list differs from Quell's by more than repair may change
          description: >-
            Recipients who opted out on one side can get mail from the other until you confirm the
            plan. First: `quell doctor`.

      - alert: QuellForwarderUnhealthy
        expr: |
          max by (cause) (
            quell_health_findings_count{cause=~"forwarder_.*", cause!="forwarder_plan"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'A forwarder to a provider needs attention: {{ $labels.cause }}'
          description: >-
            It is stopped or lagging, it cannot deliver some opt-outs, its repair rounds fail, or the
            provider blocks recipients whom Quell allows. First: `quell doctor`.

      - alert: QuellLeaseStale
        expr: quell_lease_staleness_seconds > 5
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'the lease of {{ $labels.instance }} is {{ $value | humanizeDuration }} old'
          description: >-
            Checks still work, but the lease was not renewed in time. At the staleness bound
            (default 60 s) they return unknown. The node's main loop or its disk is slow.
            First: `quell status`; then look at loop lag and log commit times.

      - alert: QuellLeaseNearBound
        expr: quell_lease_staleness_seconds > 30
        for: 3m
        labels: {severity: ticket}
        annotations:
          summary: 'the lease of {{ $labels.instance }} is over 30 s old; checks will soon return unknown'
          description: >-
            The lease has reached half of the default staleness bound. Past the bound, checks return
            unknown for every recipient who is not suppressed, and sending stops. First: `quell
            status`; then restart the node if it hangs.

      - alert: QuellOptOutsLocal
        # The counter starts at 0 after a restart, but the age is stored on disk.
        expr: |
          quell_write_local_age_seconds < 600
            or sum without (durability) (increase(quell_write_acknowledged_total{durability="local"}[10m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} recently acknowledged opt-outs without a majority of voters'
          description: >-
            The write policy `available` accepted these opt-outs without a majority. They can be
            lost if this node's disk fails. Bring the missing voters back, and do not replace this
            machine until then. First: `quell status`.

      - alert: QuellOptOutsOwed
        expr: quell_write_owed_changes > 0
        for: 3m
        labels: {severity: page}
        annotations:
          summary: '{{ $value | humanize }} writes of {{ $labels.instance }} are not yet on a majority of voters'
          description: >-
            The node acknowledged these writes without a majority or before a restart, and no
            majority has confirmed them since. It resends them when the voters reconnect. Bring the
            voters back, and do not replace this machine until the number is 0. First: `quell
            status`.

      - alert: QuellOutboxOld
        expr: quell_cache_outbox_age_seconds > 60
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} has opt-outs that have not been durable for over a minute'
          description: >-
            The cache node keeps them in its outbox, and other nodes still allow that mail.
            Reconnect it to the voters, and keep its data directory until the outbox is empty.
            First: `quell status`.

      - alert: QuellOutboxFull
        expr: increase(quell_cache_outbox_refused_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: 'The outbox of {{ $labels.instance }} is full'
          description: >-
            The cache node is cut off and keeps no further opt-outs, so they are lost unless the
            client retries. Route unsubscribe links to another site, and reconnect the node.
            First: `quell status`.

      - alert: QuellRuleOverdue
        expr: quell_function_overdue_rules > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} postpones mail because it has not loaded a rule'
          description: >-
            A rule was replaced more than staleness_bound ago, and this node does not run the new
            version. Check its disk and its log. First: `quell fn status`.

      - alert: QuellTakesNoOptOuts
        expr: quell_node_writable_state == 0
        for: 3m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} does not accept opt-outs'
          description: >-
            The disk is full or has failed, checkpoints are far behind, a copy of the node is
            running, or the node has no tenant and keys yet. The load balancer must send opt-outs to
            other nodes. First: `curl -s "ADMIN/readyz?for=unsubscribe"`, which names the cause.

      - alert: QuellWritesNotDurable
        expr: increase(quell_write_refusals_total{cause="not_durable"}[2m]) > 0
        for: 4m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} could not make writes durable in time'
          description: >-
            The node returned 503 for writes that did not reach enough disks within 2 s. API clients
            retry, but mailbox providers may not. The disk is stalling, or voters are unreachable.
            First: `iostat -x 1 5` on the node, and `quell status`.

      - alert: QuellMarksMissed
        expr: increase(quell_loop_mailbox_full_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: a worker thread missed {{ $value | humanize }} changes'
          description: >-
            A worker thread's queue was full, so the thread had no lease until it caught up.
            Meanwhile its checks returned unknown, never a wrong result. The thread stalled, or
            writes arrive too fast for it. First: `curl -s NODE:8107/metrics | grep quell_loop_`.

      - alert: QuellStateDamaged
        expr: increase(quell_state_damaged_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} read values with a wrong checksum'
          description: >-
            The disk or memory of this machine is corrupting data. Checks that read such a value
            did not allow, and the node fetches the records again from other nodes. Move the node to
            working hardware. First: `journalctl -k | grep -iE "error|mce|nvme|ata"`.

  - name: quell-store
    rules:
      - alert: QuellStoreFailed
        expr: quell_store_failed_state == 1
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: the store failed'
          description: >-
            A write or fsync failed. The node stops acknowledging writes and exits with status 70.
            After a restart it replays its log, which recovers every acknowledged write. Replace the
            disk if it fails again. First: `journalctl -u quell -n 50`.

      - alert: QuellDiskFull
        expr: quell_store_free_bytes < 0.01 * quell_store_disk_bytes
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: the disk is full, {{ $value | humanize1024 }}B are left'
          description: >-
            The node stores opt-outs in the space reserved for its log, and refuses them once that
            space is used. Free some disk space; the node then resumes automatically. First: `df -h
            /var/lib/quell`.

      - alert: QuellDiskFills
        expr: quell_store_free_bytes < 0.1 * quell_store_disk_bytes
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: {{ $value | humanize1024 }}B are left on the disk'
          description: >-
            Less than 10% of the disk is free. Free some space, or give the node a larger disk.
            First: `du -xh / | sort -h | tail`.

      - alert: QuellDiskRefuses
        expr: increase(quell_write_refusals_total{cause=~"full|failed"}[5m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: the disk refuses writes ({{ $labels.cause }})'
          description: >-
            The node returns 503 for opt-outs. If the cause is full, free space on the disk of the
            data directory; the node then resumes automatically. If the cause is failed, the node is
            about to exit. First: `df -h /var/lib/quell`.

      - alert: QuellCommitsSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_log_commit_seconds_bucket[5m]))) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of a log commit is {{ $value | humanizeDuration }}'
          description: >-
            The disk is slow to fsync, and every opt-out waits for it. Look for another workload on
            the same disk, a running backup, or a worn device. First: `iostat -x 1 5`.

      - alert: QuellCheckpointLags
        expr: quell_state_checkpoint_lag_changes > 32768
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: {{ $value | humanize }} changes are waiting for a checkpoint'
          description: >-
            These changes are only in the log and in memory. Nothing is lost, but a restart takes
            longer. The node refuses imports and API writes at 65,536 changes, and opt-outs at
            131,072. The usual cause is an import; otherwise the disk is slow or full. First: `df -h
            /var/lib/quell; iostat -x 1 5`.

      - alert: QuellWritesShed
        expr: quell_state_checkpoint_lag_changes >= 65536
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} refuses API writes: {{ $value | humanize }} changes are waiting for a checkpoint'
          description: >-
            The node refuses imports and API writes until checkpoints catch up. One-click opt-outs
            still work. Pause any imports. If none is running, checkpoints are blocked by the disk.
            First: `journalctl -u quell -n 50 | grep checkpoint`.

      - alert: QuellOverlayFull
        expr: max by (instance) (quell_loop_overlay_changes) >= 131072
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} refuses opt-outs: {{ $value | humanize }} changes are waiting for a checkpoint'
          description: >-
            Recipients who unsubscribe at this node get 503. Send opt-outs to another node, and fix
            the full or slow disk that blocks checkpoints. The node then recovers automatically.
            First: `df -h /var/lib/quell`.

  - name: quell-node
    rules:
      - alert: QuellNodeDown
        expr: up{job="quell"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
          description: >-
            The node is down or its admin port is unreachable. Exit status 70 indicates a failing
            disk, and 78 a configuration error. First: `systemctl status quell`.

      - alert: QuellNotReady
        expr: quell_node_ready_state == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has not been ready for 5 minutes'
          description: >-
            The node is still replaying its log, or lacks a listener, a key or its lease. The load
            balancer sends it no requests. First: `curl -s ADMIN/readyz`, which names the cause.

      - alert: QuellWritesBusy
        expr: rate(quell_write_refusals_total{cause="busy"}[5m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} is overloaded and refuses {{ $value | humanize }} writes per second'
          description: >-
            The node's write queue is full, or checkpoints are behind. Slow the clients down, or add
            nodes. First: `curl -s NODE:8107/metrics | grep -E "lag|overlay"`.

      - alert: QuellCallerMistaken
        expr: increase(quell_write_refusals_total{cause=~"other_body|unobserved"}[1h]) > 10
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: {{ $value | humanize }} writes in an hour refused as {{ $labels.cause }}'
          description: >-
            With other_body, a client uses one Idempotency-Key for different requests. With
            unobserved, a consent names write IDs that this node does not have. Both indicate a bug
            in the client. First: `journalctl -u quell -n 50`.

      - alert: QuellAcknowledgeSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_write_acknowledge_seconds_bucket[5m]))) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of a write is {{ $value | humanizeDuration }}'
          description: >-
            Opt-outs are slow to be acknowledged. If QuellCommitsSlow also fires, the cause is the
            disk. Otherwise it is a busy thread or a distant voter. First: `quell status`.

      - alert: QuellChecksSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_check_answer_seconds_bucket[5m]))) > 0.001
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of a check inside the node is {{ $value | humanizeDuration }}'
          description: >-
            The database is not in the page cache, or the machine is short of CPU. First: `vmstat 1
            5`.

      - alert: QuellLoopsLate
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_loop_lag_seconds_bucket[5m]))) > 0.01
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of loop lag is {{ $value | humanizeDuration }}'
          description: >-
            The node's threads are overloaded or short of CPU, which delays lease renewals and
            responses. First: `top -H -p $(pidof quell)`.

      - alert: QuellConnectionsNearLimit
        expr: |
          quell_http_open_connections
            > on (instance) 8000 * count by (instance) (quell_loop_overlay_changes)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanize }} open connections on its public port'
          description: >-
            Each worker thread accepts up to 10,000 connections. Add nodes, or find the client that
            keeps connections open. First: `ss -tn state established | sort -k4 | head`.

      - alert: QuellRequestsRefused
        expr: |
          rate(quell_http_refused_total[10m]) > 1
            and rate(quell_http_refused_total[10m]) > 0.05 * rate(quell_http_requests_total[10m])
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} refuses {{ $value | humanize }} malformed or oversized requests per second'
          description: >-
            A scanner is probing the public port, or a proxy is sending invalid HTTP. In the second
            case, real opt-outs may be among the refused requests. First: `grep -cE "
            (400|408|413|431) " ACCESS_LOG` of the proxy.

      - alert: QuellConnectionsTurnedAway
        expr: increase(quell_loop_turned_away_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} closed {{ $value | humanize }} connections without a response'
          description: >-
            One client opens too many connections or sends invalid requests, or the node mistakes a
            load balancer for one client. List a load balancer in trusted_proxies, and in
            proxy_protocol if it sends PROXY headers. First: `ss -Htn state established | awk
            '{print $4}' | sort | uniq -c | sort -n | tail`.

      - alert: QuellRequestsCrowded
        expr: increase(quell_loop_crowded_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} refused {{ $value | humanize }} large requests'
          description: >-
            One worker thread was receiving more than 64 MiB of batch requests, and told further
            clients to retry. Single checks and opt-outs were not affected. Send smaller or fewer
            batches, or spread them over the nodes. First: `ss -tn state established | sort -k1 -n |
            tail`.

      - alert: QuellBatchesExceedMemory
        expr: increase(quell_memory_refused_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} refused {{ $value | humanize }} large batches'
          description: >-
            The batches would not have fitted the node's memory limit, so it told their clients to
            retry. Single checks and opt-outs were not affected. Raise the limit, add nodes, or send
            fewer batches at once. First: `grep RssAnon /proc/$(pidof -s quell)/status`.

      - alert: QuellTokensInvalid
        expr: rate(quell_token_invalid_total[10m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} receives {{ $value | humanize }} invalid link tokens per second'
          description: >-
            A client is guessing tokens, or this node lacks a link key used in mail that was sent.
            In the second case, recipients cannot unsubscribe. Test a link from a recent message.
            First: `quell status`, then compare `quell check` on two nodes.

      - alert: QuellVersionsDiffer
        expr: count(count by (version) (quell_node_build_labels)) > 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: 'nodes have run {{ $value }} different versions for a day'
          description: >-
            A rolling upgrade has not finished. First: `quell status`, then finish it or roll it
            back.

      - alert: QuellAdminPortOpen
        expr: quell_node_admin_open_state == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'the admin port of {{ $labels.instance }} is open to other hosts'
          description: >-
            Admin keys are sent to this port unencrypted, and an intercepted key gives full control.
            Turn on TLS (Docs/operating/tls.md) or set `admin_listen: 127.0.0.1`, and restart the
            node. First: `ss -ltnp | grep quell` on the node.

      - alert: QuellNodeCertificateExpires
        expr: quell_tls_expiry_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'a certificate of {{ $labels.instance }} expires within 14 days'
          description: >-
            Clients will refuse the node once {{ $labels.file }} has expired. Replace the file; the
            node loads it without a restart. First: `quell config check` on the node.

      - alert: QuellReloadFailed
        expr: quell_config_reload_failed_state == 1 or quell_tls_reload_failed_state == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} cannot use its changed configuration or certificate'
          description: >-
            The node runs with what it had before, but may not start again with these files. Correct
            them and reload. First: `quell config check` on the node.

      - alert: QuellDependencyFailing
        expr: quell_dependency_failing_state == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} is running without its {{ $labels.dependency }}'
          description: >-
            The node keeps serving: it buffers and then drops log lines, keeps its cluster keys, and
            dials the last good addresses of its peers. Do not restart it before the key file and
            DNS work again. First: `quell doctor`.

      - alert: QuellAllWereOff
        # Each was off from its start less that time on; a new node, +Inf, was never off.
        expr: |
          0 < min(quell_node_start_seconds) - max(quell_node_start_seconds - quell_node_off_seconds) < Inf
        labels: {severity: ticket}
        annotations:
          summary: 'all nodes were offline at the same time, for {{ $value | humanizeDuration }}'
          description: >-
            The nodes are serving again. If their disks were restored from snapshots, checks allow
            recipients who opted out after the snapshot. In that case, put the cluster on hold at
            once and read Docs/operating/recovery.md. `quell status` shows the offline period.
            First: `quell recover hold`.

      - alert: QuellBackupOld
        expr: min(quell_backup_age_seconds) > 129600
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: 'the last backup of the cluster is {{ $value | humanizeDuration }} old'
          description: >-
            If all disks are lost, opt-outs since that backup are lost too. Check the log for why
            the scheduled backup fails, or schedule one (Docs/operating/backup.md). First: `quell
            backup --to DIR`.

      - alert: QuellBackupFails
        # A failed backup is retried within 10 minutes. A joining node cannot make one yet.
        expr: quell_backup_failures_count >= 2 unless on (instance) quell_join_lacking_changes > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: 'the last {{ $value }} scheduled backups of {{ $labels.instance }} failed'
          description: >-
            If all disks are lost, opt-outs since the last backup are lost too. The node's log gives
            the cause of each failure. First: `journalctl -u quell -g "backup failed"`.

      - alert: QuellBackupUploadFailing
        expr: >-
          quell_backup_upload_pending_files > 0
          and increase(quell_backup_upload_failures_total[1h]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} cannot upload {{ $value }} backup files'
          description: >-
            The upload command fails, so recent opt-outs exist only at the cluster's own site. The
            node's log has the last line of the command's output. First: `journalctl -u quell -g
            upload`.

      - alert: QuellRestoreWaits
        expr: quell_recovery_closed_state == 1
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} was restored from a backup and fails closed'
          description: >-
            Opt-outs since the backup may be missing, so checks return unknown for every recipient
            who is not suppressed. The node still accepts opt-outs. Import newer opt-outs from any
            source that has them, then accept the recovery. First: `quell recover`.

  - name: quell-peers
    rules:
      - alert: QuellPeerMissing
        expr: quell_peer_missing_nodes > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} is not connected to {{ $value }} voters'
          description: >-
            The cluster works as long as a majority of voters is connected. The missing voter is
            down, cut off from the network, or lacks the cluster key. First: `quell status`, then
            the log of the missing node.

      - alert: QuellPeerMalformed
        expr: increase(quell_peer_malformed_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} receives invalid messages from a peer'
          description: >-
            The messages are authenticated with the cluster key, so they come from a member that
            runs another version or a damaged build. The node discards each one and closes the
            connection. First: `quell --version` on every node.

      - alert: QuellPeerStrangers
        expr: rate(quell_peer_strangers_total[5m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} gets {{ $value | humanize }} unauthenticated connections or packets per second on its peer port'
          description: >-
            The source is a port scan or a node with the wrong cluster key. The node refuses this
            traffic, but the volume can delay peers that reconnect. Restrict the port to cluster
            nodes. The log names the latest source address once a minute. First: `journalctl -u
            quell | grep strangers | tail -n 3`.

      - alert: QuellNodeCloned
        expr: quell_peer_cloned_state > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} sees two nodes with the same node ID'
          description: >-
            A data directory was copied, and both copies are running. Neither accepts writes, and
            other nodes ignore both. Stop the copy; the other node resumes 15 s later. Always start
            a new node with an empty directory. First: `quell status`; the log of
            {{ $labels.instance }} names both addresses.

      - alert: QuellSettingsForged
        expr: increase(quell_register_refused_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} received settings that no admin has signed'
          description: >-
            A cluster member sent a key or another setting without an admin's signature, and the
            node refused it. The sender has the cluster key. Take the node that the log names off
            the network, then rotate the cluster key. First: `quell members`, and look up the ID
            from the log of {{ $labels.instance }}.

      - alert: QuellVisibleLate
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_write_visible_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of replication to all nodes is {{ $value | humanizeDuration }}'
          description: >-
            Other nodes are slow to commit this node's writes because of a slow disk, a slow network
            or a shortage of CPU. Their checks still respect the staleness bound or return unknown.
            First: `quell status`, which shows the nodes that are behind.

      - alert: QuellSpreadStuck
        expr: quell_write_unseen_seconds > 5
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: a connected node has not confirmed a write for {{ $value | humanizeDuration }}'
          description: >-
            The connection is up, but the peer does not confirm writes. Its disk is full, it has
            stalled, or it is far behind. First: `quell status`, which shows the nodes that are
            behind.

      - alert: QuellPeerBehind
        expr: quell_peer_behind_changes > 10000
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.peer }} lacks {{ $value | humanize }} writes that {{ $labels.instance }} has'
          description: >-
            The peer is offline or catching up too slowly. Until it has fetched these writes, the
            cluster has one copy fewer of them. First: `quell status`, then the log of
            {{ $labels.peer }}.

      - alert: QuellHeldSetLags
        expr: quell_peer_lacking_changes > 4096
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} lacks {{ $value | humanize }} writes of {{ $labels.peer }}'
          description: >-
            Other nodes have these writes, but this node has not fetched them. Its disk is full or
            slow, or no peer can send them. Meanwhile its lease is not renewed, and checks will
            return unknown. First: `df -h /var/lib/quell; quell status`.

      - alert: QuellMarksDamaged
        expr: quell_repair_damaged_state > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: 'the suppression records of {{ $labels.instance }} differ from what it wrote'
          description: >-
            Records in state.mdb are corrupt or missing, and the node could not repair itself. It
            accepts opt-outs and denies suppressed recipients. It returns unknown for all others,
            and confirms no leases, until its records match those of a healthy node. First:
            `quell status`.

      - alert: QuellClockWrong
        expr: quell_clock_offset_seconds != 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'the clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}'
          description: >-
            The node uses the time on which a majority of the voters agrees. If none agrees, it
            postpones retention, and may date opt-outs and end pauses at the wrong time. First:
            `chronyc tracking`.

      - alert: QuellCorruptionFound
        expr: quell_verify_corruptions_total > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has found corrupt records on its disk since its start'
          description: >-
            The node fetches such records again from other nodes, but its disk or memory is
            probably failing. The alert ends when the node restarts. First:
            `journalctl -k | grep -iE "error|mce|nvme|ata"`.

      - alert: QuellVerificationOverdue
        expr: quell_verify_age_seconds > 1800 + quell_state_marks_count / 10000
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has not verified its records for {{ $value | humanizeDuration }}'
          description: >-
            Corruption on this node may go unnoticed. Its disk is slow, or verify_rate is 0 or too
            low for the number of records. First: `quell repair --deep`.

      - alert: QuellJoinStands
        expr: quell_join_lacking_changes > 0 and changes(quell_join_lacking_changes[5m]) == 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} is joining the cluster but makes no progress'
          description: >-
            The node receives no data: its peer connections are down, its disk is full, or the pull
            rate is too low. Until it has joined, it denies recipients it knows to be suppressed and
            returns unknown for all others. First: `quell status`.

      - alert: QuellPeersUnequal
        expr: quell_repair_unequal_peers > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} differs from {{ $value }} of its peers'
          description: >-
            Background repair fixes the differences that it finds, so the peer is probably
            unreachable or has damaged records. First: `quell repair`.

      - alert: QuellRepairOverdue
        expr: quell_repair_clean_age_seconds > 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has not compared equal with any peer for a day'
          description: >-
            Nothing proves that this node has the same records as the others. Its comparisons fail,
            or repair_interval is 0 or too long. First: `quell repair`.

      - alert: QuellRepairFindsDifferences
        expr: increase(quell_repair_differences_total[1h]) > 0
        for: 2h
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} keeps finding differences between nodes'
          description: >-
            Differences that recur for hours mean that something outside Quell is changing the data.
            First: `quell repair --dry-run`.

  - name: quell-members
    rules:
      - alert: QuellNodeUnreachable
        expr: quell_member_unreachable_nodes > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} considers {{ $value }} nodes unreachable'
          description: >-
            These nodes respond neither to this node nor to others. Start or repair them; they fetch
            the writes that they missed when they return. First: `quell members`, then the log of
            the unreachable node.

      - alert: QuellNodeFlaps
        expr: quell_member_unstable_nodes > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} sees {{ $value }} nodes repeatedly fail and return'
          description: >-
            Each became unreachable and returned twice within a minute or two. Common causes are
            one-way packet loss, a machine out of memory, and a process in a restart loop.
            First: `quell members`, then the uptime and the log of the node whose state changes.

      - alert: QuellNodeAccused
        expr: increase(quell_member_refutations_total[10m]) > 3
        labels: {severity: ticket}
        annotations:
          summary: 'other nodes repeatedly suspect that {{ $labels.instance }} has failed'
          description: >-
            The node responds to probes too late. It is overloaded, paused by its host, or losing
            packets. The peer port must be open for both UDP and TCP. First: `quell members` on
            another node; rtt_ms shows the round-trip time.

      - alert: QuellNodeDoubtsItself
        expr: quell_member_doubt_state >= 4
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'most liveness probes sent by {{ $labels.instance }} fail'
          description: >-
            Direct and indirect probes both fail, so the cause is probably this node's own network
            or load. First: `quell status`; if other nodes see it as alive, check the UDP peer port
            of {{ $labels.instance }}.

      - alert: QuellTooManyCopies
        expr: >-
          rate(quell_peer_repeated_changes_total[5m]) > 10 and
          rate(quell_peer_repeated_changes_total[5m]) >
          0.5 * rate(quell_peer_first_changes_total[5m])
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} receives many duplicate writes'
          description: >-
            Each write should arrive once. Duplicates come from packet loss, or from nodes that
            disagree about the cluster's members. The data is not affected. First: `quell members`
            on two nodes, and compare.

      - alert: QuellMemberGarbage
        # Some come when a voter has lost its disk and returns as another node.
        expr: increase(quell_member_refused_total[10m]) > 10
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} receives invalid membership packets'
          description: >-
            The packets are authenticated with the cluster key, but have fields out of range, an
            incarnation number that jumps or more than 1,024 nodes, or arrive too fast. The node
            discards them. First: `quell --version` on every node, then `quell members`.

  - name: quell-functions
    rules:
      - alert: QuellFunctionFails
        expr: increase(quell_function_failures_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} fails on {{ $labels.instance }}: {{ $labels.cause }}'
          description: >-
            Another version handled each failed call, or the caller was told to retry. First:
            `quell fn status`, then `quell fn logs NAME`.

      - alert: QuellFunctionAnswers5xx
        expr: >-
          sum by (function, version) (increase(quell_function_responses_5xx_total[10m]))
          > 0.01 * sum by (function, version) (increase(quell_function_calls_total[10m]))
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} answers over 1% of its calls with 5xx'
          description: >-
            No other version handles a request that a function answers with 5xx. First:
            `quell fn status NAME`, which names the version and the nodes, then `quell fn logs NAME`.

      - alert: QuellFunctionPostpones
        expr: increase(quell_function_postponed_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.function }} fails and postpones mail or opt-outs'
          description: >-
            A failing `check` holds back mail. A failing webhook refuses events, which providers
            retry only for some hours. Quell does not roll back such an active version. First:
            `quell fn logs NAME`; then deploy a fix, or run `quell fn rollback NAME` if the previous
            version has the rules and event types that you need.

      - alert: QuellFunctionOverloaded
        expr: sum by (function) (increase(quell_function_overload_total[10m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} gets more calls than it can answer in time'
          description: >-
            Callers gave up while their calls waited, so the nodes now run the newest calls first.
            Checks, links and other functions keep their turns. Make the function faster, or add
            nodes. First: `quell fn status NAME`. If the metric counts `dropped` calls, have their
            sender repeat its events.

      - alert: QuellAttributeMissing
        expr: increase(quell_function_denied_total{reason=~"missing_attribute:.+"}[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.function }} postpones mail: {{ $labels.reason }}'
          description: >-
            A rule requires an attribute that some checks do not pass, and postpones that mail at
            every attempt. RESP and Postfix's policy service and tables cannot pass any. First:
            `quell doctor`; then pass the attribute, or remove it from the rule's `requires`.

      - alert: QuellEventsUnread
        expr: increase(quell_function_events_total{outcome="unread"}[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} receives events that it does not understand'
          description: >-
            An e-mail provider sends events whose type or address this function does not recognize,
            and some may be opt-outs. A request with no recognized event gets 422, and most
            providers retry it for some hours. First: `quell fn status`; then find the events in the
            provider's webhook log, add support for them to the function, and deploy it.

      - alert: QuellEventsNotStored
        expr: increase(quell_function_events_total{outcome=~"discarded|refused|skipped|widened"}[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} has {{ $labels.outcome }} events of a provider'
          description: >-
            Events were refused, discarded because of a handler's status, skipped as possible
            echoes, or stored for a wider scope than their URL names. Providers retry a refused
            request only for some hours. First: `quell fn logs NAME` gives the cause.

      - alert: QuellKeyExpires
        expr: min by (tenant, key) (quell_key_expiry_seconds) - time() < 14 * 86400 > -86400
        labels: {severity: ticket}
        annotations:
          summary: 'API key {{ $labels.key }} of {{ $labels.tenant }} expires within 14 days'
          description: >-
            Nodes refuse checks and webhooks with an expired key. The alert ends when you revoke
            the key, or a day after it has expired. First: `quell key list`; then replace the key,
            or extend it with `quell key set`.

      - alert: QuellWebhookCertificateUnknown
        expr: increase(quell_function_events_total{outcome="unverified"}[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.function }} cannot verify events from Amazon SNS'
          description: >-
            Amazon SNS signs with a certificate that Quell does not have, so bounces and complaints
            are refused with 503. SNS retries them for an hour at most, then discards them. First:
            `quell fn logs NAME` shows the command that stores the new certificate.

      - alert: QuellFunctionMissing
        expr: quell_function_missing_state > 0
        for: 3m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} runs as built-in on {{ $labels.instance }}'
          description: >-
            WebAssembly is configured or deployed for this function, but this node cannot use the
            engine or the module. If the function is an active `check`, the node fails closed.
            First: `quell fn status`, which names the cause.

      - alert: QuellFunctionStateFills
        expr: quell_function_kept_bytes > 0.8 * quell_function_kept_limit_bytes
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'function state is near its memory limit on {{ $labels.instance }}'
          description: >-
            At the limit, the node cannot count more messages and denies checks that need counting.
            First: `quell fn status`, which names the function; then raise `state_memory` on one
            node at a time, or shorten the state lifetime in function.yaml.

      - alert: QuellFunctionStateRefuses
        expr: increase(quell_function_counted_total{outcome="full"}[5m]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} denies checks because it cannot count more messages'
          description: >-
            A function counts messages, and this node has run out of memory for the counts or must
            write more than 10,000 per second. First: `quell fn status`; then compare
            `quell_function_kept_bytes` with its limit. Raise `state_memory` if it is reached;
            otherwise spread checks over more nodes.

      - alert: QuellFunctionClockAhead
        expr: quell_function_kept_ahead_nodes > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} denies checks because clocks differ by more than a minute'
          description: >-
            A function counts messages, and another node (`peer.id` in this node's log) has sent
            counts dated in the future. First: `chronyc tracking` on both nodes, and correct the
            wrong clock. If that clock was ahead, also stop its node, remove `handlers.mdb` from its
            data directory and start it again.

      - alert: QuellMassBounces
        expr: max(quell_bounce_probation_domains) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'a provider reports very many unknown recipients; their bounces are on probation'
          description: >-
            The bounced recipients get no marketing mail for 14 days. First: `journalctl -u quell -g
            probation` on the nodes that receive bounces, which names the domain. Pause mail to that
            domain. If the provider was at fault, remove the bounces with `quell undo` once it has
            recovered.

      # Postfix retries a deferred message at least every 67 minutes.
      - alert: QuellMilterMailStuck
        expr: increase(quell_milter_messages_total{outcome="misconfigured"}[90m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'the milter on {{ $labels.instance }} defers mail that no retry can deliver'
          description: >-
            A message matches no rule, names an unknown stream, was not split, or has a placeholder
            that cannot be replaced. The application that sent it sees no error. First: `postqueue
            -p` on the mail server, which shows the cause for each message.

      - alert: QuellMarketingFailsOpen
        expr: increase(quell_milter_messages_total{outcome="misrouted"}[90m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'marketing mail reaches {{ $labels.instance }} on the fail-open route'
          description: >-
            The node checks this mail now, but Postfix would send it unchecked during an outage.
            First: `postconf quell_fail_open_senders` on the mail server. Remove the sender that
            also sends marketing mail, and use `quell_fail_open_header` for its sign-in mail.

      - alert: QuellFunctionReverted
        expr: max by (function) (quell_function_reverted_state) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'a version of {{ $labels.function }} was rolled back automatically'
          description: >-
            The version's circuit breaker opened on a majority of voters, so the previous version
            now handles all requests. First: `quell fn status`,
            which shows the voters and their reasons, then `quell fn logs NAME`.

      - alert: QuellShadowLoosens
        expr: increase(quell_function_loosened_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'a shadow of {{ $labels.function }} allows checks that the active version denies'
          description: >-
            No mail was affected, because a shadow's results are discarded. This version cannot be
            promoted. First: `quell fn status`, then `quell fn shadow NAME --percent 0`.

      - alert: QuellFunctionBehind
        expr: >-
          quell_function_generation_state
          < on (function) group_left () max by (function) (quell_function_generation_state)
        for: 3m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} runs an older version of {{ $labels.function }}'
          description: >-
            Other nodes have activated a later version. This node is cut off or cannot prepare that
            version, and keeps running the older one. First: `quell fn status`, which names the
            cause for each node.
