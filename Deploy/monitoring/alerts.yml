# Alerts for Prometheus: what should wake or bother somebody, and the first thing to type then.
#
# severity `page` needs somebody now: opt-outs or sending are at stake. `ticket` can wait for the
# morning. README.md lists every metric with its alert, or the reason why it has none. Names end in
# what is true when they fire. Rates look back 5 minutes or more, so a scrape every 15 s is enough.
groups:
  - name: quell-promises
    rules:
      - alert: QuellChecksUnknown
        expr: |
          sum by (instance) (rate(quell_check_decisions_total{decision="unknown"}[5m]))
            / sum by (instance) (rate(quell_check_decisions_total[5m])) > 0.001
        for: 2m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} answers unknown to {{ $value | humanizePercentage }} of checks'
          description: >-
            The node cannot prove that its list is fresh, so it allows nothing that it does not know;
            senders hold their mail back. No opt-out is lost. Find out whether the lease is invalid
            or the loops miss marks, and take the node out of the balancer if others are well.
            First: `quell status`.

      - alert: QuellLeaseStale
        expr: quell_lease_staleness_seconds > 5
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} stands on a proof {{ $value | humanizeDuration }} old'
          description: >-
            Checks still answer, but the lease was not renewed in time. At the staleness bound (60 s
            unless configured) they turn to unknown. The node loop is late, or the disk is.
            First: `quell status`; then look at loop lag and log commits.

      - alert: QuellLeaseNearBound
        expr: quell_lease_staleness_seconds > 30
        for: 30s
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} is half-way to answering unknown'
          description: >-
            The proof is older than 30 s, half of the default staleness bound; past the bound every
            check without a mark is unknown and sending stops.
            First: `quell status`; then restart the node if its loop hangs.

      - alert: QuellOptOutsLocal
        expr: increase(quell_write_acknowledged_total{durability="local"}[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} acknowledged {{ $value | humanize }} opt-outs on its own disk only'
          description: >-
            The policy `available` took these opt-outs without a majority; they are lost if this one
            disk is. Bring the missing voters back and do not replace this machine before they are.
            First: `quell status`.

      - alert: QuellOptOutsOwed
        expr: quell_write_owed_changes > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} owes the voters {{ $value | humanize }} writes'
          description: >-
            They were answered without a majority, or before a restart, and no majority of voters is
            known to hold them yet. They are sent again as soon as voters are linked: bring those
            back, and do not replace this machine before the number is 0.
            First: `quell status`.

      - alert: QuellTakesNoOptOuts
        expr: quell_node_writable_state == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} takes no opt-outs'
          description: >-
            The disk is full or has failed, the checkpointer is far behind, a copy of the node runs,
            or it has no tenant and keys yet. The balancer must send people who unsubscribe elsewhere.
            First: `curl -s "ADMIN/readyz?for=unsubscribe"`, which says which.

      - alert: QuellWritesNotDurable
        expr: increase(quell_write_refusals_total{cause="not_durable"}[5m]) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} could not make writes durable in time'
          description: >-
            Writes were answered 503 because they were not on enough disks within 2 s. Callers try
            again; mailbox providers may not. The disk stalls, or voters are away.
            First: `iostat -x 1 5` on the node, and `quell status`.

      - alert: QuellMarksMissed
        expr: increase(quell_loop_mailbox_full_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: a serving loop missed {{ $value | humanize }} posts of marks'
          description: >-
            A loop's mailbox was full, so the loop had no lease until it caught up: its checks were
            unknown meanwhile, never wrong. The loop stalled or writes come too fast for it.
            First: `curl -s ADMIN/metrics | grep quell_loop_`.

      - alert: QuellStateDamaged
        expr: increase(quell_state_damaged_total[1h]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} read values whose checksum is wrong'
          description: >-
            The disk or memory of this machine lies. Checks that met such a value answered deny.
            Stop the node, keep its data directory, and restore the state on sound hardware.
            First: `journalctl -k | grep -iE "error|mce|nvme|ata"`.

  - name: quell-store
    rules:
      - alert: QuellStoreFailed
        expr: quell_store_failed_state == 1
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }}: the store failed'
          description: >-
            A write or fsync failed. The node acknowledges nothing more and exits 70; after the
            restart it replays its log and stands by all that it acknowledged. A disk that fails
            again needs replacing. First: `journalctl -u quell -n 50`.

      - alert: QuellDiskFull
        expr: quell_store_free_bytes < 0.01 * quell_store_disk_bytes
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }}: the disk is full, {{ $value | humanize1024 }}B are left'
          description: >-
            Opt-outs still go into the room that the log has kept; once that is used, they are refused
            here. Make room: the node goes on by itself.
            First: `df -h /var/lib/quell`.

      - alert: QuellDiskFills
        expr: quell_store_free_bytes < 0.1 * quell_store_disk_bytes
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: {{ $value | humanize1024 }}B are left on the disk'
          description: >-
            Less than a tenth. Make room, or give the node a larger disk.
            First: `du -xh / | sort -h | tail`.

      - alert: QuellDiskRefuses
        expr: increase(quell_write_refusals_total{cause=~"full|failed"}[5m]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }}: the disk takes no writes ({{ $labels.cause }})'
          description: >-
            Opt-outs sent here are answered 503. With cause full, free space on the disk of the data
            directory: the node goes on by itself. With cause failed, the node is about to exit.
            First: `df -h /var/lib/quell`.

      - alert: QuellCommitsSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_log_commit_seconds_bucket[5m]))) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of a log commit is {{ $value | humanizeDuration }}'
          description: >-
            The disk is slow to fsync; every opt-out waits for it. Look for a neighbour on the same
            disk, a backup, or a worn device. First: `iostat -x 1 5`.

      - alert: QuellCheckpointLags
        expr: quell_state_checkpoint_lag_changes > 32768
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: {{ $value | humanize }} changes wait for the checkpointer'
          description: >-
            Only the log and memory hold these changes; nothing is lost, a start takes longer. At
            65,536 imports and API writes are shed, at 131,072 opt-outs. An import is the usual
            cause; else the disk is slow or full. First: `df -h /var/lib/quell; iostat -x 1 5`.

      - alert: QuellWritesShed
        expr: quell_state_checkpoint_lag_changes >= 65536
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} sheds API writes: {{ $value | humanize }} changes wait'
          description: >-
            The overlay is half full: imports and API writes are refused, one-click opt-outs still
            work. Pause imports. If there are none, the checkpointer is stuck on its disk.
            First: `journalctl -u quell -n 50 | grep checkpoint`.

      - alert: QuellOverlayFull
        expr: max by (instance) (quell_loop_overlay_changes) >= 131072
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} sheds opt-outs: an overlay holds {{ $value | humanize }} changes'
          description: >-
            People who unsubscribe now get 503. Send opt-outs to another node and free the disk that
            the checkpointer waits for; the node recovers by itself.
            First: `df -h /var/lib/quell`.

  - name: quell-node
    rules:
      - alert: QuellNodeDown
        expr: up{job="quell"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} is not scraped'
          description: >-
            The node is dead or its admin port is not reached. A node that exits 70 met a failing
            disk; 78 is its configuration. First: `systemctl status quell`.

      - alert: QuellNotReady
        expr: quell_node_ready_state == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} has not been ready for a minute'
          description: >-
            Replay, a listener, a key or the lease is missing; the balancer sends nothing here.
            First: `curl -s ADMIN/readyz`, which says what is missing.

      - alert: QuellWritesBusy
        expr: rate(quell_write_refusals_total{cause="busy"}[5m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} refuses {{ $value | humanize }} writes a second as too many'
          description: >-
            More writes wait than the node admits, or it sheds them while the checkpointer is behind.
            Slow the callers down, or add nodes. First: `curl -s ADMIN/metrics | grep -E "lag|overlay"`.

      - alert: QuellCallerMistaken
        expr: increase(quell_write_refusals_total{cause=~"other_body|unobserved"}[1h]) > 10
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: {{ $value | humanize }} writes in an hour refused as {{ $labels.cause }}'
          description: >-
            other_body: a caller uses one Idempotency-Key for different requests. unobserved: a
            consent names ids that nobody here handed out. Either is a bug in the caller.
            First: `journalctl -u quell -n 50`.

      - alert: QuellAcknowledgeSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_write_acknowledge_seconds_bucket[5m]))) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of a write is {{ $value | humanizeDuration }}'
          description: >-
            Opt-outs take long to answer. With QuellCommitsSlow it is the disk; alone it is a loop
            or a voter that is far away. First: `quell status`.

      - alert: QuellChecksSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_check_answer_seconds_bucket[5m]))) > 0.001
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of a check inside the node is {{ $value | humanizeDuration }}'
          description: >-
            The state is not in the page cache, or the machine has no core to spare.
            First: `vmstat 1 5`.

      - alert: QuellLoopsLate
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_loop_lag_seconds_bucket[5m]))) > 0.01
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 of loop lag is {{ $value | humanizeDuration }}'
          description: >-
            Loops do too much in a turn or get no core; leases and answers come late.
            First: `top -H -p $(pidof quell)`.

      - alert: QuellConnectionsNearLimit
        expr: |
          quell_http_open_connections
            > on (instance) 8000 * count by (instance) (quell_loop_overlay_changes)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} holds {{ $value | humanize }} public connections'
          description: >-
            A loop takes 10,000 connections and refuses the next. Add nodes, or find who keeps
            connections open. First: `ss -tn state established | sort -k4 | head`.

      - alert: QuellRequestsRefused
        expr: |
          rate(quell_http_refused_total[10m]) > 1
            and rate(quell_http_refused_total[10m]) > 0.05 * rate(quell_http_requests_total[10m])
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} refuses {{ $value | humanize }} requests a second by framing or limits'
          description: >-
            Somebody probes the public port, or a proxy in front sends what HTTP forbids; then real
            opt-outs may be among them. First: `grep -cE " (400|408|413|431) " ACCESS_LOG` of the proxy.

      - alert: QuellConnectionsTurnedAway
        expr: increase(quell_loop_turned_away_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} turned {{ $value | humanize }} connections away'
          description: >-
            They were closed without an answer. Either one client opens too many or sends garbage, or a
            balancer is taken for one client: name it in trusted_proxies, and in proxy_protocol if it
            sends PROXY headers.
            First: `ss -Htn state established | awk '{print $4}' | sort | uniq -c | sort -n | tail`.

      - alert: QuellRequestsCrowded
        expr: increase(quell_loop_crowded_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} refused {{ $value | humanize }} large requests'
          description: >-
            More than 64 MiB of large checks and other batches were on their way to one serving loop;
            the last ones were told to try again. Single checks and opt-outs went on. Send smaller
            batches or fewer at once, or spread them over the nodes.
            First: `ss -tn state established | sort -k1 -n | tail`.

      - alert: QuellTokensInvalid
        expr: rate(quell_token_invalid_total[10m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: {{ $value | humanize }} link tokens a second do not open'
          description: >-
            Somebody guesses, or a token key that sent mail still uses is missing here; then people
            cannot unsubscribe. Open a link from a recent message by hand.
            First: `quell status`, then compare `quell check` on two nodes.

      - alert: QuellVersionsDiffer
        expr: count(count by (version) (quell_node_build_labels)) > 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: 'nodes have run {{ $value }} versions for a day'
          description: >-
            A rollout is stuck half-way. First: `quell status`, then finish it or roll it back.

      - alert: QuellAdminPortOpen
        expr: quell_node_admin_open_state == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'the admin port of {{ $labels.instance }} is open beyond its machine'
          description: >-
            Admin keys travel to it in clear, and whoever reads one may change everything. Set
            `admin_listen: 127.0.0.1` and restart the node; Docs/production.md shows how others reach
            the port over SSH or TLS. First: `ss -ltnp | grep quell` on the node.

      - alert: QuellAllWereOff
        # Each was off from its start less that time on; a new node, +Inf, was never off.
        expr: |
          0 < min(quell_node_start_seconds) - max(quell_node_start_seconds - quell_node_off_seconds) < Inf
        labels: {severity: ticket}
        annotations:
          summary: 'every node was off at the same time, for {{ $value | humanizeDuration }}'
          description: >-
            They serve again. If their disks were put back from snapshots, they allow people who have
            opted out since: hold them at once, and read Docs/backup.md. `quell status` says from when
            until when nobody watched. First: `quell recover hold`.

      - alert: QuellBackupOld
        expr: min(quell_backup_age_seconds) > 129600
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: 'the last backup of the cluster is {{ $value | humanizeDuration }} old'
          description: >-
            Opt-outs that came after it are gone if all disks are lost. Look in the log why
            the scheduled one fails, or set one up: Docs/backup.md.
            First: `quell backup --to DIR`.

      - alert: QuellRestoreWaits
        expr: quell_recovery_closed_state == 1
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} was restored from a backup and allows nobody'
          description: >-
            Opt-outs that came after the backup may be missing, so everybody without a mark is
            unknown, and opt-outs are taken. Import what still knows more, then accept what is lost.
            First: `quell recover`.

  - name: quell-peers
    rules:
      - alert: QuellPeerMissing
        expr: quell_peer_missing_nodes > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} is not linked to {{ $value }} voters'
          description: >-
            The others still make a majority as long as no second voter goes. A node is down, cut off,
            or does not hold the cluster's key. First: `quell status`, then the log of the missing
            node.

      - alert: QuellPeerMalformed
        expr: increase(quell_peer_malformed_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} gets frames that no version of ours sends'
          description: >-
            They are sealed under the cluster's key, so a member sends them: another version, or a
            damaged build. The link is ended each time and nothing of it is believed.
            First: `quell --version` on every node.

      - alert: QuellPeerStrangers
        expr: rate(quell_peer_strangers_total[5m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} gets {{ $value | humanize }} strangers a second on its peer port'
          description: >-
            Somebody without the cluster's key connects or sends packets: a scan, or a node with a
            wrong key file. None is believed, but so many can keep a peer waiting that wants to link
            again. Let only the nodes reach this port. The log names the latest address once a minute.
            First: `journalctl -u quell | grep strangers | tail -n 3`.

      - alert: QuellNodeCloned
        expr: quell_peer_cloned_state > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} met two nodes under one id'
          description: >-
            A data directory was copied and both copies run. Those two take no writes, and the others
            do not hear them; 15 s after one of them has stopped the other one serves again. Stop
            the copy; a node that shall be another one starts with an empty directory.
            First: `quell status`; the log of {{ $labels.instance }} names both addresses.

      - alert: QuellSettingsForged
        expr: increase(quell_register_refused_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} was sent settings that no admin has signed'
          description: >-
            A member of the cluster has sent an admin, deployer, API key or other setting without the
            signature of an admin. It was not believed. Whoever sent it has the cluster key: the log
            line names the node. Take that node off the network, then change the cluster key.
            First: `quell members`; it names the id in the log line of {{ $labels.instance }}.

      - alert: QuellVisibleLate
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quell_write_visible_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: p99 until every node has a write is {{ $value | humanizeDuration }}'
          description: >-
            Linked nodes commit the writes of this one late, by a slow disk, a slow link or a loop
            without a core. Checks there are fresh all the same, or unknown.
            First: `quell status`, which says who is behind.

      - alert: QuellSpreadStuck
        expr: quell_write_unseen_seconds > 5
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }}: a linked node lacks a write for {{ $value | humanizeDuration }}'
          description: >-
            The link is up and the node does not confirm what it was told: its disk is full, it has
            stopped, or it pulls a long way behind.
            First: `quell status`, which says who is behind.

      - alert: QuellPeerBehind
        expr: quell_peer_behind_changes > 10000
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.peer }} lacks {{ $value | humanize }} writes that {{ $labels.instance }} has'
          description: >-
            It is away, or catches up too slowly. While it is away the others are a disk short, and
            when it returns it pulls all of these.
            First: `quell status`, then the log of {{ $labels.peer }}.

      - alert: QuellHeldSetLags
        expr: quell_peer_lacking_changes > 4096
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} lacks {{ $value | humanize }} writes of {{ $labels.peer }}'
          description: >-
            Other nodes hold them, so this one should have pulled them: its disk is full or slow, or
            nobody can give a page. Its lease does not renew meanwhile, and checks turn unknown.
            First: `df -h /var/lib/quell; quell status`.

      - alert: QuellMarksDamaged
        expr: quell_repair_damaged_state > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} has marks that it did not write, or lacks some'
          description: >-
            Somebody or the disk changed state.mdb while the node was stopped. It takes opt-outs and
            denies what it knows, allows nobody, and vouches for nobody, until it was found equal
            to enough other voters.
            First: `quell repair`.

      - alert: QuellJoinStands
        expr: quell_join_lacking_changes > 0 and changes(quell_join_lacking_changes[15m]) == 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} joins and gets nothing more'
          description: >-
            Nobody gives it pages: its links are down, its disk is full, or the pull rate is tiny.
            It denies whom it knows and allows nobody until it is through.
            First: `quell status`.

      - alert: QuellPeersUnequal
        expr: quell_repair_unequal_peers > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} is not equal to {{ $value }} of its peers'
          description: >-
            The background repair mends what it finds; what stays unequal is a peer that is not
            reached, or one whose marks are damaged. From about 1,000 opt-outs a second,
            marks that are on their way also count as differences.
            First: `quell repair`, once such writes have ended.

      - alert: QuellRepairFindsDifferences
        expr: increase(quell_repair_differences_total[1h]) > 0
        for: 2h
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} keeps finding differences between nodes'
          description: >-
            Under writes a comparison may meet marks that are on their way; hour after hour, without
            writes, it means that something changes marks behind a node's back.
            First: `quell repair --dry-run`.

  - name: quell-members
    rules:
      - alert: QuellNodeUnreachable
        expr: quell_member_unreachable_nodes > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} believes {{ $value }} nodes unreachable'
          description: >-
            They did not answer, neither it nor others, and took nothing back. Nothing of them is
            forgotten; what they missed waits for them. Start or repair them.
            First: `quell members`, then the log of the node that it names.

      - alert: QuellNodeFlaps
        expr: quell_member_unstable_nodes > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} sees {{ $value }} nodes come and go'
          description: >-
            Each was believed dead and came back twice within a minute or two: a network that
            loses packets one way, a machine out of memory, a process that a supervisor restarts in
            a row. First: `quell members`, then the uptime and the log of the node whose state
            changes.

      - alert: QuellNodeAccused
        expr: increase(quell_member_refutations_total[10m]) > 3
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has to prove again and again that it lives'
          description: >-
            Others get no answer from it in time, and it takes that back: it is overloaded, paused
            by its host, or its packets get lost. UDP and TCP of the peer port must both be open.
            First: `quell members` on another node; its rtt_ms shows how slow it is.

      - alert: QuellNodeDoubtsItself
        expr: quell_member_doubt_state >= 4
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} hears so little that it doubts itself'
          description: >-
            Most of its probes fail, and those that it asks for help do not answer either: rather
            its own network or load than all others. First: `quell status`; if the others see it
            well, look at the UDP peer port of {{ $labels.instance }}.

      - alert: QuellTooManyCopies
        expr: >-
          rate(quell_peer_repeated_changes_total[5m]) > 10 and
          rate(quell_peer_repeated_changes_total[5m]) >
          0.5 * rate(quell_peer_first_changes_total[5m])
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} is sent the same writes again and again'
          description: >-
            Each write should come once. Links that lose packets make nodes ask for what is on its
            way; nodes that disagree about who is a member link differently. Nothing is wrong with
            the writes. First: `quell members` on two nodes, and compare.

      - alert: QuellMemberGarbage
        # Some come when a voter has lost its disk and returns as another node.
        expr: increase(quell_member_refused_total[10m]) > 10
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} gets membership that it does not believe'
          description: >-
            Packets sealed under the cluster's key with fields out of their range, an incarnation
            that jumps, more than 1,024 nodes, or a flood. Nothing of it is believed.
            First: `quell --version` on every node, then `quell members`.

  - name: quell-functions
    rules:
      - alert: QuellFunctionFails
        expr: increase(quell_function_failures_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} fails on {{ $labels.instance }}: {{ $labels.cause }}'
          description: >-
            No opt-out is lost: the version before it, or the built-in, answered in the same request.
            A failing `check` denies, so mail may be held back. First: `quell fn status`, then
            `quell fn rollback NAME`.

      - alert: QuellEventsUnread
        expr: increase(quell_function_events_total{outcome="unread"}[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} does not understand what it is sent'
          description: >-
            An e-mail service reports events whose names or addresses this function does not find;
            there may be opt-outs among them. A request of which nothing was understood got 422: the
            service shows it as failed, and most send it again for some hours. First:
            `quell fn status`; then look at the service's own log of the webhook, add its words to
            the function, and deploy it.

      - alert: QuellFunctionMissing
        expr: quell_function_missing_state > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.function }} runs as built-in on {{ $labels.instance }}'
          description: >-
            The configuration or the cluster asks for wasm, but the engine or the module cannot be
            used here; where it is an active `check`, this node allows nothing. First: `quell fn
            status`, which names the cause.

      - alert: QuellFunctionStateFills
        expr: quell_function_kept_bytes > 0.8 * quell_function_kept_limit_bytes
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'what functions keep fills the memory for it on {{ $labels.instance }}'
          description: >-
            Past the limit nothing more is counted, and mail that a function would have to count is
            withheld. First: `quell fn status`, which names the function; then raise `state_memory`
            on every node, one after the other, or shorten the lifetime in its manifest.

      - alert: QuellFunctionStateRefuses
        expr: increase(quell_function_counted_total{outcome="full"}[5m]) > 0
        labels: {severity: page}
        annotations:
          summary: 'mail is withheld on {{ $labels.instance }}: no room to count it'
          description: >-
            A function counts messages, and this node has no memory left for that, or more than
            10,000 a second to write. First: `quell fn status`; then compare
            `quell_function_kept_bytes` with its limit and raise `state_memory`, or, with room
            left, spread checks over more nodes.

      - alert: QuellFunctionClockAhead
        expr: quell_function_kept_ahead_nodes > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'mail is withheld on {{ $labels.instance }}: clocks differ by more than a minute'
          description: >-
            A function counts messages, and another node, `peer.id` in the log of this one, has counted
            some in what is the future here. First: `chronyc tracking` on both, and set the wrong clock
            right. If it was ahead, also stop its node, remove `handlers.mdb` from its data directory
            and start it again.

      - alert: QuellMassBounces
        expr: max(quell_bounce_probation_domains) > 0
        labels: {severity: page}
        annotations:
          summary: 'a provider calls very many people unknown; their bounces are on probation'
          description: >-
            Its people get no marketing for 14 days. First: `journalctl -u quell -g probation` names
            the domain, on the nodes that take bounces. Pause mail to it. If the provider was at
            fault, `quell undo` takes the bounces back once it is well again.

      - alert: QuellFunctionReverted
        expr: max by (function) (quell_function_reverted_state) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'voters took back a version of {{ $labels.function }}'
          description: >-
            Its breakers opened on a majority of voters; the version before, or the one beside the
            canary, serves. No request failed for it. First: `quell fn status`, which names who voted
            and why, then `quell fn logs NAME`.

      - alert: QuellShadowLoosens
        expr: increase(quell_function_loosened_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'a shadow of {{ $labels.function }} would allow what is denied'
          description: >-
            Nothing was allowed for it: a shadow's answers are thrown away, and it cannot be
            promoted. First: `quell fn status`, then `quell fn shadow NAME --percent 0`.

      - alert: QuellFunctionBehind
        expr: >-
          quell_function_generation_state
          < on (function) group_left () max by (function) (quell_function_generation_state)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} runs an older version of {{ $labels.function }}'
          description: >-
            Other nodes have activated a later version. This one is cut off, or cannot prepare it; it
            goes on with what it has. First: `quell fn status`, which names the cause for each node.
