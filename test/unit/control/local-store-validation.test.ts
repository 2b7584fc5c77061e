/**
 * Tests how a controller validates a local store before allowing it to vote. The simulation covers this
 * poorly, because there peers also validate the store and usually have the same information.
 */
import { beforeEach, describe, expect, it } from '@jest/globals';
import type { ControlEffect } from '../../../core/control/control-event.js';
import { LocalStoreRegistry } from '../../../core/control/workers/local-store-registry.js';
import {
  recordWorkerIdentity,
  WorkerDirectory,
  type WorkerRecord,
} from '../../../core/control/workers/worker-directory.js';
import { assert } from '../../../core/assert.js';
import type { WorkerReportOf } from '../../../core/protocol/messages/control-message.js';
import {
  parseRingMetadata,
  type WorkerDiskRecord,
  type RingMetadata,
} from '../../../core/ring/ring-metadata.js';
import type { PartitionRecord, RingRecord } from '../../../core/ring/ring-record.js';
import { PlannerFixture } from './planner-fixture.js';

type StoreReport = WorkerReportOf<'store'>;

const storeId = 'sc';
/** Three boots, which started at positions 0, 10 and 20. */
const runs = [1, 2, 3].map((bootCount) => ({
  bootCount,
  bootId: `run-${bootCount}`,
  startPosition: 10 * (bootCount - 1),
}));

let effects: ControlEffect[];
let workers: WorkerDirectory;
let register: LocalStoreRegistry;
let record: RingRecord;

beforeEach(() => {
  effects = [];
  workers = new WorkerDirectory();
  register = new LocalStoreRegistry('controller', 'here', workers, (effect) => effects.push(effect));
  ({ record } = new PlannerFixture().view());
});

/** Builds the report that the local store sends in boot `bootCount`, listing all boots up to that one. */
function reportOf(bootCount: number, change: Partial<StoreReport> = {}): StoreReport {
  const listed = runs.slice(0, bootCount);
  const run = { bootCount, bootId: `run-${bootCount}` };
  const state = {
    home: '',
    position: 25,
    runs: listed,
    votes: false,
    distrustReason: '',
    hasDiskPressure: false,
  };
  return { type: 'store', retirement: '', storeId, ...run, ...state, quarantined: [], ...change };
}

function receiveReport(report: StoreReport, at: number): WorkerRecord {
  const worker = workers.ensure('c', 0);
  assert(worker !== undefined, 'there is room for a worker');
  recordWorkerIdentity(worker, report.storeId, report.bootCount);
  register.recordReport(worker, report, at);
  return worker;
}

function notesOf(...stores: Partial<WorkerDiskRecord>[]): RingMetadata {
  const defaults = { id: 'c', storeId, bootCount: 3, bootId: 'run-3', position: 25 };
  return {
    life: 'life',
    epochsAbove: 0,
    homes: ['here'],
    stores: stores.map((store) => ({ ...defaults, ...store })),
  };
}

/** Returns the verdicts sent to the worker: '' if it may vote, otherwise the reason why not. */
function responses(readAt: number): string[] {
  effects.length = 0;
  register.compare(record, readAt);
  return effects.flatMap((effect) =>
    effect.type === 'send' && effect.request.type === 'compared' ? [effect.request.distrustReason] : [],
  );
}

describe('the controller’s check of a restarted worker for a rolled-back disk', () => {
  it('waits until the controller has reloaded the ring configuration', () => {
    register.inherit(notesOf({ bootCount: 1, bootId: 'run-1', position: 5 }));
    receiveReport(reportOf(2), 100);
    expect(responses(99)).toEqual([]);
    register.inherit(notesOf({}));
    expect(responses(100)).toEqual([expect.stringContaining('known boot is missing')]);
  });

  it('keeps the previous record of the worker’s disk until the check has passed', () => {
    register.inherit(notesOf({}));
    receiveReport(reportOf(2), 100);
    expect(register.buildMetadata(record).stores).toEqual(notesOf({}).stores);
    expect(responses(100)).toEqual([expect.stringContaining('known boot is missing')]);
    receiveReport(reportOf(3), 200);
    expect(responses(200)).toEqual(['']);
  });

  it.each([
    ['at the last known position (valid)', 20, ''],
    ['below the last known position (stale)', 21, 'earlier writes are missing'],
  ])('evaluates a boot that starts %s', (_title, position, distrustReason) => {
    register.inherit(notesOf({ bootCount: 2, bootId: 'run-2', position }));
    receiveReport(reportOf(3), 100);
    expect(responses(100)).toEqual([distrustReason === '' ? '' : expect.stringContaining(distrustReason)]);
  });

  it('compares the disk with its most recent known state, even if an older record is loaded later', () => {
    register.inherit(notesOf({}));
    register.inherit(notesOf({ bootCount: 1, bootId: 'run-1', position: 5 }, { position: 24 }));
    expect(register.buildMetadata(record).stores).toEqual(notesOf({}).stores);
    receiveReport(reportOf(2), 100);
    expect(responses(100)).toEqual([expect.stringContaining('known boot is missing')]);
  });

  it('bars a disk from voting if it comes from a clone of the cluster or from an earlier cluster', () => {
    register.inherit(notesOf());
    receiveReport(reportOf(3, { home: 'elsewhere' }), 100);
    expect(responses(100)).toEqual([expect.stringContaining('clone')]);
    const worker = receiveReport(reportOf(3, { storeId: 'stranger' }), 200);
    worker.ringVersion = record.version + 1;
    expect(responses(200)).toEqual([]);
  });
});

