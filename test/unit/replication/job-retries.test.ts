/** Attempt counts, backoff, delays and dead-lettering, as a primary evaluates them. */
import { describe, expect, it } from '@jest/globals';
import { resultsOfType } from '../../../core/protocol/model/transaction-operations.js';
import { decodeLogEntryChanges } from '../../../core/protocol/wire/log-entry-changes.js';
import type { WriteOutcome } from '../../../core/protocol/model/operation.js';
import { deadLetterToJobKey } from '../../../core/protocol/model/queue.js';
import { backoffMs, defaultRetryPolicy } from '../../../core/protocol/model/retry-policy.js';
import { decodeTransactionResult } from '../../../core/protocol/model/transaction.js';
import { op } from '../../support/operations.js';
import { name, Queue, textOf } from './queue-primary.js';

function resultOf(outcome: WriteOutcome) {
  if (!('result' in outcome) || outcome.result === undefined) throw new Error(JSON.stringify(outcome));
  return decodeTransactionResult(outcome.result);
}

function lastChanges({ a: { replica } }: Queue) {
  const entry = replica.log.entryAt(replica.log.lastSeq);
  return entry === undefined ? [] : decodeLogEntryChanges(entry);
}

/** Returns the value that the last entry wrote to a key. */
function written(queue: Queue, key: Uint8Array): Uint8Array {
  const change = lastChanges(queue).find((each) => each.kind === 'put' && textOf(each.key) === textOf(key));
  if (change === undefined) throw new Error(`${textOf(key)} was not written`);
  return change.value;
}

/** Returns the keys in the table, including internal ones. */
function storedKeys(queue: Queue): string[] {
  queue.apply();
  const keys = new Set<string>();
  for (const { kind, key } of queue.a.applied.flatMap(decodeLogEntryChanges))
    keys[kind === 'put' ? 'add' : 'delete'](textOf(key));
  return [...keys];
}

/** Lets the claim or delay that was written last expire. It must be shorter than two seconds. */
function expire(queue: Queue, job: string): string | undefined {
  const at = queue.dueAt();
  queue.apply();
  return queue.jobIn(queue.release(job, at));
}

/** Fails the only attempt of the first job, and returns its dead-letter key. */
function deadLetter(queue: Queue): string {
  return queue.jobIn(queue.release(queue.claim(30_000, { maxAttempts: 1 }) ?? '')) ?? 'not dead-lettered';
}

describe('the delivery attempt count of a job', () => {
  it('increases each time the job is released or its claim expires, and survives a change of primary', () => {
    const queue = new Queue();
    const job = queue.append();
    const failures = [
      () => queue.release(job),
      () => expire(queue, job),
      () => {
        queue.do(op('release', job, { retry: 10 }));
        expire(queue, job);
      },
    ];
    for (const [index, fail] of failures.entries()) {
      expect([queue.claim(1_000), queue.attempt]).toEqual([job, index + 1]);
      fail();
      queue.apply();
      queue.lead();
    }
    expect([queue.claim(), queue.attempt]).toEqual([job, 4]);
  });

  it('is preserved, along with the retry policy, when the consumer renews its claim', () => {
    const queue = new Queue();
    const job = queue.append();
    queue.claim(1_000, { maxAttempts: 1 });
    expect(queue.do(op('renew', job, { ttlMs: 1_500 })).type).toBe('applied');
    expect(expire(queue, job)).toContain('~dead/');
    expect(storedKeys(queue)).toHaveLength(1);
  });

  it('does not increase when the consumer cancels the delivery, so the job can be claimed again', () => {
    const queue = new Queue();
    const job = queue.append();
    queue.claim(1_000, { maxAttempts: 1 });
    queue.do(op('release', job, { retry: 'cancel' }));
    expect([queue.claim(), queue.attempt]).toEqual([job, 1]);
  });

  it.each(['claimed', 'available'])('restarts when the key of a job that is %s is written again', (state) => {
    const queue = new Queue();
    queue.put(`${name}0000000000000001.own`);
    queue.claim();
    if (state === 'available') queue.release(`${name}0000000000000001.own`);
    queue.put(`${name}0000000000000001.own`);
    expect([queue.claim(), queue.attempt]).toEqual([`${name}0000000000000001.own`, 1]);
  });

  it('is removed from storage together with its job', () => {
    const queue = new Queue();
    const job = queue.append();
    queue.claim();
    queue.release(job);
    queue.remove(job);
    expect(storedKeys(queue)).toEqual([]);
  });
});

describe('the retry backoff of a job', () => {
  it('doubles up to the maximum that the claim request specifies', () => {
    const queue = new Queue();
    const job = queue.append();
    const delays = [1, 2, 3, 4].map(() => {
      queue.claim(30_000, { retryAfterMs: 300, maxRetryAfterMs: 1_500 });
      queue.do(op('release', job, { retry: 'backoff' }));
      const ttlMs = queue.dueAt() - (queue.a.worker.logTime(0) ?? 0);
      expect(queue.claim()).toBeUndefined();
      expire(queue, job);
      return ttlMs;
    });
    expect(delays).toEqual([300, 600, 1_200, 1_500]);
  });

  it('never exceeds its maximum for any attempt number', () => {
    expect(backoffMs({ ...defaultRetryPolicy, retryAfterMs: 0 }, 5_000)).toBe(0);
    expect(backoffMs(defaultRetryPolicy, 5_000)).toBe(900_000);
  });
});

