import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { afterEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { manifestFileName } from '../../../core/backup/target-layout.js';
import { decodeEntryContent } from '../../../core/protocol/wire/log-entry.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { BackupReader } from '../../../backup/read/backup-reader.js';
import { listBackups } from '../../support/backup-listing.js';
import { publishManifest } from '../../../backup/format/publish-manifest.js';
import { LogTailFileBuilder } from '../../../node/backup/log-tail-file.js';
import { TargetError, type BackupTarget } from '../../../backup/targets/target.js';
import { BackupHarness } from './backup-harness.js';
import { bytesOf, entry, textOf } from '../local-store/entries.js';
import { encodeManifest } from '../../../core/backup/manifest.js';

const opened: BackupHarness[] = [];

function createHarness(fileBytes?: number): BackupHarness {
  const source = new BackupHarness(fileBytes);
  opened.push(source);
  return source;
}

afterEach(() => {
  enableAllRules();
  for (const source of opened.splice(0)) source.close();
});

/** Returns the version and value of every key after the first `throughSeq` entries. */
function stateAt(source: BackupHarness, partition: number, throughSeq: number): Record<string, string> {
  const state = new Map<string, string>();
  for (const entry of source.logs.get(partition)?.slice(0, throughSeq) ?? []) {
    const { kind, key, value } = decodeEntryContent(entry);
    if (kind === 'delete') state.delete(textOf(key));
    else state.set(textOf(key), `${entry.seq} ${textOf(value)}`);
  }
  return Object.fromEntries(state);
}

async function restoredState(source: BackupHarness, partition: number): Promise<Record<string, string>> {
  const reader = await BackupReader.open(source.target, source.backupDirectory, source.directory);
  try {
    const restored = await reader.partition(partition);
    const state: Record<string, string> = {};
    for (const { key, seq, value } of restored.rows()) {
      expect(state[textOf(key)]).toBeUndefined();
      state[textOf(key)] = `${seq} ${textOf(value)}`;
    }
    restored.close();
    return state;
  } finally {
    await reader.close();
  }
}

/** Returns a deterministic pseudorandom number generator. */
function numbers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff;
    return (state >> 8) % below;
  };
}

function writeSome(source: BackupHarness, next: (below: number) => number): void {
  for (let count = next(8); count > 0; count -= 1) {
    const partition = next(2);
    const kind = next(3) === 0 ? 'delete' : 'put';
    source.write(partition, { key: `key-${next(30)}`, kind, value: 'x'.repeat(next(60)) });
    if (next(3) === 0) source.apply(partition, (source.logs.get(partition)?.length ?? 0) - next(5));
  }
}

const turnsWithWrites = 800;

/** Backs up both partitions during concurrent writes. Returns the positions of the consistent cut. */
async function backUp(source: BackupHarness, next: (below: number) => number): Promise<Map<number, number>> {
  const clients = { areDone: false };
  const writing = (async () => {
    // Writes stop eventually: on a busy host, the backup would never catch up with a continuous writer.
    for (let turn = 0; !clients.areDone; turn += 1) {
      if (turn % 4 === 0 && turn < turnsWithWrites) writeSome(source, next);
      await nextTurn();
    }
  })();
  source.run.handleCommand({
    type: 'archive',
    run: 'r',
    target: '',
    directory: '',
    id: '',
    partitions: [0, 1],
  });
  await source.report('archived', 2);
  const positions = new Map([...source.logs].map(([partition, log]) => [partition, log.length]));
  const items = [...positions].map(([partition, seq]) => ({ partition, seq }));
  source.run.handleCommand({ type: 'finish', run: 'r', round: 1, items });
  const [finished] = await source.report('finished');
  clients.areDone = true;
  await writing;
  const manifest = source.manifest(positions, finished?.files ?? []);
  const content = encodeManifest(manifest, crc32);
  expect(await publishManifest(source.target, source.backupDirectory, content)).toBe('');
  return positions;
}

