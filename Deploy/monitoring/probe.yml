# What somebody outside meets, whatever the nodes say of themselves: probe.sh and blackbox_exporter.
groups:
  - name: quell-probe
    rules:
      - alert: QuellProbeFails
        expr: quell_probe_good_state == 0 or time() - quell_probe_time_seconds > 300
        for: 2m
        labels: {severity: page}
        annotations:
          summary: 'a test click from {{ $labels.instance }} does not stop mail'
          description: >-
            The link was not answered, a node did not deny afterwards, or the probe itself stands still.
            If no other alert fires, look at what is before the nodes: DNS, certificate, balancer.
            First: `curl -sv https://PUBLIC_URL/livez`.

      - alert: QuellLinksUnreachable
        expr: probe_success{job="quell-links"} == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: 'nobody outside can unsubscribe: {{ $labels.instance }} does not answer'
          description: >-
            DNS, the certificate, the balancer, or all nodes. People who click see an error, and mailbox
            providers try again only for a while.
            First: `curl -sv https://PUBLIC_URL/livez`.

      - alert: QuellCertificateEnds
        expr: probe_ssl_earliest_cert_expiry{job="quell-links"} - time() < 14 * 86400
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'the certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}'
          description: >-
            It should have been renewed by itself weeks ago. Once it has ended, no link works any more.
            First: `certbot renew --dry-run`, or what else renews it.
