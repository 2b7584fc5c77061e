/** Tests small platform utilities that the worker and the controller share. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import { describe, expect, it } from '@jest/globals';
import { acceptCounter, EndOfTickScheduler } from '../../../platform/time/end-of-tick.js';
import { socketReadCounter } from '../../../platform/socket-read-buffer.js';
import { checksum } from '../../../platform/checksum.js';
import { createLogger, type Logger } from '../../../platform/logger.js';
import { Shutdown } from '../../../platform/shutdown.js';
import { ThreadClock } from '../../../platform/time/thread-clock.js';
import { itIf } from '../../support/conditional-tests.js';

function linesLogger(): { logger: Logger; lines: Record<string, unknown>[] } {
  const lines: Record<string, unknown>[] = [];
  const write = (line: string) => lines.push(JSON.parse(line) as Record<string, unknown>);
  return { logger: createLogger({ level: 'info', format: 'json', fields: { name: 'x' }, write }), lines };
}

describe('checksum', () => {
  it('matches the standard CRC-32 check value', () => {
    expect(checksum(new TextEncoder().encode('123456789'))).toBe(0xcbf43926);
  });
});

/** Waits for `count` event loop iterations. */
async function waitIterations(count: number): Promise<void> {
  for (let iteration = 0; iteration < count; iteration += 1)
    await new Promise((resolve) => setImmediate(resolve));
}

describe('EndOfTickScheduler', () => {
  it('runs `defer` callbacks, including nested ones, before `flush` callbacks', async () => {
    const endOfTick = new EndOfTickScheduler(() => 0);
    const order: string[] = [];
    endOfTick.flush(() => order.push('flush'));
    endOfTick.defer(() => {
      order.push('work');
      endOfTick.defer(() => order.push('more work'));
    });
    expect(order).toEqual([]);
    await waitIterations(2);
    expect(order).toEqual(['work', 'more work', 'flush']);
  });

  it('runs callbacks in the order `defer`, `flush`, `last`, including when a `last` callback schedules more', async () => {
    const endOfTick = new EndOfTickScheduler(() => 0);
    const order: string[] = [];
    endOfTick.last(() => {
      order.push('last');
      endOfTick.flush(() => order.push('flush of last'));
      endOfTick.defer(() => order.push('work of last'));
      endOfTick.last(() => order.push('last of last'));
    });
    endOfTick.flush(() => order.push('flush'));
    endOfTick.defer(() => order.push('work'));
    await waitIterations(2);
    expect(order).toEqual(['work', 'flush', 'last', 'work of last', 'flush of last']);
    await waitIterations(3);
    expect(order.slice(5)).toEqual(['last of last']);
  });

  it('yields to the event loop when work keeps deferring more work', async () => {
    const endOfTick = new EndOfTickScheduler(() => 0);
    let runs = 0;
    const again = () => {
      runs += 1;
      if (runs < 1_000) endOfTick.defer(again);
    };
    endOfTick.defer(again);
    await waitIterations(2);
    expect(runs).toBeLessThan(10);
    expect(runs).toBeGreaterThan(0);
    while (runs < 1_000) await waitIterations(1);
  });

  it('delays its callbacks while socket data keeps arriving, but only for a few event loop iterations', async () => {
    const endOfTick = new EndOfTickScheduler(() => 0);
    const ended: string[] = [];
    endOfTick.flush(() => ended.push('first'));
    await waitIterations(1);
    socketReadCounter.count += 1;
    await waitIterations(1);
    expect(ended).toEqual([]);
    await waitIterations(1);
    expect(ended).toEqual(['first']);
    endOfTick.flush(() => ended.push('second'));
    let count = 0;
    for (; ended.length < 2 && count < 100; count += 1) {
      socketReadCounter.count += 1;
      await waitIterations(1);
    }
    expect(count).toBeGreaterThan(2);
    expect(count).toBeLessThan(10);
  });

  it.each([
    ['data', 4, 1, socketReadCounter],
    ['connections', 0.25, 12, acceptCounter],
  ])(
    'while receiving %s in iterations of %d ms, waits for %d of them',
    async (_name, ms, expected, counter) => {
      let iterations = 0;
      const ranAfter: number[] = [];
      new EndOfTickScheduler(() => iterations * ms).flush(() => ranAfter.push(iterations));
      for (iterations = 1; iterations < 20; iterations += 1) {
        counter.count += 1;
        await waitIterations(1);
      }
      expect(ranAfter).toEqual([expected]);
    },
  );
});

