# A local test cluster with a control plane and three nodes, so that Kvorum tolerates the loss of a node.
#   kind create cluster --name kvorum --config manifests/kind.yaml
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
  - role: control-plane
  - role: worker
  - role: worker
  - role: worker