it('confirming a data loss makes the controller trust the surviving disk again and notify all workers', () => {
  const worker = receiveReport(reportOf(3, { votes: true }), 100);
  worker.distrustReason = 'its disk is stale';
  const fixture = new PlannerFixture();
  const other = workers.ensure('a', 0);
  assert(other !== undefined, 'there is room for a worker');
  other.store = { report: reportOf(1, { storeId: 'sa' }), lastSeenAt: 100 };
  Object.assign(fixture.partition, { epoch: 0, voters: [{ id: 'c', storeId }] });
  register.compare(fixture.view().record, 0);
  const reported = effects.flatMap((effect) =>
    effect.type === 'send' && effect.request.type === 'trustBoots' ? [effect.worker] : [],
  );
  expect(reported.sort()).toEqual(['a', 'c']);
  expect(worker.distrustReason).toBe('');
});

describe('the controller’s metadata about the local stores of workers', () => {
  it('covers the four most recent local stores of each worker', () => {
    const stores = ['1', '2', '3', '4', '5'].map((id) => ({ storeId: id }));
    register.inherit(notesOf({ id: 'a' }, ...stores));
    expect(register.buildMetadata(record).stores.map((store) => store.storeId)).toEqual([
      storeId,
      '2',
      '3',
      '4',
      '5',
    ]);
  });

  it('is saved at most once a minute, and only after a change', () => {
    register.inherit(notesOf({}));
    register.saved(register.buildMetadata(record), 0);
    expect(register.isDue(60_000)).toBe(false);
    receiveReport(reportOf(3, { votes: true, position: 30 }), 100);
    expect([59_999, 60_000].map((now) => register.isDue(now))).toEqual([false, true]);
    expect(register.buildMetadata(record).stores).toEqual(notesOf({ position: 30 }).stores);
    // An older report that arrives out of order.
    receiveReport(reportOf(3, { votes: true, position: 29 }), 101);
    expect(register.buildMetadata(record).stores).toEqual(notesOf({ position: 30 }).stores);
  });

  it('is not reverted to “not a voter” by an older worker report that arrives late', () => {
    receiveReport(reportOf(3, { votes: true }), 100);
    expect(receiveReport(reportOf(3), 101).store?.report.votes).toBe(true);
  });

  it('permanently records the partitions and epochs of a confirmed data loss, even across a controller failover', () => {
    expect(register.buildMetadata(record).losses).toBeUndefined();
    const changed = (change: Partial<PartitionRecord>): RingRecord => ({
      ...record,
      partitions: record.partitions.map((partition) => ({ ...partition, ...change })),
    });
    const primary = { id: 'a', storeId: 'code', bootCount: 0 };
    // This write fails.
    register.buildMetadata(changed({ epoch: 0, attempt: 6, primary }));
    expect(register.hasLoss).toBe(false);
    for (const attempt of [7, 8])
      register.saved(register.buildMetadata(changed({ epoch: 0, attempt, primary })), 0);
    const notes = parseRingMetadata(JSON.parse(JSON.stringify(register.buildMetadata(record))));
    const losses = [{ partition: 0, code: 'code', epoch: 7, syncedEpoch: 0, lastSeq: 0 }];
    expect(notes?.losses).toEqual(losses);
    const next = new LocalStoreRegistry('next', 'here', workers, (effect) => effects.push(effect));
    next.inherit(notes);
    expect([next.hasLoss, next.buildMetadata(record).losses]).toEqual([true, losses]);
  });
});
