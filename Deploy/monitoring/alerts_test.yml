# What must fire, and what must not, for the alerts on which opt-outs and sending depend.
#
# Run with `promtool test rules alerts_test.yml`. A series `0x4 1+1x10` is 0 five times, then 1, 2, ...
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: checks answer unknown
    interval: 1m
    input_series:
      - {series: 'quell_check_decisions_total{instance="n1", decision="allow"}', values: '0+990x20'}
      - {series: 'quell_check_decisions_total{instance="n1", decision="deny"}', values: '0+0x20'}
      - {series: 'quell_check_decisions_total{instance="n1", decision="unknown"}', values: '0+10x20'}
      # One in 10,000 is a loop that caught up once, not an outage.
      - {series: 'quell_check_decisions_total{instance="n2", decision="allow"}', values: '0+9999x20'}
      - {series: 'quell_check_decisions_total{instance="n2", decision="unknown"}', values: '0+1x20'}
      # A node that nobody asks has no share at all.
      - {series: 'quell_check_decisions_total{instance="n3", decision="unknown"}', values: '0+0x20'}
      # A node that has just restarted, and one that is joining.
      - {series: 'quell_check_decisions_total{instance="n4", decision="allow"}', values: '0+900x20'}
      - {series: 'quell_check_decisions_total{instance="n4", decision="unknown"}', values: '0x5 500x15'}
      - {series: 'quell_check_decisions_total{instance="n5", decision="unknown"}', values: '0+10x20'}
      - {series: 'quell_join_lacking_changes{instance="n5"}', values: '9000-100x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuellChecksUnknown", alertstate="firing"}) or vector(0)
        eval_time: 1m
        exp_samples: [{labels: '{}', value: 0}]
    alert_rule_test:
      - alertname: QuellChecksUnknown
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: page, instance: n1}
            exp_annotations:
              summary: n1 returns unknown for 1% of checks
              description: >-
                The node cannot confirm that its data is up to date, so it fails closed and senders
                hold back mail. No opt-out is lost. Check whether the lease is invalid or a worker
                thread is missing changes. If other nodes are healthy, remove this one from the load
                balancer. First: `quell status`.

  - name: the proof grows old
    interval: 15s
    input_series:
      # 15 s more at each scrape: past 5 s from the first minute on, past 30 s soon after.
      - {series: 'quell_lease_staleness_seconds{instance="n1"}', values: '0.1 0.1 0.1 15+15x20'}
      - {series: 'quell_lease_staleness_seconds{instance="n2"}', values: '0.1x30'}
      - {series: 'quell_lease_staleness_seconds{instance="n3"}', values: '8x30'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertname=~"QuellLease.*", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuellLeaseNearBound", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellLeaseStale", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellLeaseStale", instance="n3"}', value: 1}

  - name: the store failed, the disk is full
    interval: 15s
    input_series:
      - {series: 'quell_store_failed_state{instance="n1"}', values: '0 0 1 1 1'}
      - {series: 'quell_store_failed_state{instance="n2"}', values: '0x10'}
      - {series: 'quell_write_refusals_total{instance="n1", cause="failed"}', values: '0 0 3 3 3'}
      - {series: 'quell_write_refusals_total{instance="n2", cause="full"}', values: '0 0 0 5 9'}
      - {series: 'quell_write_refusals_total{instance="n3", cause="full"}', values: '7x10'}
      - {series: 'quell_write_refusals_total{instance="n3", cause="other_body"}', values: '0+1x10'}
    promql_expr_test:
      - expr: >-
          count by (alertname, instance, cause)
          (ALERTS{alertname=~"Quell(StoreFailed|DiskRefuses)", alertstate="firing", severity="ticket"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="QuellStoreFailed", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellDiskRefuses", instance="n1", cause="failed"}', value: 1}
          - {labels: '{alertname="QuellDiskRefuses", instance="n2", cause="full"}', value: 1}

  - name: a disk that fills, and one that is full
    interval: 1m
    input_series:
      - {series: 'quell_store_free_bytes{instance="n1"}', values: '50x12'}
      - {series: 'quell_store_free_bytes{instance="n2"}', values: '5x12'}
      - {series: 'quell_store_free_bytes{instance="n3"}', values: '500x12'}
      - {series: 'quell_store_disk_bytes{instance="n1"}', values: '1000x12'}
      - {series: 'quell_store_disk_bytes{instance="n2"}', values: '1000x12'}
      - {series: 'quell_store_disk_bytes{instance="n3"}', values: '1000x12'}
    promql_expr_test:
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="QuellDiskFull", instance="n2", severity="ticket"}', value: 1}
          - {labels: '{alertname="QuellDiskFills", instance="n1", severity="ticket"}', value: 1}
          - {labels: '{alertname="QuellDiskFills", instance="n2", severity="ticket"}', value: 1}

  - name: the checkpointer falls behind, writes are shed, the overlay is full
    interval: 1m
    input_series:
      - {series: 'quell_state_checkpoint_lag_changes{instance="n1"}', values: '40000x10'}
      - {series: 'quell_state_checkpoint_lag_changes{instance="n2"}', values: '65536x10'}
      # A burst of an import, merged within a scrape.
      - {series: 'quell_state_checkpoint_lag_changes{instance="n3"}', values: '0 0 40000 0 0 0x5'}
      - {series: 'quell_loop_overlay_changes{instance="n2", loop="0"}', values: '70000x10'}
      - {series: 'quell_loop_overlay_changes{instance="n2", loop="1"}', values: '131072x10'}
      - {series: 'quell_loop_overlay_changes{instance="n1", loop="0"}', values: '131071x10'}
    promql_expr_test:
      - expr: &slow >-
          count by (alertname, instance, severity)
          (ALERTS{alertname=~"Quell(CheckpointLags|WritesShed|OverlayFull)", alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - labels: '{alertname="QuellCheckpointLags", instance="n1", severity="ticket"}'
            value: 1
          - labels: '{alertname="QuellCheckpointLags", instance="n2", severity="ticket"}'
            value: 1
          - labels: '{alertname="QuellWritesShed", instance="n2", severity="ticket"}'
            value: 1
          - labels: '{alertname="QuellOverlayFull", instance="n2", severity="ticket"}'
            value: 1

  - name: a loop misses marks; opt-outs on one disk only; writes not durable
    interval: 1m
    input_series:
      - {series: 'quell_loop_mailbox_full_total{instance="n1"}', values: '0 0 0 1x20'}
      - {series: 'quell_loop_mailbox_full_total{instance="n2"}', values: '4x20'}
      - {series: 'quell_write_acknowledged_total{instance="n1", durability="local"}', values: '0 0 0 0 2x20'}
      - {series: 'quell_write_acknowledged_total{instance="n2", durability="local"}', values: '2x20'}
      # The node restarted before a scrape saw its counter rise.
      - {series: 'quell_write_acknowledged_total{instance="n4", durability="local"}', values: '0x20'}
      - {series: 'quell_write_local_age_seconds{instance="n4"}', values: 'Inf Inf _ 10+60x20'}
      # What a majority has may rise as it likes.
      - series: 'quell_write_acknowledged_total{instance="n3", durability="quorum"}'
        values: '0+900x20'
      - {series: 'quell_write_refusals_total{instance="n1", cause="not_durable"}', values: '0+3x20'}
      - {series: 'quell_write_refusals_total{instance="n2", cause="not_durable"}', values: '0x20'}
      # One stall of the disk.
      - {series: 'quell_write_refusals_total{instance="n3", cause="not_durable"}', values: '0 0 5x18'}
    promql_expr_test:
      - expr: &unsafe >-
          count by (alertname, instance, severity) (ALERTS{alertstate="firing",
          alertname=~"Quell(MarksMissed|OptOutsLocal|WritesNotDurable)"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuellMarksMissed", instance="n1", severity="ticket"}', value: 1}
          - {labels: '{alertname="QuellOptOutsLocal", instance="n1", severity="ticket"}', value: 1}
          - {labels: '{alertname="QuellOptOutsLocal", instance="n4", severity="ticket"}', value: 1}
          - {labels: '{alertname="QuellWritesNotDurable", instance="n1", severity="page"}', value: 1}
      # What happened once is told for ten minutes and then is history.
      - expr: *unsafe
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuellWritesNotDurable", instance="n1", severity="page"}', value: 1}

  - name: a cache node is cut off, or has not loaded a rule
    interval: 1m
    input_series:
      - {series: 'quell_cache_outbox_age_seconds{instance="c1"}', values: '0+60x5'}
      - {series: 'quell_cache_outbox_age_seconds{instance="c2"}', values: '0 2 0 3 0 5'}
      - {series: 'quell_cache_outbox_refused_total{instance="c1"}', values: '0 0 0 0 7 9'}
      - {series: 'quell_cache_outbox_refused_total{instance="c2"}', values: '4x5'}
      - {series: 'quell_function_overdue_rules{instance="c1"}', values: '0 0 0 0 0 1'}
      - {series: 'quell_function_overdue_rules{instance="c2"}', values: '0 0 1 1 1 1'}
    promql_expr_test:
      - expr: >-
          count by (alertname, instance) (ALERTS{alertstate="firing",
          alertname=~"Quell(OutboxOld|OutboxFull|RuleOverdue)"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuellOutboxOld", instance="c1"}', value: 1}
          - {labels: '{alertname="QuellOutboxFull", instance="c1"}', value: 1}
          - {labels: '{alertname="QuellRuleOverdue", instance="c2"}', value: 1}

  - name: the disk is slow to commit
    interval: 1m
    input_series:
      - {series: 'quell_log_commit_seconds_bucket{instance="n1", le="0.032768"}', values: '0+10x30'}
      - {series: 'quell_log_commit_seconds_bucket{instance="n1", le="0.131072"}', values: '0+20x30'}
      - {series: 'quell_log_commit_seconds_bucket{instance="n1", le="+Inf"}', values: '0+20x30'}
      - {series: 'quell_log_commit_seconds_bucket{instance="n2", le="0.000512"}', values: '0+999x30'}
      - {series: 'quell_log_commit_seconds_bucket{instance="n2", le="+Inf"}', values: '0+1000x30'}
    promql_expr_test:
      - expr: &commits >-
          count by (instance) (ALERTS{alertname="QuellCommitsSlow", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{instance="n1"}', value: 1}]
      - expr: *commits
        eval_time: 5m
        exp_samples: []

  - name: a node is gone, or is there and not ready
    interval: 15s
    input_series:
      - {series: 'up{job="quell", instance="n1"}', values: '1 1 0x20'}
      - {series: 'up{job="other", instance="n9"}', values: '0x20'}
      - {series: 'quell_node_ready_state{instance="n2"}', values: '1 1 0x20'}
      # A restart takes seconds and wakes nobody.
      - {series: 'quell_node_ready_state{instance="n3"}', values: '1 1 0 0 1x20'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuellNodeDown", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellNotReady", instance="n2"}', value: 1}

  - name: all nodes restart within two minutes, and later all are gone
    interval: 15s
    input_series:
      - {series: 'up{job="quell", instance="n1"}', values: '1x3 0x5 1x30 stale'}
      - {series: 'quell_node_ready_state{instance="n1"}', values: '1x3 stale _x5 0 0 1x28 stale'}
      - {series: 'quell_node_writable_state{instance="n1"}', values: '1x3 stale _x5 0 0 1x28 stale'}
      - {series: 'quell_peer_missing_nodes{instance="n1"}', values: '0x3 2x7 0x28 stale'}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[10m])
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples: [{labels: '{alertname="QuellNoNodeReady", severity="page"}', value: 1}]

  - name: backups that keep failing, one that failed once, and a joining node
    interval: 1m
    input_series:
      - {series: 'quell_backup_failures_count{instance="n1"}', values: '1x9 2x9 3x9'}
      - {series: 'quell_backup_failures_count{instance="n2"}', values: '0x9 1x19'}
      - {series: 'quell_backup_failures_count{instance="n3"}', values: '2+1x29'}
      - {series: 'quell_join_lacking_changes{instance="n3"}', values: '9000-100x29'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples: [{labels: '{alertname="QuellBackupFails", instance="n1"}', value: 1}]

  - name: a lasting finding raises one ticket, unless it has an alert of its own
    interval: 1m
    input_series:
      - {series: 'quell_health_findings_count{instance="n1", cause="new_disk"}', values: '1x30'}
      - {series: 'quell_health_findings_count{instance="n2", cause="new_disk"}', values: '1x30'}
      - {series: 'quell_health_findings_count{instance="n1", cause="joining"}', values: '1x30'}
      - {series: 'quell_health_findings_count{instance="n1", cause="tolerance"}', values: '0x12 1x9'}
    promql_expr_test:
      - expr: count by (cause) (ALERTS{alertname="QuellFinding", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{cause="new_disk"}', value: 1}]

  - name: a forwarder's waiting plan pages, and its other problems raise one ticket
    interval: 1m
    input_series:
      - {series: 'quell_health_findings_count{cause="forwarder_plan"}', values: '1x30'}
      - {series: 'quell_health_findings_count{cause="forwarder_stopped"}', values: '1x30'}
    promql_expr_test:
      - expr: count by (severity) (ALERTS{alertname=~"Quell(Forwarder.*|Finding)", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{severity="page"}', value: 1}, {labels: '{severity="ticket"}', value: 1}]

  - name: values read with a wrong checksum
    interval: 1m
    input_series:
      - {series: 'quell_state_damaged_total{instance="n1"}', values: '0 0 1x100'}
      - {series: 'quell_state_damaged_total{instance="n2"}', values: '0x100'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="QuellStateDamaged", alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{instance="n1"}', value: 1}]

  - name: a large node has more time for a verification pass
    interval: 1m
    input_series:
      - {series: 'quell_verify_age_seconds{instance="n1"}', values: '0+60x100'}
      - {series: 'quell_verify_age_seconds{instance="n2"}', values: '0+60x100'}
      - {series: 'quell_state_marks_count{instance="n1"}', values: '1000x100'}
      - {series: 'quell_state_marks_count{instance="n2"}', values: '100000000x100'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="QuellVerificationOverdue", alertstate="firing"})
        eval_time: 70m
        exp_samples: [{labels: '{instance="n1"}', value: 1}]

  - name: a node that returns after days has an hour to compare
    interval: 1m
    input_series:
      - {series: 'quell_repair_clean_age_seconds{instance="n1"}', values: '90000+60x100'}
      - {series: 'quell_repair_clean_age_seconds{instance="n2"}', values: '90000+60x30 30x70'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="QuellRepairOverdue", alertstate="firing"})
        eval_time: 70m
        exp_samples: [{labels: '{instance="n1"}', value: 1}]

  - name: connections near the limit of all loops
    interval: 1m
    input_series:
      - {series: 'quell_http_open_connections{instance="n1", job="quell"}', values: '16001x10'}
      - {series: 'quell_http_open_connections{instance="n2", job="quell"}', values: '15999x10'}
      - {series: 'quell_loop_overlay_changes{instance="n1", job="quell", loop="0"}', values: '0x10'}
      - {series: 'quell_loop_overlay_changes{instance="n1", job="quell", loop="1"}', values: '0x10'}
      - {series: 'quell_loop_overlay_changes{instance="n2", job="quell", loop="0"}', values: '0x10'}
      - {series: 'quell_loop_overlay_changes{instance="n2", job="quell", loop="1"}', values: '0x10'}
    promql_expr_test:
      - expr: >-
          count by (instance) (ALERTS{alertname="QuellConnectionsNearLimit", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{instance="n1"}', value: 1}]

  - name: members that are lost, come and go, or hear badly
    interval: 1m
    input_series:
      - {series: 'quell_member_unreachable_nodes{instance="n1"}', values: '0 1x20'}
      # A restart is over before anybody is told.
      - {series: 'quell_member_unreachable_nodes{instance="n2"}', values: '0 1 1 0x20'}
      - {series: 'quell_member_unstable_nodes{instance="n1"}', values: '0 1x20'}
      - {series: 'quell_member_unstable_nodes{instance="n2"}', values: '0x20'}
      - {series: 'quell_member_refutations_total{instance="n1"}', values: '0x20'}
      - {series: 'quell_member_refutations_total{instance="n2"}', values: '0+1x20'}
      - {series: 'quell_peer_first_changes_total{instance="n1"}', values: '0+6000x20'}
      - {series: 'quell_peer_repeated_changes_total{instance="n1"}', values: '0+900x20'}
      - {series: 'quell_peer_first_changes_total{instance="n2"}', values: '0+6000x20'}
      - {series: 'quell_peer_repeated_changes_total{instance="n2"}', values: '0+5000x20'}
      - {series: 'quell_member_doubt_state{instance="n1"}', values: '3x20'}
      - {series: 'quell_member_doubt_state{instance="n2"}', values: '8x20'}
      - {series: 'quell_member_refused_total{instance="n1"}', values: '0 0 0 3x17'}
      - {series: 'quell_member_refused_total{instance="n2"}', values: '0 0 0 0 0 0 0 0 40x12'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuellNodeUnreachable", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellNodeFlaps", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellNodeAccused", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellNodeDoubtsItself", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellTooManyCopies", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellMemberGarbage", instance="n2"}', value: 1}

  - name: writes owed to the voters, and a node that takes no opt-outs
    interval: 15s
    input_series:
      - {series: 'quell_write_owed_changes{instance="n1"}', values: '0 3x30'}
      # Right after a start everything is owed until the voters have spoken.
      - {series: 'quell_write_owed_changes{instance="n2"}', values: '0 900000 0x30'}
      - {series: 'quell_node_writable_state{instance="n1"}', values: '1x30'}
      - {series: 'quell_node_writable_state{instance="n2"}', values: '1 1 0 1x30'}
      - {series: 'quell_node_writable_state{instance="n3"}', values: '1 0x30'}
    promql_expr_test:
      - expr: &debts >-
          count by (alertname, instance, severity) (ALERTS{alertstate="firing",
          alertname=~"Quell(OptOutsOwed|TakesNoOptOuts)"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="QuellOptOutsOwed", instance="n1", severity="page"}', value: 1}
          - {labels: '{alertname="QuellTakesNoOptOuts", instance="n3", severity="page"}', value: 1}
      - expr: *debts
        eval_time: 1m
        exp_samples: []

  - name: writes spread late, are stuck, and leave nodes behind
    interval: 1m
    input_series:
      - {series: 'quell_write_visible_seconds_bucket{instance="n1", le="0.016384"}', values: '0+98x30'}
      - {series: 'quell_write_visible_seconds_bucket{instance="n1", le="4.194304"}', values: '0+100x30'}
      - {series: 'quell_write_visible_seconds_bucket{instance="n1", le="+Inf"}', values: '0+100x30'}
      - {series: 'quell_write_visible_seconds_bucket{instance="n2", le="0.016384"}', values: '0+100x30'}
      - {series: 'quell_write_visible_seconds_bucket{instance="n2", le="+Inf"}', values: '0+100x30'}
      - {series: 'quell_write_unseen_seconds{instance="n1"}', values: '0.002x30'}
      - {series: 'quell_write_unseen_seconds{instance="n2"}', values: '0 7 67+60x28'}
      - {series: 'quell_peer_behind_changes{instance="n1", peer="n2"}', values: '12x30'}
      - {series: 'quell_peer_behind_changes{instance="n1", peer="n3"}', values: '20000x30'}
      # A burst that is caught up with.
      - {series: 'quell_peer_behind_changes{instance="n2", peer="n1"}', values: '0 20000 20000 0x27'}
      - {series: 'quell_peer_lacking_changes{instance="n3", peer="n1"}', values: '5000x30'}
      - {series: 'quell_peer_lacking_changes{instance="n3", peer="n2"}', values: '40x30'}
    promql_expr_test:
      - expr: >-
          count by (alertname, instance, peer) (ALERTS{alertstate="firing",
          alertname=~"Quell(VisibleLate|SpreadStuck|PeerBehind|HeldSetLags)"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="QuellVisibleLate", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellSpreadStuck", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellPeerBehind", instance="n1", peer="n3"}', value: 1}
          - {labels: '{alertname="QuellHeldSetLags", instance="n3", peer="n1"}', value: 1}

  - name: functions that fail or are missing
    interval: 1m
    input_series:
      - {series: 'quell_function_failures_total{instance="n1", cause="trap"}', values: '0 0 1x30'}
      - {series: 'quell_function_failures_total{instance="n2", cause="trap"}', values: '7x30'}
      - series: 'quell_function_denied_total{instance="n1", reason="no_consent"}'
        values: '0 0 1x30'
      - series: 'quell_function_denied_total{instance="n2", reason="missing_attribute:country"}'
        values: '0 0 1x30'
      - series: 'quell_function_denied_total{instance="n3", reason="missing_attribute:country"}'
        values: '7x30'
      - {series: 'quell_function_postponed_total{instance="n1"}', values: '7x30'}
      - {series: 'quell_function_postponed_total{instance="n2"}', values: '0 0 1x30'}
      - {series: 'quell_function_calls_total{function="often"}', values: '0+1000x30'}
      - {series: 'quell_function_calls_total{function="rarely"}', values: '0+1000x30'}
      - {series: 'quell_function_responses_5xx_total{function="often"}', values: '0+20x30'}
      - {series: 'quell_function_responses_5xx_total{function="rarely"}', values: '0+5x30'}
      - {series: 'quell_function_events_total{instance="n1", outcome="unread"}', values: '3x30'}
      - {series: 'quell_function_events_total{instance="n2", outcome="ignored"}', values: '0 9 9x30'}
      - {series: 'quell_function_events_total{instance="n3", outcome="unread"}', values: '0 0 1x30'}
      - {series: 'quell_function_events_total{instance="n1", outcome="unverified"}', values: '2x30'}
      - {series: 'quell_function_events_total{instance="n2", outcome="unverified"}', values: '0 0 1x30'}
      - {series: 'quell_function_events_total{instance="n1", outcome="refused"}', values: '0 1x30'}
      - {series: 'quell_function_events_total{instance="n2", outcome="echo"}', values: '0 1x30'}
      - {series: 'quell_key_expiry_seconds{key="soon"}', values: '86400x30'}
      - {series: 'quell_key_expiry_seconds{key="later"}', values: '8640000x30'}
      - {series: 'quell_function_missing_state{instance="n1", function="check"}', values: '0x30'}
      - {series: 'quell_function_missing_state{instance="n2", function="check"}', values: '1x30'}
      - {series: 'quell_function_generation_state{instance="n1", function="greet"}', values: '4x30'}
      - {series: 'quell_function_generation_state{instance="n2", function="greet"}', values: '4x30'}
      - {series: 'quell_function_generation_state{instance="n3", function="greet"}', values: '3x30'}
      - {series: 'quell_function_reverted_state{instance="n1", function="greet"}', values: '0x30'}
      - {series: 'quell_function_reverted_state{instance="n2", function="greet"}', values: '1x30'}
      - {series: 'quell_function_kept_limit_bytes{instance="n1"}', values: '100x30'}
      - {series: 'quell_function_kept_limit_bytes{instance="n2"}', values: '100x30'}
      - {series: 'quell_function_kept_bytes{instance="n1"}', values: '80x30'}
      - {series: 'quell_function_kept_bytes{instance="n2"}', values: '81x30'}
      - {series: 'quell_function_counted_total{instance="n1", outcome="full"}', values: '0 0 4x30'}
      - {series: 'quell_function_counted_total{instance="n2", outcome="spent"}', values: '0 0 4x30'}
      - {series: 'quell_function_kept_ahead_nodes{instance="n1"}', values: '0x30'}
      - {series: 'quell_function_kept_ahead_nodes{instance="n2"}', values: '1x30'}
      - {series: 'quell_function_overload_total{instance="n1", function="crm"}', values: '0 0 4x30'}
      - {series: 'quell_function_overload_total{instance="n1", function="hook"}', values: '7x30'}
      - {series: 'quell_memory_refused_total{instance="n1"}', values: '7x30'}
      - {series: 'quell_memory_refused_total{instance="n2"}', values: '0 0 4x30'}
      - {series: 'quell_function_loosened_total{instance="n1", function="check"}', values: '7x30'}
      - {series: 'quell_function_loosened_total{instance="n2", function="check"}', values: '0 0 4x30'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuellFunctionFails", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellFunctionAnswers5xx"}', value: 1}
          - {labels: '{alertname="QuellFunctionPostpones", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellAttributeMissing", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellEventsNotStored", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellKeyExpires"}', value: 1}
          - {labels: '{alertname="QuellEventsUnread", instance="n3"}', value: 1}
          - {labels: '{alertname="QuellWebhookCertificateUnknown", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellFunctionMissing", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellFunctionBehind", instance="n3"}', value: 1}
          - {labels: '{alertname="QuellFunctionStateFills", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellFunctionStateRefuses", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellFunctionClockAhead", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellFunctionReverted"}', value: 1}
          - {labels: '{alertname="QuellFunctionOverloaded"}', value: 1}
          - {labels: '{alertname="QuellBatchesExceedMemory", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellShadowLoosens", instance="n2"}', value: 1}

  - name: a cluster of which every node was off
    interval: 1m
    input_series:
      # From 1,000 and from 3,000 until 4,600; a cache node was never here before.
      - {series: 'quell_node_off_seconds{instance="n1"}', values: '0x9 3600x10'}
      - {series: 'quell_node_start_seconds{instance="n1"}', values: '500x9 4600x10'}
      - {series: 'quell_node_off_seconds{instance="n2"}', values: '0x9 1600x10'}
      - {series: 'quell_node_start_seconds{instance="n2"}', values: '600x9 4600x10'}
      - {series: 'quell_node_off_seconds{instance="c1"}', values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'}
      - {series: 'quell_node_start_seconds{instance="c1"}', values: '9000x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuellAllWereOff"}', value: 1}

  - name: nodes that were off one after the other
    interval: 1m
    input_series:
      - {series: 'quell_node_off_seconds{instance="n1"}', values: '900x20'}
      - {series: 'quell_node_start_seconds{instance="n1"}', values: '2000x20'}
      - {series: 'quell_node_off_seconds{instance="n2"}', values: '900x20'}
      - {series: 'quell_node_start_seconds{instance="n2"}', values: '4000x20'}
      # Its disk is new.
      - {series: 'quell_node_off_seconds{instance="n3"}', values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'}
      - {series: 'quell_node_start_seconds{instance="n3"}', values: '1000x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []

  - name: a cluster without a backup
    interval: 1m
    input_series:
      # Too old after five minutes: days that are evaluated every 15 s take half a minute.
      - {series: 'quell_backup_age_seconds{instance="n1"}', values: '129300+60x80'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuellBackupOld"}', value: 1}

  - name: uploads that keep failing, and one that is only slow
    interval: 1m
    input_series:
      - {series: 'quell_backup_upload_pending_files{instance="n1"}', values: '1+1x15'}
      - {series: 'quell_backup_upload_failures_total{instance="n1"}', values: '0+4x15'}
      - {series: 'quell_backup_upload_pending_files{instance="n2"}', values: '1+1x15'}
      - {series: 'quell_backup_upload_failures_total{instance="n2"}', values: '3x15'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="QuellBackupUploadFailing", instance="n1"}', value: 1}

  - name: a restored cluster that waits for its operator
    interval: 1m
    input_series:
      - {series: 'quell_recovery_closed_state{instance="n1"}', values: '1x20'}
      - {series: 'quell_recovery_closed_state{instance="n2"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="QuellRestoreWaits", instance="n1"}', value: 1}

  - name: certificates that expire, and reloads that fail
    interval: 1m
    input_series:
      # In 13 and in 15 days.
      - {series: 'quell_tls_expiry_seconds{instance="n1",file="a"}', values: '1123200x20'}
      - {series: 'quell_tls_expiry_seconds{instance="n2",file="a"}', values: '1296000x20'}
      - {series: 'quell_config_reload_failed_state{instance="n1"}', values: '0x20'}
      - {series: 'quell_config_reload_failed_state{instance="n2"}', values: '1x20'}
      - {series: 'quell_config_reload_failed_state{instance="n3"}', values: '0x20'}
      - {series: 'quell_tls_reload_failed_state{instance="n3"}', values: '1x20'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="QuellNodeCertificateExpires", instance="n1"}', value: 1}
          - {labels: '{alertname="QuellReloadFailed", instance="n2"}', value: 1}
          - {labels: '{alertname="QuellReloadFailed", instance="n3"}', value: 1}

  - name: a dependency that fails for long, and one that recovers
    interval: 1m
    input_series:
      - {series: 'quell_dependency_failing_state{instance="n1",dependency="dns"}', values: '1x20'}
      - {series: 'quell_dependency_failing_state{instance="n2",dependency="log"}', values: '0x4 1x3'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="QuellDependencyFailing", instance="n1"}', value: 1}

  - name: a wrong clock
    interval: 1m
    input_series:
      - {series: 'quell_clock_offset_seconds{instance="n1"}', values: '-20x20'}
      - {series: 'quell_clock_offset_seconds{instance="n2"}', values: '0x9 20x2 0x8'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="QuellClockWrong", instance="n1"}', value: 1}

  - name: an admin port that others reach
    interval: 1m
    input_series:
      - {series: 'quell_node_admin_open_state{instance="n1"}', values: '1x20'}
      - {series: 'quell_node_admin_open_state{instance="n2"}', values: '0x20'}
      # Open for some minutes, then closed.
      - {series: 'quell_node_admin_open_state{instance="n3"}', values: '1x5 0x14'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="QuellAdminPortOpen", instance="n1"}', value: 1}

  - name: a join is stuck, not merely scraped for the first time
    interval: 1m
    input_series:
      - {series: 'quell_join_lacking_changes{instance="stuck"}', values: '900x20'}
      - {series: 'quell_join_lacking_changes{instance="slow"}', values: '900-10x20'}
      - {series: 'quell_join_lacking_changes{instance="quick"}', values: '900 0x19'}
    promql_expr_test:
      - expr: group by (instance) (last_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 16m
        exp_samples: [{labels: '{instance="stuck"}', value: 1}]
