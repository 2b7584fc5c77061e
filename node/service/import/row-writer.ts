/** Writes the rows of an import or a key restore, retries temporary failures, and counts the outcomes. */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import { conflictWithRejectedWrite } from '../../../core/protocol/model/idempotency.js';
import { runInKeyOrder, readConcurrencyWeight } from '../../cluster/coordinator/batch.js';
import type { Clock, KvBackend } from '../../ports.js';
import {
  decodeTransactionOutcome,
  toStoreOperation,
  toWriteResult,
  buildTtlReadTransaction,
  type WriteResult,
} from '../store-operations.js';
import { keyAbsentCondition, noWriteCondition, type Put, type Write } from '../write.js';
import type { ImportRow } from './import-row.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { decodeKey } from '../json-fields.js';
import { resultsOfType } from '../../../core/protocol/model/transaction-operations.js';
import { toTransactionWrite } from '../../../core/protocol/model/transaction.js';

/**
 * The outcome of importing one row:
 *
 * - `written`: the row was stored without being compared with the key's current value.
 * - `created`: the key was absent, and the row was stored.
 * - `replaced`: the key had another value, and the row was stored.
 * - `unchanged`: the key already has the row's value.
 * - `skipped`: the key has another value, which is kept.
 * - `conflict`: the row's own condition, such as `ifMatch`, is not met.
 * - `expired`: the row's expiry time has passed.
 */
export type ImportRowOutcome = keyof ImportRowWriter['counts'];

export interface ImportRowWriterOptions {
  store: Pick<KvBackend, 'read' | 'write'>;
  clock: Clock;
  limits: Limits;
  /**
   * How existing keys are treated. `skip` writes only absent keys. `overwrite` replaces a different value,
   * provided that the key has not changed since it was compared. Null writes every row without reading the
   * key first.
   */
  onConflict: 'skip' | 'overwrite' | null;
  /** Counts the outcomes without writing. Requires `onConflict`. */
  isDryRun: boolean;
}

interface PendingRow {
  row: ImportRow;
  /**
   * Set if an earlier attempt to write this row may or may not have been applied, and null otherwise. The
   * value is the outcome to count, such as `created`, if a retry finds that the attempt was applied.
   */
  uncertain: ImportRowOutcome | null;
}

interface PlannedWrite {
  pending: PendingRow;
  write: Write;
  /**
   * The category, such as `created` or `replaced`, under which the import counts this row if the write
   * succeeds.
   */
  outcome: ImportRowOutcome;
}

/** The rows that were not stored in one attempt to write a batch of import rows. They are retried. */
interface Attempt {
  failed: PendingRow[];
  /**
   * Why the first row in `failed` could not be written. It becomes the error message if the import stops
   * retrying.
   */
  reason: string;
}

const retryForMs = 20_000;
const retryPauseMs = 250;
const samplesMax = 10;

export class ImportRowWriter {
  readonly counts = {
    written: 0,
    created: 0,
    replaced: 0,
    unchanged: 0,
    skipped: 0,
    conflict: 0,
    expired: 0,
  };
  /** The first few keys that were created, replaced or skipped, as examples for the import's result. */
  readonly samples = { created: [] as string[], replaced: [] as string[], skipped: [] as string[] };
  /** Number of rows that may or may not have been stored. Set when {@link write} gives up retrying. */
  uncertain = 0;

  constructor(readonly options: ImportRowWriterOptions) {}

  /** The number of rows that were stored, including deletions. */
  get stored(): number {
    const { written, created, replaced } = this.counts;
    return this.options.isDryRun ? 0 : written + created + replaced;
  }

  /**
   * Writes a batch of rows with distinct keys.
   *
   * @throws KvorumError `import-interrupted` if a row keeps failing for 20 seconds.
   */
  async write(rows: readonly ImportRow[]): Promise<void> {
    const { clock } = this.options;
    let pending = rows.map((row): PendingRow => ({ row, uncertain: null }));
    for (const deadline = clock.now() + retryForMs; pending.length > 0;) {
      const attempt: Attempt = { failed: [], reason: '' };
      await this.apply(await this.plan(pending, attempt), attempt);
      pending = attempt.failed;
      if (pending.length === 0) break;
      if (clock.now() >= deadline) {
        this.uncertain = pending.filter(({ uncertain }) => uncertain !== null).length;
        throw new KvorumError('import-interrupted', attempt.reason);
      }
      await new Promise((resolve) => setTimeout(resolve, retryPauseMs));
    }
  }

  /**
   * Decides which rows must be written, and returns their writes. Rows that need no write, such as expired or
   * unchanged ones, are only counted.
   */
  private async plan(all: readonly PendingRow[], attempt: Attempt): Promise<PlannedWrite[]> {
    const { store, clock, onConflict, isDryRun } = this.options;
    const wallMs = clock.wall();
    const live = all.filter(({ row }) => row.expiresAtMs > wallMs);
    this.counts.expired += all.length - live.length;
    if (onConflict === null)
      return live.map((pending) => ({ pending, write: pending.row.write, outcome: 'written' }));
    const planned: PlannedWrite[] = [];
    const puts = live.map((pending) => ({ pending, write: pending.row.write }));
    await runAll(puts, readConcurrencyWeight, ({ pending, write: put }, onItemDone) => {
      if (put.type !== 'put') return onItemDone();
      compareWithCurrentValue(store, put, onConflict, (result) => {
        if ('detail' in result) fail(attempt, pending, result.detail);
        else if (result.write !== null && !isDryRun)
          planned.push({ ...result, write: result.write, pending });
        else if (result.outcome === 'unchanged') this.count(pending.row, pending.uncertain ?? 'unchanged');
        else this.count(pending.row, result.outcome);
        onItemDone();
      });
    });
    return planned;
  }

