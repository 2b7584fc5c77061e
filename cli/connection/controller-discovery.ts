/**
 * Finds the controller's URL for a cluster outside Kubernetes, from `--controller` or by querying the
 * workers.
 *
 * The URL that a worker reports is valid on the worker's host. From the CLI's host, it may lead to the
 * controller of another cluster. The URL is therefore accepted only if that controller's status lists the
 * worker.
 */
import { uncachedGetInit, type AgentFetch } from './http-agent-fetch.js';
import type { StatusResponse } from '../diagnostics.js';
import {
  resolveEndpoints,
  createFetch,
  isDefaultCluster,
  normalizeUrl,
  type ConnectionOptions,
} from './connection-options.js';
import { fetchControllerStatus } from './status-client.js';
import { createWorkerOrder } from './worker-order.js';

export interface ControllerLookupOptions extends ConnectionOptions {
  controller?: string;
}

/** Default controller URL of a local cluster. */
export const defaultControllerUrl = 'http://localhost:7400';
const requestTimeoutMs = 2_000;

/** Returns the controller URL, or null if it cannot be determined. */
export async function findController(options: ControllerLookupOptions): Promise<string | null> {
  if (options.controller !== undefined) return normalizeUrl(options.controller);
  if (options.kubeCluster !== undefined) return null;
  if (isDefaultCluster(options)) return defaultControllerUrl;
  const fetch = createFetch(options);
  for (const worker of await createWorkerOrder(resolveEndpoints(options), fetch, requestTimeoutMs)()) {
    const reported = await fetchReportedController(worker, fetch).catch(() => null);
    if (reported !== null) return (await isControllerOf(worker, reported, options)) ? reported : null;
  }
  return null;
}

/**
 * Queries a worker for the controller's URL. If the URL has a loopback address, the address is replaced with
 * the worker's host name. Returns null if the worker reports no URL.
 */
async function fetchReportedController(worker: string, fetch: AgentFetch): Promise<string | null> {
  const signal = AbortSignal.timeout(requestTimeoutMs);
  const response = await fetch(`${worker}/ui/links.json`, { ...uncachedGetInit, signal });
  const { livePage } = (await response.json()) as { livePage?: unknown };
  if (typeof livePage !== 'string') return null;
  const reported = new URL(livePage);
  if (isLoopbackUrl(reported)) reported.hostname = new URL(worker).hostname;
  return reported.origin;
}

async function isControllerOf(worker: string, url: string, options: ConnectionOptions): Promise<boolean> {
  const { port } = new URL(worker);
  try {
    const attempt = { ...options, timeout: requestTimeoutMs };
    const status = await fetchControllerStatus<StatusResponse>(attempt, [url], '/v1/status');
    return status.workers.some((known) => new URL(known.url).port === port);
  } catch {
    return false;
  }
}

export function isLoopbackUrl({ hostname }: URL): boolean {
  return hostname === 'localhost' || hostname === '[::1]' || hostname.startsWith('127.');
}
