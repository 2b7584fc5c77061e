/**
 * Tests ring recovery from workers: which ring replaces a lost persisted ring, and which workers must
 * respond.
 */
import { describe, expect, it } from '@jest/globals';
import {
  planRingRecovery,
  type RingRecoveryInput,
  type RingRecoveryResponse,
} from '../../../core/control/ring/plan-ring-recovery.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

const epoch = 7;
const workers = ['a', 'b', 'c', 'd'];

/**
 * Builds a ring with two partitions, on `a`, `b`, `c` and on `b`, `c`, `d`. Store IDs are `prefix` followed
 * by the worker ID.
 */
function ring(
  change: Partial<RingRecord> = {},
  prefix = 's',
  epochs: [number, number] = [epoch, 5],
): RingRecord {
  const partitions = [workers.slice(0, 3), workers.slice(1)].map((ids, partition) => ({
    epoch: epochs[partition] ?? 0,
    attempt: epochs[partition] ?? 0,
    primary: { id: ids[0] ?? '', storeId: `${prefix}${ids[0]}`, bootCount: 1 },
    voters: ids.map((id) => ({ id, storeId: `${prefix}${id}` })),
    learners: [],
  }));
  return {
    formatVersion: oldestDataFormat,
    clusterId: 'cluster',
    version: 20,
    epochCounter: 9,
    partitionCount: 2,
    replicationFactor: 3,
    members: {},
    partitions,
    ...change,
  };
}

function holder(
  id: string,
  change: Partial<RingRecoveryResponse> & { promised?: number; synced?: number } = {},
): RingRecoveryResponse {
  const { promised = 0, synced = 0, ...rest } = change;
  const replica = { promisedEpoch: promised, syncedEpoch: synced, lastSeq: 1, corrupt: false };
  const replicas = new Map([0, 1].map((partition) => [partition, replica]));
  return { id, storeId: `s${id}`, ring: ring(), home: 'here', isDistrusted: false, replicas, ...rest };
}

function plan(holders: RingRecoveryResponse[], change: Partial<RingRecoveryInput> = {}) {
  const { ring: found, missing } = planRingRecovery({
    holders,
    expected: workers,
    home: 'here',
    outdated: null,
    ...change,
  });
  return { version: found?.version ?? null, missing };
}

const fresh = { storeId: 'new', ring: null, home: '' };

