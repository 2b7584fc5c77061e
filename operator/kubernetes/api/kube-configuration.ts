/**
 * Loads the API server address, credentials and namespace from KUBECONFIG or ~/.kube/config, falling back to
 * the pod's service account.
 */
import { KubeConfig, type RequestContext } from '@kubernetes/client-node';

const poolMs = 60_000;

/**
 * A `KubeConfig` that reuses connections. The library opens one per request, which would cost a TLS handshake
 * for every Lease renewal. The pool is replaced every `poolMs` to pick up rotated certificates.
 */
export class PooledKubeConfig extends KubeConfig {
  private pool: ReturnType<RequestContext['getDispatcher']>;
  private openedAt = -Infinity;

  override async applySecurityAuthentication(context: RequestContext): Promise<void> {
    await super.applySecurityAuthentication(context);
    const now = performance.now();
    if (now - this.openedAt >= poolMs) {
      this.pool = context.getDispatcher();
      this.openedAt = now;
    }
    if (this.pool !== undefined) context.setDispatcher(this.pool);
  }

  /**
   * Disables HTTP/2. A timeout cancels only its own HTTP/2 stream, so later requests would use the same connection
   * even if its API server has vanished. With HTTP/1.1, a timeout closes the connection.
   */
  override createDispatcherOptions(...args: Parameters<KubeConfig['createDispatcherOptions']>) {
    const given = super.createDispatcherOptions(...args);
    const options = given.type === 'none' ? { type: 'agent' as const, connect: {} } : given;
    Object.assign(options.type === 'agent' ? options.connect : options.requestTls, { allowH2: false });
    return options;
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
