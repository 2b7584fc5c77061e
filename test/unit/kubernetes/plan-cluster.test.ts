/**
 * Tests cluster planning: the worker count, worker addresses and zones, and volume expansion and deletion.
 */
import { describe, expect, it } from '@jest/globals';
import type { VolumeClaim } from '../../../operator/kubernetes/api/api-objects.js';
import { volumeWarnings } from '../../../operator/kubernetes/plans/plan-volume-expansion.js';
import { trimNode } from '../../../operator/kubernetes/objects/nodes.js';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { buildObservedState, type StateDescription } from './observed-state-builder.js';

function claim(ordinal: number, fields: { size?: string; node?: string; phase?: string } = {}): VolumeClaim {
  const { size = '10Gi', node, phase = 'Bound' } = fields;
  return {
    metadata: {
      name: `data-kv-worker-${ordinal}`,
      uid: `claim-${ordinal}`,
      ...(node === undefined ? {} : { annotations: { 'volume.kubernetes.io/selected-node': node } }),
    },
    spec: { resources: { requests: { storage: size } } },
    status: { phase, capacity: { storage: size } },
  };
}

const replicasOf = (overrides: StateDescription) => {
  const spec: object = planCluster(buildObservedState(overrides)).statefulSet?.body.spec ?? {};
  return 'replicas' in spec ? spec.replicas : undefined;
};

describe('the scaling plan for a cluster', () => {
  it('starts with the worker count in the spec', () => {
    expect(replicasOf({ spec: { workers: 5 }, workers: [], replicas: null, noRing: true })).toBe(5);
  });

  it('keeps a pod for every existing worker volume while the ring configuration is unknown', () => {
    const claims = [claim(0), claim(5), { metadata: { name: 'data-other-worker-9' } }];
    expect(replicasOf({ spec: { workers: 4 }, workers: [], replicas: null, noRing: true, claims })).toBe(6);
  });

  it('does not scale down while the ring configuration is unknown', () => {
    const workers = [{}, {}, {}, {}, {}, {}];
    expect(replicasOf({ spec: { workers: 4 }, workers, noRing: true })).toBe(6);
  });

  it('keeps workers that have replicas and marks them for removal', () => {
    const overrides = { spec: { workers: 3 }, workers: [{}, {}, {}, { holds: false }, {}, { holds: false }] };
    expect(replicasOf(overrides)).toBe(5);
    const { scale, expected } = planCluster(buildObservedState(overrides));
    expect(scale.shrinks).toBe(true);
    // The last worker has no replicas, but must not be assigned any while it still exists.
    expect(expected.map(({ desiredState }) => desiredState)).toEqual([
      'stay',
      'stay',
      'stay',
      'remove',
      'remove',
      'remove',
    ]);
  });

  it('keeps a terminating worker in the list of expected workers, marked for removal', () => {
    const workers: StateDescription['workers'] = [{}, {}, {}, { holds: false, pod: 'terminating' }];
    const { expected, scale, view } = planCluster(
      buildObservedState({ spec: { workers: 3 }, workers, replicas: 3 }),
    );
    expect(expected.map(({ desiredState }) => desiredState)).toEqual(['stay', 'stay', 'stay', 'remove']);
    expect(scale.leaving).toEqual([]);
    expect(view.workers).toHaveLength(3);
  });

  it('recreates a worker that still has replicas after an external scale-down', () => {
    expect(replicasOf({ spec: { workers: 3 }, workers: [{}, {}, {}, { pod: 'none' }], replicas: 3 })).toBe(4);
  });

  it('never scales below the replication factor', () => {
    const plan = (spec: object) => planCluster(buildObservedState({ spec, workers: [{}, {}, {}] }));
    expect(plan({ workers: 2 }).scale).toMatchObject({ wanted: 3, replicas: 3, leaving: [] });
    expect(plan({ workers: 2, replicationFactor: 3 }).statefulSet).toBeNull();
  });

  it('leaves the volume claim template unchanged', () => {
    const observation = buildObservedState({ spec: { storage: { size: '20Gi' } }, workers: [{}, {}, {}] });
    const template = { spec: { resources: { requests: { storage: '10Gi' } }, storageClassName: 'fast' } };
    const spec = { ...observation.statefulSet?.spec, volumeClaimTemplates: [template] };
    const { statefulSet } = planCluster({
      ...observation,
      statefulSet: { ...observation.statefulSet, spec },
    });
    expect(statefulSet?.body).toMatchObject({ spec: { volumeClaimTemplates: [template] } });
  });
});