describe('enqueueing a job', () => {
  it('with a delay withholds the job until the delay ends, and then delivers it in its original queue position', () => {
    const queue = new Queue();
    const delayed = queue.jobIn(queue.do(op('enqueue', name, { delayMs: 1_000 }))) ?? '';
    const at = queue.dueAt();
    const [second, third] = [queue.append(), queue.append()];
    expect(resultOf(queue.do(op('renew', delayed, { ttlMs: 60_000 }))).outcome).toBe('condition');
    expect(queue.claim()).toBe(second);
    queue.apply();
    queue.release(delayed, at);
    expect([queue.claim(), queue.attempt, queue.claim()]).toEqual([delayed, 1, third]);
  });

  it('preserves FIFO order for several jobs in one transaction and for jobs enqueued afterwards', () => {
    const queue = new Queue();
    const { results } = resultOf(queue.transact(Array.from({ length: 40 }, () => op('enqueue', name))));
    const jobs = [...resultsOfType('enqueue', results).map(({ job }) => textOf(job)), queue.append()];
    queue.apply();
    queue.lead();
    jobs.push(queue.append());
    expect(new Set(jobs).size).toBe(42);
    expect(jobs.map(() => queue.claim())).toEqual(jobs);
  });
});

describe('the dead-letter queue', () => {
  const failures: Record<string, (queue: Queue, job: string) => string | undefined> = {
    release: (queue, job) => queue.jobIn(queue.release(job)),
    delay: (queue, job) => queue.jobIn(queue.do(op('release', job, { retry: 5 }))),
    expiry: expire,
  };

  it.each(Object.entries(failures))(
    'receives a job in one entry after its last attempt: %s',
    (_title, fail) => {
      const queue = new Queue();
      const job = queue.append('payload');
      queue.claim(1_000, { maxAttempts: 2 });
      queue.release(job);
      queue.claim(1_000, { maxAttempts: 2 });
      const dead = fail(queue, job) ?? '';
      expect(dead.startsWith(`${name}~dead/${job.slice(name.length)}~`)).toBe(true);
      expect(textOf(written(queue, Buffer.from(dead)))).toBe('payload');
      expect(storedKeys(queue)).toEqual([dead]);
      expect(queue.a.worker.stats.operations.jobsDeadLettered).toBe(1);
      expect(queue.claim()).toBeUndefined();
      queue.lead();
      expect(queue.claim()).toBeUndefined();
    },
  );

  it('delivers its jobs only to consumers that request it explicitly, not to consumers of a parent prefix', () => {
    const queue = new Queue();
    queue.append();
    const dead = deadLetter(queue);
    const claimFrom = (prefix: string) => queue.jobIn(queue.do(op('claim', prefix, { durationMs: 1_000 })));
    expect([claimFrom('{jobs}'), claimFrom(`${name}~dead/`)]).toEqual([undefined, dead]);
  });

  it('is counted separately, and does not affect deliveries', () => {
    const queue = new Queue();
    queue.transact(
      Array.from({ length: 600 }, (_, at) => op('put', `${name}~dead/0000000000000001.${at}~1-1`)),
    );
    const job = queue.append();
    queue.apply();
    queue.lead();
    expect(queue.claim()).toBe(job);
    expect(queue.stats()).toMatchObject({ ready: 0, claimed: 1, dead: 600 });
  });

  it('keeps two failed jobs that had the same key, and requeues a job only while that key is unused', () => {
    const queue = new Queue();
    const job = `${name}0000000000000001.own`;
    const dead = [1, 2].map(() => {
      queue.put(job);
      return deadLetter(queue);
    });
    expect(storedKeys(queue)).toEqual(dead);
    const outcomes = dead.map((key) => {
      queue.apply();
      return resultOf(queue.do(op('redrive', key))).outcome;
    });
    expect(outcomes).toEqual(['done', 'condition']);
    expect(storedKeys(queue)).toEqual([dead[1], job]);
    expect([queue.claim(), queue.attempt]).toEqual([job, 1]);
  });

  it('keeps a job’s expiry time when the job is dead-lettered and when it is redriven', () => {
    const queue = new Queue();
    const job = `${name}0000000000000001.own`;
    queue.transact([op('put', job, { ttlMs: 600_000 })]);
    const leftMs = (key: string) =>
      resultsOfType('readTtl', resultOf(queue.do(op('readTtl', key))).results)[0]?.expiresInMs ?? 0;
    const dead = deadLetter(queue);
    queue.apply();
    const inDeadLetters = leftMs(dead);
    queue.do(op('redrive', dead));
    expect(inDeadLetters).toBeGreaterThan(0);
    expect(inDeadLetters).toBeLessThan(600_000);
    expect(leftMs(job)).toBe(inDeadLetters);
  });

  it('does not receive a failed job whose key is too long for a dead letter', () => {
    const queue = new Queue();
    const job = `${name}0000000000000001.`.padEnd(1_024, 'x');
    queue.transact([op('put', job, { ttlMs: 3_600_000 })]);
    expect(deadLetter(queue)).toBe('not dead-lettered');
    expect(queue.dueAt() - (queue.a.worker.logTime(0) ?? 0)).toBe(900_000);
    expect(storedKeys(queue)).toContain(job);
  });

  it.each(['{a}/x', '{a}/~dead/x', '{a~dead/}/x~1-1', '~dead/{a}/x~1-1'])(
    'has no original key for %s',
    (key) => {
      expect(deadLetterToJobKey(Buffer.from(key))).toBeNull();
    },
  );
});
