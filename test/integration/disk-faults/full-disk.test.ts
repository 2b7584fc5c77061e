/** @level full */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, rmSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { diskReserveBytes, type DiskSpace } from '../../../core/replication/state/disk-pressure.js';
import { monitorFreeSpace } from '../../../node/storage/free-space-monitor.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import type { LocalStore } from '../../../node/storage/open-local-store.js';
import { registerStorageMetrics } from '../../../node/telemetry/metrics/worker-collector.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { itIf } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';
import { append, bytesOf, entry, promise, sync } from '../local-store/entries.js';
import {
  apply,
  checkpoint,
  createTempDirectory,
  open,
  read,
  removeTempDirectory,
  submit,
  submitDone,
} from '../local-store/temp-directory.js';
import { commitStrategies } from '../log/commit-strategies.js';

const diskBytes = 6 * 1024 * 1024;

/**
 * Mounts a tmpfs of a few megabytes. Returns false on failure: this requires root, and some containers forbid
 * it.
 */
function mountSmallDisk(directory: string): boolean {
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${diskBytes}`, 'tmpfs', directory], { stdio: 'pipe' });
    return true;
  } catch {
    return false;
  }
}

function canMountSmallDisk(): boolean {
  const directory = createTempDirectory();
  const mounted = mountSmallDisk(directory);
  if (mounted) execFileSync('umount', [directory]);
  removeTempDirectory(directory);
  return mounted;
}

function freeBytes(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

/**
 * Fallback for when tmpfs cannot be mounted: simulates a full disk with SQLite's page limit, on the log file
 * only and without threads.
 */
function withinBound(directory: string): void {
  const log = new LogFile(path.join(directory, 'log.db'), { clusterId: 'c', newStoreId: 'a1' });
  log.database.pragma('max_page_count = 60');
  log.commit([promise(1, 1), sync(1, 1)]);
  let seq = 0;
  const write = () => {
    const [result] = log.commit([append(1, 1, [entry(1, seq + 1, { value: 'x'.repeat(20_000) })])]);
    if (result?.status === 'done') seq += 1;
    return result?.status;
  };
  let status: string | undefined = 'done';
  for (let round = 0; status === 'done' && round < 100; round += 1) status = write();
  expect(status).toBe('full');
  expect(log.read(1, seq, 1).map((one) => one.seq)).toEqual([seq]);
  log.commit([{ type: 'trim', partition: 1, throughSeq: seq - 1 }]);
  expect(write()).toBe('done');
  log.close();
}

describe.each(commitStrategies)('full disk, with the log committed %s', (_, commitStrategy) => {
  let directory: string;
  let mounted = false;
  let opened: LocalStore | null = null;
  beforeEach(() => {
    directory = createTempDirectory();
    mounted = mountSmallDisk(directory);
  });
  afterEach(async () => {
    await opened?.close();
    if (mounted) execFileSync('umount', ['-l', directory]);
    removeTempDirectory(directory);
  });

  it('a local store on a full disk rejects writes, keeps serving reads, and accepts writes again when space is freed', async () => {
    if (!mounted) {
      withinBound(directory);
      return;
    }
    const data = path.join(directory, 'data');
    mkdirSync(data);
    const ballast = path.join(directory, 'ballast');
    const store = await open(data, { commitStrategy: commitStrategy(), walBytes: diskBytes });
    opened = store;
    await submitDone(store, [promise(1, 1), sync(1, 1)]);
    const value = 'x'.repeat(20_000);
    let seq = 0;
    const write = async () => {
      const [result] = await submit(store, [append(1, 1, [entry(1, seq + 1, { value })])]);
      if (result?.status === 'done') seq += 1;
      return result?.status;
    };
    expect(await write()).toBe('done');
    expect(await apply(store, 1, [entry(1, 1, { value })])).toBe('applied');
    // On a full disk, a checkpoint may only repeat the previous result.
    await checkpoint(store);
    writeFileSync(ballast, Buffer.alloc(freeBytes(directory) - 200_000));

    // A rejected write resets the WAL, so a later one may still fit. About ten fit in total.
    const statuses = [];
    for (let round = 0; round < 100; round += 1) statuses.push(await write());
    expect(new Set(statuses)).toEqual(new Set(['done', 'full']));
    const lastDone = seq;
    expect(lastDone).toBeLessThan(20);
    expect((await read(store, 1, lastDone)).map((one) => one.seq)).toEqual([lastDone]);
    expect(store.table.get(1, bytesOf('key-1'))).toMatchObject({ version: { epoch: 1, seq: 1 } });
    const large = Array.from({ length: 40 }, (_, index) => entry(1, index + 2, { value }));
    expect(await apply(store, 1, large)).toBe('full');
    expect(await checkpoint(store)).toEqual([{ partition: 1, seq: 1 }]);

    rmSync(ballast);
    expect(await write()).toBe('done');
    expect(seq).toBe(lastDone + 1);
    expect(await apply(store, 1, large)).toBe('applied');
    expect((await read(store, 1, seq)).map((one) => one.seq)).toEqual([seq]);
    expect(await checkpoint(store)).toEqual([{ partition: 1, seq: 41 }]);
  });

  it('a local store on a full disk keeps accepting writes that fit into space freed by log compaction', async () => {
    if (!mounted) {
      withinBound(directory);
      return;
    }
    const data = path.join(directory, 'data');
    const first = await open(data);
    const entryOf = (seq: number) => entry(1, seq, { value: 'x'.repeat(20_000) });
    await submitDone(first, [
      promise(1, 1),
      sync(
        1,
        1,
        0,
        Array.from({ length: 10 }, (_, at) => entryOf(at + 1)),
      ),
    ]);
    await apply(first, 1, [entryOf(1)]);
    await first.close();

    const store = await open(data, { commitStrategy: commitStrategy(), walBytes: diskBytes });
    opened = store;
    const write = async (seq: number) => {
      const [result] = await submit(store, [append(1, 1, [entryOf(seq)])]);
      return result?.status;
    };
    await submitDone(store, [{ type: 'trim', partition: 1, throughSeq: 10 }]);
    writeFileSync(path.join(directory, 'ballast'), Buffer.alloc(freeBytes(directory) - 300_000));
    let rejected = 0;
    for (let seq = 11; seq <= 100; seq += 1) {
      let status = await write(seq);
      // The WAL was full. It is reset after this failure, so the retry succeeds.
      if (status === 'full') {
        rejected += 1;
        status = await write(seq);
      }
      expect(status).toBe('done');
      await submitDone(store, [{ type: 'trim', partition: 1, throughSeq: seq }]);
    }
    expect(rejected).toBeGreaterThan(0);
    rmSync(path.join(directory, 'ballast'));
  });

  it('a local store on a full disk can be closed, and can be reopened once space is freed', async () => {
    if (!mounted) {
      withinBound(directory);
      return;
    }
    const data = path.join(directory, 'data');
    const store = await open(data, { commitStrategy: commitStrategy(), walBytes: diskBytes });
    opened = store;
    // The log's checkpoint needs more space than removing the table's WAL frees.
    const entries = Array.from({ length: 10 }, (_, index) =>
      entry(1, index + 1, { value: 'x'.repeat(100_000) }),
    );
    await submitDone(store, [promise(1, 1), sync(1, 1, 0, entries)]);
    await apply(store, 1, entries.slice(0, 1));
    // Waits until the table thread has finished writing its files.
    await checkpoint(store);
    writeFileSync(path.join(directory, 'ballast'), Buffer.alloc(freeBytes(directory)));
    opened = null;
    await store.close();
    await expect(open(data)).rejects.toMatchObject({ name: 'StorageError' });
    rmSync(path.join(directory, 'ballast'));
    opened = await open(data);
    expect(opened.recovered.replicas).toMatchObject([{ partition: 1, lastSeq: 10, appliedSeq: 1 }]);
  });
});

describe('a local store on a nearly full disk', () => {
  const itOnSmallDisk = itIf(canMountSmallDisk());
  const valueBytes = 20_000;
  const put = (seq: number, keyNumber = seq) =>
    entry(1, seq, { key: `key-${keyNumber}`, value: String(seq % 7).repeat(valueBytes) });
  let directory: string;
  let store: LocalStore;
  const isWalShrunk = (file: 'log' | 'table') => statSync(`${store.paths[file]}-wal`).size <= diskBytes / 256;
  beforeEach(async () => {
    directory = createTempDirectory();
    if (!mountSmallDisk(directory)) throw new Error('cannot mount a small disk');
    store = await open(path.join(directory, 'data'), { vacuumDelayMs: 100 });
  });
  afterEach(async () => {
    try {
      await store.close();
    } finally {
      execFileSync('umount', ['-l', directory]);
      removeTempDirectory(directory);
    }
  });

  itOnSmallDisk.each([
    ['new keys', Infinity],
    ['new keys and then overwrites', 80],
  ])('can still checkpoint the table after %s fill the disk during a snapshot', async (_, keyCount) => {
    const { handle } = await new Promise<{ handle: number }>((resolve) =>
      store.table.openSnapshot(1, resolve),
    );
    let seq = 1;
    while ((await apply(store, 1, [put(seq, seq % keyCount)])) === 'applied') seq += 1;
    expect(seq).toBeGreaterThan(80);
    store.table.closeSnapshot(handle);
    await until(() => isWalShrunk('table'));
    expect(await apply(store, 1, [put(seq)])).toBe('applied');
  });

  itOnSmallDisk('can still checkpoint the table after overlapping snapshots leave holes in it', async () => {
    const openSnapshot = () =>
      new Promise<{ handle: number }>((resolve) => store.table.openSnapshot(1, resolve));
    const keyCount = 40;
    let seq = 1;
    const first = await openSnapshot();
    for (; seq <= keyCount; seq += 1) await apply(store, 1, [put(seq)]);
    const second = await openSnapshot();
    // The next checkpoint skips the overwritten pages, but writes those of the last keys.
    for (; seq < 2 * keyCount - 2; seq += 1) await apply(store, 1, [put(seq, seq - keyCount)]);
    store.table.closeSnapshot(first.handle);
    while ((await apply(store, 1, [put(seq)])) === 'applied') seq += 1;
    const { size, blocks } = statSync(store.paths.table);
    expect(blocks * 512).toBeLessThan(size / 2);
    store.table.closeSnapshot(second.handle);
    await until(() => isWalShrunk('table'));
    expect(await apply(store, 1, [put(seq)])).toBe('applied');
  });

  itOnSmallDisk.each(['log', 'table'] as const)(
    'does not report the space for a blocked checkpoint of the %s as free',
    async (file) => {
      const reader = new Database(store.paths[file], { readonly: true });
      try {
        reader.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
        const entries = Array.from({ length: 50 }, (_, index) => put(index + 1));
        if (file === 'log') await submitDone(store, [promise(1, 1), sync(1, 1, 0, entries)]);
        else await apply(store, 1, entries);
        const space = await new Promise<DiskSpace>((diskMeasured) =>
          monitorFreeSpace(path.dirname(store.paths.log), { isIdle: true, diskMeasured }, store),
        );
        const metrics = new Metrics();
        registerStorageMetrics(metrics, store);
        const gauge = Number(/^kvorum_disk_free_bytes (\d+)$/m.exec(await metrics.text())?.[1]);
        const maxFreeBytes = freeBytes(directory) - 0.9 * entries.length * valueBytes;
        expect(space.freeBytes).toBeLessThan(maxFreeBytes);
        expect(gauge).toBeLessThan(maxFreeBytes);
      } finally {
        reader.close();
      }
    },
  );

  itOnSmallDisk('rejects a batch that fits only into the WAL', async () => {
    await apply(store, 1, [put(1)]);
    const entries = Array.from({ length: 200 }, (_, index) => put(index + 2));
    expect(await apply(store, 1, entries)).toBe('full');
    expect(await apply(store, 1, entries.slice(0, 50))).toBe('applied');
  });

  itOnSmallDisk('shrinks the WAL to make room for an entry that is being retried', async () => {
    await apply(store, 1, [put(1), put(2), put(3), put(4), put(5)]);
    await apply(store, 1, [put(6)]);
    await until(() => store.checkpointBytes() === 0);
    writeFileSync(path.join(directory, 'ballast'), Buffer.alloc(freeBytes(directory) - 120_000));
    const large = entry(1, 7, { key: 'large', value: 'x'.repeat(60_000) });
    let outcome = await apply(store, 1, [large]);
    for (let retry = 0; outcome === 'full' && retry < 150; retry += 1) {
      await sleep(100);
      outcome = await apply(store, 1, [large]);
    }
    expect(outcome).toBe('applied');
  });

  itOnSmallDisk.each([0.5, 1.4])(
    'shrinks the WAL and the log when %s times the reserve is free',
    async (share) => {
      const leftBytes = Math.round(share * diskReserveBytes(Infinity, diskBytes));
      const entries = Array.from({ length: 100 }, (_, index) => put(index + 1));
      await submitDone(store, [promise(1, 1), sync(1, 1, 0, entries)]);
      await until(() => store.checkpointBytes() === 0);
      writeFileSync(path.join(directory, 'filler'), Buffer.alloc(freeBytes(directory) - leftBytes));
      await until(() => isWalShrunk('log'));
      await submitDone(store, [{ type: 'trim', partition: 1, throughSeq: entries.length }]);
      const logBytes = statSync(store.paths.log).size;
      writeFileSync(path.join(directory, 'ballast'), Buffer.alloc(freeBytes(directory) - leftBytes));
      await until(() => statSync(store.paths.log).size < logBytes / 2);
      expect(await apply(store, 1, entries.slice(0, 10))).toBe('applied');
    },
  );

  itOnSmallDisk('checkpoints a small commit that extends the log without waiting for more', async () => {
    await store.close();
    store = await open(path.join(directory, 'data'), { walBytes: diskBytes, vacuumDelayMs: 3_600_000 });
    const leftBytes = Math.round(diskReserveBytes(Infinity, diskBytes));
    writeFileSync(path.join(directory, 'filler'), Buffer.alloc(freeBytes(directory) - leftBytes));
    await submitDone(store, [promise(1, 1), sync(1, 1, 0, [put(1), put(2), put(3)])]);
    await until(() => statSync(store.paths.log).size > 3 * valueBytes && store.checkpointBytes() === 0);
  });

  itOnSmallDisk(
    'accepts small writes after another file takes the space that the WALs returned',
    async () => {
      const entries = Array.from({ length: 20 }, (_, index) => put(index + 1));
      await submitDone(store, [promise(1, 1), sync(1, 1, 0, entries)]);
      await apply(store, 1, entries);
      await until(() => store.checkpointBytes() === 0);
      writeFileSync(path.join(directory, 'filler'), Buffer.alloc(freeBytes(directory)));
      await until(() => {
        appendFileSync(path.join(directory, 'filler'), Buffer.alloc(freeBytes(directory)));
        return isWalShrunk('log') && isWalShrunk('table') && freeBytes(directory) === 0;
      });
      expect(await submit(store, [promise(1, 2)])).toMatchObject([{ status: 'done' }]);
      expect(await checkpoint(store)).toEqual([{ partition: 1, seq: entries.length }]);
    },
  );
});
