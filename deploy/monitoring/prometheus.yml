# Prometheus configuration for Tally. Paste the job into your prometheus.yml and list your nodes. Each node exposes its
# metrics at the listen address in [metrics] of its tally.conf. For a remote Prometheus, choose an address that it can
# reach, and firewall the port against everyone else.
rule_files:
  - tally.rules.yml

scrape_configs:
  - job_name: tally
    scrape_interval: 15s
    static_configs:
      - targets:
          - tally-1.example.net:9464
          - tally-2.example.net:9464
          - tally-3.example.net:9464
