/**
 * Discovers a `KvorumCluster` and its worker pods. If a namespace has several clusters, the user must select
 * one.
 */
import { UnavailableError } from '../../../client/src/index.js';
import type { AgentFetch } from '../http-agent-fetch.js';
import { UsageError } from '../../exit-codes.js';
import { readKubeConfig, listResourceItems } from './api-reader.js';
import { createPodFetch } from './pod-fetch.js';
import { connectToPod } from './port-forward.js';

/**
 * The command-line options that select a Kvorum cluster in Kubernetes. `context` and `namespace` default to
 * the values in the kubeconfig. `cluster` may be omitted if the namespace contains only one cluster.
 */
export interface ClusterSelectionOptions {
  context?: string;
  namespace?: string;
  cluster?: string;
}

/** Connection details of a cluster in Kubernetes. */
export interface ClusterConnection {
  /** Human-readable description. */
  name: string;
  /** One URL per worker pod. */
  endpoints: string[];
  /** Returns one URL per operator pod. Only one of them is active. */
  controllers: () => Promise<string[]>;
  /** A `fetch` that can connect to these URLs. */
  fetch: AgentFetch;
  /**
   * Adds options such as `--namespace` to a command that the CLI suggests to the user, so that the command
   * targets this cluster.
   */
  addSelectionFlags: (command: string) => string;
}

interface NamedObject {
  metadata: { name: string; deletionTimestamp?: string };
}

export interface WorkerPod extends NamedObject {
  spec: { containers: { ports?: { name?: string; containerPort: number }[] }[] };
  status?: { conditions?: { type: string; status: string }[] };
}

export async function findCluster(
  options: ClusterSelectionOptions,
  timeoutMs: number,
): Promise<ClusterConnection> {
  const config = readKubeConfig(options.context);
  const context = config.getCurrentContext();
  const namespace = options.namespace ?? config.getContextObject(context)?.namespace ?? 'default';
  const namespacePath = `namespaces/${encodeURIComponent(namespace)}`;
  const location = `namespace ${namespace} of context ${context}`;
  const list = <Item>(path: string) => listResourceItems<Item>(config, path, timeoutMs);
  const clustersPath = `/apis/kvorum.dev/v1alpha1/${namespacePath}/kvorumclusters`;
  const cluster = options.cluster ?? requireSingleCluster(await list<NamedObject>(clustersPath), location);
  const listPods = (selector: string) =>
    list<WorkerPod>(`/api/v1/${namespacePath}/pods?labelSelector=${encodeURIComponent(selector)}`);
  const endpoints = listPodUrls(await listPods(podSelector(cluster)));
  const controllers = async () => listPodUrls(await listPods(podSelector(cluster, 'operator')));
  if (endpoints.length === 0)
    throw clusterNotFoundError(`Cluster ${cluster} has no worker pods in ${location}`);
  const fetch = createPodFetch((pod, port) => connectToPod(config, { namespace, pod, port }));
  const addSelectionFlags = (command: string) => appendClusterFlags(options, command);
  return { name: `cluster ${cluster} in ${location}`, endpoints, controllers, fetch, addSelectionFlags };
}

/**
 * Adds the selection options to a `kvorum` or `kubectl` command. kubectl does not get `--cluster`, which has
 * a different meaning there.
 */
export function appendClusterFlags(options: ClusterSelectionOptions, command: string): string {
  const [program = '', ...words] = command.split(' ');
  const isKvorum = program === 'kvorum';
  if (!isKvorum && program !== 'kubectl') return command;
  const names: (keyof ClusterSelectionOptions)[] = ['context', 'namespace'];
  if (isKvorum) names.push('cluster');
  const given = names.flatMap((name) => (options[name] === undefined ? [] : [`--${name}`, options[name]]));
  return [program, ...(isKvorum ? ['--kube'] : []), ...given, ...words].join(' ');
}

function requireSingleCluster(clusters: readonly NamedObject[], location: string): string {
  const names = clusters.map(({ metadata }) => metadata.name);
  const [only] = names;
  if (only === undefined) throw clusterNotFoundError(`No KvorumCluster found in ${location}`);
  if (names.length === 1) return only;
  throw new UsageError(`found several clusters in ${location}; set --cluster to one of: ${names.join(', ')}`);
}

/** Returns the label selector for a cluster's worker pods or operator pods. */
export function podSelector(cluster: string, component: 'worker' | 'operator' = 'worker'): string {
  const labels = { name: 'kvorum', instance: cluster, component };
  return Object.entries(labels)
    .map(([name, value]) => `app.kubernetes.io/${name}=${value}`)
    .join(',');
}

/** Returns the URLs of the ready pods, or of all non-terminating pods if none is ready. */
export function listPodUrls(pods: readonly WorkerPod[]): string[] {
  const active = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const ready = active.filter(({ status }) =>
    status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True'),
  );
  return (ready.length > 0 ? ready : active).flatMap(({ metadata, spec }) => {
    const ports = spec.containers.flatMap((container) => container.ports ?? []);
    const port = ports.find(({ name }) => name === 'http')?.containerPort;
    return port === undefined ? [] : `http://${metadata.name}:${port}`;
  });
}

function clusterNotFoundError(message: string): UnavailableError {
  return new UnavailableError(message, { code: 'no-store', applied: 'nothing' });
}
