# What somebody outside meets, whatever the nodes say of themselves: probe.sh and blackbox_exporter.
groups:
  - name: quell-probe
    rules:
      - alert: QuellProbeFails
        expr: quell_probe_working_state == 0
          or time() - quell_probe_time_seconds > 300
        for: 2m
        labels: {severity: page}
        annotations:
          summary: 'a test click from {{ $labels.instance }} does not stop mail'
          description: >-
            The test opt-out failed, a node still allowed the recipient afterwards, or the probe has
            stopped running. If no other alert fires, check DNS, the certificate and the load
            balancer. First: `curl -sv https://PUBLIC_URL/livez`.

      - alert: QuellProbeMissesNode
        expr: quell_probe_good_state == 0 and quell_probe_working_state == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: 'unsubscribing works, but a node fails the probe from {{ $labels.instance }}'
          description: >-
            The node is down or cut off, or the probe cannot reach it. The output of probe.sh names
            the node. First: `quell status`.

      - alert: QuellLinksUnreachable
        expr: probe_success{job="quell-links"} == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: 'recipients cannot unsubscribe: {{ $labels.instance }} does not respond'
          description: >-
            DNS, the certificate, the load balancer or all nodes have failed. Recipients who click a
            link see an error, and mailbox providers retry only for a limited time. First: `curl -sv
            https://PUBLIC_URL/livez`.

      - alert: QuellCertificateEnds
        expr: probe_ssl_earliest_cert_expiry{job="quell-links"} - time() < 14 * 86400
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          description: >-
            Automatic renewal should have replaced it weeks ago. When it expires, all unsubscribe
            links stop working. First: `certbot renew --dry-run`, or the equivalent for your renewal
            tool.
