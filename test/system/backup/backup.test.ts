/**
 * End-to-end tests of an encrypted backup that is started from the CLI during writes, then read back.
 *
 * @level gate
 */
import { spawn } from 'node:child_process';
import { mkdtemp, readdir, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { partitionOf } from '../../../core/ring/hash.js';
import { BackupReader } from '../../../backup/read/backup-reader.js';
import { listBackups } from '../../support/backup-listing.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { loadEncryptionKeys, withBackupEncryption } from '../../../backup/targets/encrypted-target.js';
import { toImportRows } from '../../../backup/read/import-rows.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);

const program = path.resolve(import.meta.dirname, '../../../cli/main.js');
let cluster: ProcessCluster;
let directory: string;
/** File with the private key, which no cluster process has. */
let keyFile: string;

beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'kvorum-backup-'));
  keyFile = path.join(directory, 'key.txt');
  const { data } = await kvorum('backup-keygen');
  await writeFile(keyFile, data);
  const [recipient = ''] = /age1\w+/.exec(data) ?? [];
  cluster = await ProcessCluster.start([
    ...longTimeouts,
    ...['--workers', '3', '--partitions', '8'],
    ...['--backup-recipients', recipient],
  ]);
});
afterAll(async () => {
  await cluster.stop();
  await rm(directory, { recursive: true, force: true });
});

function kvorum(...args: string[]): Promise<{ code: number | null; output: string; data: string }> {
  const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  let data = '';
  child.stderr.on('data', (text: Buffer) => (output += text.toString()));
  child.stdout.on('data', (text: Buffer) => (data += text.toString()));
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, output, data })));
}

/** Writes numbered keys sequentially, each after the previous write was acknowledged. */
class Writer {
  /** Number of the last acknowledged write. */
  written = 0;
  isOver = false;

  async run(): Promise<void> {
    for (let next = 1; !this.isOver; next += 1) {
      const url = `${cluster.workerUrl(next % 3)}/v1/kv/row-${next}`;
      const reply = await fetch(url, { method: 'PUT', body: `value ${next}` });
      if (!reply.ok) throw new Error(`${reply.status} ${await reply.text()}`);
      await reply.text();
      this.written = next;
    }
  }
}

async function rowsIn(place: string): Promise<Map<number, string>> {
  const target = withBackupEncryption(
    new DirectoryTarget(place),
    loadEncryptionKeys([], { KVORUM_BACKUP_IDENTITY: keyFile }),
  );
  const [found] = await listBackups(target);
  const reader = await BackupReader.open(target, found?.directory ?? '', directory);
  const rows = new Map<number, string>();
  for (const { partition } of reader.manifest.partitions) {
    const restored = await reader.partition(partition);
    for (const { key, value } of restored.rows()) {
      const [, number] = /^row-(\d+)$/.exec(Buffer.from(key).toString()) ?? [];
      if (number !== undefined) rows.set(Number(number), Buffer.from(value).toString());
    }
    restored.close();
  }
  await reader.close();
  return rows;
}

it('a backup captures a consistent point in time, with all earlier writes and no later ones', async () => {
  const writer = new Writer();
  const writing = writer.run();
  await until(() => writer.written >= 200);
  const before = writer.written;
  const place = path.join(directory, 'one');
  const created = await kvorum('backup', '--to', place, '--controller', cluster.controller);
  const after = writer.written;
  writer.isOver = true;
  await writing;
  expect(created).toMatchObject({
    code: 0,
    output: expect.stringContaining('backup completed: recovery point') as unknown,
  });
  const rows = await rowsIn(place);
  expect(rows.size).toBeGreaterThanOrEqual(before);
  expect(rows.size).toBeLessThanOrEqual(after + 1);
  // Each row was written after the previous one was acknowledged, so there must be no gaps.
  for (let number = 1; number <= rows.size; number += 1) expect(rows.get(number)).toBe(`value ${number}`);

  const verified = await kvorum('verify', place, '--backup-identity', keyFile);
  expect(verified).toMatchObject({ code: 0, data: expect.stringContaining(`${rows.size} keys`) as unknown });
  const withoutKey = await kvorum('verify', place);
  expect(withoutKey).toMatchObject({ code: 0, data: expect.stringContaining('private key') as unknown });
  const [damaged = ''] = (await readdir(place, { recursive: true })).filter((name) => name.includes('/p003'));
  await truncate(path.join(place, damaged), 10);
  expect(await kvorum('verify', place)).toMatchObject({ code: 1 });
});

