/** Sends requests to the Kubernetes API with the user's kubeconfig credentials. */
import { IsomorphicFetchHttpLibrary, KubeConfig, RequestContext } from '@kubernetes/client-node';
import { isJsonObject, tryParseJson } from '../../../core/json.js';
import {
  AccessError,
  InvalidRequestError,
  UnavailableError,
  UnknownOutcomeError,
  type KvorumError,
} from '../../../client/src/index.js';
import { UsageError } from '../../exit-codes.js';

export interface NamedObject {
  metadata: {
    name: string;
    uid?: string;
    deletionTimestamp?: string;
    labels?: Record<string, string>;
    annotations?: Record<string, string>;
  };
}

type Method = 'GET' | 'POST' | 'PATCH';

interface ApiResponse {
  status: number;
  text: string;
}

const [coreGroup, kvorumGroup] = ['/api/v1', '/apis/kvorum.dev/v1alpha1'];
/** The API group of each resource that the CLI uses. */
const groups = {
  configmaps: coreGroup,
  events: coreGroup,
  persistentvolumeclaims: coreGroup,
  pods: coreGroup,
  resourcequotas: coreGroup,
  serviceaccounts: coreGroup,
  services: coreGroup,
  deployments: '/apis/apps/v1',
  statefulsets: '/apis/apps/v1',
  jobs: '/apis/batch/v1',
  leases: '/apis/coordination.k8s.io/v1',
  networkpolicies: '/apis/networking.k8s.io/v1',
  poddisruptionbudgets: '/apis/policy/v1',
  kvorumaccesses: kvorumGroup,
  kvorumbackups: kvorumGroup,
  kvorumbackupschedules: kvorumGroup,
  kvorumclusters: kvorumGroup,
  kvorumrestores: kvorumGroup,
};

export type Resource = keyof typeof groups;

/** Returns the API path of an object or, without `name`, of a collection. */
export function resourcePath(resource: Resource, namespace: string, name?: string): string {
  const collection = `${groups[resource]}/namespaces/${encodeURIComponent(namespace)}/${resource}`;
  return name === undefined ? collection : `${collection}/${encodeURIComponent(name)}`;
}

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

/** A client of the Kubernetes API. Its methods throw a `KvorumError` if a request fails. */
export class KubernetesApi {
  /** @param timeoutMs - The timeout of each request. */
  constructor(
    readonly config: KubeConfig,
    private readonly timeoutMs: number,
  ) {}

  async list<Item>(path: string, labelSelector?: string): Promise<Item[]> {
    const query = labelSelector === undefined ? '' : `?labelSelector=${encodeURIComponent(labelSelector)}`;
    const response = await this.send('GET', path + query);
    const { items } = parseBody(response);
    if (response.status === 200 && items !== undefined) return items as Item[];
    throw toApiError('GET', response);
  }

  /** Returns the object at `path`, or null if it does not exist. */
  async find<Found extends NamedObject>(path: string): Promise<Found | null> {
    const response = await this.send('GET', path);
    const body = parseBody(response);
    if (response.status === 200 && 'metadata' in body) return body as Found;
    if (response.status === 404) return null;
    throw toApiError('GET', response);
  }

  async readText(path: string): Promise<string> {
    const response = await this.send('GET', path);
    if (response.status === 200) return response.text;
    throw toApiError('GET', response);
  }

  /**
   * Creates an object, or applies a JSON merge patch. A field that the installed CRD lacks is an error,
   * because the API server would otherwise drop it and the operator would do something else than requested.
   */
  async write(method: 'POST' | 'PATCH', path: string, body: object): Promise<void> {
    const response = await this.send(
      method,
      `${path}?fieldManager=kubectl-kvorum&fieldValidation=Strict`,
      body,
    );
    if (response.status >= 300 || !('metadata' in parseBody(response))) throw toApiError(method, response);
  }

  private async send(method: Method, path: string, body?: object): Promise<ApiResponse> {
    const server = this.config.getCurrentCluster()?.server ?? '';
    try {
      const context = new RequestContext(server + path, method);
      context.setHeaderParam('accept', 'application/json, */*');
      if (body !== undefined) {
        const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
        context.setHeaderParam('content-type', contentType);
        context.setBody(JSON.stringify(body));
      }
      context.setSignal(AbortSignal.timeout(this.timeoutMs));
      await this.config.applySecurityAuthentication(context);
      const response = await new IsomorphicFetchHttpLibrary().send(context).toPromise();
      return { status: response.httpStatusCode, text: await response.body.text() };
    } catch (cause) {
      const message = `Cannot reach the Kubernetes API at ${server}: ${describeError(cause)}`;
      if (method === 'GET')
        throw new UnavailableError(message, { code: 'no-kubernetes', applied: 'nothing', cause });
      throw new UnknownOutcomeError(message, { code: 'no-kubernetes', applied: 'unknown', cause });
    }
  }
}

function toApiError(method: Method, response: ApiResponse): KvorumError {
  const { status, text } = response;
  const message = `Kubernetes API error: ${parseBody(response).message ?? text.slice(0, 200)} (${status})`;
  const errorOptions = { code: 'refused-by-kubernetes', applied: 'nothing' } as const;
  if (status === 401 || status === 403) return new AccessError(message, errorOptions);
  if (method === 'GET' || status === 429) return new UnavailableError(message, errorOptions);
  if (status >= 400 && status < 500) return new InvalidRequestError(message, errorOptions);
  return new UnknownOutcomeError(message, { ...errorOptions, applied: 'unknown' });
}

function parseBody({ text }: ApiResponse): { items?: unknown[]; message?: string } {
  const body = tryParseJson(text);
  return isJsonObject(body) ? body : {};
}

/** Formats an error with its causes, because a message such as "fetch failed" is not informative. */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const own = error.message === '' ? error.name : error.message;
  return error.cause === undefined ? own : `${own}: ${describeError(error.cause)}`;
}
