# Who hears of what, for Alertmanager: put your addresses in, then `amtool check-config`.
#
# | severity | goes to |
# |---|---|
# | page | the pager of whoever is on call, and the team's chat |
# | ticket | mail to the team, once a day |
#
# Alerts of one cause come as one message: a node that is down silences what follows from it.
global:
  smtp_smarthost: smtp.example.com:587
  smtp_from: quell@example.com

route:
  receiver: mail
  group_by: [alertname]
  group_wait: 1m
  group_interval: 1h
  repeat_interval: 1d
  routes:
    - matchers: [severity = page]
      receiver: chat
      group_by: [severity]
      group_wait: 10s
      group_interval: 1m
      repeat_interval: 1h
      continue: true
    - matchers: [severity = page]
      receiver: pager
      group_by: [severity]
      group_wait: 10s
      group_interval: 1m
      repeat_interval: 1h

inhibit_rules:
  # A node that is down needs no further tickets.
  - source_matchers: [alertname = QuellNodeDown]
    target_matchers: [severity = ticket]
    equal: [instance]

receivers:
  - name: mail
    email_configs:
      - to: mail-team@example.com
        send_resolved: true
  - name: chat
    slack_configs:
      - api_url: https://hooks.slack.com/services/PUT/YOURS/HERE
        channel: '#mail-outage'
        send_resolved: true
        title: '{{ range .Alerts }}{{ .Labels.alertname }}{{ if eq .Status "resolved" }} is over{{ end }} {{ end }}'
        text: '{{ range .Alerts }}{{ .Annotations.summary }}{{ "\n" }}{{ end }}'
  - name: pager
    pagerduty_configs:
      - routing_key: PUT-YOURS-HERE
