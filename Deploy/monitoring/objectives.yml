# Objectives of 30 days, and alerts on how fast their budgets of errors burn.
#
# | objective | bad is |
# |---|---|
# | opt_outs: 99.95 % of writes are answered yes | a refusal that is this cluster's fault |
# | denied_everywhere: 99 % show on every node within 1.05 s | one that takes longer |
# | fresh_checks: 99.9 % of checks are answered allow or deny | unknown |
#
# `quell:errors:ratio_rate5m` and its like are the share that was bad. At 14.4 times the rate that
# just keeps the objective, 2 % of a month's budget are gone in an hour: somebody is woken. Two
# windows each: the long one says that it matters, the short one that it goes on.
# Source: The Site Reliability Workbook, "Alerting on SLOs", table 5-8.
groups:
  - name: quell-objectives
    rules:
      - record: quell:errors:ratio_rate5m
        labels: {objective: opt_outs}
        expr: |
          sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[5m]))
            / (sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[5m]))
              + sum(rate(quell_write_acknowledged_total[5m])))
      - record: quell:errors:ratio_rate5m
        labels: {objective: denied_everywhere}
        expr: |
          1 - sum(rate(quell_write_visible_seconds_bucket{le="1.048576"}[5m]))
            / sum(rate(quell_write_visible_seconds_count[5m]))
      - record: quell:errors:ratio_rate5m
        labels: {objective: fresh_checks}
        expr: |
          sum(rate(quell_check_decisions_total{decision="unknown"}[5m]))
            / sum(rate(quell_check_decisions_total[5m]))
      - record: quell:errors:ratio_rate30m
        labels: {objective: opt_outs}
        expr: |
          sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[30m]))
            / (sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[30m]))
              + sum(rate(quell_write_acknowledged_total[30m])))
      - record: quell:errors:ratio_rate30m
        labels: {objective: denied_everywhere}
        expr: |
          1 - sum(rate(quell_write_visible_seconds_bucket{le="1.048576"}[30m]))
            / sum(rate(quell_write_visible_seconds_count[30m]))
      - record: quell:errors:ratio_rate30m
        labels: {objective: fresh_checks}
        expr: |
          sum(rate(quell_check_decisions_total{decision="unknown"}[30m]))
            / sum(rate(quell_check_decisions_total[30m]))
      - record: quell:errors:ratio_rate1h
        labels: {objective: opt_outs}
        expr: |
          sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[1h]))
            / (sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[1h]))
              + sum(rate(quell_write_acknowledged_total[1h])))
      - record: quell:errors:ratio_rate1h
        labels: {objective: denied_everywhere}
        expr: |
          1 - sum(rate(quell_write_visible_seconds_bucket{le="1.048576"}[1h]))
            / sum(rate(quell_write_visible_seconds_count[1h]))
      - record: quell:errors:ratio_rate1h
        labels: {objective: fresh_checks}
        expr: |
          sum(rate(quell_check_decisions_total{decision="unknown"}[1h]))
            / sum(rate(quell_check_decisions_total[1h]))
      - record: quell:errors:ratio_rate6h
        labels: {objective: opt_outs}
        expr: |
          sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[6h]))
            / (sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[6h]))
              + sum(rate(quell_write_acknowledged_total[6h])))
      - record: quell:errors:ratio_rate6h
        labels: {objective: denied_everywhere}
        expr: |
          1 - sum(rate(quell_write_visible_seconds_bucket{le="1.048576"}[6h]))
            / sum(rate(quell_write_visible_seconds_count[6h]))
      - record: quell:errors:ratio_rate6h
        labels: {objective: fresh_checks}
        expr: |
          sum(rate(quell_check_decisions_total{decision="unknown"}[6h]))
            / sum(rate(quell_check_decisions_total[6h]))
      - record: quell:errors:ratio_rate3d
        labels: {objective: opt_outs}
        expr: |
          sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[3d]))
            / (sum(rate(quell_write_refusals_total{cause!~"other_body|unobserved"}[3d]))
              + sum(rate(quell_write_acknowledged_total[3d])))
      - record: quell:errors:ratio_rate3d
        labels: {objective: denied_everywhere}
        expr: |
          1 - sum(rate(quell_write_visible_seconds_bucket{le="1.048576"}[3d]))
            / sum(rate(quell_write_visible_seconds_count[3d]))
      - record: quell:errors:ratio_rate3d
        labels: {objective: fresh_checks}
        expr: |
          sum(rate(quell_check_decisions_total{decision="unknown"}[3d]))
            / sum(rate(quell_check_decisions_total[3d]))
      # What an objective allows to be bad.
      - record: quell:errors:budget
        labels: {objective: opt_outs}
        expr: vector(0.0005)
      - record: quell:errors:budget
        labels: {objective: denied_everywhere}
        expr: vector(0.01)
      - record: quell:errors:budget
        labels: {objective: fresh_checks}
        expr: vector(0.001)

  - name: quell-budgets
    rules:
      - alert: QuellBudgetBurnsFast
        expr: |
          quell:errors:ratio_rate1h > on (objective) 14.4 * quell:errors:budget
            and on (objective) quell:errors:ratio_rate5m > on (objective) 14.4 * quell:errors:budget
        for: 10m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.objective }}: {{ $value | humanizePercentage }} missed the objective in the last hour'
          description: >-
            At this rate, the monthly error budget is used up in 2 days. Other alerts usually name
            the cause. First: `quell doctor`.

      - alert: QuellBudgetBurns
        expr: |
          quell:errors:ratio_rate6h > on (objective) 6 * quell:errors:budget
            and on (objective) quell:errors:ratio_rate30m > on (objective) 6 * quell:errors:budget
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.objective }}: {{ $value | humanizePercentage }} missed the objective in the last 6 hours'
          description: >-
            At this rate, the monthly error budget is used up in 5 days. Other alerts usually name
            the cause. First: `quell doctor`.

      - alert: QuellBudgetShrinks
        expr: |
          quell:errors:ratio_rate3d > on (objective) 1 * quell:errors:budget
            and on (objective) quell:errors:ratio_rate6h > on (objective) 1 * quell:errors:budget
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.objective }}: {{ $value | humanizePercentage }} missed the objective in the last 3 days'
          description: >-
            At this rate, the monthly error budget is used up within the month. Other alerts usually
            name the cause. First: `quell doctor`.
