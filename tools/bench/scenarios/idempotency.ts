/** Compares worker CPU time for writes with and without an idempotency key, alternating on one cluster. */
import { measure } from '../harness/closed-loop.js';
import { Keyspace } from '../harness/keyspace.js';
import { defineScenario, duration, integer } from '../harness/scenario.js';
import { summarize } from '../harness/statistics.js';
import { check } from '../report/table.js';
import { anyWorker, Cluster } from '../systems/kvorum.js';

export const idempotency = defineScenario({
  name: 'idempotency',
  summary: 'CPU overhead of idempotency keys',
  options: {
    clients: integer('number of clients', 64),
    rounds: integer('number of rounds', 15),
    duration: duration('duration of each measurement', '4s'),
    warmUp: duration('warm-up before the first round', '30s'),
  },
  async run(options, harness) {
    const cluster = await Cluster.start(harness);
    const workerCpu = { cpuMicros: () => cluster.workerCpuMicros() };
    const keyspace = new Keyspace(10_000);
    const cpuPerWrite = async (idempotencyKeys: boolean, seconds: number) => {
      const load = keyspace.load(anyWorker(cluster.urls, { idempotencyKeys }), options.clients);
      const { serverCpuMicros, failed, firstError } = await measure(workerCpu, load, seconds);
      if (firstError !== null) throw new Error(`${failed} writes failed: ${firstError}`);
      return serverCpuMicros;
    };
    for (const hasKeys of [true, false]) await cpuPerWrite(hasKeys, options.warmUp / 2);
    const samples = [];
    for (let round = 1; round <= options.rounds; round += 1) {
      // Alternate the order in each round to cancel ordering effects.
      const keysFirst = round % 2 === 1;
      const first = await cpuPerWrite(keysFirst, options.duration);
      const second = await cpuPerWrite(!keysFirst, options.duration);
      const [withKey, withoutKey] = keysFirst ? [first, second] : [second, first];
      samples.push(
        harness.logRow({ round, 'µs with': withKey, 'µs without': withoutKey, ratio: withKey / withoutKey }),
      );
    }
    const ratios = summarize(samples.map(({ ratio }) => ratio));
    const rows = [check('CPU time per write, with ÷ without a key', ratios, { atMost: 1.1 })];
    return { tables: [{ title: 'Idempotency keys', rows }], samples };
  },
});
