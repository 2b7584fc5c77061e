/** Implements `backup`, `restore`, `restart` and `replace` on Kubernetes, where the operator performs them. */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { KvorumError, UnavailableError, UnknownOutcomeError } from '../../client/src/index.js';
import type { WaitOptions } from '../commands/command-definition.js';
import { resourcePath, type NamedObject } from '../connection/kubernetes/api-client.js';
import { hasCondition, type SelectedCluster } from '../connection/kubernetes/cluster-selection.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { printNotice, writeResult } from '../output.js';

interface OperationOptions extends WaitOptions {
  output: 'text' | 'json';
}

/** The status of a KvorumBackup or KvorumRestore. */
interface OperationStatus {
  phase?: string;
  message?: string;
  progress?: string;
  recoveryPoint?: string;
  size?: string;
  id?: string;
  [field: string]: unknown;
}

/** The result of one poll: either the final result, or a description of what is still in progress. */
type Progress<Result> = { result: Result } | { waitingFor: string };

const pollMs = 1_000;
/** Pod annotation whose change makes the operator restart the workers. */
const restartAnnotation = 'kvorum.dev/restarted-at';
/** PVC annotation that makes the operator replace the worker. */
const replaceAnnotation = 'kvorum.dev/replace';
const successPhases = ['Completed', 'Done'];
const finalPhases = [...successPhases, 'Partial', 'Failed'];
const operations = {
  backup: { kind: 'KvorumBackup', resource: 'kvorumbackups' },
  restore: { kind: 'KvorumRestore', resource: 'kvorumrestores' },
} as const;

export async function createBackup(
  cluster: SelectedCluster,
  options: OperationOptions,
): Promise<CommandOutcome> {
  const status = await runOperation(cluster, 'backup', {}, options);
  if (status === null) return 'done';
  const { phase = '', message = '', id = '', recoveryPoint = 'unknown', size = 'unknown' } = status;
  if (successPhases.includes(phase)) {
    printNotice(`backup ${id} completed: recovery point ${recoveryPoint}, size ${size}`);
    return 'done';
  }
  printNotice(`${phase === 'Partial' ? 'partial backup' : 'backup failed'}: ${message}`);
  return phase === 'Partial' ? 'no' : 'notApplied';
}

/** @param spec - The spec of the KvorumRestore, without `cluster`. */
export async function createRestore(
  cluster: SelectedCluster,
  spec: { dryRun?: true | undefined },
  options: OperationOptions,
): Promise<CommandOutcome> {
  const status = await runOperation(cluster, 'restore', spec, options);
  if (status === null) return 'done';
  const { phase, message = '', backup = '' } = status;
  if (phase === 'Failed') {
    // Keys are written only after a backup has been selected.
    const mayHaveWritten = backup !== '' && spec.dryRun !== true;
    const effect = mayHaveWritten ? 'some keys may have been restored' : 'nothing was restored';
    printNotice(`restore failed, and ${effect}: ${message}`);
    return mayHaveWritten ? 'unknown' : 'notApplied';
  }
  printNotice(message);
  const counts = ['created', 'replaced', 'unchanged', 'skipped', 'expired'];
  return counts.every((name) => status[name] === 0) ? 'no' : 'done';
}

/** Creates the object of an operation and prints its name. Returns its final status, or null without `wait`. */
async function runOperation(
  cluster: SelectedCluster,
  operation: keyof typeof operations,
  spec: object,
  options: OperationOptions,
): Promise<OperationStatus | null> {
  const { api, namespace } = cluster;
  const { kind, resource } = operations[operation];
  if (Object.keys((await cluster.read()).spec?.backup?.target ?? {}).length === 0)
    throw new UsageError(
      `${cluster.description} has no backup target: set the Helm value cluster.backup.target`,
    );
  const time = new Date().toISOString().slice(0, 19).replace(/\D/g, '');
  const name = `${cluster.name}-${time}-${randomBytes(2).toString('hex')}`;
  const body = { apiVersion: 'kvorum.dev/v1alpha1', kind, metadata: { name } };
  await api.write('POST', resourcePath(resource, namespace), {
    ...body,
    spec: { cluster: cluster.name, ...spec },
  });
  const reference = `${kind.toLowerCase()}/${name}`;
  printNotice(`created ${reference}; follow it with: kubectl -n ${namespace} get ${reference} --watch`);
  const poll = async (): Promise<Progress<OperationStatus>> => {
    const object = await api.find<NamedObject & { status?: OperationStatus }>(
      resourcePath(resource, namespace, name),
    );
    if (object === null) throw new Error('the object was deleted');
    const { status = {} } = object;
    if (finalPhases.includes(status.phase ?? '')) return { result: status };
    return { waitingFor: [status.phase ?? 'Pending', status.progress, status.message].join(' ').trim() };
  };
  const status = options.wait === true ? await waitFor(reference, options, poll) : null;
  await writeResult(options, { name, ...status }, `${reference}\n`);
  return status;
}

