/**
 * Entry point of `npm run bench`, which benchmarks a cluster of real processes on this host.
 *
 *   npm run bench                 throughput, optionally compared with other systems; long-running tests
 *   npm run bench -- fill         memory usage and startup time with many keys
 *   npm run bench -- scan         cost of list, count and export during concurrent writes
 *   npm run bench -- backup       cost of backup and restore, and their impact on clients
 *   npm run bench -- watchers     cost of thousands of watchers that do not read their events
 *   npm run bench -- named        overhead of idempotency keys
 *   npm run bench -- profile      breakdown of worker CPU time per operation
 */
const [, , first = ''] = process.argv;
const others: Record<string, string> = {
  fill: './fill/main.js',
  scan: './scan/main.js',
  backup: './backup/main.js',
  watchers: './watchers/main.js',
  named: './named/main.js',
  profile: './profile/main.js',
};
const other = Object.hasOwn(others, first) ? others[first] : undefined;
if (other !== undefined) process.argv.splice(2, 1);
await import(other ?? './rates.js');
