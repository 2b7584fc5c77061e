/** Tests when a controller reserves epochs, and how elections are merged. */
import { afterEach, expect, it } from '@jest/globals';
import { ControllerComponents } from '../../../core/control/controller-components.js';
import { defaultLimits } from '../../../core/limits.js';
import { mergeElections } from '../../../core/ring/elections.js';
import { wallClockToEpoch } from '../../../core/ring/epoch-bounds.js';
import { formatRing, parseRing } from '../../../core/ring/ring-json.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { buildRing } from '../../support/ring-builder.js';
import { PlannerFixture } from './planner-fixture.js';

afterEach(enableAllRules);

const wall = Date.UTC(2027, 0);
const fixture = new PlannerFixture();
const { record } = fixture.view();

/** Returns the reservation that a new controller writes after `waitMs`, having compared the given workers. */
function reserve(compared: string[], waitMs: number) {
  const written: RingRecord[] = [];
  const { updater, reserved, workers } = new ControllerComponents(
    { ...record, id: 'c1', home: '', limits: defaultLimits },
    (effect) => effect.type === 'swap' && written.push(effect.record),
    () => undefined,
  );
  for (const id of compared) Object.assign(workers.ensure(id, 0) ?? {}, fixture.worker(id));
  updater.pump(0);
  updater.loaded(1, { status: 'loaded', record, notes: null, revision: '1' }, 0);
  updater.assumeLatest();
  for (const now of [0, waitMs]) {
    updater.epochs.setTime(now, wall + now);
    reserved.maintain(record, true, now);
    updater.pump(now);
  }
  return written[0]?.reservation;
}

it('reserves only epochs that the clock has passed', () => {
  expect(reserve(['a', 'b'], 3_900)).toBeUndefined();
  const range = { first: wallClockToEpoch(wall) + 1, last: wallClockToEpoch(wall + 4_000) };
  expect(reserve(['a', 'b'], 4_000)).toEqual({ ...range, owners: ['c1'] });
});

it('reserves nothing before a quorum has confirmed the ring, unless that rule is disabled', () => {
  expect(reserve(['a'], 4_000)).toBeUndefined();
  disableRule('reservation-needs-confirmed-ring');
  expect(reserve(['a'], 4_000)).toBeDefined();
});

it('rejects a stored reservation above the epoch counter', () => {
  const reservation = { first: 1, last: record.epochCounter + 1, owners: ['c1'] };
  expect(() => parseRing(formatRing({ ...record, reservation }))).toThrow('reservation.last');
});

it('merges only later elections with the same voters, and keeps a pending attempt and the learners', () => {
  const own = { ...fixture.partition, attempt: 70, learners: [{ id: 'd', storeId: 'sd' }] };
  const ring = { ...record, epochCounter: 70, partitions: [own] };
  const primary = { id: 'b', storeId: 'sb', bootCount: 1 };
  const elected = { ...fixture.partition, epoch: 9, attempt: 9, primary };
  expect(mergeElections(ring, [elected]).partitions).toEqual([{ ...own, epoch: 9, primary }]);
  for (const change of [{ epoch: 4 }, { epoch: 71 }, { voters: own.voters.slice(1) }])
    expect(mergeElections(ring, [{ ...elected, ...change }])).toBe(ring);
  const reset = { ...ring, partitions: [{ ...own, epoch: 0 }] };
  expect(mergeElections(reset, [elected])).toBe(reset);
});

it.each([
  [['a', 'b'], true],
  [['a', 'd'], false],
])('a standby that reaches %j of five workers, of which three have replicas, acts: %s', (live, isActing) => {
  const { updater, role, workers } = new ControllerComponents(
    { ...record, id: 'c1', home: '', limits: defaultLimits },
    () => undefined,
    () => undefined,
  );
  for (const id of live) Object.assign(workers.ensure(id, 0) ?? {}, fixture.worker(id), { claims: [] });
  const [member] = Object.values(buildRing(1, 3, 'a').members);
  const members = Object.fromEntries(
    ['a', 'b', 'c', 'd', 'e'].map((id) => [id, member]),
  ) as RingRecord['members'];
  updater.pump(0);
  updater.loaded(1, { status: 'loaded', record: { ...record, members }, notes: null, revision: '1' }, 0);
  role.hasLease = false;
  role.update(0);
  expect(role.isActing).toBe(isActing);
});
