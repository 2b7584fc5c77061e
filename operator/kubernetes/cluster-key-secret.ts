/**
 * Manages the cluster key on Kubernetes. The operator creates it in a Secret that the workers mount. An
 * administrator may rotate it at any time, so the Secret is reread every `rereadMs`.
 */
import { ClusterKeyError, ClusterKeys, generateClusterKey } from '../../platform/stream/cluster-keys.js';
import type { Secret } from './api/api-objects.js';
import {
  describeApiFailure,
  isNotFound,
  isPermanentFailure,
  type ApiResponse,
  type ClusterContext,
} from './api/api-transport.js';
import { metadataOwnedByCluster, type KvorumCluster } from './objects/cluster-spec.js';
import { clusterKeySecretField, clusterObjectNames } from './objects/object-names.js';
import { getObject, saveObject } from './object-requests.js';

const rereadMs = 10_000;

export class ClusterKeySecret {
  /**
   * The cluster keys. The set is empty until the Secret has been read, and is updated in place when the
   * Secret changes.
   */
  readonly keys = new ClusterKeys();
  private text = '';
  private readAt = -Infinity;
  /** Why the Secret provides no usable key; '' if it does. */
  problem = '';

  constructor(private readonly options: ClusterContext) {}

  /** Whether a key has been loaded, without which the operator cannot connect to workers. */
  get canConnect(): boolean {
    return this.keys.all.length > 0;
  }

  /**
   * Loads the cluster keys from their Secret, and creates the Secret if it is missing. Returns false after a
   * transient failure. After a result of true, either the keys are loaded or `problem` explains why not.
   *
   * @param mayCreate - If false, a missing Secret is left to the active operator.
   */
  async read(cluster: KvorumCluster, mayCreate = true): Promise<boolean> {
    const { timers } = this.options;
    if (timers.now() - this.readAt < rereadMs) return true;
    const name = clusterObjectNames(cluster.name).clusterKey;
    let response = await getObject(this.options, 'secrets', name);
    if (isNotFound(response, name) && !mayCreate) return true;
    if (isNotFound(response, name)) response = await this.create(cluster, name);
    if (response.type === 'done') this.loadKeys(response.body as Secret, name);
    else if (isPermanentFailure(response))
      this.reportProblem(`Secret ${name}: ${describeApiFailure(response)}`);
    else {
      // A server error can last, for example while an admission webhook is down. Report it and retry.
      if (!this.canConnect && response.type === 'refused' && response.status >= 500)
        this.reportProblem(`Secret ${name}: ${describeApiFailure(response)}`);
      return this.canConnect || this.problem !== '';
    }
    this.readAt = timers.now();
    return true;
  }

  /**
   * Creates the Secret with the cluster key, which workers and operators use to authenticate each other. A
   * new key is generated only if none is loaded. If the Secret was deleted, it is recreated with the loaded
   * keys, because running workers still use them.
   */
  private create(cluster: KvorumCluster, name: string): Promise<ApiResponse> {
    if (this.text === '') this.text = generateClusterKey();
    const metadata = metadataOwnedByCluster(cluster, name);
    const data = { [clusterKeySecretField]: Buffer.from(this.text).toString('base64') };
    const body = { apiVersion: 'v1', kind: 'Secret', metadata, type: 'Opaque', data };
    return saveObject(this.options, 'secrets', body);
  }

  private loadKeys({ data }: Secret, name: string): void {
    const text = Buffer.from(data?.[clusterKeySecretField] ?? '', 'base64').toString('utf8');
    try {
      if (this.keys.replace(text, `Secret ${name}, field ${clusterKeySecretField},`)) {
        const identities = this.keys.all.map(({ identity }) => identity).join();
        this.options.info('cluster key loaded', { keys: identities });
      }
      this.text = text;
      this.problem = '';
    } catch (error) {
      if (!(error instanceof ClusterKeyError)) throw error;
      // Keep using the previous keys, as the workers do.
      this.reportProblem(error.message);
    }
  }

  private reportProblem(problem: string): void {
    if (problem !== this.problem) this.options.warn('the cluster key cannot be used', { reason: problem });
    this.problem = problem;
  }
}
