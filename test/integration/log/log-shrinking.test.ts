/**
 * Tests that the log file returns unused space to the disk.
 *
 * @level full
 */
import { statSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import type { LogFile } from '../../../node/storage/log/log-file.js';
import { LogShrinker } from '../../../node/storage/log/log-shrinker.js';
import { LogTables } from '../../../node/storage/log/log-tables.js';
import type { LocalStore } from '../../../node/storage/open-local-store.js';
import '../../support/property-seed.js';
import { shrinkLog } from '../../support/shrink-log.js';
import { append, entryOfSize } from '../local-store/entries.js';
import { initialBoot, open as openLog, slotCount } from './log-contents.js';
import {
  apply,
  checkpoint,
  crashImage,
  createTempDirectory,
  open,
  read,
  removeTempDirectory,
  submit,
  submitDone,
} from '../local-store/temp-directory.js';
import { until } from '../../support/until.js';

const mebibyte = 1024 * 1024;
const trim = (partition: number, throughSeq: number) => ({ type: 'trim', partition, throughSeq }) as const;

function contentsOf(log: LogFile) {
  const entries = log.summaries().map(({ partition, baseSeq }) => log.read(partition, baseSeq + 1, 1e9));
  const bytes = entries.map((list) => list.map((entry) => Buffer.from(entry.bytes).toString('base64')));
  return { bytes, position: log.position, corrupt: [...log.corruptSeqs] };
}

describe('shrinking the log file', () => {
  it('preserves the entries and the position across any sequence of appends, compactions and restarts', async () => {
    const partition = fc.constantFrom(1, 2);
    const action = fc.oneof(
      { weight: 4, arbitrary: fc.record({ partition, size: fc.constantFrom(200, 3_000, 9_000) }) },
      { weight: 2, arbitrary: fc.record({ partition, keep: fc.nat(2) }) },
      { weight: 2, arbitrary: fc.record({ surplus: fc.nat(20), step: fc.integer({ min: 1, max: 5 }) }) },
      fc.constant('restart' as const),
    );
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 60, size: 'max' }), (actions) => {
        const database = new Database(':memory:');
        let log = openLog(database);
        log.commit(initialBoot);
        const lastSeq = (of: number) => log.replica(of)?.index.lastSeq ?? 0;
        for (const next of actions) {
          if (next === 'restart') log = openLog(database);
          else if ('size' in next)
            log.commit([append(next.partition, 5, [entryOfSize(lastSeq(next.partition) + 1, next.size)])]);
          else if ('keep' in next)
            log.commit([trim(next.partition, Math.max(0, lastSeq(next.partition) - next.keep))]);
          else {
            const before = contentsOf(log);
            const plan = log.slots.planShrink(next.surplus, next.step);
            if (plan === null) continue;
            expect(new LogTables(database).shrink(plan)).toBe('done');
            log.slots.shrunk(plan);
            expect(slotCount(database)).toBe(log.slots.freeCount + log.slots.usedCount);
            expect([contentsOf(log), contentsOf(openLog(database))]).toEqual([before, before]);
          }
        }
        shrinkLog(log, database);
        expect(log.slots.freeCount).toBeLessThanOrEqual(1);
        expect(contentsOf(openLog(database))).toEqual(contentsOf(log));
        database.close();
      }),
      { numRuns: 40 },
    );
  });

  it('keeps the space that was used during the last period', () => {
    const log = openLog(new Database(':memory:'));
    const shrinker = new LogShrinker(log.slots);
    const burst = (first: number) => {
      for (let seq = first; seq < first + 20; seq += 1)
        log.commit([append(1, 5, [entryOfSize(seq, mebibyte)])]);
      log.commit([trim(1, first + 19)]);
    };
    log.commit(initialBoot);
    for (const first of [1, 21]) {
      burst(first);
      expect(shrinker.nextStep()).toBeNull();
    }
    expect(shrinker.nextStep()).not.toBeNull();
    log.database.close();
  });
});

describe('the log file of a local store', () => {
  let directory: string;
  let file: string;
  beforeEach(() => {
    directory = createTempDirectory('memory');
    file = path.join(directory, 'log.db');
  });
  afterEach(() => removeTempDirectory(directory));

  const kept = Array.from({ length: 30 }, (_, index) => entryOfSize(index + 1, 5_000));

  /** Leaves 30 MiB of compacted entries, with the entries of partition 2 scattered among them. */
  async function fillAndCompact(store: LocalStore): Promise<void> {
    await submitDone(store, initialBoot);
    for (const small of kept) {
      const large = entryOfSize(small.seq, mebibyte);
      await submitDone(store, [append(1, 5, [large])]);
      await submitDone(store, [append(2, 5, [small])]);
      await apply(store, 1, [large]);
    }
    await checkpoint(store);
    await submitDone(store, [trim(1, 30)]);
  }

  const bytesIn = async (store: LocalStore) =>
    (await read(store, 2, 1)).map(({ bytes }) => Buffer.from(bytes));
  const keptBytes = kept.map(({ bytes }) => Buffer.from(bytes));

  it('shrinks in the background while it is read, and survives a crash afterwards', async () => {
    const store = await open(directory, { vacuumDelayMs: 20 });
    await fillAndCompact(store);
    const { position } = store.log;
    while (store.space().emptyInLogBytes > 8_192 || statSync(file).size > mebibyte)
      expect(Buffer.concat(await bytesIn(store)).equals(Buffer.concat(keptBytes))).toBe(true);
    const image = crashImage(directory);
    await store.close();
    const recovered = await open(image);
    expect([recovered.log.position, await bytesIn(recovered)]).toEqual([position, keptBytes]);
    await recovered.close();
    removeTempDirectory(image);
  });

  it('resumes shrinking after a step has failed', async () => {
    const earlier = await open(directory);
    await fillAndCompact(earlier);
    await earlier.close();
    const store = await open(directory, { vacuumDelayMs: 20 });
    const other = new Database(file);
    other.exec('BEGIN IMMEDIATE');
    // A step becomes due while the first commit waits for the lock, and fails before the second.
    for (let attempt = 0; attempt < 2; attempt += 1)
      expect(await submit(store, [append(2, 5, [entryOfSize(31, 200)])])).toEqual([{ status: 'locked' }]);
    other.close();
    await until(() => statSync(file).size <= mebibyte);
    expect(await bytesIn(store)).toEqual(keptBytes);
    await store.close();
  });
});
