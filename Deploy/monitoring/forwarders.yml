# Alerts on the file that `quell forward --metrics FILE.prom` writes for the node exporter. They
# cover every kind of destination; the nodes themselves watch only the forwarders to providers.
groups:
  - name: quell-forward
    rules:
      - alert: QuellForwardStalled
        expr: time() - quell_forward_written_seconds > 1800 or quell_forward_retrying_seconds > 600
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'The forwarder on {{ $labels.instance }} is stopped or cannot deliver'
          description: >-
            Its destination does not learn of new opt-outs. First: `journalctl -u 'quell-forward@*'`.

      - alert: QuellForwardDeadLetters
        expr: quell_forward_dead_bytes > 0
        labels: {severity: ticket}
        annotations:
          summary: 'The forwarder on {{ $labels.instance }} has given up on some changes'
          description: >-
            They are in STATE.dead. First: `journalctl -u 'quell-forward@*' -g saved`.
