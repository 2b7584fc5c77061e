/** Tests queues on a primary, and checks its job index against a model that scans all jobs. */
import { describe, expect, it } from '@jest/globals';
import { op } from '../../support/operations.js';
import { Random } from '../../simulation/random.js';
import { name, Queue } from './queue-primary.js';

describe('a job queue', () => {
  it('delivers jobs in FIFO order, each to one consumer', () => {
    const queue = new Queue();
    const jobs = [queue.append(), queue.append(), queue.append()];
    expect(jobs[0]).toMatch(/^\{jobs\}\/\d{16}\.\w+$/);
    expect([...jobs].sort()).toEqual(jobs);
    expect([queue.claim(), queue.claim(), queue.claim(), queue.claim()]).toEqual([...jobs, undefined]);
  });

  it('does not redeliver claimed jobs after a failover', () => {
    const queue = new Queue();
    const jobs = [queue.append(), queue.append(), queue.append()];
    queue.claim();
    queue.apply();
    queue.claim();
    queue.lead();
    expect(queue.claim()).toBe(jobs[2]);
  });

  it('delivers jobs correctly after a failover even if requests arrived before the new primary was ready', () => {
    const queue = new Queue();
    queue.append();
    queue.apply();
    queue.claim();
    queue.put(`${name}0000000000500000`);
    queue.lead(() => {
      for (const type of ['claim', 'enqueue'] as const)
        expect(queue.do(op(type, name)).type).toBe('notApplied');
    });
    const appended = queue.append();
    expect([queue.claim(), queue.claim(), queue.claim()]).toEqual([
      `${name}0000000000500000`,
      appended,
      undefined,
    ]);
  });

  it('redelivers a job that is released, overwritten, or whose claim expires', () => {
    const queue = new Queue();
    const job = queue.append('value');
    queue.claim();
    expect(queue.release(job).type).toBe('applied');
    expect(queue.release(job).type).toBe('unchanged');
    expect(queue.claim()).toBe(job);
    queue.put(job);
    expect(queue.claim(1_000)).toBe(job);
    const at = queue.dueAt();
    expect(queue.release(job, at).type).toBe('unchanged');
    queue.apply();
    expect(queue.release(job, at).type).toBe('applied');
    expect(queue.claim()).toBe(job);
  });

  it('ignores a consumer’s release of a claimed job that has since been overwritten', () => {
    const queue = new Queue();
    const job = queue.append();
    queue.claim();
    queue.put(job);
    expect(queue.release(job).type).toBe('unchanged');
  });

  it('releases large jobs in log entries of bounded size', () => {
    const queue = new Queue();
    const jobs = [queue.append('x'.repeat(700_000)), queue.append('x'.repeat(700_000))];
    const dueAt = jobs.map(() => {
      queue.claim(1);
      return queue.dueAt();
    });
    queue.apply();
    const ended = jobs.map((job, at) => {
      return op('releaseExpired', job, { expiresAt: dueAt[at] ?? 0 });
    });
    expect(queue.transact(ended).type).toBe('applied');
    expect([queue.claim(), queue.claim()]).toEqual([jobs[0], undefined]);
    expect(queue.transact(ended).type).toBe('applied');
    expect(queue.claim()).toBe(jobs[1]);
  });

  it('finds an unclaimed job behind many claimed ones', () => {
    const queue = new Queue();
    const jobs = Array.from({ length: 700 }, () => queue.append());
    for (const job of jobs.slice(1, -1)) expect(queue.claim()).toBe(jobs[jobs.indexOf(job) - 1]);
    queue.apply();
    queue.lead();
    expect([queue.claim(), queue.claim(), queue.claim()]).toEqual([jobs.at(-2), jobs.at(-1), undefined]);
  });

  it('claims behind 20,000 delayed jobs and next to 20 polled queues, directly after a failover', () => {
    const queue = new Queue();
    const delayed = Array.from({ length: 500 }, () => op('enqueue', name, { delayMs: 86_400_000 }));
    for (let batch = 0; batch < 40; batch += 1) queue.transact(delayed);
    const due = [queue.append(), queue.append()];
    queue.apply();
    queue.lead();
    for (const job of due) {
      expect(queue.claim()).toBe(job);
      for (let other = 0; other < 20; other += 1) queue.do(op('claim', `{jobs}-${other}/`));
    }
    expect(queue.stats()).toMatchObject({ ready: 0, delayed: 20_000, claimed: 2 });
  });

  it('reports the age of the job that has been ready for the longest time', () => {
    const queue = new Queue();
    const [first, second] = [queue.append(), queue.append()];
    queue.claim();
    queue.apply();
    queue.release(first);
    expect(queue.stats()?.oldestReadyAgeMs).toBe(2_500);
    queue.put(second);
    expect(queue.stats()?.oldestReadyAgeMs).toBe(0);
  });

  it('still delivers new jobs after a client has written the highest job number', () => {
    const queue = new Queue();
    queue.put(`${name}0999999999999999`);
    const jobs = [`${name}0999999999999999`, queue.append(), queue.append()];
    expect(jobs.map(() => queue.claim())).toEqual(jobs);
  });

  it('never overwrites an existing job, such as an imported one', () => {
    const queue = new Queue();
    const next = queue.a.replica.log.lastSeq + 2;
    const imported = `${name}${String(next).padStart(16, '0')}`;
    queue.put(imported);
    const appended = queue.append();
    expect([queue.claim(), queue.claim()]).toEqual([imported, appended]);
    expect(appended).not.toBe(imported);
  });

  const importedKeys = ['0000000000500000', '0000000000500000.zzzzzz', '0000000000500000.zzzzzz-5'];
  const afterImport: Record<string, (queue: Queue) => void> = {
    'in the log': () => undefined,
    'in the log of a new primary': (queue) => queue.lead(),
    'in the table of a new primary': (queue) => {
      queue.apply();
      queue.lead();
    },
    'followed by a key that is not a job number': (queue) => {
      queue.put(`${name}09-manual`);
      queue.apply();
      queue.lead();
    },
  };
  describe.each([false, true])('with an earlier append: %s', (hasEarlierAppend) => {
    const cases = importedKeys.flatMap((key) => Object.keys(afterImport).map((where) => [key, where]));

    it.each(cases)('enqueues new jobs after the imported job %s %s', (key, where) => {
      const queue = new Queue();
      const jobs = hasEarlierAppend ? [queue.append()] : [];
      queue.put(name + key);
      afterImport[where]?.(queue);
      jobs.push(name + key, queue.append(), queue.append());
      queue.lead();
      jobs.push(queue.append());
      expect(jobs.map(() => queue.claim())).toEqual(jobs);
    });
  });

  it('generates unique job keys even after a restore or a repeated import', () => {
    const [original, restored] = [new Queue(), new Queue()];
    restored.lead();
    const issued = [original.append(), restored.append()];
    for (let round = 0; round < 2; round += 1) {
      restored.lead();
      restored.put(`${name}0000000000500000`);
      const job = restored.append();
      restored.remove(job);
      restored.apply();
      issued.push(job);
    }
    expect(new Set(issued).size).toBe(issued.length);
  });

  it.each([1, 2, 3, 4, 5, 6])('always delivers the first unclaimed job (seed %i)', (seed) => {
    const random = new Random(seed, 'queue');
    const queue = new Queue();
    const held = new Map<string, boolean>();
    const pick = () => random.pick([...held.keys(), `${name}0000000000000005`]);
    const steps: Record<string, () => void> = {
      append: () => held.set(queue.append(), false),
      claim: () => {
        const first = [...held.keys()].sort().find((job) => held.get(job) === false);
        expect(queue.claim(30_000, { maxAttempts: 0 })).toBe(first);
        if (first !== undefined) held.set(first, true);
      },
      remove: () => {
        const job = pick();
        queue.remove(job);
        held.delete(job);
      },
      put: () => {
        const job = pick();
        queue.put(job);
        held.set(job, false);
      },
      release: () => {
        const job = pick();
        queue.release(job);
        if (held.has(job)) held.set(job, false);
      },
      count: () => {
        const claimed = [...held.values()].filter(Boolean).length;
        expect(queue.stats()).toMatchObject({ ready: held.size - claimed, claimed, delayed: 0, dead: 0 });
      },
      apply: () => queue.apply(),
      lead: () => queue.lead(),
    };
    const often = [
      'append',
      'append',
      'append',
      'claim',
      'claim',
      'claim',
      'remove',
      'put',
      'release',
      'count',
    ];
    for (let step = 0; step < 250; step += 1)
      steps[random.chance(0.03) ? random.pick(['apply', 'lead']) : random.pick(often)]?.();
  });
});
