/** Reads objects from the Kubernetes API with the user's kubeconfig credentials. */
import { IsomorphicFetchHttpLibrary, KubeConfig, RequestContext } from '@kubernetes/client-node';
import { AccessError, UnavailableError } from '../../../client/src/index.js';
import { UsageError } from '../../exit-codes.js';

/** Server URL that the Kubernetes client falls back to when it finds no configuration. */
const fallbackServer = 'http://localhost:8080';

/** Loads the configuration from KUBECONFIG, ~/.kube/config, or the pod's service account, in that order. */
export function readKubeConfig(context: string | undefined): KubeConfig {
  const config = new KubeConfig();
  try {
    config.loadFromDefault();
  } catch (error) {
    throw new UsageError(`cannot read the kubeconfig: ${describeError(error)}`, { cause: error });
  }
  if (config.getCurrentCluster()?.server === fallbackServer) {
    throw new UsageError('no kubeconfig found: neither KUBECONFIG nor ~/.kube/config defines a cluster');
  }
  if (context !== undefined) config.setCurrentContext(context);
  if (config.getCurrentCluster() !== null) return config;
  const names = config.getContexts().map(({ name }) => name);
  throw new UsageError(
    `context ${JSON.stringify(config.getCurrentContext())} not found; set --context to one of: ${names.join(', ')}`,
  );
}

/**
 * Lists the Kubernetes objects at the API path `path`. Throws a `KvorumError` with `applied: 'nothing'` if
 * the request fails.
 */
export async function listResourceItems<Item>(
  config: KubeConfig,
  path: string,
  timeoutMs: number,
): Promise<Item[]> {
  const server = config.getCurrentCluster()?.server ?? '';
  let status: number;
  let text: string;
  try {
    const context = new RequestContext(server + path, 'GET');
    context.setHeaderParam('accept', 'application/json');
    context.setSignal(AbortSignal.timeout(timeoutMs));
    await config.applySecurityAuthentication(context);
    const response = await new IsomorphicFetchHttpLibrary().send(context).toPromise();
    status = response.httpStatusCode;
    text = await response.body.text();
  } catch (cause) {
    const message = `Cannot reach the Kubernetes API at ${server}: ${describeError(cause)}`;
    throw new UnavailableError(message, { code: 'no-kubernetes', applied: 'nothing', cause });
  }
  const { items, message = text.slice(0, 200) } = parseList(text);
  if (status === 200 && items !== undefined) return items as Item[];
  const errorOptions = { code: 'refused-by-kubernetes', applied: 'nothing' } as const;
  const errorClass = status === 401 || status === 403 ? AccessError : UnavailableError;
  throw new errorClass(`Kubernetes API error: ${message} (${status})`, errorOptions);
}

function parseList(text: string): { items?: unknown[]; message?: string } {
  try {
    return (JSON.parse(text) ?? {}) as { items?: unknown[]; message?: string };
  } catch {
    return {};
  }
}

/** Formats an error with its causes, because a message such as "fetch failed" is not informative. */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const own = error.message === '' ? error.name : error.message;
  return error.cause === undefined ? own : `${own}: ${describeError(error.cause)}`;
}