  private apply(planned: readonly PlannedWrite[], attempt: Attempt): Promise<void> {
    const { store, clock, limits, onConflict } = this.options;
    return runAll(planned, 1, (each, onItemDone) => {
      const { write, pending } = each;
      const idempotencyKey = onConflict === null ? pending.row.idempotencyKey : '';
      const operation = toStoreOperation(write, idempotencyKey, limits, clock.wall());
      operation.recordsNoOp = pending.row.mayBeOverwritten === true;
      store.write(operation, (outcome) => {
        this.record(each, toWriteResult(write, outcome), attempt);
        onItemDone();
      });
    });
  }

  private record({ pending, outcome }: PlannedWrite, result: WriteResult, attempt: Attempt): void {
    switch (result.type) {
      case 'applied':
      case 'absent':
        return this.count(pending.row, outcome);
      case 'preconditionFailed':
        if (this.options.onConflict === null) return this.count(pending.row, 'conflict');
        return fail(attempt, pending, 'other clients keep changing the same keys');
      case 'notApplied':
        // The idempotency key is unique to this row, so the earlier write was this row, with a longer TTL.
        if (result.reason === 'idempotencyConflict')
          return this.count(pending.row, result.detail === conflictWithRejectedWrite ? 'conflict' : outcome);
        return fail(attempt, pending, result.detail);
      case 'unknown':
        return fail(attempt, { ...pending, uncertain: outcome }, result.reason);
    }
  }

  private count({ write }: ImportRow, outcome: ImportRowOutcome): void {
    this.counts[outcome] += 1;
    if (outcome !== 'created' && outcome !== 'replaced' && outcome !== 'skipped') return;
    if (this.samples[outcome].length < samplesMax) this.samples[outcome].push(decodeKey(write.key));
  }
}

function runAll<Item extends { write: Write }>(
  items: readonly Item[],
  weight: number,
  perform: (item: Item, onItemDone: () => void) => void,
): Promise<void> {
  return new Promise((done) => {
    runInKeyOrder(items, {
      keyOf: ({ write }) => write.key,
      weightOf: () => weight,
      run: (item, _index, onItemDone) => perform(item, onItemDone),
      done,
    });
  });
}

function fail(attempt: Attempt, pending: PendingRow, reason: string): void {
  attempt.failed.push(pending);
  attempt.reason ||= reason;
}

type Comparison =
  /**
   * The result of comparing an import row with the stored key. `write` stores the row, on the condition that
   * the key has not changed since the comparison. It is null if nothing needs to be written.
   */
  | { outcome: 'created' | 'replaced' | 'unchanged' | 'skipped'; write: Put | null }
  /** The key could not be read. */
  | { detail: string };

/**
 * Reads a key and compares its value and content type with the imported row. If `onConflict` is `overwrite`,
 * they also differ if only one of them has a TTL.
 */
function compareWithCurrentValue(
  store: Pick<KvBackend, 'read' | 'write'>,
  put: Put,
  onConflict: 'skip' | 'overwrite',
  done: (comparison: Comparison) => void,
): void {
  const { key } = put;
  const guarded = (condition: Put['condition']): Put => {
    return { ...put, condition: isRuleEnabled('key-restore-is-conditional') ? condition : noWriteCondition };
  };
  store.read({ key, consistency: 'linearizable', minVersion: null, headOnly: false }, (found) => {
    if (found.type === 'notApplied') return done(found);
    if (found.type === 'missing') return done({ outcome: 'created', write: guarded(keyAbsentCondition) });
    const { version, contentType, value } = found.row;
    const isEqual = contentType === put.contentType && Buffer.compare(value, put.value) === 0;
    if (onConflict === 'skip') return done({ outcome: isEqual ? 'unchanged' : 'skipped', write: null });
    const versions = [{ ...version }];
    const replaced = { outcome: 'replaced', write: guarded({ type: 'ifMatch', versions }) } as const;
    if (!isEqual) return done(replaced);
    const transaction = { ...buildTtlReadTransaction(key, []), conditions: [{ key, version, exists: true }] };
    store.write({ ...toTransactionWrite(transaction), headOnly: true }, (outcome) => {
      const result = decodeTransactionOutcome(outcome);
      if (result === null) return done({ detail: 'the expiry of a key could not be read' });
      const hasTtl = resultsOfType('readTtl', result.results).some(({ expiresInMs }) => expiresInMs !== null);
      // The lengths of the TTLs are not compared: they never match exactly, and an import must not undo a renewal.
      done(hasTtl === (put.expiry !== null) ? { outcome: 'unchanged', write: null } : replaced);
    });
  });
}
