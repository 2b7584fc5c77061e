/**
 * Discovers a `KvorumCluster` and its worker pods. If a namespace has several clusters, the user must select
 * one.
 */
import { UnavailableError } from '../../../client/src/index.js';
import type { AgentFetch } from '../http-agent-fetch.js';
import { UsageError } from '../../exit-codes.js';
import { readKubeConfig, readList } from './api-reader.js';
import { podFetch } from './pod-fetch.js';
import { connectToPod } from './port-forward.js';

/**
 * Cluster selection. Defaults come from the kubeconfig, and `cluster` defaults to the namespace's only one.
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
  /** Adds the options that select this cluster to a suggested command line. */
  typed: (command: string) => string;
}

interface NamedObject {
  metadata: { name: string; deletionTimestamp?: string };
}

export interface WorkerPod extends NamedObject {
  spec: { containers: { ports?: { name?: string; containerPort: number }[] }[] };
  status?: { conditions?: { type: string; status: string }[] };
}

const clustersPath = (namespace: string) =>
  `/apis/kvorum.dev/v1alpha1/namespaces/${namespace}/kvorumclusters`;

export async function findCluster(
  options: ClusterSelectionOptions,
  timeoutMs: number,
): Promise<ClusterConnection> {
  const config = readKubeConfig(options.context);
  const context = config.getCurrentContext();
  const namespace = options.namespace ?? config.getContextObject(context)?.namespace ?? 'default';
  const space = encodeURIComponent(namespace);
  const place = `namespace ${namespace} of context ${context}`;
  const list = <Item>(path: string) => readList<Item>(config, path, timeoutMs);
  const cluster = options.cluster ?? theOnly(await list<NamedObject>(clustersPath(space)), place);
  const podsOf = (selector: string) =>
    list<WorkerPod>(`/api/v1/namespaces/${space}/pods?labelSelector=${encodeURIComponent(selector)}`);
  const endpoints = endpointsOf(await podsOf(podSelector(cluster)));
  const controllers = async () => endpointsOf(await podsOf(podSelector(cluster, 'operator')));
  if (endpoints.length === 0) throw absent(`The store ${cluster} has no pods in ${place}`);
  const fetch = podFetch((pod, port) => connectToPod(config, { namespace, pod, port }));
  const typed = (command: string) => withSelectionFlags(options, command);
  return { name: `store ${cluster} in ${place}`, endpoints, controllers, fetch, typed };
}

/**
 * Adds the selection options to a `kvorum` or `kubectl` command. kubectl does not get `--cluster`, which has
 * a different meaning there.
 */
export function withSelectionFlags(options: ClusterSelectionOptions, command: string): string {
  const [program = '', ...words] = command.split(' ');
  const isOurs = program === 'kvorum';
  if (!isOurs && program !== 'kubectl') return command;
  const names = ['context', 'namespace', ...(isOurs ? ['cluster'] : [])] as (keyof ClusterSelectionOptions)[];
  const given = names.flatMap((name) => (options[name] === undefined ? [] : [`--${name}`, options[name]]));
  return [program, ...(isOurs ? ['--kube'] : []), ...given, ...words].join(' ');
}

function theOnly(clusters: readonly NamedObject[], place: string): string {
  const names = clusters.map(({ metadata }) => metadata.name);
  const [only] = names;
  if (only === undefined) throw absent(`There is no KvorumCluster in ${place}`);
  if (names.length === 1) return only;
  throw new UsageError(`there are several stores in ${place}: --cluster takes ${names.join(', ')}`);
}

/** Returns the label selector for a cluster's worker pods or operator pods. */
export function podSelector(cluster: string, component: 'worker' | 'operator' = 'worker'): string {
  const labels = { name: 'kvorum', instance: cluster, component };
  return Object.entries(labels)
    .map(([name, value]) => `app.kubernetes.io/${name}=${value}`)
    .join(',');
}

/** Returns the URLs of the ready pods, or of all non-terminating pods if none is ready. */
export function endpointsOf(pods: readonly WorkerPod[]): string[] {
  const staying = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const ready = staying.filter(({ status }) =>
    status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True'),
  );
  return (ready.length > 0 ? ready : staying).flatMap(({ metadata, spec }) => {
    const ports = spec.containers.flatMap((container) => container.ports ?? []);
    const port = ports.find(({ name }) => name === 'http')?.containerPort;
    return port === undefined ? [] : `http://${metadata.name}:${port}`;
  });
}

function absent(message: string): UnavailableError {
  return new UnavailableError(message, { code: 'no-store', applied: 'nothing' });
}
