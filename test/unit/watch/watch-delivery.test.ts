import { afterEach, describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import type { Watch, WatchSink } from '../../../node/ports.js';
import type { Change } from '../../../node/cluster/watch/change.js';
import { WatchHarness } from './watch-harness.js';

const partitions = [0, 1];
/** More than the hub serves in one event loop iteration. */
const watcherCount = 130;
/** Time without progress after which the hub closes the watches of a partition. */
const staleMs = 11_000;
const styles = ['stream', 'slow stream', 'long poll'] as const;

/** A client that records the keys that it receives, and resumes from its cursor like a real one. */
class Watcher implements WatchSink {
  readonly keys: string[] = [];
  private watch: Watch;
  private isLive = false;
  private cursor: ReturnType<Watch['positions']> | null = null;

  constructor(
    private readonly worker: WatchHarness,
    private readonly style: (typeof styles)[number],
  ) {
    this.watch = this.subscribe();
    this.watch.start();
  }

  private subscribe(): Watch {
    const watched = [{ text: '', isPrefix: true }];
    return this.worker.hub.watch({ watched, partitions, since: this.cursor }, this);
  }

  /** Closes the connection, as after a poll timeout or a shutdown. */
  disconnect(): void {
    this.cursor ??= this.watch.positions();
    this.watch.stop();
  }

  /** Reconnects if disconnected; otherwise drains the socket. */
  proceed(): void {
    if (this.cursor === null) return this.watch.resume();
    this.watch = this.subscribe();
    this.cursor = null;
    this.isLive = false;
    this.watch.start();
  }

  changes(changes: readonly Change[]): boolean {
    this.keys.push(...changes.map(({ key }) => toKeyString(key)));
    if (this.style === 'long poll' && this.isLive) this.disconnect();
    return this.style !== 'slow stream';
  }

  live(): boolean {
    this.isLive = true;
    return true;
  }

  gone(): void {
    throw new Error('unexpected history compaction');
  }

  /** Like a stream, reads its last cursor after the hub has closed the watch. */
  ended(): void {
    this.disconnect();
  }
}

type Step =
  | { type: 'write'; partition: number; bytes: number }
  | { type: 'iterate' }
  | { type: 'time out' }
  | { type: 'disconnect' | 'proceed'; every: number };

const step = fc.oneof(
  fc.record({
    type: fc.constant('write' as const),
    partition: fc.constantFrom(...partitions),
    bytes: fc.constantFrom(10, 100_000),
  }),
  { weight: 3, arbitrary: fc.constant({ type: 'iterate' as const }) },
  fc.constant({ type: 'time out' as const }),
  fc.record({
    type: fc.constantFrom('disconnect' as const, 'proceed' as const),
    every: fc.integer({ min: 1, max: 5 }),
  }),
);

/** Runs the steps, and returns the number of watchers that missed, repeated or reordered a change. */
function countWrongWatchers(steps: readonly Step[]): number {
  const worker = new WatchHarness(partitions.length);
  const watchers = Array.from(
    { length: watcherCount },
    (_, n) => new Watcher(worker, styles[n % 3] ?? 'stream'),
  );
  worker.turns(5);
  const written: string[] = [];
  for (const next of steps) {
    if (next.type === 'iterate') worker.turns(1);
    else if (next.type === 'time out') {
      worker.now += staleMs;
      worker.hub.tick();
    } else if (next.type === 'write') {
      const key = `${next.partition}/${written.length}`;
      written.push(key);
      worker.write(key, next.bytes, next.partition);
    } else for (const watcher of watchers.filter((_, n) => n % next.every === 0)) watcher[next.type]();
  }
  for (let round = 0; round < written.length + 3; round += 1) {
    for (const watcher of watchers) watcher.proceed();
    worker.turns(300);
  }
  const byPartition = (keys: string[]) =>
    partitions.flatMap((n) => keys.filter((key) => key.startsWith(`${n}/`)));
  return watchers.filter(({ keys }) => byPartition(keys).join() !== byPartition(written).join()).length;
}

describe('delivering a change to many watchers over several event loop iterations', () => {
  afterEach(enableAllRules);

  const disconnect: Step = { type: 'disconnect', every: 1 };
  const interruptAfter = (iterations: number, interruption: Step): Step[] => [
    { type: 'write', partition: 0, bytes: 10 },
    ...Array.from({ length: iterations }, () => ({ type: 'iterate' as const })),
    interruption,
  ];
  const wrongByIteration = (interruption: Step) =>
    [0, 1, 2, 3, 4].map((count) => countWrongWatchers(interruptAfter(count, interruption)));

  it('does not lose the change for a watcher that disconnects and resumes partway through', () => {
    expect(wrongByIteration(disconnect)).toEqual([0, 0, 0, 0, 0]);
  });

  it('does not lose the change for a watcher that the hub closes as stale partway through', () => {
    expect(wrongByIteration({ type: 'time out' })).toEqual([0, 0, 0, 0, 0]);
  });

  it('wrongly skips the change for a reconnecting watcher when the safety rule `cursor-after-delivery` is disabled', () => {
    disableRule('cursor-after-delivery');
    expect(Math.max(...wrongByIteration(disconnect))).toBeGreaterThan(0);
  });

  it('delivers each change once and in order under backpressure, reconnects, timeouts and long polls', async () => {
    const steps = fc.array(step, { maxLength: 30, size: 'max' });
    await fc.assert(
      fc.property(steps, (generated) => expect(countWrongWatchers(generated)).toBe(0)),
      { numRuns: 60 },
    );
  }, 120_000);
});
