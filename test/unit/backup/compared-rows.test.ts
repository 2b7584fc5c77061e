/** Checks that restoring keys does not overwrite concurrent client writes. */
import { afterEach, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { ReadOperation, ReadOutcome } from '../../../core/protocol/model/operation.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { parseImportRow } from '../../../node/service/import/import-row.js';
import { ImportRowWriter } from '../../../node/service/import/row-writer.js';
import { SystemClock } from '../../../platform/time/clock.js';
import { MemoryStore } from '../../integration/api/memory-store.js';

afterEach(enableAllRules);

/** A store in which a client writes the key right after it was read as absent. */
class ContendedStore extends MemoryStore {
  private isWritten = false;

  override read(operation: ReadOperation, done: (outcome: ReadOutcome) => void): void {
    super.read(operation, (outcome) => {
      if (!this.isWritten)
        this.rows.set('a', { version: { epoch: 3, seq: 99 }, contentType: '', value: Buffer.from('new') });
      this.isWritten = true;
      done(outcome);
    });
  }
}

async function restored(onConflict: 'skip' | 'overwrite') {
  const store = new ContendedStore();
  const rows = new ImportRowWriter({
    store,
    clock: new SystemClock(),
    limits: defaultLimits,
    onConflict,
    isDryRun: false,
  });
  await rows.write([parseImportRow({ key: 'a', value: 'old' }, 'it', defaultLimits, 0)]);
  return { value: Buffer.from(store.rows.get('a')?.value ?? []).toString(), counts: rows.counts };
}

it('restoring a key does not overwrite a concurrent client write, unless onConflict is "overwrite"', async () => {
  expect(await restored('skip')).toMatchObject({ value: 'new', counts: { created: 0, skipped: 1 } });
  expect(await restored('overwrite')).toMatchObject({ value: 'old', counts: { replaced: 1 } });
});

it('a key restore overwrites a concurrent client write when the safety rule key-restore-is-conditional is disabled', async () => {
  disableRule('key-restore-is-conditional');
  expect(await restored('skip')).toMatchObject({ value: 'old' });
});
