# Prometheus 2.42 (Debian 12) as it watches a cluster: put your names in, with the other files of this
# folder beside it, then `promtool check config prometheus.yml`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml, anomalies.yml, objectives.yml, probe.yml, forwarders.yml]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["127.0.0.1:9093"]}]

scrape_configs:
  # The metrics listener of each node. For a private CA, add `tls_config: {ca_file: ca.pem}`.
  - job_name: quell
    scheme: https
    static_configs:
      - targets: ["n1.example.com:8107", "n2.example.com:8107", "n3.example.com:8107"]

  # node_exporter of the machine where probe.sh runs, with --collector.textfile.directory=FOLDER.
  - job_name: quell-probe
    static_configs: [{targets: ["probe.example.com:9100"]}]

  # blackbox_exporter, as Debian sets it up: the name in the links, its certificate, the balancer.
  - job_name: quell-links
    metrics_path: /probe
    params: {module: [http_2xx]}
    static_configs: [{targets: ["https://unsubscribe.example.com/readyz?for=unsubscribe"]}]
    relabel_configs:
      - {source_labels: [__address__], target_label: __param_target}
      - {source_labels: [__param_target], target_label: instance}
      - {target_label: __address__, replacement: "127.0.0.1:9115"}
