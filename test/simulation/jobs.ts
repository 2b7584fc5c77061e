/**
 * Queues in the simulation: one in each partition. A client believes that a job is its own until the claim is
 * over since it *sent* the request that got it. No two may ever believe that at once; only who believes it
 * can finish the job; nobody gets one that is finished; and none is lost. Attempt numbers increase and stay
 * within the limit, and a delayed job is not delivered early.
 */
import { keyText } from '../../core/protocol/entry.js';
import type { Version, WriteOperation, WriteOutcome } from '../../core/protocol/operation.js';
import { bytesOfKeyText, originalJobKey } from '../../core/protocol/queue.js';
import { encodeRetryPolicy } from '../../core/protocol/retry-policy.js';
import { decodeResult, encodeTransaction } from '../../core/protocol/transaction.js';
import type {
  TransactionOperation,
  TransactionResult,
  TransactionRow,
} from '../../core/protocol/transaction.js';
import type { Random } from './random.js';
import { SimulationFailure } from './scheduler.js';
import type { Asked } from './together.js';

const noValue = new Uint8Array(0);
const plain = { contentType: '', value: noValue, by: 0, min: null, max: null };
/** Clocks run at slightly different rates. */
const surelyHeld = 0.98;
/** A low limit, so that short runs dead-letter jobs. */
const policy = { maxAttempts: 2, retryAfterMs: 100, maxRetryAfterMs: 400 };

interface Job {
  key: Uint8Array;
  /** Since when it is known to be there. */
  knownSince: number;
  /** The earliest time at which it may be delivered; 0 if it was not delayed. */
  notBefore: number;
  /** The attempt numbers of its known deliveries. */
  attempts: Set<number>;
  /** The version in which it was appended; null if that answer never came. */
  first: Version | null;
  /** Nobody was ever given it, as far as is known. */
  isFresh: boolean;
  /** Who was given it last. */
  held: { version: Version; until: number } | null;
  state: 'open' | 'finishing' | 'finished' | 'withdrawn';
  finishedAt: number;
}

interface Queue {
  name: Uint8Array;
  jobs: Map<string, Job>;
  /** Claims whose answers have not come, or never will. */
  open: number;
  /** When the last claim was answered. */
  answeredAt: number;
}

export class Jobs {
  private readonly queues: Queue[];

  constructor(
    names: readonly Uint8Array[],
    private readonly now: () => number,
    /** What was acknowledged is never taken back. */
    private readonly isKept: boolean,
  ) {
    this.queues = names.map((name) => ({ name, jobs: new Map(), open: 0, answeredAt: 0 }));
  }

  choose(random: Random, name: string): Asked {
    const queue = random.pick(this.queues);
    const kind = random.next();
    if (kind < 0.35) return this.append(queue, name, kind < 0.07 ? 1_000 : 0);
    const held = [...queue.jobs.values()].filter((job) => job.held !== null && job.state === 'open');
    const job = held[Math.floor(random.next() * held.length)];
    const appended = [...queue.jobs.values()].filter(
      ({ first, state }) => first !== null && state === 'open',
    );
    const any = appended[Math.floor(random.next() * appended.length)];
    if (kind < 0.4 && any !== undefined) return this.withdraw(any);
    if (kind < 0.7 || job === undefined) return this.claim(queue, random.pick([300, 1_000, 3_000]));
    if (kind < 0.8) return this.renew(job, random.pick([300, 1_000]));
    return kind < 0.88 ? this.giveBack(job, kind < 0.84) : this.finish(job);
  }

  /** A job that was acknowledged, is not finished, and is not there; undefined if there is none. */
  lost(keysOf: (partition: number) => Iterable<string>): string | undefined {
    for (const [partition, { jobs }] of this.queues.entries()) {
      // A dead letter stands for its original key.
      const keys = [...keysOf(partition)].map(bytesOfKeyText);
      const stored = new Set(keys.map((key) => keyText(originalJobKey(key) ?? key)));
      for (const [key, { state }] of jobs)
        if (state === 'open' && !stored.has(key)) return `job ${key} is gone, and nobody has finished it`;
    }
    return undefined;
  }

