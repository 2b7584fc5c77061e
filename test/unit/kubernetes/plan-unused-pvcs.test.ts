/** Tests each precondition for deleting a worker's PVC that was never bound or has been drained. */
import { describe, expect, it } from '@jest/globals';
import type { VolumeClaim } from '../../../operator/kubernetes/api/api-objects.js';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { buildObservedState, wallMs, type StateDescription } from './observed-state-builder.js';

const ago = (seconds: number) => new Date(wallMs - seconds * 1_000).toISOString();

function claim(ordinal: number, phase: string, spec: VolumeClaim['spec'] = {}, ageSeconds = 60): VolumeClaim {
  return {
    metadata: { name: `data-kv-worker-${ordinal}`, creationTimestamp: ago(ageSeconds) },
    spec: { storageClassName: 'typo', resources: { requests: { storage: '10Gi' } }, ...spec },
    status: { phase },
  };
}

function deleted(description: StateDescription, setAgeSeconds = 2): string[] {
  const observation = buildObservedState(description);
  Object.assign(observation.statefulSet?.metadata ?? {}, { creationTimestamp: ago(setAgeSeconds) });
  return planCluster(observation).unusedPvcs.map((unused) => unused.claim);
}

describe('a pending PVC of another StorageClass', () => {
  const spec = { workers: 1, storage: { className: 'fast' } };
  const base: StateDescription = { spec, workers: [{ pod: 'unready' }], claims: [claim(0, 'Pending')] };

  it('is deleted, even if no ring exists', () => {
    expect(deleted({ ...base, noRing: true })).toEqual(['data-kv-worker-0']);
  });

  it('is kept if the current StatefulSet has created it', () => {
    expect(deleted(base, 61)).toEqual([]);
  });

  it.each<[string, Partial<StateDescription>]>([
    ['it has been bound', { claims: [claim(0, 'Bound')] }],
    ['its volume is lost', { claims: [claim(0, 'Lost')] }],
    ['it names a volume', { claims: [claim(0, 'Pending', { volumeName: 'pv' })] }],
    ['it selects a volume', { claims: [claim(0, 'Pending', { selector: {} })] }],
    ['it is restored from a snapshot', { claims: [claim(0, 'Pending', { dataSource: { name: 's' } })] }],
    ['it is new', { claims: [claim(0, 'Pending', {}, 5)] }],
    ['the spec names its class', { spec: { workers: 1, storage: { className: 'typo' } } }],
    ['its pod is scheduled', { workers: [{ pod: 'unready', node: 'n1' }] }],
    ['the cluster is paused', { spec: { ...spec, paused: true } }],
  ])('is kept if %s', (_title, change) => {
    expect(deleted({ ...base, ...change })).toEqual([]);
  });
});

describe('the PVC of a removed worker', () => {
  const spec = { workers: 3, storage: { whenScaled: 'Delete' } };
  const base: StateDescription = {
    spec,
    workers: [{}, {}, {}],
    claims: [claim(2, 'Bound'), claim(3, 'Bound')],
  };

  it('is deleted if whenScaled is Delete', () => {
    expect(deleted(base)).toEqual(['data-kv-worker-3']);
  });

  it.each<[string, Partial<StateDescription>]>([
    ['whenScaled is not set', { spec: { workers: 3 } }],
    ['a data loss was accepted', { spec: { ...spec, acceptDataLoss: '0000-0000' } }],
    ['the worker is wanted again', { spec: { ...spec, workers: 4 } }],
    ['the worker still has replicas', { workers: [{}, {}, {}, { pod: 'none' }], replicas: 3 }],
    ['its pod is terminating', { workers: [{}, {}, {}, { pod: 'terminating', holds: false }], replicas: 3 }],
    ['a partition is under-replicated', { underReplicated: 1 }],
    ['the ring is unknown', { noRing: true }],
    ['the controller has just started', { settled: false }],
    ['the StatefulSet is missing', { replicas: null }],
  ])('is kept if %s', (_title, change) => {
    expect(deleted({ ...base, ...change })).toEqual([]);
  });
});
