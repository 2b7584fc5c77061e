/**
 * V8 heap options that reduce garbage collection in worker processes.
 *
 * Each write allocates about 15 KB of short-lived objects, while its replication log entry stays in memory
 * for about four seconds. With V8's defaults, the entries survive long enough to be promoted to the old
 * generation, which then has to be collected every three seconds.
 *
 * These options enlarge the young generation, and let the old generation grow to twice the live heap. A higher
 * factor would mean fewer collections, but a worker must stay below 500 MiB of memory.
 */
export const workerNodeOptions = ['--max-semi-space-size=32', '--heap-growing-percent=100'] as const;
