/**
 * Fuzzes the parsers and planners by putting every JSON type in every field of the objects that users can
 * edit.
 *
 * @level nightly
 */
import { expect, it, jest } from '@jest/globals';
import { toPersistedRing, RingJsonError } from '../../../core/ring/ring-json.js';
import { parseRingMetadata } from '../../../core/ring/ring-metadata.js';
import { buildAccessStatus, parseAccessStatus } from '../../../operator/kubernetes/access/access-status.js';
import type { ApiObject } from '../../../operator/kubernetes/api/api-objects.js';
import { parseBackup, parseSchedule } from '../../../operator/kubernetes/backups/backup-objects.js';
import { failedBackupStatus } from '../../../operator/kubernetes/backups/plan-backups.js';
import { findTestRestoreReport } from '../../../operator/kubernetes/backups/test-restore-job.js';
import { certificateRequest } from '../../../operator/kubernetes/objects/certificate-request.js';
import { parseKvorumCluster } from '../../../operator/kubernetes/objects/cluster-spec.js';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { planStatus, isSameStatus } from '../../../operator/kubernetes/plans/plan-status.js';
import {
  parseRestore,
  parseRestoreProgress,
  rejectedRestoreStatus,
  buildRestoreStatus,
} from '../../../operator/kubernetes/restores/restore-objects.js';
import { decodeRingConfigMapData } from '../../../operator/kubernetes/ring-store/ring-encoding.js';
import { exampleResource } from '../../support/custom-resource-examples.js';
import { failedMutations } from '../../support/json-mutations.js';
import { buildObservedState, wallMs } from './observed-state-builder.js';

jest.setTimeout(120_000);

/** The API server validates metadata regardless of the CRD. */
const metadata = { name: 'kv', namespace: 'default', uid: 'uid-kv', generation: 1 };
const objectOf = (text: string): ApiObject => ({ ...(JSON.parse(text) as object), metadata });
const base = buildObservedState({ workers: [{}, {}, {}] });

it('the operator handles any fuzzed KvorumCluster object without weakening its authentication and TLS modes', async () => {
  const example = exampleResource('kvorumclusters');
  expect(parseKvorumCluster({ ...example, metadata }, null).problems).toEqual([]);
  const failures = await failedMutations(example, (text) => {
    const object = objectOf(text);
    const cluster = parseKvorumCluster(object, null);
    const observation = { ...base, cluster };
    const plan = planCluster(observation);
    const status = planStatus({ observation, ...plan, rejections: [] });
    isSameStatus(status ?? {}, cluster.status);
    JSON.stringify([plan.statefulSet, plan.supportingObjects, certificateRequest(cluster)]);
    JSON.stringify(parseAccessStatus(cluster.status));
    const { auth, tls } = cluster.spec;
    if (auth !== 'enforce' || tls !== 'required') throw new Error(`weakened to ${auth}, ${tls}`);
  });
  expect(failures).toEqual([]);
});

it.each([
  [
    'kvorumaccesses',
    (object: ApiObject) =>
      buildAccessStatus(object, {
        mode: 'enforce',
        problem: '',
        enforced: { text: '', isComplete: true },
        wallMs,
      }),
  ],
  ['kvorumbackups', (object: ApiObject) => failedBackupStatus(parseBackup(object), '', wallMs)],
  ['kvorumbackupschedules', parseSchedule],
  [
    'kvorumrestores',
    (object: ApiObject) => {
      const restore = parseRestore(object);
      return [
        buildRestoreStatus(restore, parseRestoreProgress(restore), wallMs),
        rejectedRestoreStatus(restore, '', wallMs),
      ];
    },
  ],
] as const)('the operator computes a status for fuzzed %s', async (resource, statusFor) => {
  const check = (text: string) => JSON.stringify(statusFor(objectOf(text)));
  expect(await failedMutations(exampleResource(resource), check)).toEqual([]);
});

it('a fuzzed ring ConfigMap is either accepted or rejected with a reason', async () => {
  const ring = buildObservedState({ workers: [{}] }).controller?.ring;
  const document = ring && toPersistedRing(ring);
  expect(decodeRingConfigMapData({ data: { 'ring.json': JSON.stringify(document) } }).record).toEqual(ring);
  const failures = await failedMutations(document, (text) => {
    try {
      decodeRingConfigMapData({ data: { 'ring.json': text } });
    } catch (error) {
      if (!(error instanceof RingJsonError)) throw error;
    }
  });
  expect(failures).toEqual([]);
});

it('fuzzed ring metadata is either discarded or parsed into a form that can be written back', async () => {
  const stores = [{ id: 'a', storeId: 'b', bootCount: 1, bootId: 'c', position: 1 }];
  const notes = {
    life: 'a',
    epochsAbove: 0,
    homes: ['a'],
    stores,
    losses: [{ partition: 0, code: 'a', epoch: 1, syncedEpoch: 1, lastSeq: 1 }],
  };
  const failures = await failedMutations(notes, (text) => {
    const parsed = parseRingMetadata(JSON.parse(text));
    expect(parseRingMetadata(JSON.parse(JSON.stringify(parsed)))).toEqual(parsed);
  });
  expect(failures).toEqual([]);
});

it('any fuzzed report of a test restore can be read without an exception', async () => {
  const failures = await failedMutations({ backup: 'a', keys: 1, seconds: 1, reason: '' }, (message) => {
    const report = findTestRestoreReport([
      { status: { containerStatuses: [{ name: 'test', state: { terminated: { message } } }] } },
    ]);
    return Object.values(report ?? {}).join();
  });
  expect(failures).toEqual([]);
});

it('the operator ignores or caps absurdly high worker counts implied by the StatefulSet, pod names or PVC names', () => {
  const statefulSet = { ...base.statefulSet, spec: { replicas: 2 ** 31 - 1 } };
  expect(planCluster({ ...base, statefulSet }).expected).toHaveLength(128);
  const pods = [...base.pods, { metadata: { name: 'kv-worker-999999' } }];
  expect(planCluster({ ...base, pods }).expected).toHaveLength(3);
  const claims = [{ metadata: { name: 'data-kv-worker-999999' } }];
  expect(planCluster({ ...base, statefulSet: null, controller: null, claims }).scale.replicas).toBe(3);
});