describe('the worker list that the operator passes to the controller', () => {
  it('addresses each worker by its pod IP, falling back to its last known address and then its DNS name', () => {
    const { expected } = planCluster(
      buildObservedState({
        workers: [{ pod: 'none' }, { ip: '10.0.0.2' }, { pod: 'none' }, { pod: 'unready', ip: '10.0.0.4' }],
      }),
    );
    expect(expected.map(({ host }) => host)).toEqual([
      '10.0.0.9',
      '10.0.0.2',
      'kv-worker-2.kv-worker.default.svc',
      '10.0.0.4',
    ]);
    expect(expected.map(({ ready }) => ready)).toEqual([false, true, false, false]);
    expect(expected[1]).toMatchObject({ id: 'kv-worker-1', peerPort: 7_400, clientPort: 8_080 });
  });

  const locations = (state: StateDescription) =>
    planCluster(buildObservedState(state)).expected.map(({ zone, node }) => `${zone}/${node}`);

  it('reports the zone and the node of each worker, regardless of nodes without workers', () => {
    const workers = [{ node: 'n1' }, { node: 'n2' }, { node: 'n3' }, { pod: 'none' as const }];
    const zones = { n1: 'a', n2: 'a', n3: '' };
    const expected = ['a/n1', 'a/n2', '/n3', '/'];
    expect(locations({ workers, zones })).toEqual(expected);
    expect(locations({ workers, zones: { ...zones, other: 'b', another: 'c' } })).toEqual(expected);
  });

  it('keeps the last location of a worker whose pod is pending or whose node is not listed', () => {
    expect(locations({ workers: [{ pod: 'unready' }], zones: {} })[0]).toBe('known/last');
    expect(locations({ workers: [{ node: 'new' }], zones: {} })[0]).toBe('known/new');
  });
});

describe('volumes', () => {
  it('are expanded to the requested size once they are bound', () => {
    const claims = [claim(0), claim(1, { size: '20Gi' }), claim(2, { phase: 'Pending' })];
    const { expansions: growth } = planCluster(
      buildObservedState({ spec: { storage: { size: '20Gi' } }, workers: [{}, {}, {}], claims }),
    );
    expect(growth).toEqual([{ claim: 'data-kv-worker-0', from: '10Gi', to: '20Gi' }]);
  });

  it.each([
    ['1.1Gi', '1181116006400m'],
    ['1.0001Gi', '1073849198183m'],
    ['2G', '2e9'],
  ])('of %s can be expanded although the API server returns %s', (size, stored) => {
    const stateWith = (requested: string) =>
      buildObservedState({
        spec: { storage: { size: requested } },
        workers: [{}],
        claims: [claim(0, { size: stored })],
      });
    expect(planCluster(stateWith(size)).expansions).toEqual([]);
    expect(volumeWarnings(stateWith(size))).toEqual([]);
    const expansion = { claim: 'data-kv-worker-0', from: stored, to: '20Gi' };
    expect(planCluster(stateWith('20Gi')).expansions).toEqual([expansion]);
  });

  it('are never shrunk, and are reported when they exceed the requested size', () => {
    const claims = [claim(0), claim(1, { size: '20Gi' })];
    const reported = (size: string) =>
      volumeWarnings(buildObservedState({ spec: { storage: { size } }, workers: [{}, {}], claims }));
    expect(reported('10Gi')).toEqual(['PVC data-kv-worker-1 cannot shrink from 20Gi to 10Gi']);
    expect(reported('20Gi')).toEqual([]);
    expect(planCluster(buildObservedState({ workers: [{}, {}], claims })).expansions).toEqual([]);
  });

  it.each<{ name: string; change: Partial<StateDescription>; given: boolean }>([
    { name: 'its node is gone', change: {}, given: true },
    { name: 'its node exists', change: { zones: { gone: '', n2: '' } }, given: false },
    { name: 'the list of nodes is unknown', change: { zones: undefined }, given: false },
    {
      name: 'its pod is on a node',
      change: { workers: [{ pod: 'unready', state: 'unreachable', node: 'n2' }, {}, {}] },
      given: false,
    },
    { name: 'its worker sends heartbeats', change: { workers: [{ pod: 'unready' }, {}, {}] }, given: false },
    { name: 'the controller is still waiting for heartbeats', change: { settled: false }, given: false },
    { name: 'there is no ring', change: { noRing: true }, given: false },
    { name: 'the cluster is paused', change: { spec: { paused: true } }, given: false },
  ])('are deleted only if their node is certainly gone: $name', ({ change, given }) => {
    const claims = [claim(0, { node: 'gone' }), claim(1, { node: 'n2' })];
    const workers: StateDescription['workers'] = [
      { pod: 'unready', state: 'unreachable' },
      { node: 'n2' },
      { node: 'n2' },
    ];
    const { replacements } = planCluster(
      buildObservedState({ workers, claims, zones: { n2: '' }, ...change }),
    );
    expect(replacements.map(({ worker }) => worker.id)).toEqual(given ? ['kv-worker-0'] : []);
  });

  it.each([
    ['kubernetes.io/hostname', 'gone', 1],
    ['storage.example/node', 'last', 1],
    ['kubernetes.io/hostname', 'host-n2', 0],
    ['topology.kubernetes.io/zone', 'zone-without-nodes', 0],
  ])('that were statically provisioned for %s=%s cause %i replacements', (key, value, count) => {
    const state = buildObservedState({
      workers: [{ pod: 'unready', state: 'unreachable' }, { node: 'n2' }, { node: 'n2' }],
      claims: [{ ...claim(0), spec: { volumeName: 'pv' } }],
      zones: { n2: '' },
    });
    const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }];
    const volumes = new Map([['pv', { spec: { nodeAffinity: { required: { nodeSelectorTerms } } } }]]);
    expect(planCluster(state).replacements).toEqual([]);
    expect(planCluster({ ...state, volumes }).replacements).toHaveLength(count);
  });
});

