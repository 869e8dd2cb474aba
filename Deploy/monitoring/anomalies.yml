# What is not as it was a week ago. Nothing need be broken in the cluster: a link that leads nowhere,
# a newsletter that nobody asked for, a disk that wears out.
#
# Mail goes out by the hour and the weekday, so half an hour is compared with the same time of last
# week, an hour sooner and an hour later included. Prometheus must keep 8 days, as it does by itself.
groups:
  - name: quell-anomalies
    rules:
      - record: quell:clicks:rate30m
        expr: sum(rate(quell_link_clicks_total[30m]))
      - record: quell:answer_seconds:mean30m
        expr: |
          sum(rate(quell_write_acknowledge_seconds_sum[30m]))
            / sum(rate(quell_write_acknowledge_seconds_count[30m]))
      - record: quell:visible_seconds:mean30m
        expr: |
          sum(rate(quell_write_visible_seconds_sum[30m]))
            / sum(rate(quell_write_visible_seconds_count[30m]))

      - alert: QuellClicksMissing
        expr: |
          quell:clicks:rate30m < 0.2 * min_over_time(quell:clicks:rate30m[2h] offset 167h)
            and 1800 * min_over_time(quell:clicks:rate30m[2h] offset 167h) >= 50
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'unusually few recipients unsubscribe: {{ $value | humanize }} clicks per second'
          description: >-
            The rate is under a fifth of that of a week ago. Either no mail is being sent or the
            links are broken: check DNS, the certificate, the load balancer and the mail template.
            First: `curl -sv https://PUBLIC_URL/livez`; then test the link in a message sent today.

      - alert: QuellClicksMany
        expr: |
          quell:clicks:rate30m > 5 * max_over_time(quell:clicks:rate30m[2h] offset 167h)
            and 1800 * quell:clicks:rate30m >= 500
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value | humanize }} recipients per second unsubscribe, over five times as many as a week ago'
          description: >-
            The usual causes are unsolicited mail and a scanner that clicks every link. Identify the
            message before the next one is sent. First: `curl -sH "Authorization: Bearer KEY"
            'n1:8100/v1/changes?after=$&wait=10s'`, which shows the affected topics.

      - alert: QuellAnswersSlower
        expr: |
          quell:answer_seconds:mean30m > 3 * max_over_time(quell:answer_seconds:mean30m[2h] offset 167h)
            and quell:answer_seconds:mean30m > 0.01
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'writes take {{ $value | humanizeDuration }}, over three times as long as a week ago'
          description: >-
            Common causes are a worn disk, another workload on the machine, and higher latency
            between voters. First: `quell status`; then compare the log commits of the nodes on the
            dashboard.

      - alert: QuellSpreadSlower
        expr: |
          quell:visible_seconds:mean30m > 3 * max_over_time(quell:visible_seconds:mean30m[2h] offset 167h)
            and quell:visible_seconds:mean30m > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'opt-outs take {{ $value | humanizeDuration }} to reach all nodes, over three times as long as a week ago'
          description: >-
            One node, or the network path to it, has become slower. Checks still respect the
            staleness bound. First: `quell status`, which shows the nodes that are behind.