/** Starts a rolling restart of the workers. With `wait`, succeeds once all are new, ready and in sync. */
export async function restartWorkers(
  cluster: SelectedCluster,
  options: OperationOptions,
): Promise<CommandOutcome> {
  await readActiveSpec(cluster);
  const restartedAt = new Date().toISOString();
  const patch = { spec: { pod: { annotations: { [restartAnnotation]: restartedAt } } } };
  await cluster.api.write('PATCH', resourcePath('kvorumclusters', cluster.namespace, cluster.name), patch);
  printNotice('requested a rolling restart of the workers');
  const poll = async (): Promise<Progress<true>> => {
    const [object, pods] = await Promise.all([cluster.read(), cluster.listPods('worker')]);
    const restarted = pods.filter(
      (pod) =>
        (pod.metadata.annotations?.[restartAnnotation] ?? '') >= restartedAt && hasCondition(pod, 'Ready'),
    );
    const total = Math.max(pods.length, object.spec?.workers ?? 1);
    if (
      restarted.length === total &&
      hasCondition(object, 'Ready') &&
      hasCondition(object, 'FullyReplicated')
    )
      return { result: true };
    return {
      waitingFor: `${restarted.length} of ${total} workers restarted: ${object.status?.message ?? ''}`,
    };
  };
  const isComplete = options.wait === true && (await waitFor('the rolling restart', options, poll));
  if (isComplete) printNotice('all workers have restarted, and all partitions are fully replicated');
  await writeResult(options, { restartedAt, completed: isComplete }, '');
  return 'done';
}

/** Requests a new pod and volume for a worker. With `wait`, succeeds once they exist and the cluster is ready. */
export async function replaceWorker(
  cluster: SelectedCluster,
  worker: string,
  options: OperationOptions,
): Promise<CommandOutcome> {
  const { workers = 0 } = await readActiveSpec(cluster);
  if (workers < 3)
    throw new UsageError(`nothing was replaced: scale ${cluster.description} to at least 3 workers first`);
  const names = Array.from({ length: workers }, (_, ordinal) => `${cluster.name}-worker-${ordinal}`);
  if (!names.includes(worker))
    throw new UsageError(`nothing was replaced: the worker must be one of ${names.join(', ')}`);
  const path = resourcePath('persistentvolumeclaims', cluster.namespace, `data-${worker}`);
  const claim = await cluster.api.find<NamedObject>(path);
  if (claim === null) throw new UsageError(`nothing was replaced: ${worker} has no PVC yet`);
  await cluster.api.write('PATCH', path, { metadata: { annotations: { [replaceAnnotation]: 'true' } } });
  printNotice(`requested the replacement of ${worker}`);
  const poll = async (): Promise<Progress<true>> => {
    const { metadata } = (await cluster.api.find<NamedObject>(path)) ?? {};
    const isOld = metadata?.uid === claim.metadata.uid;
    if (isOld && metadata?.annotations?.[replaceAnnotation] !== 'true')
      throw new Error('the request was canceled');
    const object = await cluster.read();
    const isDone = metadata !== undefined && !isOld && hasCondition(object, 'Ready');
    return isDone ? { result: true } : { waitingFor: object.status?.message ?? '' };
  };
  const isComplete = options.wait === true && (await waitFor(`the replacement of ${worker}`, options, poll));
  if (isComplete) printNotice(`${worker} has been replaced, and all partitions are fully replicated`);
  await writeResult(options, { worker, completed: isComplete }, '');
  return 'done';
}

/** Returns the spec of a cluster. Throws a `UsageError` if the operator would not act on a request. */
async function readActiveSpec(cluster: SelectedCluster) {
  const { spec = {} } = await cluster.read();
  if (spec.paused === true)
    throw new UsageError(`${cluster.description} is paused: set the Helm value cluster.paused=false first`);
  if (spec.hibernate === true)
    throw new UsageError(
      `${cluster.description} is hibernated: set the Helm value cluster.hibernate=false first`,
    );
  return spec;
}

/**
 * Polls until there is a result, and prints the progress when it changes. Tolerates outages of the API server.
 *
 * @throws UnknownOutcomeError if the result cannot be determined, because the operation may still be running.
 */
async function waitFor<Result>(
  subject: string,
  { waitTimeout }: WaitOptions,
  poll: () => Promise<Progress<Result>>,
): Promise<Result> {
  const unknown = (reason: string, code: string) =>
    new UnknownOutcomeError(`Stopped waiting for ${subject}: ${reason}`, { code, applied: 'unknown' });
  const deadline = performance.now() + waitTimeout;
  for (let last = ''; ;) {
    const progress = await poll().catch((error: unknown) => {
      const { message } = error as Error;
      if (error instanceof UnavailableError) return { waitingFor: message };
      throw unknown(message, error instanceof KvorumError ? error.code : 'refused-by-kubernetes');
    });
    if ('result' in progress) return progress.result;
    if (performance.now() >= deadline)
      throw unknown(
        `--wait-timeout expired, but the operation continues (${progress.waitingFor})`,
        'no-response',
      );
    if (progress.waitingFor !== last) printNotice(progress.waitingFor);
    last = progress.waitingFor;
    await pause(pollMs);
  }
}