describe('a volume that may have the only copy of some writes', () => {
  const review = { 'kvorum.dev/needs-review': 'true' };
  /** Plans for workers on the nodes a, b, a and a, while node c is empty. The arguments describe the last worker. */
  function plan(needsReview: boolean | null, annotations: Record<string, string>) {
    const workers = [{ node: 'a' }, { node: 'b' }, { node: 'a' }, { node: 'a', holds: false }];
    const claims = [claim(2), { metadata: { name: 'data-kv-worker-3', annotations } }].map((one) => ({
      ...one,
      spec: { volumeName: 'local' },
    }));
    const observation = buildObservedState({ workers, claims, zones: { a: '', b: '', c: '' } });
    Object.assign(observation.controller?.status.workers[3] ?? {}, { needsReview });
    const volume = { spec: { nodeAffinity: { required: { nodeSelectorTerms: [] } } } };
    return planCluster({ ...observation, volumes: new Map([['local', volume]]) });
  }

  it('is not selected for a move, even while its worker does not report', () => {
    expect(plan(true, {}).pvcMetadata.at(-1)?.metadata.annotations).toEqual(review);
    expect(plan(true, {}).replacement.vacating).toEqual(['kv-worker-2']);
    expect(plan(null, review).replacement.vacating).toEqual(['kv-worker-2']);
    expect(plan(false, review).replacement.vacating).toEqual(['kv-worker-3']);
  });

  it('blocks its requested replacement, but no other move', () => {
    expect(plan(true, { 'kvorum.dev/replace': 'true' }).replacement.vacating).toEqual(['kv-worker-2']);
    expect(plan(true, { 'kvorum.dev/replace': 'true' }).replacement.message).toContain(
      'waiting for a review',
    );
  });
});

it.each([
  [1_000, ''],
  [600_000, 'kv-worker-1'],
])('%i ms after the deletion of a failing pod, the worker to move is "%s"', (agoMs, expected) => {
  const state = buildObservedState({
    workers: [{ node: 'a' }, { node: 'a' }, { node: 'b' }, { pod: 'broken' }],
    claims: [{ ...claim(1), spec: { volumeName: 'pv' } }],
    zones: { a: '', b: '', c: '' },
  });
  const deletionTimestamp = new Date(state.wallMs - agoMs).toISOString();
  Object.assign(state.pods[3]?.metadata ?? {}, { deletionTimestamp });
  const { record } = planCluster({ ...state, volumes: new Map([['pv', {}]]) }).replacement;
  expect(record?.split('/')[0] ?? '').toBe(expected);
});

