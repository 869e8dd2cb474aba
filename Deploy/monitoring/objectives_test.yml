# Budgets that burn, and one that does not. Run with `promtool test rules objectives_test.yml`.
rule_files: [objectives.yml]
evaluation_interval: 1m

tests:
  - name: one write in fifty is refused, and callers' own mistakes are not counted
    interval: 1m
    input_series:
      - {series: 'quell_write_acknowledged_total{instance="n1", durability="quorum"}', values: '0+98x120'}
      - {series: 'quell_write_refusals_total{instance="n1", cause="not_durable"}', values: '0+2x120'}
      - {series: 'quell_write_refusals_total{instance="n1", cause="other_body"}', values: '0+900x120'}
      # One check in 10,000 is unknown: a tenth of what the objective allows.
      - {series: 'quell_check_decisions_total{instance="n1", decision="allow"}', values: '0+9999x120'}
      - {series: 'quell_check_decisions_total{instance="n1", decision="unknown"}', values: '0+1x120'}
      - {series: 'quell_write_visible_seconds_bucket{instance="n1", le="1.048576"}', values: '0+999x120'}
      - {series: 'quell_write_visible_seconds_count{instance="n1"}', values: '0+1000x120'}
    promql_expr_test:
      - expr: round(quell:errors:ratio_rate1h, 0.0001)
        eval_time: 90m
        exp_samples:
          - {labels: '{objective="opt_outs"}', value: 0.02}
          - {labels: '{objective="denied_everywhere"}', value: 0.001}
          - {labels: '{objective="fresh_checks"}', value: 0.0001}
      - expr: count by (alertname, objective, severity) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - labels: '{alertname="QuellBudgetBurnsFast", objective="opt_outs", severity="page"}'
            value: 1
          - {labels: '{alertname="QuellBudgetBurns", objective="opt_outs", severity="ticket"}', value: 1}
          - {labels: '{alertname="QuellBudgetShrinks", objective="opt_outs", severity="ticket"}', value: 1}

  - name: what is over wakes nobody
    interval: 1m
    input_series:
      - {series: 'quell_write_acknowledged_total{instance="n1", durability="quorum"}', values: '0+98x120'}
      - {series: 'quell_write_refusals_total{instance="n1", cause="full"}', values: '0+2x60 120+0x60'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuellBudgetBurnsFast", alertstate="firing"}) or vector(0)
        eval_time: 80m
        exp_samples: [{labels: '{}', value: 0}]
