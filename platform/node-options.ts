/** The Node.js options of worker processes. */
import { defaultMemoryLimit, minMemoryLimit, planMemory } from '../core/memory/memory-plan.js';

/**
 * Returns the V8 heap options for a worker's memory limit, which is in bytes.
 *
 * Each write allocates about 15 KB of short-lived objects, while its log entry stays in memory for about four
 * seconds. A large young generation, which consists of three semi-spaces, keeps most entries from being promoted.
 * The old generation holds the objects of all other shares, and is collected when it has doubled.
 */
export function workerNodeOptions(memoryLimit = defaultMemoryLimit): string[] {
  // V8 would round up to a power of two.
  const semiSpaceBytes = 2 ** Math.floor(Math.log2(planMemory(memoryLimit).youngGeneration / 3));
  return [
    `--max-semi-space-size=${semiSpaceBytes / 2 ** 20}`,
    `--max-old-space-size=${Math.floor(Math.max(minMemoryLimit, memoryLimit) / 2 / 2 ** 20)}`,
    '--heap-growing-percent=100',
  ];
}