  private append(queue: Queue, name: string, delayMs: number): Asked {
    const notBefore = delayMs === 0 ? 0 : this.now() + delayMs * surelyHeld;
    const value = Uint8Array.from(name, (character) => character.charCodeAt(0));
    const operation = requestOf(
      queue.name,
      { ...plain, type: 'append', key: queue.name, value, by: delayMs },
      null,
      name,
    );
    const checker = (outcome: WriteOutcome | null) => {
      const [row] = rowsIn(outcome);
      if (row === undefined) return;
      const known = queue.jobs.get(keyText(row.key));
      const job = known ?? this.newJob(row.key, delayMs === 0);
      job.notBefore = notBefore;
      queue.jobs.set(keyText(row.key), job);
      job.first = row.version === null ? null : { ...row.version };
    };
    return { operation, checker };
  }

  private newJob(key: Uint8Array, isFresh: boolean): Job {
    return {
      key: key.slice(),
      knownSince: this.now(),
      notBefore: 0,
      attempts: new Set(),
      first: null,
      isFresh,
      held: null,
      state: 'open',
      finishedAt: Infinity,
    };
  }

  private claim(queue: Queue, ttlMs: number): Asked {
    const sentAt = this.now();
    const isAlone = queue.open === 0;
    queue.open += 1;
    const checker = (outcome: WriteOutcome | null) => {
      // Without an answer, some job may be held that nobody knows of.
      if (outcome === null || outcome.type === 'unknown') return;
      queue.open -= 1;
      const others = queue.open > 0 || !isAlone || queue.answeredAt > sentAt;
      queue.answeredAt = this.now();
      const [row] = rowsIn(outcome);
      if (row !== undefined) this.given(queue, row, sentAt, sentAt + ttlMs * surelyHeld);
      if (row !== undefined) this.checkAttempt(queue, row, resultIn(outcome)?.numbers[0] ?? 0);
      const isAnswer = outcome.type === 'applied' || outcome.type === 'unchanged';
      if (isAnswer && !others) this.checkOrder(queue, row, sentAt);
    };
    return {
      operation: requestOf(queue.name, {
        ...plain,
        type: 'claim',
        key: queue.name,
        by: ttlMs,
        value: encodeRetryPolicy(policy),
      }),
      checker,
    };
  }

  private given(queue: Queue, { key, version }: TransactionRow, sentAt: number, until: number): void {
    const name = keyText(key);
    const job = queue.jobs.get(name) ?? this.newJob(key, false);
    queue.jobs.set(name, job);
    if (version === null || !this.isKept) return;
    if (job.state === 'withdrawn') this.fail(`job ${name} was withdrawn while somebody had it`);
    if (sentAt >= job.finishedAt) this.fail(`job ${name} was finished, and handed out once more`);
    if (this.isHeld(job) && until > this.now()) this.fail(`job ${name} has two holders`);
    const isKnown = job.held?.version.epoch === version.epoch && job.held.version.seq === version.seq;
    if (isKnown) this.fail(`two claims of job ${name} have the same version`);
    job.isFresh = false;
    // An answer that comes late says nothing of who holds it now.
    const isNewest = job.held === null || isAfter(version, job.held.version);
    if (isNewest && job.state === 'open') job.held = { version: { ...version }, until };
  }

  private checkAttempt({ jobs }: Queue, { key }: TransactionRow, attempt: number): void {
    const name = keyText(key);
    const job = jobs.get(name);
    if (job === undefined || !this.isKept) return;
    if (this.now() < job.notBefore) this.fail(`job ${name} was delivered before its delay had passed`);
    if (attempt > policy.maxAttempts) this.fail(`job ${name} was delivered ${attempt} times`);
    if (job.attempts.has(attempt)) this.fail(`two deliveries of job ${name} are attempt ${attempt}`);
    job.attempts.add(attempt);
  }

  private isHeld({ held, state }: Job): boolean {
    return held !== null && state === 'open' && held.until > this.now();
  }

  /** `row`: what was handed out; undefined if nothing was free. */
  private checkOrder({ jobs }: Queue, row: TransactionRow | undefined, sentAt: number): void {
    const given = row === undefined ? null : keyText(row.key);
    for (const [key, { isFresh, knownSince, state }] of jobs) {
      if (!isFresh || state !== 'open' || knownSince >= sentAt || (given !== null && key >= given)) continue;
      if (this.isKept) this.fail(`job ${key} was free, and ${given ?? 'none'} was handed out`);
    }
  }

