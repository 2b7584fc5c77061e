// Interprets the status of pods, Deployments and the KvorumCluster. These functions perform no I/O.

/** Reasons for which a healthy container waits. */
const startupReasons = ['ContainerCreating', 'PodInitializing'];
const pullFailures = ['ErrImagePull', 'ImagePullBackOff', 'ErrImageNeverPull', 'InvalidImageName'];

function findCondition(object, type) {
  return object.status?.conditions?.find((condition) => condition.type === type);
}

export function hasCondition(object, type) {
  return findCondition(object, type)?.status === 'True';
}

/** Returns a message for each error that keeps a pod or a Deployment from running. */
export function findErrors(object) {
  const { name, namespace, deletionTimestamp } = object.metadata;
  if (deletionTimestamp !== undefined) return [];
  if (hasCondition(object, 'ReplicaFailure'))
    return [`Deployment ${name} cannot create pods: ${findCondition(object, 'ReplicaFailure').message}`];
  const scheduled = findCondition(object, 'PodScheduled');
  if (scheduled?.reason === 'Unschedulable') return [`pod ${name} cannot be scheduled: ${scheduled.message}`];
  const { initContainerStatuses = [], containerStatuses = [] } = object.status ?? {};
  return [...initContainerStatuses, ...containerStatuses].flatMap(({ image, state, lastState }) => {
    const { reason, message } = state?.waiting ?? {};
    if (reason === undefined || startupReasons.includes(reason)) return [];
    // These reasons alternate, with different messages. One text for all of them is printed only once.
    if (pullFailures.includes(reason))
      return [
        `pod ${name} cannot pull the image ${image}. See: kubectl -n ${namespace} describe pod ${name}`,
      ];
    if (reason !== 'CrashLoopBackOff') return [`pod ${name} cannot start: ${reason}: ${message}`];
    const exit = `${lastState?.terminated?.reason}, exit code ${lastState?.terminated?.exitCode}`;
    return [`pod ${name} keeps crashing (${exit}). See: kubectl -n ${namespace} logs ${name} --previous`];
  });
}

/** Returns whether all pods of a Deployment are up to date and available. */
export function isRolledOut({ metadata, spec, status = {} }) {
  const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
  return status.observedGeneration >= metadata.generation && counts.every((count) => count === spec.replicas);
}

/** Returns the KvorumCluster of a Helm release, whose name can differ from that of the release. */
export function findCluster(objects, release) {
  return objects.find(
    ({ kind, metadata }) =>
      kind === 'KvorumCluster' && metadata.annotations?.['meta.helm.sh/release-name'] === release,
  );
}

/**
 * Decides whether a release is ready, given the objects in its namespace. A status that predates the latest
 * change does not count. Returns a probe result for `waitFor`, whose `result` is `{ cluster, pods }`.
 */
export function assessRelease(objects, release) {
  const cluster = findCluster(objects, release);
  if (cluster === undefined)
    return { warnings: [`the release ${release} has no KvorumCluster. Run npm run kind:up.`] };
  const owned = objects.filter(
    ({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] === cluster.metadata.name,
  );
  const pods = owned.filter(({ kind }) => kind === 'Pod');
  const workers = pods.filter(isWorker);
  const isCurrent = cluster.status?.observedGeneration >= cluster.metadata.generation;
  const isReady =
    isCurrent &&
    ['Ready', 'FullyReplicated'].every((type) => hasCondition(cluster, type)) &&
    owned.filter(({ kind }) => kind === 'Deployment').every(isRolledOut) &&
    workers.length === cluster.spec.workers &&
    workers.every((pod) => hasCondition(pod, 'Ready') && pod.metadata.deletionTimestamp === undefined);
  if (isReady) return { result: { cluster, pods } };
  const warnings = owned.flatMap(findErrors);
  if (cluster.spec.paused)
    warnings.push('reconciliation is paused: set the Helm value cluster.paused to false');
  if (!isCurrent) return { waitingFor: 'The operator has not processed the latest change', warnings };
  const { phase, message } = cluster.status;
  if (!hasCondition(cluster, 'Progressing') && hasCondition(cluster, 'Degraded'))
    warnings.push(`${phase}: ${findCondition(cluster, 'Degraded').message}`);
  return { waitingFor: `Phase ${phase}: ${message}`, warnings };
}

function isWorker({ metadata }) {
  return metadata.labels['app.kubernetes.io/component'] === 'worker';
}

/**
 * Selects the worker that the demo kills, and up to three others that receive its load.
 *
 * The demo cordons and then uncordons the node of that worker, so nodes that are already cordoned are avoided.
 *
 * @throws Error if the cluster would not survive the loss of a worker, or if all its nodes are cordoned.
 */
export function selectWorkers({ spec }, pods, nodes) {
  const replicationFactor = spec.replicationFactor ?? Math.min(3, spec.workers);
  if (replicationFactor < 3)
    throw new Error(`a failover requires a replication factor of at least 3, but it is ${replicationFactor}`);
  const cordoned = nodes.filter((node) => node.spec.unschedulable).map((node) => node.metadata.name);
  const workers = pods.filter(isWorker);
  const target = workers.find((pod) => !cordoned.includes(pod.spec.nodeName));
  if (target === undefined)
    throw new Error('all workers are on cordoned nodes, where a killed worker could not restart');
  return { target, others: workers.filter((pod) => pod !== target).slice(0, 3) };
}
