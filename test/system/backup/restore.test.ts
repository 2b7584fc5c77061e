/**
 * Disaster recovery tests. A cluster is backed up during client writes and then destroyed. The restored
 * cluster is checked key by key: it must match the state at a single point in time. The backup is encrypted,
 * and the original cluster never has the private key.
 *
 * @level full
 */
import { spawn } from 'node:child_process';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { parseRestorePointFileName } from '../../../core/backup/target-layout.js';
import { decryptionKeyVariable } from '../../../platform/configuration/backup-decryption-key-setting.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { ConsistentCutWorkload, epochOf } from '../harness/consistent-cut-workload.js';
import { testKeyPair } from '../../support/age-key-pair.js';
import { until } from '../../support/until.js';

jest.setTimeout(400_000);

const programs = path.resolve(import.meta.dirname, '../../..');
const shape = ['--workers', '4', '--partitions', '16', '--backup-recipients', testKeyPair.recipient];
let directory = '';
const started: ProcessCluster[] = [];

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'kvorum-restore-'));
  await writeFile(path.join(directory, 'key.txt'), testKeyPair.identity);
});
afterEach(async () => {
  Reflect.deleteProperty(process.env, decryptionKeyVariable);
  for (const cluster of started.splice(0)) await cluster.stop();
  await rm(directory, { recursive: true, force: true });
});

/** Runs a program and returns its exit code and combined output. */
function run(program: string, ...options: string[]): Promise<{ code: number | null; output: string }> {
  return runUntil(null, program, ...options);
}

/** Runs a program, and kills it as soon as its output matches `word`. */
function runUntil(
  word: RegExp | null,
  program: string,
  ...options: string[]
): Promise<{ code: number | null; output: string }> {
  // Passed explicitly, because Jest gives each test file its own copy of `process.env`.
  const { env } = process;
  // The program kills itself, because it could finish before a signal from this process arrives.
  const hook = `const write = process.stdout.write.bind(process.stdout);
    process.stdout.write = (text) => ${String(word)}.test(text) ? process.kill(process.pid, 'SIGKILL') : write(text);`;
  const preload = word === null ? [] : [`--import=data:text/javascript,${encodeURIComponent(hook)}`];
  const child = spawn(process.execPath, [...preload, path.join(programs, program), ...options], {
    stdio: 'pipe',
    env,
  });
  let output = '';
  const append = (text: unknown) => (output += String(text));
  for (const output of [child.stdout, child.stderr]) output.on('data', append);
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, output })));
}

async function start(fill?: (data: string) => Promise<void>, ...options: string[]): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start([...longTimeouts, ...shape, ...options], null, fill);
  started.push(cluster);
  return cluster;
}

const backup = (cluster: ProcessCluster) =>
  run('cli/main.js', 'backup', '--to', path.join(directory, 'backups'), '--controller', cluster.controller);

/** Restores the backup with a command that is killed up to three times and rerun, then starts the cluster. */
async function restored(): Promise<ProcessCluster> {
  return start(async (data) => {
    const key = ['--backup-identity', path.join(directory, 'key.txt')];
    const from = ['--from', path.join(directory, 'backups'), '--data-dir', data, '--workers', '4', ...key];
    const restore = (word: RegExp | null) => runUntil(word, 'cli/local/restore.js', ...from);
    let result = await restore(/locate the backup|to load/);
    expect(result).toMatchObject({ code: null });
    // The command samples its progress, so it may complete without reporting a short phase.
    for (const word of [/to load/, /majority/, null]) if (result.code === null) result = await restore(word);
    const { code, output } = result;
    expect([code, output]).toEqual([0, expect.stringContaining('Restored the cluster into')]);
  });
}

async function put(url: string, key: string, value: string, headers = {}): Promise<Response> {
  const reply = await fetch(`${url}/v1/kv/${key}`, { method: 'PUT', body: value, headers });
  await reply.arrayBuffer();
  return reply;
}

async function moreWrites(workload: ConsistentCutWorkload, count: number): Promise<void> {
  const target = workload.count + count;
  await until(`${count} more writes`, () => workload.count >= target);
}

