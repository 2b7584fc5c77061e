import { rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import type { LogWriterCommand } from '../../../core/protocol/messages/log-writer-command.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { entry } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';

/** Reference model of one partition's log: its promise and its entries, in a plain list. */
interface ModelReplica {
  promised: number;
  synced: number;
  base: number;
  /** Epoch of each entry after `base`. */
  epochs: number[];
  lostLog: boolean;
}

class Model {
  readonly replicas = new Map<number, ModelReplica>();

  private of(partition: number): ModelReplica {
    const found = this.replicas.get(partition);
    if (found !== undefined) return found;
    const fresh = { promised: 0, synced: 0, base: 0, epochs: [], lostLog: false };
    this.replicas.set(partition, fresh);
    return fresh;
  }

  run(command: LogWriterCommand): boolean {
    if (!('partition' in command)) return true;
    const known = this.replicas.get(command.partition);
    if (command.type === 'trim' || command.type === 'loseLog' || command.type === 'delete') {
      return known === undefined || this.shrink(command, known);
    }
    if (known !== undefined && command.epoch < known.promised) return false;
    if (command.type === 'promise') {
      this.of(command.partition).promised = command.epoch;
      return true;
    }
    const end = known === undefined ? 0 : known.base + known.epochs.length;
    const from = command.type === 'append' ? end : command.cutTo;
    if (command.entries.some(({ seq }, index) => seq !== from + index + 1)) return false;
    const epochs = command.entries.map(({ epoch }) => epoch);
    if (command.type === 'append') {
      if (known?.synced !== command.epoch) return false;
      known.epochs.push(...epochs);
      return true;
    }
    const cutsNothing = command.snapshot !== null && from + epochs.length >= end;
    const atLeast = (known?.synced ?? 0) + (cutsNothing ? 0 : 1);
    if (known !== undefined && command.epoch < atLeast) return false;
    if (command.snapshot === null && (from > end || from < (known?.base ?? 0))) return false;
    const replica = this.of(command.partition);
    if (command.snapshot !== null) Object.assign(replica, { base: from, epochs: [] });
    replica.epochs.length = from - replica.base;
    replica.epochs.push(...epochs);
    Object.assign(replica, { synced: command.epoch, promised: command.epoch, lostLog: false });
    return true;
  }

  private shrink(
    command: LogWriterCommand & { type: 'trim' | 'loseLog' | 'delete' },
    replica: ModelReplica,
  ): boolean {
    if (command.type === 'trim') {
      const gone = Math.max(0, Math.min(replica.epochs.length, command.throughSeq - replica.base));
      replica.epochs.splice(0, gone);
      replica.base += gone;
      return true;
    }
    if (command.type === 'delete' && replica.promised > command.recordEpoch) return false;
    Object.assign(replica, { synced: 0, base: 0, epochs: [], lostLog: command.type === 'loseLog' });
    return true;
  }
}

const partition = fc.integer({ min: 1, max: 3 });
const epoch = fc.integer({ min: 1, max: 8 });
const count = fc.integer({ min: 0, max: 5 });
/** Generates a step relative to the current log. `shift` occasionally makes it miss the correct position. */
const step = fc.record({
  type: fc.constantFrom(
    'promise',
    'append',
    'append',
    'append',
    'sync',
    'sync',
    'copy',
    'trim',
    'delete',
    'loseLog',
  ),
  partition,
  epoch,
  newest: fc.boolean(),
  count,
  shift: fc.constantFrom(0, 0, 0, 0, 1, -1, -2),
  /** Includes sizes that fill a block quickly and sizes that span several blocks. */
  valueBytes: fc.constantFrom(8, 8, 8, 300, 1_500, 2_500, 5_000),
});
type Step = Parameters<
  Parameters<typeof fc.property<[typeof step extends fc.Arbitrary<infer S> ? S : never]>>[1]
>[0];

function commandOf(plan: Step, model: Model): LogWriterCommand {
  const held = model.replicas.get(plan.partition);
  const end = held === undefined ? 0 : held.base + held.epochs.length;
  const epochNow = plan.newest ? Math.max(held?.synced ?? 0, held?.promised ?? 0, 1) : plan.epoch;
  const from = Math.max(0, end + plan.shift);
  const value = 'x'.repeat(plan.valueBytes);
  const added = Array.from({ length: plan.count }, (_, index) =>
    entry(epochNow, from + index + 1, { value }),
  );
  const common = { partition: plan.partition, epoch: epochNow };
  const epochStarts = [{ epoch: epochNow, firstSeq: from + 1 }];
  switch (plan.type) {
    case 'append':
      return { type: 'append', ...common, entries: added };
    case 'sync':
      return { type: 'sync', ...common, cutTo: from, epochStarts, entries: added, snapshot: null };
    case 'copy': {
      const copy = { number: plan.count + 1, atSeq: from };
      return { type: 'sync', ...common, cutTo: from, epochStarts, entries: added, snapshot: copy };
    }
    case 'trim':
      return { type: 'trim', partition: plan.partition, throughSeq: from };
    case 'delete':
      return { type: 'delete', partition: plan.partition, recordEpoch: plan.epoch };
    case 'loseLog':
      return { type: 'loseLog', partition: plan.partition };
    default:
      return { type: 'promise', ...common };
  }
}

function expectSame(log: LogFile, model: Model): void {
  const replicas = log.recovered(() => 0).replicas;
  expect(replicas.map(({ partition: one }) => one)).toEqual([...model.replicas.keys()].sort());
  for (const replica of replicas) {
    const held = model.replicas.get(replica.partition);
    const { promisedEpoch: promised, syncedEpoch: synced, baseSeq: base, lostLog } = replica;
    const epochs = log.read(replica.partition, base + 1, 1e9).map((one) => one.epoch);
    expect({ promised, synced, base, epochs, lostLog }).toEqual(held);
    expect(replica.lastSeq).toBe(base + epochs.length);
  }
}

describe('LogFile against a model', () => {
  let directory: string;
  let files = 0;
  beforeAll(() => {
    directory = createTempDirectory('memory');
  });
  afterAll(() => removeTempDirectory(directory));

  it("matches the model's results and contents after each transaction and after reopening", async () => {
    const transaction = fc.record({
      steps: fc.array(step, { minLength: 1, maxLength: 6 }),
      then: fc.constantFrom('continue', 'continue', 'reopen', 'reopen', 'disk full'),
    });
    let rejected = 0;
    let taken = 0;
    await fc.assert(
      fc.property(fc.array(transaction, { maxLength: 25 }), (transactions) => {
        files += 1;
        const file = path.join(directory, `${files}.db`);
        const options = { clusterId: 'c', newStoreId: 'a1' };
        let log = new LogFile(file, options);
        const model = new Model();
        for (const { steps, then } of transactions) {
          const commands: LogWriterCommand[] = [];
          const expected: string[] = [];
          for (const plan of steps) {
            const command = commandOf(plan, model);
            commands.push(command);
            expected.push(model.run(command) ? 'done' : 'refused');
          }
          if (then === 'disk full') withFullDisk(log, commands);
          const results = log.commit(commands).map(({ status }) => status);
          expect(results).toEqual(expected);
          rejected += expected.filter((status) => status === 'refused').length;
          taken += expected.filter((status) => status === 'done').length;
          if (then === 'reopen') {
            const freeSlots = log.slots.freeCount;
            log.close();
            log = new LogFile(file, { ...options, verify: true });
            expect([...log.corruptSeqs]).toEqual([]);
            // Slot accounting is the same after reopening: no slot leaks and no live slot is freed.
            expect(log.slots.freeCount).toBe(freeSlots);
          }
          expectSame(log, model);
        }
        log.close();
        rmSync(file);
      }),
      { numRuns: 60 },
    );
    expect(rejected).toBeGreaterThan(50);
    expect(taken).toBeGreaterThan(200);
  });

  /** Commits the commands followed by an entry that does not fit. The whole transaction must roll back. */
  function withFullDisk(log: LogFile, commands: LogWriterCommand[]): void {
    const pages = log.database.pragma('page_count', { simple: true }) as number;
    log.database.pragma(`max_page_count = ${pages + 20}`);
    const large = entry(9, 1, { value: 'x'.repeat(200_000) });
    const filler: LogWriterCommand[] = [
      { type: 'sync', partition: 9, epoch: 9, cutTo: 0, epochStarts: [], entries: [large], snapshot: null },
    ];
    const results = log.commit([...commands, ...filler]);
    log.database.pragma('max_page_count = 1000000');
    expect(new Set(results.map(({ status }) => status))).toEqual(new Set(['full']));
  }
});
