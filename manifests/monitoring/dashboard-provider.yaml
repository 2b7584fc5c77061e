# Configures Grafana to load the dashboards from files.
apiVersion: 1
providers:
  - name: kvorum
    folder: Kvorum
    type: file
    options:
      path: /var/lib/grafana-dashboards
