import { describe, expect, it } from '@jest/globals';
import { parseRestoreSpec } from '../../../core/backup/restore-spec.js';
import { planCluster, planRestoreSourceAccess } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { buildCluster } from '../../support/cluster-builder.js';
import { buildObservedState, type StateDescription } from './observed-state-builder.js';

const s3 = { bucket: 'acme', prefix: 'kvorum' };
const fromBucket = { source: { s3 }, credentials: { secretName: 'kv-backup' }, sourceCluster: 'shop/kv' };
const fromClaim = { source: { persistentVolumeClaim: { claimName: 'backups', subPath: '/nightly' } } };

interface Template {
  spec: { volumes: object[]; containers: { volumeMounts: object[] }[] };
}

function templateOf(overrides: StateDescription): Template {
  const { statefulSet } = planCluster(buildObservedState(overrides));
  return (statefulSet?.body as { spec: { template: Template } }).spec.template;
}

describe('the restore source of a KvorumCluster', () => {
  it('is passed to the workers in a format that they can parse', () => {
    const { restore } = buildCluster({ restore: fromBucket }).spec;
    const place = { s3: { ...s3, region: '', endpoint: '' } };
    expect(parseRestoreSpec(restore?.spec ?? '')).toEqual({ target: place, store: 'shop/kv', backup: '' });
    const claim = buildCluster({ restore: fromClaim }).spec.restore;
    const returned = { name: 'backups', folder: '/nightly', host: 'kv-restored', port: 7_410 };
    expect(parseRestoreSpec(claim?.spec ?? '')?.target).toEqual({ claim: returned });
  });

  it.each([undefined, {}, { source: {} }, { source: { s3: {} } }, 'text'])('is null for %j', (restore) => {
    expect(buildCluster({ restore }).spec.restore).toBeNull();
  });

  it('has its Secrets mounted in the pods only until the cluster is initialized', () => {
    const before = { spec: { restore: fromBucket }, workers: [], replicas: null, noRing: true };
    const credentials = expect.objectContaining({ secret: { secretName: 'kv-backup', optional: true } });
    expect(templateOf(before).spec.volumes).toContainEqual(credentials);
    const locked = { ...fromBucket, decryptionKey: { secretName: 'kv-backup-key' } };
    const mounted = templateOf({ ...before, spec: { restore: locked } }).spec;
    const key = { name: 'backup-identity', secret: { secretName: 'kv-backup-key', defaultMode: 0o440 } };
    expect(mounted.volumes).toContainEqual(key);
    const after = templateOf({ spec: { restore: locked }, workers: [{}, {}, {}, {}] });
    expect(after).toEqual(templateOf({ spec: {}, workers: [{}, {}, {}, {}] }));
  });

  it('is passed to the pods only after the operator has confirmed that the cluster is uninitialized', () => {
    const observation = buildObservedState({
      spec: { restore: fromBucket },
      workers: [{}, {}, {}, {}],
      noRing: true,
    });
    expect(planRestoreSourceAccess(observation)).not.toBeNull();
    expect(planRestoreSourceAccess({ ...observation, controller: null })).toBeNull();
  });
});