it('a backup completes even if a worker is killed while it runs', async () => {
  const making = kvorum('backup', '--to', path.join(directory, 'two'), '--endpoint', cluster.workerUrl(0));
  process.kill(await cluster.pidOf('worker-2'), 'SIGKILL');
  expect(await making).toMatchObject({ code: 0 });
  const requested = await fetch(`${cluster.controller}/v1/backups`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ folder: '/etc', proof: '0'.repeat(32) }),
  });
  expect(requested.status).toBe(403);
  expect(await readdir('/etc')).not.toContain('local');
});

it('restoring keys from a backup recovers deleted keys without overwriting later writes', async () => {
  const url = cluster.workerUrl(0);
  const count = async () => {
    const reply = await fetch(`${url}/v1/keys?prefix=row-1&count=true`);
    return ((await reply.json()) as { count: number }).count;
  };
  const valueOf = async (key: string) => (await fetch(`${url}/v1/kv/${key}`)).text();
  const all = await count();
  expect((await fetch(`${url}/v1/keys?prefix=row-1`, { method: 'DELETE' })).ok).toBe(true);
  expect((await fetch(`${url}/v1/kv/row-1`, { method: 'PUT', body: 'new' })).ok).toBe(true);
  const place = ['--from', path.join(directory, 'two'), '--backup-identity', keyFile, '--endpoint', url];
  const restore = (...more: string[]) => kvorum('restore', 'row-1', ...place, ...more);
  const succeedsWith = (text: string) => ({ code: 0, output: expect.stringContaining(text) as unknown });
  expect(await restore('--dry-run')).toMatchObject(succeedsWith(`${all - 1} keys would be restored`));
  expect(await count()).toBe(1);
  expect(await restore()).toMatchObject(succeedsWith(`${all - 1} keys restored`));
  expect([await count(), await valueOf('row-1'), await valueOf('row-10')]).toEqual([all, 'new', 'value 10']);
  expect(await restore('--on-conflict', 'overwrite')).toMatchObject(succeedsWith('1 key overwritten'));
  expect(await valueOf('row-1')).toBe('value 1');
  const older = ['--at', '2020-01-01T00:00Z'];
  expect(await restore(...older)).toMatchObject({
    code: 3,
    output: expect.stringContaining('no backup is as old') as unknown,
  });
});

it('restoring a key from a backup does not revive it if its TTL has run out since the backup', async () => {
  const url = `${cluster.workerUrl(0)}/v1/kv/session`;
  const secondsLeft = async () => {
    const { headers } = await fetch(`${url}?includeTtl=true`, { method: 'HEAD' });
    return Number(headers.get('kvorum-expires-in') ?? 0);
  };
  const untilTtl = (seconds: number) => until(async () => (await secondsLeft()) <= seconds);
  expect((await fetch(`${url}?ttl=8`, { method: 'PUT', body: 'ada' })).ok).toBe(true);
  await untilTtl(6);
  const place = path.join(directory, 'idle');
  const before = await secondsLeft();
  expect((await kvorum('backup', '--to', place, '--controller', cluster.controller)).code).toBe(0);

  const target = withBackupEncryption(
    new DirectoryTarget(place),
    loadEncryptionKeys([], { KVORUM_BACKUP_IDENTITY: keyFile }),
  );
  const reader = await BackupReader.open(target, (await listBackups(target))[0]?.directory ?? '', directory);
  const restored = await reader.partition(partitionOf(Buffer.from('session'), 8));
  let expired = 0;
  const desired = {
    prefix: Buffer.from('session'),
    elapsedMs: 0,
    wallMs: 0,
    onExpired: () => void (expired += 1),
  };
  // On a very slow machine the key expires before the backup is taken.
  const [{ ttl = Infinity } = { ttl: 0 }] = toImportRows(restored, desired);
  restored.close();
  await reader.close();
  expect(ttl).toBeLessThanOrEqual(before + 0.001);

  await untilTtl(0);
  const source = ['--from', place, '--backup-identity', keyFile, '--endpoint', cluster.workerUrl(0)];
  // The command exits with 1 if the backup does not contain the key.
  const code = ttl > 0 || expired > 0 ? 0 : 1;
  expect(await kvorum('restore', 'session', ...source)).toMatchObject({ code });
  expect(await secondsLeft()).toBe(0);
});
