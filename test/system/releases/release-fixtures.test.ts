/**
 * The current release starts on data directories, and restores backups, that it and earlier releases wrote.
 * All processes run with a clock that shows one hour after the fixture was generated.
 *
 * @level full
 */
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { kvorum } from '../cli/command.js';
import {
  clockAt,
  fixturesOf,
  unpackFixture,
  type FixtureKind,
  type FixtureRecord,
  type FixtureRows,
} from '../../support/release-fixtures.js';
import { ProcessCluster } from '../harness/cluster.js';
import { freePorts } from '../harness/free-ports.js';

jest.setTimeout(400_000);

const hourMs = 3_600_000;
const longTtlSeconds = 8_640_000;
const cleanups: (() => Promise<void>)[] = [];

let generated: string;

const namesOf = (kind: FixtureKind) => [...fixturesOf(kind), `${kind}-current.tar.gz`];
const fileOf = (name: string) => (name.includes('current') ? path.join(generated, name) : name);

beforeAll(async () => {
  generated = await mkdtemp(path.join(tmpdir(), 'kvorum-fixtures-'));
  const root = path.resolve(import.meta.dirname, '../../../..');
  const options = [root, String(await freePorts(110)), 'current', generated];
  execFileSync(process.execPath, [path.join(root, 'test/fixtures/make-backup.mjs'), ...options], {
    timeout: 300_000,
  });
});
afterAll(() => rm(generated, { recursive: true, force: true }));
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function start(...parameters: Parameters<typeof ProcessCluster.start>): Promise<string> {
  const cluster = await ProcessCluster.start(...parameters);
  cleanups.push(() => cluster.stop());
  return cluster.workerUrl(0);
}

async function send(url: string, init: RequestInit = {}) {
  const reply = await fetch(url, init);
  const bytes = Buffer.from(await reply.arrayBuffer());
  return { status: reply.status, headers: reply.headers, bytes };
}

function keyUrl(worker: string, key: string): string {
  return `${worker}/v1/kv?key=${encodeURIComponent(key)}`;
}

/** Checks that the cluster has the expected rows and no others. */
async function expectRows(worker: string, expected: FixtureRows): Promise<void> {
  const listing = await (await fetch(`${worker}/v1/keys`)).json();
  const listed = (listing as { keys: { key: string }[] }).keys.map(({ key }) => key);
  const found: FixtureRows = {};
  for (const key of [...Object.keys(expected), ...listed]) {
    const { status, headers, bytes } = await send(keyUrl(worker, key));
    const row = { type: headers.get('content-type') ?? '', value: bytes.toString('base64') };
    found[key] = status === 404 ? null : row;
  }
  expect(found).toEqual(expected);
}

async function expectTtls(worker: string, ttlKeys: string[]): Promise<void> {
  for (const key of ttlKeys) {
    const { headers } = await send(`${keyUrl(worker, key)}&includeTtl=true`);
    const leftSeconds = Number(headers.get('kvorum-expires-in'));
    expect(leftSeconds).toBeGreaterThan(longTtlSeconds - 2 * 3_600);
    expect(leftSeconds).toBeLessThanOrEqual(longTtlSeconds);
  }
}

/** Appends a job, then claims jobs until none is left. Returns their values in the order of delivery. */
async function appendAndDrain(worker: string): Promise<string[]> {
  const appended = await send(`${keyUrl(worker, '{jobs}/')}&enqueue`, { method: 'POST', body: 'new job' });
  expect(appended.status).toBe(201);
  const values: string[] = [];
  for (;;) {
    const reply = await fetch(`${worker}/v1/claim?prefix={jobs}/&ttl=3600`, { method: 'POST' });
    if (reply.status !== 200) return values;
    values.push(((await reply.json()) as { value: string }).value);
  }
}

async function expectFullState(worker: string, { end, retries }: FixtureRecord): Promise<void> {
  await expectRows(worker, end);
  expect(retries.length).toBeGreaterThan(0);
  for (const { method, target, headers, body = null, status } of retries) {
    const retried = await send(worker + target, { method, headers, body });
    expect([target, retried.status]).toEqual([target, status]);
  }
  await expectRows(worker, end);
  const counted = await send(`${keyUrl(worker, 'counter')}&increment=1`, { method: 'POST' });
  expect(counted.status).toBe(200);
  expect((await send(keyUrl(worker, 'counter'))).bytes.toString()).toBe('43');
  await expectTtls(worker, ['ttl/long', 'ttl/late']);
  // Job 1 is still claimed.
  expect(await appendAndDrain(worker)).toEqual(['job 2', 'job 3', 'new job']);
}

async function unpack(name: string) {
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-fixture-'));
  cleanups.push(() => rm(directory, { recursive: true, force: true }));
  const record = unpackFixture(fileOf(name), directory);

  const environment = clockAt(record.endedAtMs + hourMs);
  if (record.identity !== undefined) environment.KVORUM_BACKUP_IDENTITY = record.identity;
  const succeed = async (...args: string[]) => {
    const { code, stderr } = await kvorum(args, { environment });
    expect(code === 0 ? 'success' : `exit code ${code}: ${stderr}`).toBe('success');
  };
  return { folder: directory, record, environment, succeed };
}

describe.each(namesOf('data'))('%s', (name) => {
  it('a data directory still serves all its keys, idempotency records and queued jobs', async () => {
    const { record, environment } = await unpack(name);
    const fill = (directory: string) => void unpackFixture(fileOf(name), directory);
    await expectFullState(await start(['--workers', '3'], null, fill, environment), record);
  });
});

const encryptedBackups = namesOf('encrypted-backup');
const plainBackups = encryptedBackups.map((name) => name.replace('encrypted-', ''));

describe.each([...plainBackups, ...encryptedBackups])('%s', (name) => {
  it('a backup passes verification and can be restored into a new cluster', async () => {
    const { folder, record, environment, succeed } = await unpack(name);
    await succeed('verify', folder, '--all');
    const restore = (data: string) =>
      succeed('restore-cluster', '--from', folder, '--data-dir', data, '--workers', '1');
    await expectFullState(await start(['--workers', '1'], null, restore, environment), record);
  });
});

describe.each(encryptedBackups)('%s', (name) => {
  it('an encrypted backup can be restored into a running cluster, and its expired keys are omitted', async () => {
    const { folder, record, environment, succeed } = await unpack(name);
    const worker = await start(['--workers', '1', '--partitions', '2'], null, undefined, environment);
    await succeed('restore', '', '--from', folder, '--endpoint', worker);
    await expectRows(worker, { ...record.backup, 'ttl/short': null });
    await expectTtls(worker, ['ttl/long']);
    const jobs = await appendAndDrain(worker);
    expect(jobs.filter((job) => job !== 'new job')).toEqual(['job 1', 'job 2']);
  });
});