describe('recovery of the ring configuration from the workers', () => {
  it('proceeds when one worker is down or has a new disk', () => {
    expect(plan(['b', 'c', 'd'].map((id) => holder(id)))).toEqual({ version: 20, missing: [] });
    expect(plan([holder('a', fresh), ...['b', 'c', 'd'].map((id) => holder(id))]).missing).toEqual([]);
  });

  it('waits while half of the workers are down', () => {
    expect(plan([holder('b'), holder('c')]).missing).toEqual(['a', 'd']);
  });

  it('waits for a worker that is down if that worker may have a newer ring configuration', () => {
    const cut = { promised: epoch + 1 };
    const holders = ['b', 'c', 'd'].map((id) => holder(id, { ...cut, synced: epoch + 1 }));
    expect(plan(holders).missing).toEqual(['a']);
    expect(plan(['b', 'c', 'd'].map((id) => holder(id, cut))).missing).toEqual([]);
    expect(plan([...holders, holder('a')]).missing).toEqual([]);
  });

  it('does not wait for a worker that lost its disk if an interrupted failover cannot have changed the set of voters', () => {
    const cut = { promised: epoch + 1 };
    const three = ring({ partitions: ring().partitions.slice(0, 1) });
    const holders = [holder('b', { ...cut, ring: three }), holder('c', { ...cut, ring: three })];
    const expected = ['a', 'b', 'c'];
    expect(plan([...holders, holder('a', fresh)], { expected }).missing).toEqual([]);
    const rejoined = holder('a', { ...fresh, ...cut });
    expect(plan([...holders, rejoined], { expected }).missing).toEqual([]);
    const joined = holder('d', { ...cut, ring: three });
    expect(plan([...holders, joined], { expected: [...expected, 'd'] }).missing).toEqual(['a']);
  });

  it('can proceed with one of a partition’s two replicas lost if the other workers rule out a newer configuration', () => {
    const partitions = [
      ['a', 'b'],
      ['c', 'd'],
      ['b', 'c'],
    ].map((ids) => ({
      ...{ epoch, attempt: epoch, primary: { id: '', storeId: '', bootCount: 1 }, learners: [] },
      voters: ids.map((id) => ({ id, storeId: `s${id}` })),
    }));
    const two = { ring: ring({ partitions, replicationFactor: 2 }), promised: epoch + 1 };
    const others = [holder('b', two), holder('c', two)];
    const gone = holder('a', fresh);
    expect(plan([gone, ...others, holder('d', two)]).missing).toEqual([]);
    expect(plan([gone, ...others, holder('d', { ...two, synced: epoch + 1 })]).missing).toEqual(['a']);
    expect(plan([gone, ...others, holder('d', { ...two, isDistrusted: true })]).missing).toEqual(['a']);
    expect(plan([gone, ...others, holder('d', fresh)]).missing).toEqual(['a', 'd']);
    const single = { ...two, ring: ring({ partitions, replicationFactor: 1 }) };
    expect(plan([gone, ...['b', 'c', 'd'].map((id) => holder(id, single))]).missing).toEqual(['a']);
  });

  it('ignores a disk that may have been rolled back when deciding which ring configuration is the latest', () => {
    const newer = ring({}, 's', [epoch, epoch + 2]);
    const cut = { ring: newer, promised: epoch + 1 };
    const holders = [holder('b', cut), holder('c', cut)];
    expect(plan([...holders, holder('d', { ring: newer })]).missing).toEqual([]);
    expect(plan([...holders, holder('d', { ring: newer, isDistrusted: true })]).missing).toEqual(['a']);
  });

  it('takes the latest known configuration of each partition', () => {
    const older = ring({ version: 19 }, 's', [epoch - 1, 6]);
    const found = planRingRecovery({
      holders: [holder('a'), holder('b', { ring: older }), holder('c'), holder('d')],
      expected: workers,
      home: 'here',
      outdated: ring({ version: 21 }, 's', [epoch + 1, 1]),
    });
    expect(found.ring?.version).toBe(21);
    expect(found.ring?.partitions.map((record) => record.epoch)).toEqual([epoch + 1, 6]);
  });
});

describe('during recovery of the ring configuration, a volume left over from an earlier cluster', () => {
  const partitions = ring().partitions.map((record) => ({
    ...record,
    voters: [{ id: 'a', storeId: 'olda' }],
  }));
  const single = ring({ version: 99, replicationFactor: 1, partitions });
  const leftOver = holder('a', { storeId: 'olda', ring: single });

  it('is ignored, even if its ring configuration has a higher version', () => {
    expect(plan([leftOver, ...['b', 'c', 'd'].map((id) => holder(id))])).toEqual({
      version: 20,
      missing: [],
    });
  });

  it('is not used as the source while other workers have not responded', () => {
    expect(plan([leftOver]).missing).toEqual(['b', 'c', 'd']);
    expect(plan([leftOver, holder('b', fresh)]).missing).toEqual(['c', 'd']);
  });
});

describe('during recovery of the ring configuration, local stores from another deployment', () => {
  const there = { home: 'there' };

  it('are ignored if at least one local store belongs to the current deployment', () => {
    const copies = ['a', 'b', 'c'].map((id) => holder(id, there));
    expect(plan([...copies, holder('d')]).missing).toEqual(['a', 'b', 'c']);
  });

  it('are used if every worker has responded and none has data from the current deployment', () => {
    const moved = ['a', 'b', 'c'].map((id) => holder(id, there));
    expect(plan(moved).missing).toEqual(['d']);
    const { missing, homes } = planRingRecovery({
      holders: [...moved, holder('d', fresh)],
      expected: workers,
      home: 'here',
      outdated: null,
    });
    expect({ missing, homes }).toEqual({ missing: [], homes: ['there'] });
  });
});