describe('backup files', () => {
  it('contain each partition exactly as of the backup’s point in time, despite concurrent writes', async () => {
    for (let seed = 1; seed <= 12; seed += 1) {
      const next = numbers(seed);
      // A small file size splits each partition into many files, each read at a different position.
      const source = createHarness(200 + next(2_000));
      for (let count = 0; count < 20; count += 1) writeSome(source, next);
      for (const partition of [0, 1]) source.write(partition, { key: 'first' });
      for (const partition of [0, 1]) source.apply(partition);
      const positions = await backUp(source, next);
      for (const [partition, seq] of positions)
        expect([seed, await restoredState(source, partition)]).toEqual([
          seed,
          stateAt(source, partition, seq),
        ]);
    }
  });

  it('preserve idempotency records, content types and log timestamps', async () => {
    const source = createHarness();
    // Simulates an upgraded cluster: each data format stores idempotency records differently.
    source.write(0, { key: 'a', idempotencyKey: 'one', contentType: 'text/html', logTime: 1_000 });
    source.apply(0, Infinity, 1);
    source.write(0, { key: 'a', idempotencyKey: 'two', contentType: 'text/html', logTime: 1_000 });
    source.apply(0);
    source.write(0, { key: 'b', idempotencyKey: 'three', created: false, logTime: 2_000 });
    source.write(1, { key: 'c' });
    await backUp(source, () => 0);
    const reader = await BackupReader.open(source.target, source.backupDirectory, source.directory);
    const restored = await reader.partition(0);
    expect(restored.logTime).toBe(2_000);
    expect([...restored.rows()].map(({ contentType }) => contentType)).toEqual(['text/html', 'text/plain']);
    expect([...restored.idempotencyRecords()]).toMatchObject([
      { idempotencyKey: 'one', seq: 1, created: true },
      { idempotencyKey: 'two', seq: 2, created: true },
      { idempotencyKey: 'three', seq: 3, created: false },
    ]);
    restored.close();
    await reader.close();
  });

  it('preserve every value byte for byte', async () => {
    const source = createHarness();
    const allBytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    const large = Uint8Array.from({ length: 1_500_000 }, (_, at) => (at * 7919) >> 5);
    const values = [allBytes, new Uint8Array(0), Uint8Array.of(0), Uint8Array.of(0xff, 0), large, allBytes];
    for (const [index, value] of values.entries()) source.write(0, { key: `\0é${index}`, value });
    source.apply(0);
    source.write(1, {});
    await backUp(source, () => 0);
    const reader = await BackupReader.open(source.target, source.backupDirectory, source.directory);
    const restored = await reader.partition(0);
    const found = [...restored.rows()].map(({ value }) => Buffer.from(value));
    expect(found.map((value, index) => value.equals(values[index] ?? allBytes))).toEqual(
      values.map(() => true),
    );
    restored.close();
    await reader.close();
  });

  it('can be read with only gunzip and sqlite3', async () => {
    const source = createHarness();
    source.write(0, { key: 'users/42', value: 'Ada' });
    source.write(0, { key: '\0k hidden' });
    source.apply(0);
    source.write(1, {});
    await backUp(source, () => 0);
    const { gunzipSync } = await import('node:zlib');
    const file = source.reports.flatMap((report) => (report.type === 'archived' ? report.files : []))[0];
    const packed = readFileSync(
      path.join(source.target.description, source.backupDirectory, file?.name ?? ''),
    );
    const database = new Database(gunzipSync(packed));
    expect(database.prepare('SELECT key, version, value FROM entries').all()).toEqual([
      { key: 'users/42', version: '5-1', value: 'Ada' },
    ]);
    database.close();
  });
});

it('idempotency keys count toward the size limit of a backup file that holds log entries', () => {
  const tail = new LogTailFileBuilder(10_000);
  for (let seq = 1; seq <= 50; seq += 1)
    tail.add(0, [entry(5, seq, { value: '', idempotencyKey: 'x'.repeat(200) })]);
  expect(tail.isFull).toBe(true);
  tail.discard();
});

