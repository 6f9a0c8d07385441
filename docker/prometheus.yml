global:
  scrape_interval: 10s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: orrery
    scheme: https
    tls_config: {ca_file: /secrets/ca.crt}
    static_configs:  # alerts link to the instance, so it is the published address of the console
      - {targets: ["node1:15632"], labels: {instance: "localhost:15632"}}
      - {targets: ["node2:15632"], labels: {instance: "localhost:15633"}}
      - {targets: ["node3:15632"], labels: {instance: "localhost:15634"}}
