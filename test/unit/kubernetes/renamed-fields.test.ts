/** Tests that the custom resources of release 0.2.0 keep their meaning. */
import { describe, expect, it } from '@jest/globals';
import type { ApiObject } from '../../../operator/kubernetes/api/api-objects.js';
import { parseBackup, parseSchedule } from '../../../operator/kubernetes/backups/backup-objects.js';
import { readCrds, type CustomResource } from '../../../operator/kubernetes/custom-resource-definition.js';
import { parseKvorumCluster } from '../../../operator/kubernetes/objects/cluster-spec.js';
import {
  effectiveSpec,
  emptyLastCompleteSpec,
  updateLastCompleteSpec,
} from '../../../operator/kubernetes/objects/last-complete-spec.js';
import { parseRestore, parseRestoreProgress } from '../../../operator/kubernetes/restores/restore-objects.js';
import {
  withCurrentFieldNames,
  withPreviousFieldNames,
} from '../../../operator/kubernetes/schemas/renamed-fields.js';
import type { StoredObject } from '../../support/fake-api/fake-objects.js';
import { pruned } from '../../support/fake-api/fake-pruning.js';
import { previousLoopbackField } from '../../support/previous-names.js';

const time = '2026-12-18T14:03:00.000Z';
const times = ['01', '02', '03', '04'].map((day) => `2026-12-${day}T00:00:00Z`);
const key = { secretName: 'key' };
const claim = { claim: { name: 'backups', folder: 'nightly' } };
const servedClaim = { claim: { ...claim.claim, host: expect.any(String), port: expect.any(Number) } };

/** Objects that use every name of release 0.2.0, with values other than the defaults. */
const cases: {
  resource: CustomResource;
  object: object;
  parse: (object: ApiObject) => object;
  parsed: object;
}[] = [
  {
    resource: 'kvorumclusters',
    object: {
      spec: {
        acceptLoss: '0a1b-2c3d',
        reads: 'confirmed',
        rebalance: { maxConcurrentCopies: 2 },
        clients: { auth: 'observe', names: ['kv.example'], [previousLoopbackField]: false },
        backup: { target: claim, log: { every: '30s', keep: '14d' } },
        restore: { target: claim, identity: key, store: 'shop/kv', backup: 'b', at: time },
      },
    },
    parse: (object) => {
      const { spec, problems } = parseKvorumCluster(object, 'kvorum:1');
      return { ...spec, problems, wanted: JSON.parse(spec.restore?.spec ?? '{}') as object };
    },
    parsed: {
      problems: [],
      acceptDataLoss: '0a1b-2c3d',
      readMode: 'quorum',
      maxConcurrentTransfers: 2,
      auth: 'permissive',
      certificateNames: ['kv.example'],
      allowUnauthenticatedLoopback: false,
      backup: { target: servedClaim, log: { everyMs: 30_000, keepMs: 14 * 86_400_000 } },
      restore: { claimName: 'backups', identitySecret: 'key' },
      wanted: { target: servedClaim, store: 'shop/kv', backup: 'b', at: Date.parse(time) },
    },
  },
  {
    resource: 'kvorumclusters',
    object: { spec: { clients: { auth: 'open' } } },
    parse: (object) => parseKvorumCluster(object, 'kvorum:1'),
    parsed: { problems: [], spec: { auth: 'disabled' } },
  },
  {
    resource: 'kvorumbackups',
    object: {
      spec: { deadline: '2h', keepUntil: time },
      status: { phase: 'Good', instant: times[0], endedAt: times[1] },
    },
    parse: parseBackup,
    parsed: {
      timeoutMs: 7_200_000,
      keepUntilMs: Date.parse(time),
      status: { phase: 'Completed', recoveryPoint: times[0], completedAt: times[1] },
    },
  },
  {
    resource: 'kvorumbackupschedules',
    object: {
      spec: { deadline: '2h', keep: { daily: 7 }, testRestore: { every: '12h', identity: key } },
      status: { lastTime: times[0], nextTime: times[1], testedTime: times[2], testTriedTime: times[3] },
    },
    parse: parseSchedule,
    parsed: {
      timeout: '2h',
      retention: { daily: 7 },
      testIntervalMs: 43_200_000,
      decryptionSecret: 'key',
      status: {
        lastScheduleTime: times[0],
        nextScheduleTime: times[1],
        lastSuccessfulTestTime: times[2],
        lastTestTime: times[3],
      },
    },
  },
  {
    resource: 'kvorumrestores',
    object: {
      spec: { prefix: '', store: 'shop/kv', backup: 'b', at: time, existing: 'replace' },
      status: { instant: time, endedAt: time, equal: 1, kept: 2, ownerless: 3, ended: 4 },
    },
    parse: (object) => ({ ...parseRestore(object), progress: parseRestoreProgress(parseRestore(object)) }),
    parsed: {
      problem: '',
      sourceCluster: 'shop/kv',
      backup: 'b',
      atMs: Date.parse(time),
      existing: 'replace',
      status: { completedAt: time, unchanged: 1, skipped: 2, ownerMissing: 3, expired: 4 },
      progress: { instantMs: Date.parse(time) },
    },
  },
];

const definitions = readCrds();

describe.each(cases)('$resource with the names of release 0.2.0', ({ resource, object, parse, parsed }) => {
  const current = withCurrentFieldNames(resource, object);

  it('the current CRD preserves both the field names of release 0.2.0 and the new field names', () => {
    for (const version of [object, current])
      expect(pruned(version as StoredObject, definitions[resource])).toEqual(version);
  });

  it('a custom resource with the field names of release 0.2.0 is parsed the same as one with the new names', () => {
    expect(parse(object)).toMatchObject(parsed);
    expect(parse(current as ApiObject)).toEqual(parse(object));
  });

  it('the operator writes the status of a custom resource under both the old and the new field names', () => {
    const { status: { phase: _phase, ...previous } = {} } = object as { status?: { phase?: string } };
    expect(withPreviousFieldNames(resource, current.status)).toEqual({ ...previous, ...current.status });
  });
});

describe('the operator’s saved copy of the spec', () => {
  const objectOf = (spec: object, generation: number, schema: object) =>
    ({ metadata: { uid: 'uid', generation }, spec, status: { schema } }) as ApiObject;
  const spec = {
    clients: { allowUnauthenticatedLoopback: false },
    backup: { target: { persistentVolumeClaim: { claimName: 'backups' } } },
  };
  const record = updateLastCompleteSpec(emptyLastCompleteSpec, objectOf(spec, 1, { revision4: true }), 4);

  it('supplies the fields that an outdated CRD has pruned from the custom resource', () => {
    const object = objectOf({ clients: {}, backup: { target: {} } }, 2, {});
    expect(effectiveSpec(updateLastCompleteSpec(record, object, 4), object)).toEqual(spec);
  });

  it('does not override a field that the custom resource sets under its deprecated name', () => {
    const object = objectOf({ clients: { [previousLoopbackField]: true }, backup: { target: claim } }, 2, {});
    expect(updateLastCompleteSpec(record, object, 4).retained).toEqual({});
  });
});

it('the operator ignores a backup retention policy entirely if any part of it is invalid', () => {
  expect(
    parseSchedule({ spec: { retention: { daily: 1, yearly: '10' } } } as ApiObject).retention,
  ).toBeNull();
});