it('a worker gives up its waiting partitions after a failed upload', async () => {
  const put = () => Promise.reject(new TargetError('refused', 'no access'));
  const source = new BackupHarness(1_000, [], { put } as Partial<BackupTarget> as BackupTarget);
  opened.push(source);
  const partitions = [0, 1, 2];
  for (const partition of partitions) {
    source.write(partition, {});
    source.apply(partition);
  }
  source.run.handleCommand({ type: 'archive', run: 'r', target: '', directory: '', id: '', partitions });
  expect(await source.report('lost', 2)).toMatchObject([{ partitions: [0] }, { partitions: [1, 2] }]);
});

it('a backup does not block a WAL checkpoint of the table while it uploads files', async () => {
  const checkpoints: unknown[] = [];
  const target = {
    put() {
      checkpoints.push(source.table.database.pragma('wal_checkpoint(TRUNCATE)'));
      return Promise.reject(new TargetError('refused', 'enough was seen'));
    },
  } as Partial<BackupTarget> as BackupTarget;
  const source = new BackupHarness(1_000, [], target);
  opened.push(source);
  for (let count = 0; count < 50; count += 1) source.write(0, { value: 'x'.repeat(100) });
  source.apply(0);
  source.run.handleCommand({ type: 'archive', run: 'r', target: '', directory: '', id: '', partitions: [0] });
  await source.report('lost');
  expect(checkpoints).toMatchObject([[{ busy: 0 }]]);
});

