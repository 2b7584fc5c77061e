# Node ports for the Grafana and Prometheus in manifests/monitoring. `npm run kind:up` maps them to the host's
# loopback address. Do not apply this file to other clusters, because neither Service requires authentication.
apiVersion: v1
kind: Service
metadata:
  name: grafana-node-port
  namespace: kvorum-monitoring
spec:
  type: NodePort
  selector:
    app.kubernetes.io/name: grafana
  ports:
    - { name: http, port: 3000, targetPort: http, nodePort: 30300 }
---
apiVersion: v1
kind: Service
metadata:
  name: prometheus-node-port
  namespace: kvorum-monitoring
spec:
  type: NodePort
  selector:
    app.kubernetes.io/name: prometheus
  ports:
    - { name: http, port: 9090, targetPort: http, nodePort: 30909 }