  private renew(job: Job, ttlMs: number): Asked {
    const { held } = job;
    const until = this.now() + ttlMs * surelyHeld;
    const operation = requestOf(
      job.key,
      { ...plain, type: 'expire', key: job.key, by: ttlMs },
      held?.version,
    );
    const checker = (outcome: WriteOutcome | null) => {
      if (held === null || job.held !== held) return;
      if (outcome?.type === 'applied') held.until = Math.max(held.until, until);
      else if (outcome?.type === 'unchanged') this.checkRefused(job);
    };
    return { operation, checker };
  }

  private giveBack(job: Job, withBackoff: boolean): Asked {
    const { held } = job;
    // From now on its holder does nothing more for it.
    if (held !== null) held.until = 0;
    const mode = withBackoff
      ? ({ type: 'defer', value: Uint8Array.of(1) } as const)
      : ({ type: 'release' } as const);
    const operation = requestOf(job.key, { ...plain, ...mode, key: job.key }, held?.version);
    return { operation, checker: () => undefined };
  }

  /** By who appended it: no longer once somebody was given it. */
  private withdraw(job: Job): Asked {
    const precondition = { type: 'ifMatch', versions: job.first === null ? [] : [job.first] } as const;
    const operation: WriteOperation = { ...emptyRequest, type: 'delete', key: job.key, precondition };
    job.state = 'finishing';
    const checker = (outcome: WriteOutcome | null) => {
      if (outcome === null || outcome.type === 'unknown') return;
      job.state = outcome.type === 'applied' ? 'withdrawn' : 'open';
      if (outcome.type === 'applied' && job.held !== null && this.isKept)
        this.fail(`job ${keyText(job.key)} was withdrawn from its holder`);
    };
    return { operation, checker };
  }

  private finish(job: Job): Asked {
    const { held } = job;
    const versions = held === null ? null : [held.version];
    const precondition = { type: 'ifMatch', versions } as const;
    const operation: WriteOperation = { ...emptyRequest, type: 'delete', key: job.key, precondition };
    job.state = 'finishing';
    const checker = (outcome: WriteOutcome | null) => {
      if (outcome === null || outcome.type === 'unknown') return;
      if (outcome.type === 'applied') {
        if (job.held !== held && this.isKept)
          this.fail(`job ${keyText(job.key)} was finished by who held it before`);
        job.state = 'finished';
        job.finishedAt = this.now();
        return;
      }
      job.state = 'open';
      if (outcome.type !== 'notApplied' && job.held === held) this.checkRefused(job);
    };
    return { operation, checker };
  }

  /** The store says that this version is not there any more. */
  private checkRefused(job: Job): void {
    if (this.isKept && this.isHeld(job)) this.fail(`the claim of job ${keyText(job.key)} ended early`);
  }

  private fail(reason: string): never {
    throw new SimulationFailure('jobs', reason);
  }
}

const emptyRequest = {
  ...{ value: noValue, contentType: '', idempotencyKey: '' },
  precondition: { type: 'none', versions: null },
} as const;

function requestOf(
  key: Uint8Array,
  operation: TransactionOperation,
  version: Version | null = null,
  idempotencyKey = '',
): WriteOperation {
  const conditions = version === null ? [] : [{ key, version, exists: true }];
  const value = encodeTransaction({ conditions, operations: [operation], reads: [] });
  return { ...emptyRequest, type: 'transaction', key, value, idempotencyKey };
}

function isAfter(one: Version, other: Version): boolean {
  return one.epoch > other.epoch || (one.epoch === other.epoch && one.seq > other.seq);
}

function resultIn(outcome: WriteOutcome | null): TransactionResult | null {
  if (outcome?.type !== 'applied' || outcome.result === undefined || outcome.result.length === 0) return null;
  return decodeResult(outcome.result);
}

function rowsIn(outcome: WriteOutcome | null): TransactionRow[] {
  return resultIn(outcome)?.rows ?? [];
}
