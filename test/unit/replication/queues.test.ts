/** Queues at a primary: its memory of free jobs is held against a model that looks at all of them. */
import { describe, expect, it } from '@jest/globals';
import { parseDueKey } from '../../../core/protocol/expiry.js';
import { entryChanges } from '../../../core/protocol/entry-changes.js';
import type { WriteOutcome } from '../../../core/protocol/operation.js';
import { jobOfClaim } from '../../../core/protocol/queue.js';
import { decodeResult, encodeTransaction } from '../../../core/protocol/transaction.js';
import type { TransactionOperation } from '../../../core/protocol/transaction.js';
import { Random } from '../../simulation/random.js';
import { put, ScriptedWorker } from './harness.js';

const plain = { contentType: '', value: new Uint8Array(0), by: 0, min: null, max: null };
const name = '{jobs}/';
const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();

/** A primary whose writes are committed at once. */
class Queue {
  readonly a = new ScriptedWorker();
  private epoch = 0;

  constructor() {
    this.lead();
  }

  /** As another primary, which remembers nothing. */
  lead(): void {
    this.epoch += 2;
    this.a.serve(this.epoch);
  }

  commit(): void {
    this.a.settle();
    const round = this.a.take('b', 'append').at(-1)?.round ?? 0;
    this.a.from('b', this.a.ackMessage(this.epoch, this.a.replica.log.durable.lastSeq, round));
    this.a.settle();
    this.a.sent.length = 0;
  }

  do(operation: Partial<TransactionOperation>): WriteOutcome {
    return this.transact([{ ...plain, type: 'claim', key: Buffer.from(name), ...operation }]);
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
    return this.jobIn(this.do({ type: 'append', value: Buffer.from(value) })) ?? 'none';
  }

  /** Undefined: there is none that nobody holds. */
  claim(ttlMs = 30_000): string | undefined {
    return this.jobIn(this.do({ type: 'claim', by: ttlMs }));
  }

  /** Of the claim that was made last. */
  dueAt(): number {
    const { log } = this.a.replica;
    const entry = log.entryAt(log.lastSeq);
    const changes = entry === undefined ? [] : entryChanges(entry);
    const due = changes.filter(({ kind, key }) => kind === 'put' && key[1] === 0x74);
    const [{ at, key } = { at: 0, key: new Uint8Array(0) }] = due.map((change) => parseDueKey(change.key));
    expect(textOf(jobOfClaim(key) ?? key)).toContain(name);
    return at;
  }

  release(job: string, at = 0): WriteOutcome {
    return this.do({ type: 'release', key: Buffer.from(job), by: at });
  }

  remove(job: string): void {
    this.a.remove(job);
    this.commit();
  }

  put(job: string): void {
    this.a.write(job);
    this.commit();
  }

  /** The table shows all that is committed. */
  apply(): void {
    for (let round = 0; round < 5; round += 1) {
      this.a.pass(500);
      this.commit();
    }
  }

  private jobIn(outcome: WriteOutcome): string | undefined {
    if (outcome.type !== 'applied' && outcome.type !== 'unchanged') throw new Error(JSON.stringify(outcome));
    const [job] = decodeResult(outcome.result ?? new Uint8Array(0)).rows;
    return job === undefined ? undefined : textOf(job.key);
  }
}

describe('a queue', () => {
  it('hands out its jobs in the order in which they came, each to one', () => {
    const queue = new Queue();
    const jobs = [queue.append(), queue.append(), queue.append()];
    expect(jobs[0]).toMatch(/^\{jobs\}\/\d{16}\.\w+$/);
    expect([...jobs].sort()).toEqual(jobs);
    expect([queue.claim(), queue.claim(), queue.claim(), queue.claim()]).toEqual([...jobs, undefined]);
  });

  it('knows who holds what after a takeover, from the table and from memory', () => {
    const queue = new Queue();
    const jobs = [queue.append(), queue.append(), queue.append()];
    queue.claim();
    queue.apply();
    queue.claim();
    queue.lead();
    expect(queue.claim()).toBe(jobs[2]);
  });

  it('gives back what its holder gives back, what is written, and what is due', () => {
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

  it('frees large jobs in entries of a bounded size', () => {
    const queue = new Queue();
    const jobs = [queue.append('x'.repeat(700_000)), queue.append('x'.repeat(700_000))];
    const dueAt = jobs.map(() => {
      queue.claim(1);
      return queue.dueAt();
    });
    queue.apply();
    const ended = jobs.map((job, at) => {
      return { ...plain, type: 'release', key: Buffer.from(job), by: dueAt[at] ?? 0 } as const;
    });
    expect(queue.transact(ended).type).toBe('applied');
    expect([queue.claim(), queue.claim()]).toEqual([jobs[0], undefined]);
    expect(queue.transact(ended).type).toBe('applied');
    expect(queue.claim()).toBe(jobs[1]);
  });

  it('finds a free job behind very many that are held', () => {
    const queue = new Queue();
    const jobs = Array.from({ length: 700 }, () => queue.append());
    for (const job of jobs.slice(1, -1)) expect(queue.claim()).toBe(jobs[jobs.indexOf(job) - 1]);
    queue.apply();
    queue.lead();
    expect([queue.claim(), queue.claim(), queue.claim()]).toEqual([jobs.at(-2), jobs.at(-1), undefined]);
  });

  it('never puts a job in the place of one that is there, as after an import', () => {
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

    it.each(cases)('appends behind the imported job %s %s', (key, where) => {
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

  it('does not reuse a job key after a restore or after the same job is imported again', () => {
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

  it.each([1, 2, 3, 4, 5, 6])('always hands out the first that is free (seed %i)', (seed) => {
    const random = new Random(seed, 'queue');
    const queue = new Queue();
    const held = new Map<string, boolean>();
    const pick = () => random.pick([...held.keys(), `${name}5`]);
    const steps: Record<string, () => void> = {
      append: () => held.set(queue.append(), false),
      claim: () => {
        const first = [...held.keys()].sort().find((job) => held.get(job) === false);
        expect(queue.claim()).toBe(first);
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
      apply: () => queue.apply(),
      lead: () => queue.lead(),
    };
    const often = ['append', 'append', 'append', 'claim', 'claim', 'claim', 'remove', 'put', 'release'];
    for (let step = 0; step < 250; step += 1)
      steps[random.chance(0.03) ? random.pick(['apply', 'lead']) : random.pick(often)]?.();
  });
});