describe('a worker that has been pending for longer than the replacement delay', () => {
  /** Plans for running workers on the nodes a, a and b, and a pending one that needs node c. */
  function plan({ isBound = true, claimCreatedAt = '2026-01-01T00:00:00Z', hasFailedMove = false }) {
    const metadata = { name: 'data-kv-worker-3', creationTimestamp: claimCreatedAt };
    const state = buildObservedState({
      spec: { workers: 4, replacementDelaySeconds: 30 },
      workers: [{ node: 'a' }, { node: 'a' }, { node: 'b' }, { pod: 'unready', holds: false }],
      claims: [claim(1), ...(isBound ? [{ metadata }] : [])].map((one) => ({
        ...one,
        spec: { volumeName: 'pv' },
      })),
      zones: { a: '', b: '', c: '', old: '' },
    });
    const key = 'kubernetes.io/hostname';
    Object.assign(state.pods[3] ?? {}, { spec: { nodeSelector: { [key]: 'host-c' } } });
    const record = `kv-worker-3/earlier/zone/targets/0/${state.wallMs}`;
    if (hasFailedMove)
      Object.assign(state.statefulSet?.metadata ?? {}, { annotations: { 'kvorum.dev/last-move': record } });
    const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'In', values: ['host-old'] }] }];
    const volumes = new Map([['pv', { spec: { nodeAffinity: { required: { nodeSelectorTerms } } } }]]);
    return planCluster({ ...state, volumes }).replacement.message;
  }

  it('gets a new volume if its own node selector excludes the old one', () => {
    expect(plan({})).toContain('Replacing kv-worker-3');
  });

  it('is replaced despite an unsuccessful move, unless that move left it pending', () => {
    expect(plan({ hasFailedMove: true })).toContain('Replacing kv-worker-3');
    expect(plan({ hasFailedMove: true, claimCreatedAt: '2026-01-01T00:59:00Z' })).toBe('');
  });

  it('prevents the move of running workers while it has no volume', () => {
    expect(plan({ isBound: false })).toBe('');
  });
});

it('the target of a rollout stays in service while another worker is down', () => {
  const state = buildObservedState({
    workers: [{ outdated: true }, {}, {}, { pod: 'unready', state: 'unreachable' }],
    mark: 'kv-worker-0/pod-0',
  });
  expect(planCluster(state).expected[0]?.desiredState).toBe('stay');
});

it('a cluster of the largest size can have a temporary worker', () => {
  const workers = Array.from({ length: 65 }, () => ({}));
  expect(planCluster(buildObservedState({ workers, spec: { workers: 64 } })).expected).toHaveLength(65);
});

describe('with two workers on each of the nodes a and b', () => {
  /** Returns the change of the move annotation, given an attempt that was recorded just now. */
  function plan(pod: string, full: string) {
    const state = buildObservedState({
      workers: ['a', 'a', 'b', 'b'].map((node) => ({ node })),
      claims: [{ ...claim(3), spec: { volumeName: 'pv' } }],
      zones: { a: '', b: '', c: '' },
    });
    const last = `kv-worker-1/${pod}/node/digest/${state.wallMs}/${state.wallMs}/${full}`;
    Object.assign(state.statefulSet?.metadata ?? {}, { annotations: { 'kvorum.dev/last-move': last } });
    return planCluster({ ...state, volumes: new Map([['pv', {}]]) }).replacement.record;
  }

  it('a move that ended on an occupied node delays the next one', () => {
    expect(plan('deleted', 'a,b')).toBeUndefined();
  });

  it('a move to a free node has succeeded, although another worker has followed', () => {
    expect(plan('deleted', 'b,c')).toBeNull();
  });

  it('a move that never started does not delay the move of another worker', () => {
    expect(plan('pod-1', 'a,c')).toMatch(/^kv-worker-3\/pod-3\/node\/.*\/a,b$/);
  });
});

