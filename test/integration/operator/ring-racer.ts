/**
 * Test process that increments the ring's version a given number of times, racing against other instances.
 */
import { LocalRingStore } from '../../../operator/local/local-ring-store.js';
import type { RingLoadOutcome, RingUpdateOutcome } from '../../../operator/ports.js';

const [, , file = '', times = '0'] = process.argv;
const store = new LocalRingStore(file, 10_000);
const notes = { life: 'l', epochsAbove: 0, homes: [], stores: [] };
const counts = { swapped: 0, conflicts: 0 };
while (counts.swapped < Number(times)) {
  const loaded = await new Promise<RingLoadOutcome>((resolve) => store.load(resolve));
  if (loaded.status !== 'loaded') throw new Error(JSON.stringify(loaded));
  const next = { ...loaded.record, version: loaded.record.version + 1 };
  const result = await new Promise<RingUpdateOutcome>((resolve) =>
    store.swap(loaded.revision, next, notes, resolve),
  );
  if (result.status === 'swapped') counts.swapped += 1;
  else if (result.status === 'conflict') counts.conflicts += 1;
  else throw new Error(result.reason);
}
process.stdout.write(JSON.stringify(counts));