describe('restore after total cluster loss', () => {
  it('recovers the data as of one consistent point in time, and gives the keys new versions', async () => {
    const lost = await start();
    const urls = [0, 1, 2, 3].map((index) => lost.workerUrl(index));
    const [url = ''] = urls;
    const once = { 'Idempotency-Key': 'once' };
    await put(url, 'repeated', 'first', once);
    await put(url, 'repeated', 'second');
    await put(url, 'ending?ttl=20', 'for a while');
    const workload = new ConsistentCutWorkload(urls);
    workload.start();
    await moreWrites(workload, 200);
    const startedAt = performance.now();
    const created = await backup(lost);
    const endedAt = performance.now();
    await moreWrites(workload, 100);
    await workload.stop();
    expect(created).toMatchObject({ code: 0 });
    const watched = await fetch(`${url}/v1/watch?prefix=client&wait=0`);
    const { cursor } = (await watched.json()) as { cursor: string };
    const before = await fetch(`${url}/v1/kv/repeated`);
    await before.arrayBuffer();
    await lost.stop();
    const test = ['verify', path.join(directory, 'backups'), '--restore'];
    const tried = await run('cli/main.js', ...test, '--backup-identity', path.join(directory, 'key.txt'));
    expect([tried.code, tried.output]).toEqual([0, expect.stringContaining('can be restored')]);
    const locked = await run('cli/main.js', ...test);
    expect([locked.code, locked.output]).toEqual([3, expect.stringContaining('test restore failed')]);

    const cluster = await restored();
    const found = new Map<string, string | null>();
    for (const key of workload.keys) {
      const reply = await fetch(`${cluster.workerUrl(found.size % 4)}/v1/kv/${key}`);
      const value = await reply.text();
      expect([200, 404]).toContain(reply.status);
      found.set(key, reply.status === 200 ? value : null);
      if (reply.status === 200) expect(epochOf(reply)).toBeGreaterThan(workload.highestEpoch);
    }
    expect([...found.values()].filter((value) => value !== null).length).toBeGreaterThan(20);
    expect(workload.check(found, startedAt, endedAt)).toBeUndefined();

    const next = cluster.workerUrl(1);
    await put(next, 'repeated', 'first', once);
    expect(await (await fetch(`${next}/v1/kv/repeated`)).text()).toBe('second');
    const goneOn = await fetch(`${next}/v1/watch?prefix=client&wait=0&since=${cursor}`);
    expect([goneOn.status, await goneOn.text()]).toEqual([410, expect.stringContaining('history-compacted')]);
    const etag = before.headers.get('etag') ?? '';
    expect((await put(next, 'repeated', 'third', { 'If-Match': etag })).status).toBe(412);
    await until('the key expires', async () => (await fetch(`${next}/v1/kv/ending`)).status === 404);
  });

  it('restores any point in time from a backup and the log archive', async () => {
    const to = path.join(directory, 'backups');
    const lost = await start(undefined, '--backup-target', to, '--log-archive-interval', '1s');
    const urls = [0, 1, 2, 3].map((index) => lost.workerUrl(index));
    const [url = ''] = urls;
    const markedAfter = (wallMs: number) =>
      until('a mark of the log', async () => {
        const marks = (await readdir(to, { recursive: true })).flatMap(
          (name) => parseRestorePointFileName(name) ?? [],
        );
        return marks.some(({ isoTime }) => Date.parse(isoTime) > wallMs);
      });
    // The first backup starts automatically.
    await until('a backup', async () => {
      const reply = await fetch(`${lost.controller}/v1/backups`);
      const { recent } = (await reply.json()) as { recent: { phase: string }[] };
      return recent.some(({ phase }) => phase === 'Completed');
    });
    const workload = new ConsistentCutWorkload(urls);
    workload.start();
    await put(url, 'page', 'right');
    await markedAfter(Date.now());
    const before = new Date().toISOString();
    await markedAfter(Date.now());
    await put(url, 'page', 'wrong');
    await moreWrites(workload, 100);
    await workload.stop();
    const stoppedAt = performance.now();
    await markedAfter(Date.now());
    await lost.stop();
    process.env[decryptionKeyVariable] = path.join(directory, 'key.txt');

    const restore = (...more: string[]) =>
      start(async (data) => {
        const args = ['--from', to, '--data-dir', data, '--workers', '4', ...more];
        const { code, output } = await run('cli/local/restore.js', ...args);
        expect([code, output]).toEqual([0, expect.stringContaining('Restored the cluster into')]);
      });
    const latest = await restore();
    const found = new Map<string, string | null>();
    for (const key of workload.keys) {
      const reply = await fetch(`${latest.workerUrl(found.size % 4)}/v1/kv/${key}`);
      const value = await reply.text();
      found.set(key, reply.status === 200 ? value : null);
      if (reply.status === 200) expect(epochOf(reply)).toBeGreaterThan(workload.highestEpoch);
    }
    expect(workload.check(found, stoppedAt, Infinity)).toBeUndefined();
    expect(await (await fetch(`${latest.workerUrl(0)}/v1/kv/page`)).text()).toBe('wrong');
    await latest.stop();

    const earlier = await restore('--at', before);
    expect(await (await fetch(`${earlier.workerUrl(0)}/v1/kv/page`)).text()).toBe('right');
    const history = await run(
      'cli/main.js',
      'history',
      'page',
      '--archive',
      to,
      '--endpoint',
      earlier.workerUrl(0),
    );
    expect(history.output).toContain('5 bytes');
  });

  it('rejects a data directory that is in use by a cluster, and reports a missing backup', async () => {
    const cluster = await start();
    const from = ['--from', path.join(directory, 'nothing')];
    const rejected = await run('cli/local/restore.js', ...from, '--data-dir', cluster.directory);
    expect(rejected).toMatchObject({
      code: 2,
      output: expect.stringContaining('already contains a cluster'),
    });
    const missing = await run('cli/local/restore.js', ...from, '--data-dir', path.join(directory, 'new'));
    expect(missing).toMatchObject({ code: 1, output: expect.stringContaining('Nothing was restored') });
  });
});

