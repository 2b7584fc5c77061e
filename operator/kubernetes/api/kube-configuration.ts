/**
 * Loads the API server address, credentials and namespace from KUBECONFIG or ~/.kube/config, falling back to
 * the pod's service account.
 */
import { KubeConfig, type RequestContext } from '@kubernetes/client-node';

type Pool = NonNullable<ReturnType<RequestContext['getDispatcher']>>;

const poolMs = 60_000;

function http1Only(dispatch: Pool['dispatch']): Pool['dispatch'] {
  return (options, handler) => dispatch(Object.assign(options, { allowH2: false }), handler);
}

/**
 * A `KubeConfig` that reuses connections. The library opens one per request, which would cost a TLS handshake
 * for every Lease renewal. The pool is replaced every `poolMs` to pick up rotated certificates.
 *
 * The pool uses only HTTP/1.1, so that a connection to a vanished API server fails one request. With HTTP/2, later
 * requests would share that connection, or wait for its handshake to select the protocol.
 */
export class PooledKubeConfig extends KubeConfig {
  private pool: Pool | undefined;
  private openedAt = -Infinity;

  override async applySecurityAuthentication(context: RequestContext): Promise<void> {
    await super.applySecurityAuthentication(context);
    const now = performance.now();
    if (now - this.openedAt >= poolMs) {
      this.pool = context.getDispatcher()?.compose(http1Only);
      this.openedAt = now;
    }
    if (this.pool !== undefined) context.setDispatcher(this.pool);
  }

  /** Requests a pool even without TLS settings, where the library would use the global one. */
  override createDispatcherOptions(...args: Parameters<KubeConfig['createDispatcherOptions']>) {
    const options = super.createDispatcherOptions(...args);
    return options.type === 'none' ? { type: 'agent' as const, connect: {} } : options;
  }
}

export interface KubeConnection {
  config: KubeConfig;
  /** The namespace of the pod or of the current context. */
  namespace: string;
}

/** Loads the given kubeconfig file, or the default configuration. Throws if no cluster is configured. */
export function readKubeConfiguration(kubeconfigFile: string | null = null): KubeConnection {
  const config = new PooledKubeConfig();
  if (kubeconfigFile === null) config.loadFromDefault();
  else config.loadFromFile(kubeconfigFile);
  if (config.getCurrentCluster() === null) throw new Error('no Kubernetes cluster is configured');
  const namespace = config.getContextObject(config.getCurrentContext())?.namespace ?? 'default';
  return { config, namespace };
}
