# The Prometheus data source for Grafana.
apiVersion: 1
datasources:
  - name: Prometheus
    uid: prometheus
    type: prometheus
    access: proxy
    url: http://prometheus:9090
    isDefault: true
    jsonData:
      # Must equal the scrape interval, from which Grafana derives the range of rate queries.
      timeInterval: 5s
