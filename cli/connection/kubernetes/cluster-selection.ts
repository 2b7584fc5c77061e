/** Selects a `KvorumCluster` from the command-line options. The cluster does not need to be running. */
import type { V1PodSpec, V1PodStatus } from '@kubernetes/client-node';
import { UnavailableError } from '../../../client/src/index.js';
import { UsageError } from '../../exit-codes.js';
import { KubernetesApi, readKubeConfig, resourcePath, type NamedObject } from './api-client.js';

/**
 * The command-line options that select a Kvorum cluster in Kubernetes. `context` and `namespace` default to
 * the values in the kubeconfig. `cluster` may be omitted if the namespace contains only one cluster.
 */
export interface ClusterSelectionOptions {
  context?: string;
  namespace?: string;
  cluster?: string;
}

/** The fields of a KvorumCluster that the CLI reads. */
interface ClusterObject extends NamedObject {
  spec?: {
    workers?: number;
    image?: string;
    imagePullPolicy?: string;
    imagePullSecrets?: { name: string }[];
    paused?: boolean;
    hibernate?: boolean;
    clients?: { tls?: string };
    backup?: { target?: object };
  };
  status?: { image?: string; phase?: string; message?: string; conditions?: Condition[] };
}

interface Condition {
  type: string;
  status: string;
}

export interface Pod extends NamedObject {
  spec: Pick<V1PodSpec, 'serviceAccountName'>;
  status?: V1PodStatus;
}

export class SelectedCluster {
  constructor(
    readonly api: KubernetesApi,
    readonly namespace: string,
    readonly name: string,
  ) {}

  /** The cluster's name and location, for messages. */
  get description(): string {
    return `cluster ${this.name} in ${describeLocation(this.api, this.namespace)}`;
  }

  /** Reads the KvorumCluster. Throws a `KvorumError` if it does not exist. */
  async read(): Promise<ClusterObject> {
    const object = await this.api.find<ClusterObject>(
      resourcePath('kvorumclusters', this.namespace, this.name),
    );
    if (object === null) throw clusterNotFoundError(`There is no ${this.description}`);
    return object;
  }

  listPods(component: 'worker' | 'operator'): Promise<Pod[]> {
    return this.api.list<Pod>(resourcePath('pods', this.namespace), podSelector(this.name, component));
  }
}

/**
 * @param timeoutMs - The timeout of each request to the Kubernetes API.
 * @throws UsageError if the namespace has several clusters and `options.cluster` is not set.
 */
export async function selectCluster(
  options: ClusterSelectionOptions,
  timeoutMs: number,
): Promise<SelectedCluster> {
  const config = readKubeConfig(options.context);
  const api = new KubernetesApi(config, timeoutMs);
  const namespace =
    options.namespace ?? config.getContextObject(config.getCurrentContext())?.namespace ?? 'default';
  if (options.cluster !== undefined) return new SelectedCluster(api, namespace, options.cluster);
  const clusters = await api.list<NamedObject>(resourcePath('kvorumclusters', namespace));
  const names = clusters.map(({ metadata }) => metadata.name);
  const [only] = names;
  const location = describeLocation(api, namespace);
  if (only === undefined)
    throw clusterNotFoundError(
      `No KvorumCluster found in ${location}; select its namespace with --namespace`,
    );
  if (names.length === 1) return new SelectedCluster(api, namespace, only);
  throw new UsageError(`found several clusters in ${location}; set --cluster to one of: ${names.join(', ')}`);
}

function describeLocation({ config }: KubernetesApi, namespace: string): string {
  return `namespace ${namespace} of context ${config.getCurrentContext()}`;
}

/** Returns the label selector for all objects of a cluster. */
export function clusterSelector(cluster: string): string {
  return `app.kubernetes.io/name=kvorum,app.kubernetes.io/instance=${cluster}`;
}

/** Returns the label selector for a cluster's worker pods or operator pods. */
export function podSelector(cluster: string, component: 'worker' | 'operator' = 'worker'): string {
  return `${clusterSelector(cluster)},app.kubernetes.io/component=${component}`;
}

export function hasCondition({ status }: { status?: { conditions?: Condition[] } }, type: string): boolean {
  return status?.conditions?.some((one) => one.type === type && one.status === 'True') ?? false;
}

export function clusterNotFoundError(message: string): UnavailableError {
  return new UnavailableError(message, { code: 'no-store', applied: 'nothing' });
}
