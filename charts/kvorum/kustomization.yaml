# Provides this chart's alerts and dashboards to the Prometheus and Grafana in manifests/monitoring.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
configMapGenerator:
  - name: prometheus
    files: [files/alerts.yaml]
  - name: grafana-dashboards
    files: [dashboards/kvorum.json, dashboards/kvorum-worker.json]
