# Prometheus and Grafana for all Kvorum clusters in a Kubernetes cluster:
#   kubectl apply -k manifests/monitoring
#   kubectl -n kvorum-monitoring port-forward svc/prometheus 9090 &
#   kubectl -n kvorum-monitoring port-forward svc/grafana 3000 &
# For evaluation only: their data is lost when the pods are replaced.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: kvorum-monitoring
resources:
  - namespace.yaml
  - prometheus.yaml
  - grafana.yaml
  - ../../charts/kvorum
# Changing a file changes the name of its ConfigMap, which restarts the pods that mount it.
configMapGenerator:
  - name: prometheus
    behavior: merge
    files: [prometheus.yml=scrape.yaml]
  - name: grafana-provisioning
    files: [data-source.yaml, dashboard-provider.yaml]
