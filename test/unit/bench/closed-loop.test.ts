/** Tests how the closed-loop load generator counts operations and failures. */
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

it('the load generator throws if no operation succeeds', async () => {
  const connect = () => Promise.resolve({ close: () => undefined });
  const prepare = () => () => Promise.reject(new Error('rejected'));
  await expect(measure({ cpuMicros: () => 0 }, { clients: 1, connect, prepare }, 0, 0)).rejects.toThrow(
    'no operation succeeded: Error: rejected',
  );
});