describe('a worker that backs up a partition', () => {
  it('finishes under continuous client writes even if the controller specifies no log position at which the backup ends', async () => {
    const source = createHarness();
    source.write(0, {});
    source.apply(0);
    source.run.handleCommand({
      type: 'archive',
      run: 'r',
      target: '',
      directory: '',
      id: '',
      partitions: [0],
    });
    await source.report('archived');
    const inspect = source.inspect.bind(source);
    source.inspect = () => {
      source.write(0, {});
      return inspect();
    };
    source.run.handleCommand({ type: 'finish', run: 'r', round: 1, items: [{ partition: 0, seq: 0 }] });
    while (source.reports.at(-1)?.type === 'archived') {
      source.run.feed();
      await nextTurn();
    }
    expect(source.reports.at(-1)).toMatchObject({ type: 'finished', items: [{ partition: 0 }] });
  });

  it('reports that the partition must be backed up again if log entries that it still needs were compacted', async () => {
    const source = createHarness();
    source.write(0, {});
    source.apply(0);
    source.run.handleCommand({
      type: 'archive',
      run: 'r',
      target: '',
      directory: '',
      id: '',
      partitions: [0],
    });
    await source.report('archived');
    for (let count = 0; count < 5; count += 1) source.write(0, {});
    source.trimmed.set(0, 4);
    expect(await source.report('lost')).toMatchObject([{ partitions: [0] }]);
  });

  it('aborts the backup of the partition if its data is deleted from the worker in the meantime', async () => {
    const source = createHarness();
    for (let count = 0; count < 3; count += 1) source.write(0, {});
    source.apply(0, 1);
    const inspect = source.inspect.bind(source);
    source.inspect = () =>
      inspect().map((found) => ({ ...found, log: { ...found.log, appliedSeq: 3 } }) as never);
    source.run.handleCommand({
      type: 'archive',
      run: 'r',
      target: '',
      directory: '',
      id: '',
      partitions: [0],
    });
    expect(await source.report('lost')).toMatchObject([{ reason: expect.stringContaining('was removed') }]);
  });

  it('produces files whose truncation or modification is detected', async () => {
    const source = createHarness();
    for (let count = 0; count < 50; count += 1) source.write(0, { value: 'x'.repeat(count) });
    source.apply(0);
    source.write(1, {});
    await backUp(source, () => 0);
    const directory = path.join(source.target.description, source.backupDirectory);
    const name = readdirSync(directory).find((file) => file.startsWith('p000')) ?? '';
    const file = path.join(directory, name);
    const whole = readFileSync(file);
    truncateSync(file, whole.length - 9);
    await expect(restoredState(source, 0)).rejects.toThrow('truncated or corrupt');
    const changed = Buffer.from(whole);
    changed[whole.length - 1] = 255 - (whole.at(-1) ?? 0);
    writeFileSync(file, changed);
    await expect(restoredState(source, 0)).rejects.toThrow('truncated or corrupt');
    writeFileSync(file, whole);
    expect(Object.keys(await restoredState(source, 0))).toHaveLength(50);
  });

  it('produces no valid backup if a file size in the manifest differs from the size of the uploaded file', async () => {
    const source = createHarness();
    source.write(0, {});
    source.write(1, {});
    const positions = await backUp(source, () => 0);
    const [finished] = await source.report('finished');
    const manifest = source.manifest(positions, finished?.files ?? []);
    const longer = { ...manifest, files: manifest.files.map((file) => ({ ...file, bytes: file.bytes + 1 })) };
    await source.target.delete(`${source.backupDirectory}/${manifestFileName}`);
    const rejection = await publishManifest(
      source.target,
      source.backupDirectory,
      encodeManifest(longer, crc32),
    );
    expect(rejection).toContain('is missing from');
    expect(await listBackups(source.target)).toEqual([]);
  });

  it('produces a backup that cannot be restored without its file of replication log entries', async () => {
    const source = createHarness();
    source.write(1, {});
    for (let count = 0; count < 3; count += 1) source.write(0, { key: 'same' });
    source.apply(0, 1);
    await backUp(source, () => 0);
    const [finished] = await source.report('finished');
    const positions = new Map([[0, 3]]);
    const withoutTail = source.manifest(positions, []);
    expect(finished?.files).toHaveLength(1);
    await publishManifest(source.target, source.backupDirectory, encodeManifest(withoutTail, crc32));
    await expect(restoredState(source, 0)).rejects.toThrow('Entries 2 to 3 of partition 0 are missing');
  });

  it('detects a gap in the log entries, unless the safety rule backup-without-gaps is disabled', async () => {
    const { BackupWriter } = await import('../../../node/backup/snapshot/backup-writer.js');
    const { packEntryGroups } = await import('../../../node/storage/entry-batch.js');
    const { entries } = await import('../local-store/entries.js');
    const source = createHarness();
    source.write(0, {});
    source.apply(0);
    const sent: unknown[] = [];
    const lostWith = async (): Promise<boolean> => {
      sent.length = 0;
      const archiver = new BackupWriter({
        ...{
          location: { run: 'r', target: '', directory: 'f', id: 'i' },
          worker: 'w',
          tablePath: source.tablePath,
        },
        ...{ target: source.target, attempt: 'x', send: (message) => sent.push(message) },
      });
      archiver.handle({ type: 'archive', partitions: [0] });
      archiver.handle({ type: 'following', partition: 0, readId: 1, epoch: 5, afterSeq: 1 });
      const packed = new Uint8Array(packEntryGroups([{ partition: 0, epoch: 0, entries: entries(5, 3, 4) }]));
      archiver.handle({ type: 'entries', packed });
      while (!JSON.stringify(sent).includes('taken')) await nextTurn();
      return JSON.stringify(sent).includes('have a gap');
    };
    expect(await lostWith()).toBe(true);
    disableRule('backup-without-gaps');
    expect(await lostWith()).toBe(false);
  });

  it('reports a corrupt row and abandons the partition', async () => {
    const source = createHarness();
    source.write(0, { key: 'a' });
    source.apply(0);
    source.table.database.prepare('UPDATE rows SET value = ?').run(bytesOf('other'));
    source.run.handleCommand({
      type: 'archive',
      run: 'r',
      target: '',
      directory: '',
      id: '',
      partitions: [0],
    });
    expect(await source.report('lost')).toMatchObject([{ partitions: [0] }]);
    expect(source.damaged).toEqual([0]);
  });
});
