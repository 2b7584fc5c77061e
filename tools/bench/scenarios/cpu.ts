/** Regression check for worker CPU time per request. It needs neither etcd nor a second checkout. */
import { baselineOption, compareCpuTime, cpuBenchmarks, defaultCpuLimit } from '../comparison/cpu-time.js';
import { comparisonRow } from '../comparison/results.js';
import { defineScenario, duration, integer } from '../harness/scenario.js';

export const cpu = defineScenario({
  name: 'cpu',
  summary: 'worker CPU time per GET, PUT and mixed request, compared with a baseline revision',
  options: {
    baseline: baselineOption,
    limit: { help: 'highest acceptable ratio', defaultText: String(defaultCpuLimit), parse: parseRatio },
    rounds: integer('number of alternating pairs', 4),
    duration: duration('duration of each measurement', '5s'),
    warmUp: duration('warm-up of each build', '25s'),
    keys: integer('number of keys', 20_000, 64),
  },
  async run(options, harness) {
    const samples = await compareCpuTime(cpuBenchmarks(options.baseline, options.limit), options, harness);
    return { tables: [{ title: 'CPU time per request', rows: samples.map(comparisonRow) }], samples };
  },
});

function parseRatio(text: string): number {
  if (!/^\d+(\.\d+)?$/.test(text)) throw new Error('Expected a decimal number, such as 1.1.');
  return Number(text);
}
