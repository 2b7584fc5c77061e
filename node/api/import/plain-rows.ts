/** Rows that are stored whatever the store has: of each key the last one counts. */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { WriteOperation, WriteOutcome } from '../../../core/protocol/operation.js';
import { randomId } from '../../../platform/random.js';
import { Batch } from '../../coordinator/batch.js';
import type { Store } from '../../ports.js';
import type { RowSink } from './import-file.js';
import { writeOf } from './import-row.js';
import type { ImportRow } from './import-row.js';

/** What the store cannot take now is tried again for so long. */
const patienceMs = 20_000;
const pauseMs = 250;

/** The result of one attempt to store rows. */
interface Attempt {
  /** The rows that failed, and all later rows with the same keys. */
  failed: WriteOperation[];
  /** The rows in `failed` that were rejected because of their owner. */
  ownerless: WriteOperation[];
  /** The number of rows in `failed` that were stored. */
  storedCount: number;
  /** The first temporary failure; '' if there was none. */
  why: string;
}

export class PlainRows implements RowSink {
  readonly condition = 'none';
  /** Put and deleted. */
  stored = 0;
  private taken = 0;
  /** Names its writes, so that one which is tried again is never applied after those that follow it. */
  private readonly name = `import-${randomId()}`;

  constructor(private readonly options: { store: Store; limits: Limits }) {}

  /**
   * Stores rows and retries those that fail. A row can precede its owner, so a missing owner is an error only
   * once a retry has made no progress.
   *
   * @throws KvorumError `import-refused` for a missing owner, or `import-interrupted` after a timeout.
   */
  async take(rows: readonly ImportRow[]): Promise<void> {
    let left: readonly WriteOperation[] = rows.map((row) =>
      writeOf(row, this.condition, this.nextKey(), this.options.limits),
    );
    const giveUpAt = performance.now() + patienceMs;
    for (let isRetry = false; left.length > 0; isRetry = true) {
      const { failed, ownerless, storedCount, why } = await this.write(left);
      const [rejected] = ownerless;
      if (isRetry && rejected !== undefined && why === '' && failed.length === left.length) {
        this.stored += storedCount;
        throw missingOwner(rejected.key);
      }
      this.stored += left.length - failed.length;
      left = failed;
      if (left.length === 0) return;
      if (why !== '' && performance.now() >= giveUpAt) throw new KvorumError('import-interrupted', why);
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }

  /** Returns an unused idempotency key. */
  private nextKey(): string {
    this.taken += 1;
    return `${this.name}#${this.taken}`;
  }

  private write(operations: readonly WriteOperation[]): Promise<Attempt> {
    return new Promise((resolve) => {
      // Of each key the last row counts: once one has failed, those behind it are written again after it.
      const failedKeys = new Set<string>();
      const attempt: Attempt = { failed: [], ownerless: [], storedCount: 0, why: '' };
      const write = (index: number, outcome: WriteOutcome) => {
        const operation = operations[index];
        if (operation === undefined) return;
        const key = operation.keyText ?? '';
        const reason = failureOf(outcome);
        // Only a row with an owner can have this outcome.
        const isOwnerless = outcome.type === 'unchanged';
        if (reason === '' && !isOwnerless && !failedKeys.has(key)) return;
        // With its old idempotency key, a row that is already stored would not be written again.
        attempt.failed.push(
          failedKeys.has(key) ? { ...operation, idempotencyKey: this.nextKey() } : operation,
        );
        failedKeys.add(key);
        if (isOwnerless) attempt.ownerless.push(operation);
        else if (reason === '') attempt.storedCount += 1;
        attempt.why ||= reason;
      };
      const done = () => resolve(attempt);
      new Batch(this.options.store, operations, { write, read: () => undefined, done }).start();
    });
  }
}

function missingOwner(key: Uint8Array): KvorumError {
  const name = JSON.stringify(Buffer.from(key).toString('utf8'));
  const detail = `the owner of ${name} does not exist, or one of the two is tied to another key`;
  return new KvorumError('import-refused', detail);
}

/** Returns the reason for a temporary failure, or '' for any other outcome. */
function failureOf(outcome: WriteOutcome): string {
  if (outcome.type === 'notApplied') return outcome.detail;
  return outcome.type === 'unknown' ? outcome.reason : '';
}
