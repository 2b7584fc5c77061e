/** Discovers the worker pods of a `KvorumCluster`, and connects to them through the Kubernetes API. */
import type { AgentFetch } from '../http-agent-fetch.js';
import {
  clusterNotFoundError,
  hasCondition,
  selectCluster,
  type ClusterSelectionOptions,
  type Pod,
} from './cluster-selection.js';
import { createPodFetch } from './pod-fetch.js';
import { connectToPod } from './port-forward.js';
import { podLoopbackPort } from '../../../core/address.js';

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

export async function findCluster(
  options: ClusterSelectionOptions,
  timeoutMs: number,
): Promise<ClusterConnection> {
  const cluster = await selectCluster(options, timeoutMs);
  const { api, namespace, description } = cluster;
  const endpoints = listPodUrls(await cluster.listPods('worker'));
  const controllers = async () => listPodUrls(await cluster.listPods('operator'));
  if (endpoints.length === 0) throw clusterNotFoundError(`The ${description} has no worker pods`);
  const fetch = createPodFetch((pod, port) => connectToPod(api.config, { namespace, pod, port }));
  const addSelectionFlags = (command: string) => appendClusterFlags(options, command);
  return { name: description, endpoints, controllers, fetch, addSelectionFlags };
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

/** Returns the URLs of the ready pods, or of all non-terminating pods if none is ready. */
function listPodUrls(pods: readonly Pod[]): string[] {
  const active = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const ready = active.filter((pod) => hasCondition(pod, 'Ready'));
  return (ready.length > 0 ? ready : active).map(
    ({ metadata }) => `http://${metadata.name}:${podLoopbackPort}`,
  );
}
