/** Tests when a controller trusts the persisted ring that it has loaded. */
import { expect, it } from '@jest/globals';
import { RingUpdater } from '../../../core/control/ring/ring-updater.js';
import { defaultLimits } from '../../../core/limits.js';
import { PlannerFixture } from './planner-fixture.js';

function setUp() {
  const fixture = new PlannerFixture();
  const { record, workers } = fixture.view();
  const notes = { life: '', epochsAbove: 0, homes: [], stores: [] };
  const updater = {
    inherit: () => undefined,
    buildMetadata: () => notes,
    startIncarnation: () => undefined,
    saved: () => undefined,
    isEvidence: () => true,
  };
  let token = 0;
  let stored = record;
  const document = new RingUpdater(
    'cluster',
    defaultLimits,
    updater,
    (effect) => {
      if (effect.type === 'load' || effect.type === 'swap') ({ token } = effect);
      if (effect.type === 'swap') stored = effect.record;
    },
    { ringStoreFailures: 0 },
  );
  const read = (now: number) => {
    document.reload(now);
    document.pump(now);
    document.loaded(token, { status: 'loaded', record: stored, notes, revision: '1' }, now + 1);
  };
  const [worker] = workers.all();
  if (worker === undefined) throw new Error('unknown worker');
  read(0);
  document.observeReplicas(worker, 1);
  return { document, record, worker, workers, read, stored: () => stored, token: () => token };
}

it('the controller keeps treating an outdated ring configuration as outdated after reloading it from storage', () => {
  const { document, record, worker, read, stored, token } = setUp();
  // The counter jumps to the clock value, skipping over an epoch that a worker has promised.
  document.epochs.setTime(1, Date.UTC(2027, 0));
  const allocated = document.epochs.next(record.epochCounter);
  document.queue({
    apply: (current) => ({ ...current, version: current.version + 1, epochCounter: allocated }),
    done: () => undefined,
  });
  document.pump(2);
  document.swapped(token(), { status: 'swapped', revision: '2' }, 3);
  expect(document.trusted).toBe(true);
  document.observePromises(worker, 0, [{ promisedEpoch: record.epochCounter + 1 }], 4);
  for (let now = 1_000; now <= 12_000; now += 1_000) {
    read(now);
    expect(document.trusted).toBe(false);
  }
  expect(document.outdated).toEqual(stored());
});

it('an implausibly high epoch from a single worker does not make the controller consider its ring configuration outdated', () => {
  const { document, record, worker, workers, read } = setUp();
  document.epochs.setTime(1, Date.UTC(2026, 1));
  const report = (id: string, promisedEpoch: number) => {
    const reporter = workers.get(id);
    if (reporter !== undefined) document.observePromises(reporter, 0, [{ promisedEpoch }], 4);
    return document.trusted;
  };
  const later = record.epochCounter + 2 ** 30;
  expect(report(worker.id, Number.MAX_SAFE_INTEGER)).toBe(true);
  expect(report(worker.id, later)).toBe(true);
  read(1_000);
  expect([document.trusted, document.seen.epoch < later]).toEqual([true, true]);
  // Two workers are trusted, because the controller's own clock may be the wrong one.
  const [, other] = workers.all();
  expect(report(other?.id ?? '', Number.MAX_SAFE_INTEGER)).toBe(true);
  expect(report(other?.id ?? '', later)).toBe(false);
});

it('the controller ignores an unexpectedly high epoch from a worker that has not identified itself yet', () => {
  const { document, record, worker } = setUp();
  const bootId = worker.bootId;
  worker.bootId = '';
  document.observeHighestPromise(worker, record.epochCounter + 1, 4);
  expect(document.trusted).toBe(true);
  worker.bootId = bootId === '' ? 'a run' : bootId;
  document.observeHighestPromise(worker, record.epochCounter + 1, 4);
  expect(document.trusted).toBe(false);
});
