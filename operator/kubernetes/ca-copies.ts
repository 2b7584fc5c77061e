/**
 * Keeps copies of the CA bundle current in the namespaces of applications, because a pod can mount only
 * ConfigMaps of its own namespace.
 *
 * The operator never creates a copy. The chart or `kubectl kvorum connect` creates it, with a Role that lets
 * the operator update that one ConfigMap.
 */
import { caBundleField, caCopyAnnotation } from '../../platform/ca-conventions.js';
import type { ClusterEventSink } from '../events/event-batcher.js';
import type { ApiObject, ConfigMap } from './api/api-objects.js';
import { describeApiFailure, isPermanentFailure, type ClusterContext } from './api/api-transport.js';
import { getObject, saveObject } from './object-requests.js';
import type { KvorumCluster } from './objects/cluster-spec.js';
import { clusterObjectNames } from './objects/object-names.js';
import { asObject } from './objects/untrusted-fields.js';

const copyPattern = /^([a-z0-9][-a-z0-9]*)\/([a-z0-9][-a-z0-9.]*)$/;

/**
 * Returns the copies that `spec.clients.caNamespaces` and the KvorumAccess objects request, each as
 * `NAMESPACE/NAME`. The cluster's own namespace is excluded, because the operator may update any ConfigMap
 * there, and an annotation must not direct it to an unrelated one.
 */
export function requestedCaCopies(cluster: KvorumCluster, accesses: readonly ApiObject[]): string[] {
  const { ca } = clusterObjectNames(cluster.name);
  const annotated = accesses
    .filter((access) => asObject(asObject(access).spec).cluster === cluster.name)
    .map(({ metadata }) => metadata?.annotations?.[caCopyAnnotation] ?? '');
  const copies = new Set([
    ...cluster.spec.caNamespaces.map((namespace) => `${namespace}/${ca}`),
    ...annotated,
  ]);
  return [...copies]
    .filter((copy) => copyPattern.test(copy) && !copy.startsWith(`${cluster.namespace}/`))
    .sort();
}

export class CaCopies {
  /** The last reported failure of each copy. */
  private readonly failures = new Map<string, string>();

  constructor(private readonly options: ClusterContext & { emit: ClusterEventSink }) {}

  /**
   * Writes `bundle` to each copy that differs from it. Returns false if a retry may update further copies. A
   * copy that is missing or forbidden is only reported, so that a deleted namespace cannot block a rotation.
   */
  async update(copies: readonly string[], bundle: string): Promise<boolean> {
    for (const copy of this.failures.keys()) if (!copies.includes(copy)) this.failures.delete(copy);
    const results = await Promise.all(copies.map((copy) => this.updateCopy(copy, bundle)));
    return results.every(Boolean);
  }

  private async updateCopy(copy: string, bundle: string): Promise<boolean> {
    const [namespace = '', name = ''] = copy.split('/');
    const access = { transport: this.options.transport, namespace };
    let response = await getObject(access, 'configmaps', name);
    if (response.type === 'done') {
      const stored = response.body as ConfigMap;
      const data = { ...stored.data, [caBundleField]: bundle };
      if (stored.data?.[caBundleField] !== bundle)
        response = await saveObject(access, 'configmaps', { ...stored, data });
    }
    if (response.type === 'done') this.failures.delete(copy);
    else if (response.type === 'refused' && response.status !== 409)
      this.report(copy, describeApiFailure(response));
    return response.type === 'done' || isPermanentFailure(response);
  }

  private report(copy: string, reason: string): void {
    if (this.failures.get(copy) === reason) return;
    this.failures.set(copy, reason);
    this.options.warn('cannot update a copy of the CA certificate', { configMap: copy, reason });
    const remedy = 'Apply the output of kubectl kvorum connect again, or check cluster.clients.caNamespaces';
    this.options.emit('Warning', 'CACopyFailed', `Cannot update ConfigMap ${copy}: ${reason}. ${remedy}`);
  }
}
