/** Connection options shared by all commands: the target cluster, credentials and timeout. */
import { readEnvironment } from '../../client/src/runtime/node-modules.js';
import { bytes, connect, whoami, type Codec, type Collection } from '../../client/src/index.js';
import { createTokenSource } from '../../client/src/runtime/credentials.js';
import type { AgentFetch } from './http-agent-fetch.js';
import { fetchWithCa } from './custom-ca-fetch.js';
import { UsageError } from '../exit-codes.js';
import type { ClusterConnection } from './kubernetes/cluster-discovery.js';

export interface ConnectionOptions {
  endpoint?: string;
  /** Path of the CA certificate that signed the cluster's serving certificate. */
  ca?: string;
  timeout: number;
  output: 'text' | 'json';
  kube?: true;
  /** Connection details of a cluster in Kubernetes. Set by `--kube`, if the command needs the workers. */
  kubeCluster?: ClusterConnection;
}

/** Default endpoints: the four workers of a local cluster. All are listed so that requests can fail over. */
const localEndpoints = 'localhost:7401,localhost:7402,localhost:7403,localhost:7404';

type EndpointOptions = Pick<ConnectionOptions, 'endpoint' | 'kube' | 'kubeCluster'>;

/**
 * Returns the URLs of the workers to connect to. They come from the first of these that is set: `--kube`,
 * `--endpoint`, `KVORUM_URL`, or the default local addresses. The remaining settings are ignored, even if the
 * chosen workers are unreachable.
 */
export function resolveEndpoints({ endpoint, kubeCluster }: EndpointOptions): string[] {
  if (kubeCluster !== undefined) return kubeCluster.endpoints;
  const given = endpoint ?? readEnvironment('KVORUM_URL') ?? localEndpoints;
  return given.split(',').map(normalizeUrl);
}

/** Returns whether no cluster was specified, so that the local default applies. */
export function isDefaultCluster({ endpoint, kube }: EndpointOptions): boolean {
  return kube === undefined && endpoint === undefined && readEnvironment('KVORUM_URL') === undefined;
}

/** Normalizes an address to a URL, defaulting to `http://`. Throws `UsageError` if it is invalid. */
export function normalizeUrl(address: string): string {
  const trimmed = address.trim().replace(/\/+$/, '');
  const url = trimmed.includes('://') ? trimmed : `http://${trimmed}`;
  if (/^https?:/.test(url) && URL.canParse(url)) return url;
  throw new UsageError(`invalid address '${trimmed}': expected a URL such as http://localhost:7401`);
}

/**
 * Returns the token options of the client. There is no flag for a token, because `ps` shows arguments to all
 * users. Passing the variables as options makes the client send the token over plain HTTP too. Without them,
 * the client uses its default file, whose token it protects from plain HTTP.
 */
function tokenOptions(): { token?: string; tokenFile?: string | undefined } {
  const token = readEnvironment('KVORUM_TOKEN');
  if (token === undefined) return { tokenFile: readEnvironment('KVORUM_TOKEN_FILE') };
  if (/^[ -~]*\s*$/.test(token)) return { token };
  throw new UsageError('KVORUM_TOKEN must contain only printable ASCII characters');
}

/**
 * Returns the current token for a request to `url` that bypasses the client, or undefined if there is none.
 *
 * @throws InvalidRequestError if the token file cannot be read.
 */
export function readToken(url: string): string | undefined {
  const { value } = createTokenSource([url], tokenOptions()).current(url);
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** Returns the `fetch` function for requests that bypass the client. */
export function createFetch(options: ConnectionOptions): AgentFetch {
  const { kubeCluster, ca = readEnvironment('KVORUM_CA') } = options;
  return kubeCluster?.fetch ?? fetchWithCa(ca);
}

/** Returns a client for raw byte values, which writes them with `contentType` if given. */
export function createClient(options: ConnectionOptions, contentType?: string): Collection<Uint8Array> {
  const { kubeCluster, ca, timeout: timeoutMs } = options;
  const codec: Codec<Uint8Array> = contentType === undefined ? bytes : { ...bytes, contentType };
  const transport = kubeCluster === undefined ? { caFile: ca } : { fetch: kubeCluster.fetch };
  return connect(resolveEndpoints(options), { timeoutMs, ...tokenOptions(), ...transport }).collection(
    '',
    codec,
  );
}

/**
 * Minimum request timeout of long-running commands such as `import`. They tolerate longer outages, because
 * aborting would waste the work already done.
 */
const minBulkTimeoutMs = 50_000;

/**
 * Returns the per-request timeout for long-running commands such as `import`, in milliseconds. It first sends
 * one request with the normal timeout, so that an unreachable cluster is detected quickly.
 *
 * @throws KvorumError if that request fails.
 */
export async function bulkRequestTimeoutMs(options: ConnectionOptions): Promise<number> {
  await whoami(createClient(options));
  return Math.max(minBulkTimeoutMs, options.timeout);
}
