/** A scripted primary with one queue. */
import { expect } from '@jest/globals';
import {
  resultsOfType,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction-operations.js';
import { decodeLogEntryChanges } from '../../../core/protocol/wire/log-entry-changes.js';
import type { WriteOutcome } from '../../../core/protocol/model/operation.js';
import { defaultRetryPolicy, type RetryPolicy } from '../../../core/protocol/model/retry-policy.js';
import { decodeTransactionResult, encodeTransaction } from '../../../core/protocol/model/transaction.js';
import { op } from '../../support/operations.js';
import { put, ScriptedWorker } from './harness.js';

/** Key prefix of the test queue. */
export const name = '{jobs}/';
export const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();

/** A primary whose writes are committed immediately. */
export class Queue {
  readonly a = new ScriptedWorker();
  /** The attempt number of the latest claim. */
  attempt: number | undefined;
  private epoch = 0;

  constructor() {
    this.lead();
  }

  /** Becomes the primary of a new epoch, discarding all leader state as a failover would. */
  lead(beforeServing: () => void = () => undefined): void {
    this.epoch += 2;
    this.a.lead(this.epoch);
    beforeServing();
    this.a.publish({ epoch: this.epoch });
    this.a.settle();
    this.a.sent.length = 0;
  }

  commit(): void {
    this.a.settle();
    const round = this.a.take('b', 'append').at(-1)?.round ?? 0;
    this.a.from('b', this.a.ackMessage(this.epoch, this.a.replica.log.durable.lastSeq, round));
    this.a.settle();
    this.a.sent.length = 0;
  }

  do(operation: TransactionOperation): WriteOutcome {
    return this.transact([operation]);
  }

  transact(operations: TransactionOperation[]): WriteOutcome {
    const outcomes: WriteOutcome[] = [];
    const value = encodeTransaction({ conditions: [], operations, reads: [] });
    const done = (outcome: WriteOutcome) => void outcomes.push(outcome);
    this.a.worker.write(0, 0, { ...put(name), type: 'transaction', value }, done);
    this.commit();
    const [outcome] = outcomes;
    if (outcome === undefined) throw new Error('no answer');
    return outcome;
  }

  append(value = 'x'): string {
    return this.jobIn(this.do(op('enqueue', name, { value: Buffer.from(value) }))) ?? 'none';
  }

  /** Claims a job and returns its key, or undefined if there is no unclaimed job. */
  claim(ttlMs = 30_000, policy: Partial<RetryPolicy> = {}): string | undefined {
    const fields = { durationMs: ttlMs, policy: { ...defaultRetryPolicy, ...policy } };
    return this.jobIn(this.do(op('claim', name, fields)));
  }

  /** Returns the expiry time of the claim written by the last log entry. */
  dueAt(): number {
    const { log } = this.a.replica;
    const entry = log.entryAt(log.lastSeq);
    const changes = entry === undefined ? [] : decodeLogEntryChanges(entry);
    const at = changes[0]?.metadata?.releaseAt ?? 0;
    expect(at).toBeGreaterThan(0);
    return at;
  }

  release(job: string, expiresAt?: number): WriteOutcome {
    return this.do(expiresAt === undefined ? op('release', job) : op('releaseExpired', job, { expiresAt }));
  }

  stats() {
    const outcome = this.do(op('queueStats', name));
    if (outcome.type !== 'unchanged') throw new Error(JSON.stringify(outcome));
    return resultsOfType('queueStats', decodeTransactionResult(outcome.result).results)[0];
  }

  remove(job: string): void {
    this.a.remove(job);
    this.commit();
  }

  put(job: string): void {
    this.a.write(job);
    this.commit();
  }

  /** Applies all committed entries to the table. */
  apply(): void {
    for (let round = 0; round < 5; round += 1) {
      this.a.pass(500);
      this.commit();
    }
  }

  /** Returns the key in an operation's result. */
  jobIn(outcome: WriteOutcome): string | undefined {
    if (outcome.type !== 'applied' && outcome.type !== 'unchanged') throw new Error(JSON.stringify(outcome));
    const { results } = decodeTransactionResult(outcome.result ?? new Uint8Array(0));
    const claimed = resultsOfType('claim', results)[0]?.job;
    const [released] = [...resultsOfType('release', results), ...resultsOfType('releaseExpired', results)];
    const job = claimed?.key ?? released?.deadLetter ?? resultsOfType('enqueue', results)[0]?.job;
    this.attempt = claimed?.attempt;
    return job && textOf(job);
  }
}
