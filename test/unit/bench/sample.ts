/** Builds synthetic load generator results for tests. */
import type { Sample } from '../../../tools/bench/harness/closed-loop.js';

export function sample(perSecond: number, ms = 10): Sample {
  return {
    seconds: 5,
    operations: perSecond * 5,
    perSecond,
    slowestClientSteps: perSecond,
    p50Ms: ms,
    p99Ms: 2 * ms,
    p999Ms: 3 * ms,
    serverCpuMicros: 80,
    generatorCpuMicros: 20,
    generatorCpuPercent: 25,
    failed: 0,
    firstError: null,
  };
}
