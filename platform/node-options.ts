/**
 * V8 heap options for workers. A log entry stays in memory for about four seconds until it is applied to the
 * table, and each write allocates about 15 KB of short-lived objects. With V8's defaults, entries are
 * promoted to the old generation, which is then collected every three seconds. These options enlarge the
 * young generation and let the old one grow to three times the live heap. Under full load, that saves about
 * 7% of a worker's CPU time and costs about 60 MB.
 */
export const workerNodeOptions = ['--max-semi-space-size=32', '--heap-growing-percent=200'] as const;
