# Prometheus configuration for a local cluster that was started with `npm start`:
#   prometheus --config.file manifests/monitoring/local.yaml --storage.tsdb.path /tmp/kvorum-prometheus
# Generated from tools/monitoring by `npm run generate`. Do not edit.
global:
  scrape_interval: 5s
  scrape_timeout: 5s
  evaluation_interval: 5s
rule_files:
  - ../../charts/kvorum/files/alerts.yaml
scrape_configs:
  - job_name: kvorum
    static_configs:
      - targets:
          - 127.0.0.1:7400
        labels:
          namespace: local
          cluster: kvorum
          component: operator
          instance: controller
      - targets:
          - 127.0.0.1:7401
        labels:
          namespace: local
          cluster: kvorum
          component: worker
          instance: worker-1
      - targets:
          - 127.0.0.1:7402
        labels:
          namespace: local
          cluster: kvorum
          component: worker
          instance: worker-2
      - targets:
          - 127.0.0.1:7403
        labels:
          namespace: local
          cluster: kvorum
          component: worker
          instance: worker-3
      - targets:
          - 127.0.0.1:7404
        labels:
          namespace: local
          cluster: kvorum
          component: worker
          instance: worker-4