it.each([
  ['ready', 3],
  ['withdrawn', 4],
] as const)('a scale-down with a remaining pod that is %s leaves %i pods', (pod, replicas) => {
  const workers = [{ node: 'a' }, { node: 'b', pod }, { node: 'c' }, { node: 'a', holds: false }];
  const state = buildObservedState({ spec: { workers: 3, replacementDelaySeconds: 600 }, workers });
  expect(planCluster(state).scale.replicas).toBe(replicas);
});

describe('after a long absence of the worker on the node c', () => {
  /** Returns the message of the replacement while the worker whose volume is on c has not started. */
  function plan(
    nodes: string[],
    scheduledAt?: string,
    { zones = [''], nodeReadyAt = '', second = 'b' } = {},
  ) {
    const state = buildObservedState({
      workers: [{ node: 'a' }, { node: second }, { pod: 'unready', holds: false }, { node: 'a' }],
      claims: [2, 3].map((ordinal) => ({ ...claim(ordinal), spec: { volumeName: `pv-${ordinal}` } })),
      zones: Object.fromEntries(nodes.map((name, index) => [name, zones[index] ?? ''])),
    });
    if (scheduledAt !== undefined) {
      const conditions = [{ type: 'PodScheduled', status: 'True', lastTransitionTime: scheduledAt }];
      Object.assign(state.pods[2] ?? {}, { spec: { nodeName: 'c' }, status: { conditions } });
    }
    const status = { conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: nodeReadyAt }] };
    const node = state.nodes?.get('c') ?? {};
    Object.assign(state.controller?.ring?.members ?? {}, { 'kv-worker-2': { zone: '', node: 'c' } });
    Object.assign(node, trimNode({ ...node, status }));
    const localTo = (host: string) => {
      const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [host] }];
      return { spec: { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } } };
    };
    const volumes = new Map(Object.entries({ 'pv-2': localTo('host-c'), 'pv-3': localTo('host-a') }));
    return planCluster({ ...state, volumes, wallMs: Date.parse('2026-01-01T02:00:00Z') }).replacement.message;
  }

  it('no running worker is moved to c while its own worker waits for the scheduler', () => {
    expect(plan(['a', 'b', 'c'])).toBe('');
    expect(plan(['a', 'b', 'c', 'd'])).toContain('Replacing kv-worker-3');
  });

  it('its worker has the replacement delay to start once it is scheduled', () => {
    expect(plan(['a', 'b', 'c', 'd'], '2026-01-01T01:59:59Z')).toBe('');
    expect(plan(['a', 'b', 'c', 'd'], '2026-01-01T01:58:00Z')).toContain('Replacing kv-worker-3');
  });

  it('its worker has the replacement delay to start once the node is ready again', () => {
    const planAt = (nodeReadyAt: string) =>
      plan(['a', 'b', 'c', 'd'], '2026-01-01T01:00:00Z', { nodeReadyAt });
    expect(planAt('2026-01-01T01:59:59Z')).toBe('');
    expect(planAt('2026-01-01T01:58:00Z')).toContain('Replacing kv-worker-3');
  });

  it('its worker has the replacement delay to be scheduled once the node is ready again', () => {
    expect(plan(['a', 'b', 'c', 'd'], undefined, { nodeReadyAt: '2026-01-01T01:59:59Z' })).toBe('');
  });

  it('a move that is needed even after its recovery does not wait for it', () => {
    expect(plan(['a', 'b', 'c'], '2026-01-01T01:00:00Z', { second: 'a' })).toContain('Replacing kv-worker-3');
  });

  it('no running worker is moved to c while its own worker stays unready', () => {
    expect(plan(['a', 'b', 'c'], '2026-01-01T01:00:00Z')).toBe('');
  });

  it.each([
    ['south', 'zone'],
    ['north', 'node'],
    ['east', 'node'],
  ])('while it is unready in north, a free node in %s is used to tolerate the loss of a %s', (zone, goal) => {
    const message = plan(['a', 'b', 'c', 'd'], '2026-01-01T01:00:00Z', {
      zones: ['east', 'west', 'north', zone],
    });
    expect(message).toContain(
      `Replacing kv-worker-3 because the cluster cannot tolerate the loss of a ${goal}`,
    );
  });
});