describe('a test restore that cannot finish', () => {
  /** Runs a test restore in which each process whose path ends with `program` first runs the JavaScript `fault`. */
  async function testRestoreWith(program: string, fault: string) {
    const hook = `if (process.argv[1].endsWith(${JSON.stringify(program)})) { ${fault} }`;
    const { env } = process;
    const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(hook)}`;
    const replaced = jest.replaceProperty(process, 'env', { ...env, NODE_OPTIONS });
    const test = ['verify', path.join(directory, 'backups'), '--restore'];
    return run('cli/main.js', ...test, '--backup-identity', path.join(directory, 'key.txt')).finally(() =>
      replaced.restore(),
    );
  }

  it('does not report the backup as bad', async () => {
    const lost = await start();
    expect(await backup(lost)).toMatchObject({ code: 0 });
    await lost.stop();
    // The test restore has its own process group, which process ID 0 addresses.
    const interrupted = await testRestoreWith('node/main.js', 'process.kill(0, "SIGINT")');
    expect(interrupted).toEqual({ code: 130, output: expect.not.stringContaining('failed') as unknown });
    for (const [program, fault, text] of [
      ['local/restore.js', 'process.kill(process.pid, "SIGKILL")', 'SIGKILL'],
      ['node/main.js', 'process.exit(2)', 'worker-1 exited with code 2'],
      ['node/main.js', 'process.exit(1)', 'worker-1 exited with code 1'],
      ['backup/child.js', 'process.kill(process.pid, "SIGKILL")', 'The backup loader process exited'],
      ['local/main.js', 'process.exit(1)', 'The restored cluster failed to start'],
    ] as const) {
      const { code, output } = await testRestoreWith(program, fault);
      expect([code, output]).toEqual([3, expect.stringContaining(text)]);
    }
    const hung = await testRestoreWith(
      '.js',
      `if (process.argv[1].endsWith("local/main.js")) await new Promise(() => setInterval(() => {}, 1000));
      const now = performance.now.bind(performance);
      if (process.argv[1].endsWith("test-restore.js")) performance.now = () => now() * 1000;`,
    );
    expect([hung.code, hung.output]).toEqual([3, expect.stringContaining('failed to start')]);
  });
});
