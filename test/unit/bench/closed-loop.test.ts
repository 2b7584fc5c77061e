/**
 * Tests how the closed-loop load generator counts operations and failures.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import { ClosedLoop, measure } from '../../../tools/bench/harness/closed-loop.js';

it('the load generator waits for in-flight operations when it stops, and counts successes and failures separately', async () => {
  let [cpuMicros, closed] = [0, 0];
  const loop = await ClosedLoop.start(
    { cpuMicros: () => cpuMicros },
    {
      clients: 3,
      operationsPerStep: 10,
      connect: () => Promise.resolve({ close: () => void (closed += 1) }),
      prepare: (_client, index) => async () => {
        await new Promise(setImmediate);
        if (index === 0) throw new Error('rejected');
        cpuMicros += 50;
      },
    },
  );
  await loop.stop();
  expect(loop.sample()).toMatchObject({
    operations: 20,
    serverCpuMicros: 5,
    failed: 1,
    firstError: 'Error: rejected',
  });
  expect(loop.sample()).toMatchObject({ operations: 0, failed: 0, firstError: null });
  expect(closed).toBe(3);
});

it.each([
  ['counts the steps of the slowest client', 2],
  ['does not count the step that a starved client completes after the load stops', 0],
])('the load generator %s', async (_title, steps) => {
  const pending: (() => void)[] = [];
  const loop = await ClosedLoop.start(
    { cpuMicros: () => 0 },
    {
      clients: 2,
      connect: () => Promise.resolve({ close: () => undefined }),
      prepare: (_client, index) => () => new Promise<void>((resolve) => (pending[index] = resolve)),
    },
  );
  for (const client of [0, 0, 0, ...Array<number>(steps).fill(1)]) {
    pending[client]?.();
    await new Promise(setImmediate);
  }
  const stopped = loop.stop();
  for (const complete of pending) complete();
  await stopped;
  expect(loop.sample()).toMatchObject({ operations: 5 + steps, slowestClientSteps: steps });
});

it('the load generator throws if no operation succeeds', async () => {
  const connect = () => Promise.resolve({ close: () => undefined });
  const prepare = () => () => Promise.reject(new Error('rejected'));
  await expect(measure({ cpuMicros: () => 0 }, { clients: 1, connect, prepare }, 0, 0)).rejects.toThrow(
    'no operation succeeded: Error: rejected',
  );
});