describe('ThreadClock', () => {
  it('excludes the time that the thread spent waiting for a CPU', () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-clock-'));
    try {
      const books = path.join(directory, 'schedstat');
      writeFileSync(books, '991264 2500000 17\n');
      const clock = new ThreadClock(books);
      expect(clock.waitedMs()).toBe(2.5);
      writeFileSync(books, '991264 3600002500000 18\n');
      expect(clock.waitedMs()).toBe(3_600_002.5);
      expect(clock.now()).toBeLessThan(performance.now() - 3_600_000);
      expect(clock.since(performance.now())).toBe(0);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it('falls back to the monotonic clock without scheduler statistics', () => {
    const before = performance.now();
    const now = new ThreadClock('/nowhere').now();
    expect(now).toBeGreaterThanOrEqual(before);
    expect(now).toBeLessThanOrEqual(performance.now());
  });

  const itWithStatistics = itIf(existsSync('/proc/thread-self/schedstat'));
  itWithStatistics('reads the scheduler statistics of its own thread, not of the process', async () => {
    const clockFile = new URL('../../../platform/time/thread-clock.js', import.meta.url).href;
    const thread = new Worker(
      `const { readFileSync } = require('node:fs');
       const waited = () => Number(readFileSync('/proc/thread-self/schedstat', 'utf8').split(' ')[1]) / 1e6;
       import(${JSON.stringify(clockFile)}).then(({ ThreadClock }) => {
         const clock = new ThreadClock();
         require('node:worker_threads').parentPort.postMessage([waited(), clock.waitedMs(), waited()]);
       });`,
      { eval: true },
    );
    const [before, found, after] = await new Promise<number[]>((resolve, reject) => {
      thread.once('message', resolve);
      thread.once('error', reject);
    });
    await thread.terminate();
    expect(found).toBeGreaterThanOrEqual(before ?? NaN);
    expect(found).toBeLessThanOrEqual(after ?? NaN);
  });
});

describe('createLogger', () => {
  it('writes one JSON object per line, with a constant message and data in fields', () => {
    const { logger, lines } = linesLogger();
    logger.warn('stream closed', { partition: 3, reason: 'silent' });
    logger.debug('not shown');
    expect(lines).toEqual([
      expect.objectContaining({
        level: 'warn',
        msg: 'stream closed',
        name: 'x',
        partition: 3,
        reason: 'silent',
      }),
    ]);
  });

  it('writes human-readable lines in the pretty format', () => {
    const lines: string[] = [];
    const write = (line: string) => lines.push(line);
    const logger = createLogger({ level: 'info', format: 'pretty', fields: { name: 'worker-1' }, write });
    logger.info('ring adopted', { version: 12, why: 'it is new' });
    expect(lines[0]).toMatch(
      /^\d\d:\d\d:\d\d\.\d{3} info {2}worker-1 ring adopted version=12 why="it is new"\n$/,
    );
  });
});

describe('Shutdown', () => {
  it('runs the steps in order, continuing past those that fail or time out', async () => {
    const { logger, lines } = linesLogger();
    const done: string[] = [];
    const shutdown = new Shutdown(logger, (code) => done.push(`exit ${code}`));
    shutdown.addStep('first', 1_000, async () => {
      await new Promise((resolve) => setTimeout(resolve, 5));
      done.push('first');
    });
    shutdown.addStep('failing', 1_000, () => {
      throw new Error('broken');
    });
    shutdown.addStep('hanging', 10, () => new Promise<void>(() => undefined));
    shutdown.addStep('last', 1_000, () => void done.push('last'));
    await shutdown.stop('SIGTERM', 0);
    expect(done).toEqual(['first', 'last', 'exit 1']);
    expect(lines.map((line) => line.msg)).toEqual([
      'stopping',
      'shutdown step failed',
      'shutdown step timed out',
      'stopped',
    ]);
  });

  it.each([0, 3])('keeps exit code %i if a step only times out', async (code) => {
    const codes: number[] = [];
    const shutdown = new Shutdown(linesLogger().logger, (exitCode) => codes.push(exitCode));
    shutdown.addStep('hanging', 10, () => new Promise<void>(() => undefined));
    await shutdown.stop('SIGTERM', code);
    expect(codes).toEqual([code]);
  });

  it('exits immediately if a second signal arrives some time after the first', async () => {
    const { logger } = linesLogger();
    const codes: number[] = [];
    let now = 0;
    const exit = (code: number) => codes.push(code);
    const shutdown = new Shutdown(logger, exit, () => now);
    shutdown.addStep('slow', 1_000, () => new Promise<void>((resolve) => setTimeout(resolve, 20)));
    const first = shutdown.stop('SIGINT', 0);
    await shutdown.stop('SIGINT', 0);
    expect(codes).toEqual([]);
    now = 3_000;
    await shutdown.stop('SIGINT', 0);
    expect(codes).toEqual([1]);
    await first;
  });
});
