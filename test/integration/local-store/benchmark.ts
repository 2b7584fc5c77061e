/**
 * Storage benchmark. Measures elapsed time and CPU time per row.
 *
 *   node dist/test/integration/local-store/benchmark.js [--keys N] [--folder DIR]
 *
 * With --keys, it also fills a local store with N values of 256 bytes and prints memory usage and startup
 * time. On a busy host, CPU time is more reliable than elapsed time.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { defaultLimits } from '../../../core/limits.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { openLocalStore, type LocalStore } from '../../../node/storage/open-local-store.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { append, bytesOf, entry, promise, sync } from './entries.js';
import { apply, checkpoint, storeOptions, submitDone } from './temp-directory.js';

const value = 'v'.repeat(256);
const { values: options } = parseArgs({
  options: { keys: { type: 'string', default: '0' }, folder: { type: 'string', default: tmpdir() } },
});
const directory = mkdtempSync(path.join(options.folder, 'kvorum-bench-'));

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Returns a 24-byte key. Consecutive indexes are scattered across the key space. */
function keyOf(index: number): string {
  const scattered = Math.imul(index, 0x9e3779b1) >>> 0;
  return `${scattered.toString(16).padStart(8, '0')}-${index.toString().padStart(15, '0')}`;
}

async function measure(name: string, rows: number, run: () => unknown): Promise<void> {
  const cpuBefore = process.cpuUsage();
  const before = performance.now();
  await run();
  const elapsedUs = (performance.now() - before) * 1_000;
  const { user, system } = process.cpuUsage(cpuBefore);
  const perRow = (us: number) => (us / rows).toFixed(1).padStart(8);
  print(`${name.padEnd(44)}${perRow(elapsedUs)} µs/row ${perRow(user + system)} µs CPU/row`);
}

/** Builds batches of entries in advance, so that encoding is not measured. */
function batches(count: number, size: number, fromSeq: number): Entry[][] {
  return Array.from({ length: count }, (_, batch) =>
    Array.from({ length: size }, (_row, index) => {
      const seq = fromSeq + batch * size + index;
      return entry(1, seq, { key: keyOf(seq), value });
    }),
  );
}

async function benchLogFile(): Promise<void> {
  const log = new LogFile(path.join(directory, 'log-file.db'), { clusterId: 'c', newStoreId: 'a1' });
  log.commit([promise(1, 1), sync(1, 1)]);
  let seq = 1;
  for (const [size, count] of [
    [1, 500],
    [10, 300],
    [100, 200],
  ] as const) {
    const created = batches(count, size, seq);
    seq += size * count;
    await measure(`log file, transactions of ${size}`, size * count, () => {
      for (const batch of created) log.commit([append(1, 1, batch)]);
    });
  }
  log.close();
}

async function benchLogAdapter(store: LocalStore): Promise<void> {
  await submitDone(store, [promise(1, 1), sync(1, 1)]);
  let seq = 1;
  for (const clients of [1, 16, 64, 256]) {
    const count = Math.min(20_000, 400 * clients);
    const created = batches(1, count, seq)[0] ?? [];
    seq += count;
    let next = 0;
    const client = async () => {
      for (let one = created[next++]; one !== undefined; one = created[next++]) {
        await submitDone(store, [append(1, 1, [one])]);
      }
    };
    const before = store.log.commitCount;
    await measure(`log adapter, ${clients} clients`, count, () =>
      Promise.all(Array.from({ length: clients }, client)),
    );
    print(`  ${(count / (store.log.commitCount - before)).toFixed(1)} rows a commit`);
  }
}

async function benchTable(): Promise<void> {
  const table = new TableFile(path.join(directory, 'table-file.db'), {
    newStoreId: 'a1',
    limits: defaultLimits,
  });
  const created = batches(20, 5_000, 1);
  await measure('table file, new keys, batches of 5,000', 100_000, () => {
    for (const entries of created) table.apply([{ partition: 1, entries }]);
  });
  const again = batches(20, 5_000, 1).map((batch, at) =>
    batch.map((_, index) =>
      entry(1, 100_001 + at * 5_000 + index, { key: keyOf(1 + ((index * 20 + at) % 100_000)), value }),
    ),
  );
  await measure('table file, random keys again, of 5,000', 100_000, () => {
    for (const entries of again) table.apply([{ partition: 1, entries }]);
  });
  const keys = Array.from({ length: 50_000 }, (_, index) => bytesOf(keyOf(1 + ((index * 7_919) % 100_000))));
  await measure('table, point reads', keys.length, () => {
    for (const key of keys) if (table.reader.get(1, key) === null) throw new Error('a key is missing');
  });
  table.close();
}

const partitionCount = 32;

/**
 * Fills a local store evenly across partitions. If `trimmed` is set, compacts applied and durable entries
 * from the log, as a worker does when its peers are in sync.
 */
async function fill(keys: number, trimmed: boolean): Promise<void> {
  const home = path.join(directory, trimmed ? 'filled-trimmed' : 'filled');
  let store = await openLocalStore(home, storeOptions());
  const all = Array.from({ length: partitionCount }, (_, partition) => partition);
  await submitDone(
    store,
    all.flatMap((partition) => [promise(partition, 1), sync(partition, 1)]),
  );
  const perPartition = Math.ceil(keys / partitionCount);
  const step = 64;
  await measure(`filled ${keys} keys${trimmed ? ', log trimmed' : ''}`, keys, async () => {
    for (let from = 1; from <= perPartition; from += step) {
      const size = Math.min(step, perPartition - from + 1);
      for (const partition of all) {
        const added = Array.from({ length: size }, (_, index) => {
          const seq = from + index;
          return entry(1, seq, { key: keyOf(partition * perPartition + seq), value });
        });
        await submitDone(store, [append(partition, 1, added)]);
        if (partition % 64 === 63) await apply(store, partition, added);
        else void apply(store, partition, added);
      }
      if (!trimmed) continue;
      const synced = await checkpoint(store);
      await submitDone(
        store,
        synced.map(({ partition, seq }) => ({ type: 'trim', partition, throughSeq: seq })),
      );
    }
  });
  await checkpoint(store);
  print(`  resident after filling ${(process.memoryUsage().rss / 1e6).toFixed(0)} MB`);
  await store.close();
  const opening = async (name: string) =>
    measure(name, 1, async () => (store = await openLocalStore(home, storeOptions())));
  await opening('  start after a clean end (one row = all)');
  // Closes the log without recording a clean shutdown.
  await store.table.close();
  await store.log.close(false);
  print(`  resident ${(process.memoryUsage().rss / 1e6).toFixed(0)} MB`);
}

await benchLogFile();
const threaded = await openLocalStore(path.join(directory, 'threads'), storeOptions());
await benchLogAdapter(threaded);
await threaded.close();
await benchTable();
const keys = Number(options.keys);
if (keys > 0) {
  await fill(keys, false);
  await fill(keys, true);
}
rmSync(directory, { recursive: true, force: true });
// The data directory lock is still held, because the local store was not fully closed.
process.exit(0);
