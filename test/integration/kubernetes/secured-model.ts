/** Helpers for tests of a model cluster whose workers receive access policies. */
import { parsePolicy, type CompiledPolicy } from '../../../platform/access/compiled-policy.js';
import type { StoredObject } from '../../support/fake-api/fake-objects.js';
import { ModelCluster, namespace } from './model-cluster.js';

export const kvorumApi = 'apis/kvorum.dev/v1alpha1';

/** Returns a model without a cluster. It has the PVC `backups`, and publishes its token signing keys. */
export function newModel(): ModelCluster {
  const cluster = new ModelCluster();
  cluster.api.documents.set('/.well-known/openid-configuration', { issuer: 'https://kubernetes.example' });
  cluster.api.documents.set('/openid/v1/jwks', { keys: [{ kty: 'EC', kid: 'a' }] });
  create(cluster, 'api/v1/persistentvolumeclaims', { metadata: { name: 'backups' } });
  return cluster;
}

/** Runs the model until `holds` returns true. Throws with the end of the operator log on a timeout. */
export async function until(cluster: ModelCluster, holds: () => boolean, withinMs = 120_000): Promise<void> {
  if ((await cluster.time.runUntil(holds, withinMs)) < 0)
    throw new Error(`timed out: ${String(holds)}\n${cluster.log.slice(-20).join('\n')}`);
}

/** Returns the stored object, which is not pruned. */
export function stored(cluster: ModelCluster, collection: string, name: string): StoredObject {
  const found = cluster.api.find(collection, name);
  if (found === undefined) throw new Error(`${collection}/${name} does not exist`);
  return found;
}

export function create(cluster: ModelCluster, collection: string, object: object): void {
  const path = `/${collection.replace(/[^/]+$/, `namespaces/${namespace}/$&`)}`;
  const { status, body } = cluster.api.handle({ method: 'POST', path, query: {}, body: object });
  if (status !== 201) throw new Error(JSON.stringify(body));
}

export function grantAccess(cluster: ModelCluster, name: string, spec: object = {}): void {
  const subjects = [{ serviceAccount: { namespace: 'shop', name } }];
  create(cluster, `${kvorumApi}/kvorumaccesses`, {
    metadata: { name },
    spec: { cluster: 'kv', subjects, rules: [{ keys: ['*'], verbs: ['read'] }], ...spec },
  });
}

export const workerLabels = {
  'app.kubernetes.io/name': 'kvorum',
  'app.kubernetes.io/instance': 'kv',
  'app.kubernetes.io/component': 'worker',
};

/** Returns the access policy that the first worker has, if any. */
export function policyOf(cluster: ModelCluster): CompiledPolicy | undefined {
  const body = cluster.heldPolicies.get('kv-worker-0')?.body;
  return body === undefined ? undefined : parsePolicy(Buffer.from(body).toString()).rules;
}

export function conditionOf(cluster: ModelCluster, type: string) {
  return cluster.status.conditions?.find((condition) => condition.type === type);
}

export function killOperators(cluster: ModelCluster): void {
  for (const operator of cluster.operators) operator.kill();
}
