/** Builds the Kubernetes objects that the kind scripts read. */

const isTrue = (type: string) => ({ type, status: 'True' });

/** Returns a ready KvorumCluster of the release `kv`, with fields of its spec and status overridden. */
export function clusterObject(spec: object = {}, status: object = {}) {
  return {
    kind: 'KvorumCluster',
    metadata: { name: 'kv', generation: 2, annotations: { 'meta.helm.sh/release-name': 'kv' } },
    spec: { workers: 3, ...spec },
    status: {
      observedGeneration: 2,
      phase: 'Running',
      message: 'Healthy',
      conditions: [isTrue('Ready'), isTrue('FullyReplicated')],
      ...status,
    },
  };
}

/** Returns a ready worker pod, or one whose container waits for `waitingReason`. */
export function podObject(name: string, waitingReason?: string, labels: object = workerLabels) {
  const state =
    waitingReason === undefined
      ? { running: {} }
      : { waiting: { reason: waitingReason, message: 'details' } };
  const lastState = { terminated: { reason: 'OOMKilled', exitCode: 137 } };
  return {
    kind: 'Pod',
    metadata: { name, namespace: 'default', labels },
    spec: { nodeName: 'kvorum-worker2' },
    status: {
      conditions: waitingReason === undefined ? [isTrue('Ready')] : [],
      containerStatuses: [
        { name: 'worker', image: 'example/image:1', containerID: 'containerd://c0ffee', state, lastState },
      ],
    },
  };
}

const workerLabels = { 'app.kubernetes.io/instance': 'kv', 'app.kubernetes.io/component': 'worker' };

/** Returns a Deployment with one pod that is rolled out, with fields of its status overridden. */
export function deploymentObject(name: string, status: object = {}) {
  return {
    kind: 'Deployment',
    metadata: {
      name,
      generation: 1,
      labels: { 'app.kubernetes.io/name': name, 'app.kubernetes.io/instance': 'kv' },
    },
    spec: { replicas: 1 },
    status: { observedGeneration: 1, replicas: 1, updatedReplicas: 1, availableReplicas: 1, ...status },
  };
}

export function workerPods(count: number) {
  return Array.from({ length: count }, (_, index) => podObject(`kv-worker-${index}`));
}
