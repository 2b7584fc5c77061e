/**
 * Tests the `kvorum` CLI against real worker processes.
 *
 * @level full
 */
import { spawnSync, type ChildProcess } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { bytes, claim, connect, deleteKeys, type Collection } from '@kvorum/client';
import { exportedRows } from '../client/exported-rows.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { LogArchiveHarness } from '../../integration/backup/log-archive-harness.js';
import { kvorum, program, type CommandResult, type CommandOptions } from './command.js';
import { FakeKubernetes } from './fake-kubernetes.js';
import { until } from '../../support/until.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';

jest.setTimeout(240_000);

const allBytes = Uint8Array.from({ length: 256 }, (_, index) => index);
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-command-'));
let cluster: ProcessCluster;
/** Client for setup and assertions. Spawning the CLI for those would be about a hundred times slower. */
let store: Collection<string>;

beforeAll(async () => {
  const options = ['--workers', '3', '--partitions', '8', '--no-restart'];
  cluster = await ProcessCluster.start([...longTimeouts, ...options]);
  store = connect([0, 1, 2].map((index) => cluster.workerUrl(index)));
});

afterAll(async () => {
  rmSync(directory, { recursive: true, force: true });
  await cluster.stop();
});

function run(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
  const environment = { KVORUM_URL: cluster.workerUrl(0), ...options.environment };
  return kvorum(args, { ...options, environment });
}

async function codeOf(...args: string[]): Promise<number> {
  return (await run(args)).code;
}

async function versionOf(key: string): Promise<string> {
  return (await store.collection('', bytes).get(key))?.version ?? '';
}

/** Runs independent commands concurrently and returns their exit codes. */
function codesOf(...lines: string[][]): Promise<number[]> {
  return Promise.all(lines.map((args) => codeOf(...args)));
}

describe('the kvorum CLI with a real cluster', () => {
  it('reports through its exit code whether a key exists and a precondition is met', async () => {
    expect(await codesOf(['get', 'lock'], ['rm', 'lock'])).toEqual([1, 1]);
    expect(await codeOf('put', 'lock', 'mine', '--if-absent')).toBe(0);
    expect(await codeOf('put', 'lock', 'yours', '--if-absent')).toBe(1);
    const version = await versionOf('lock');
    expect(await codeOf('set', 'lock', 'still mine', '--if-match', version)).toBe(0);
    const late = ['--if-match', version];
    expect(await codesOf(['put', 'lock', 'late', ...late], ['rm', 'lock', ...late])).toEqual([1, 1]);
    expect((await run(['get', 'lock'])).stdout.toString()).toBe('still mine');
    expect(await codeOf('del', 'lock')).toBe(0);
    expect(await store.get('lock')).toBeUndefined();
  });

  it('preserves values byte for byte from an argument, stdin and a file', async () => {
    const file = path.join(directory, 'value');
    writeFileSync(file, allBytes);
    expect((await run(['put', 'blob', '-'], { input: allBytes })).code).toBe(0);
    expect(new Uint8Array((await run(['get', 'blob'])).stdout)).toEqual(allBytes);
    const large = Buffer.alloc(2 ** 20, 'kvorum');
    expect((await run(['put', 'large'], { input: large })).code).toBe(0);
    expect((await run(['get', 'large'])).stdout.equals(large)).toBe(true);
    expect(await codeOf('put', 'blob', `@${file}`)).toBe(0);
    const { stdout } = await run(['get', 'blob', '-o', 'json']);
    const { valueBase64 } = JSON.parse(stdout.toString()) as { valueBase64: string };
    expect(Buffer.from(valueBase64, 'base64').equals(allBytes)).toBe(true);
    for (const value of ['-h', '--version']) {
      expect(await codeOf('put', 'dashed', '--if-match', await versionOf('blob'), '--', value)).toBe(1);
      expect(await codeOf('put', 'dashed', '--', value)).toBe(0);
      expect((await store.get('dashed'))?.value).toBe(value);
    }
    expect(await codeOf('put', 'empty', '')).toBe(0);
    expect(await run(['get', 'empty'])).toMatchObject({ code: 0, stdout: Buffer.alloc(0), stderr: '' });
  });

  it('stores an argument as text/plain and stdin as application/octet-stream, unless --content-type is given', async () => {
    const typeOf = async (key: string) =>
      (await fetch(`${cluster.workerUrl(1)}/v1/kv/${key}`)).headers.get('content-type');
    await run(['put', 'typed', 'text']);
    expect(await typeOf('typed')).toBe('text/plain; charset=utf-8');
    await run(['put', 'typed', '-'], { input: 'bytes' });
    expect(await typeOf('typed')).toBe('application/octet-stream');
    await run(['put', 'typed', '{}', '--content-type', 'application/json']);
    expect(await typeOf('typed')).toBe('application/json');
  });

  it('does not normalize keys with special characters', async () => {
    const keys = ['.', '..', 'a/../b', 'a//b', '%2F', 'é', '{tag}:x', 'a b+c?d#e'];
    const reach = async (key: string) => {
      expect(await codeOf('put', key, `value of ${key}`)).toBe(0);
      const { stdout } = await run(['get', key, '-o', 'json']);
      return JSON.parse(stdout.toString()) as object;
    };
    const found = await Promise.all(keys.map(reach));
    expect(found).toMatchObject(keys.map((key) => ({ key, value: `value of ${key}` })));
  });

  it('supports `ls`, `incr` and `txn`, and exits with 1 if a condition fails', async () => {
    const textOf = async (...args: string[]) => (await run(args)).stdout.toString();
    for (const key of ['list/a', 'list/b/1', 'list/b/2']) await store.put(key, 'value');
    const lists = await Promise.all([textOf('ls', 'list/'), textOf('ls', '-r', 'list/b')]);
    expect(lists).toEqual(['list/a\nlist/b/\n', 'list/b/1\nlist/b/2\n']);
    expect(await textOf('incr', 'number', '5')).toBe('5\n');
    expect(await textOf('incr', 'number', '--', '-2')).toBe('3\n');
    expect(await codeOf('incr', 'number', '--max', '3')).toBe(1);
    const input = JSON.stringify({
      if: [{ key: 'txn/a', absent: true }],
      do: ['txn/a', 'txn/b', 'txn/c'].map((key) => ({ op: 'put', key, value: '' })),
    });
    const overdraft =
      '{"do":[{"op":"increment","key":"number","by":-4,"min":0},{"op":"delete","key":"list/a"}]}';
    expect((await run(['txn', '-'], { input: overdraft })).code).toBe(1);
    expect((await run(['txn', '-'], { input })).code).toBe(0);
    expect((await run(['txn', '-'], { input })).code).toBe(1);
  });

  it('rejects a truncated import file, and detects differences between a file and the cluster', async () => {
    await store.put('file/text', 'été');
    await store.collection('file/', bytes).put('bytes', allBytes);
    const { stdout } = await run(['export', 'file/']);
    const [first = ''] = stdout.toString().split('\n');
    expect((await run(['verify', '-', '--live'], { input: stdout })).code).toBe(0);
    await deleteKeys(store, { prefix: 'file/' });
    const halves = ['', first, `${first}\n{"end":true,"rows":2}`, `${first}\nno row`];
    const rejected = await Promise.all(halves.map((input) => run(['import', '-'], { input })));
    expect(rejected.map(({ code }) => code)).toEqual([1, 1, 1, 1]);
    expect(await run(['ls', 'file/'])).toMatchObject({ code: 0, stdout: Buffer.alloc(0) });
    expect((await run(['verify', '-', '--live'], { input: stdout })).code).toBe(1);
    expect((await run(['import', '-'], { input: stdout })).code).toBe(0);
    expect((await run(['verify', '-', '--live'], { input: stdout })).code).toBe(0);
    expect((await store.collection('file/', bytes).get('bytes'))?.value).toEqual(allBytes);
  });

  it('runs a command while holding a lock, and exits with the exit code of that command', async () => {
    const script = `test -n "$KVORUM_LOCK_TOKEN" && exit 7`;
    expect(await codeOf('lock', 'job', '--', 'sh', '-c', script)).toBe(7);
    expect(await codeOf('lock', 'job', '--', 'no-such-command')).toBe(2);
    const lockHolder = codeOf('lock', 'job', '--ttl', '30s', '--', 'sleep', '200');
    await until('it is held', () => store.get('job'));
    expect(await codeOf('lock', 'job', '--timeout', '1s', '--', 'true')).toBe(1);
    await store.delete('job');
    expect(await lockHolder).toBe(5);
  });

  it('runs a command for each job in a queue and retries failed jobs', async () => {
    const jobs = ['a', 'b'];
    for (const job of jobs)
      expect((await run(['enqueue', '{cli}/', job])).stdout.toString()).toMatch(/^\{cli\}\/\d{16}\.\w+\n$/);
    const log = path.join(directory, 'jobs');
    const script = `job=$(cat); echo "$job $KVORUM_KEY" >> ${log}; test $job != a || test $(grep -c ^a ${log}) = 2`;
    const command = ['--', 'sh', '-c', script];
    expect(await codeOf('consume', '{cli}/', '--until-empty', ...command)).toBe(0);
    expect((await run(['ls', '{cli}/'])).stdout).toHaveLength(0);
    const lines = readFileSync(log, 'utf8').trim().split('\n');
    expect(lines.map((line) => line[0])).toEqual(['a', 'b', 'a']);
    expect(await codeOf('enqueue', 'cli/', 'x')).toBe(2);
    await run(['enqueue', '{cli}/', 'x']);
    expect(await codeOf('consume', '{cli}/', '--', 'no-such-command')).toBe(2);
    expect((await claim(store, '{cli}/'))?.attempt).toBe(1);
  });

  it('moves a repeatedly failing job to the dead-letter queue, and can list and requeue it', async () => {
    const key = (await run(['enqueue', '{dlq}/', 'poison', '--delay', '300ms'])).stdout.toString().trim();
    const options = ['--until-empty', '--max-attempts', '2', '--retry-after', '100ms'];
    const worked = await run([
      'consume',
      '{dlq}/',
      ...options,
      '--',
      'sh',
      '-c',
      'echo $KVORUM_ATTEMPT; false',
    ]);
    expect([worked.code, worked.stdout.toString()]).toEqual([1, '1\n2\n']);
    expect((await run(['queue', '{dlq}/'])).stdout.toString()).toMatch(/^READY .*\n0 +0 +0 +1 +-\n$/);
    const listed = await run(['dead-letters', '{dlq}/', '-o', 'json']);
    expect(JSON.parse(listed.stdout.toString())).toMatchObject({ originalKey: key, value: 'poison' });
    const metrics = await Promise.all(
      [0, 1, 2].map(async (at) => (await fetch(`${cluster.workerUrl(at)}/metrics`)).text()),
    );
    expect(metrics.join('')).toMatch(/^kvorum_jobs_dead_lettered_total(\{.*\})? 1$/m);
    expect(await codesOf(['redrive', '{dlq}/'], ['redrive', '{dlq}/', '{dlq}/~dead/absent~1-1'])).toEqual([
      0, 1,
    ]);
    expect((await store.get(key))?.value).toBe('poison');
  });

  it('syncs keys to a directory and runs a command after each change', async () => {
    const kept = path.join(directory, 'kept');
    const log = path.join(directory, 'changes');
    await store.put('kept/a', '1');
    await store.put('kept/../../outside', '1');
    let child: ChildProcess | undefined;
    const command = ['sh', '-c', `echo "$KVORUM_CHANGE $KVORUM_KEY" >> ${log}`];
    const watching = run(['watch', 'kept/', '--sync-dir', kept, '--', ...command], {
      started: (started) => (child = started),
    });
    const changes = (count: number) =>
      until(`${count} changes`, () => {
        const lines = readFileSync(log, 'utf8').trim().split('\n');
        return lines.length === count ? lines : undefined;
      });
    await changes(1);
    expect(readFileSync(path.join(kept, 'a'), 'utf8')).toBe('1');
    await store.put('kept/b/c', '2');
    // Changes in different partitions may be delivered in either order.
    await changes(2);
    await store.delete('kept/a');
    expect(await changes(3)).toEqual(['synced ', 'put kept/b/c', 'delete kept/a']);
    expect(readdirSync(kept, { recursive: true }).sort()).toEqual(['.kvorum-watch', 'b', 'b/c']);
    child?.kill('SIGINT');
    expect((await watching).code).toBe(130);
    expect(await codeOf('watch', 'kept/', '--sync-dir', directory)).toBe(2);
  });

  it.each([
    ['watch', '--initial', 'signaled/'],
    ['consume', '{signaled}/'],
  ])('terminates `%s` on a signal that arrives just as its command exits', async (...args) => {
    expect(await codeOf('enqueue', '{signaled}/', 'job')).toBe(0);
    const signalOnChildExit = `
      import { subscribe } from 'node:diagnostics_channel';
      subscribe('child_process', ({ process: child }) =>
        child.once('exit', () => process.kill(process.pid, 'SIGTERM')));`;
    const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(signalOnChildExit)}`;
    expect((await run([...args, '--', 'true'], { environment: { NODE_OPTIONS } })).code).toBe(143);
  });

  it('deletes all keys with a prefix, but rejects an empty prefix', async () => {
    for (const key of ['tmp/1', 'tmp/2', 'tm']) await store.put(key, 'x');
    expect((await run(['rm', '-r', 'tmp/'])).stdout.toString()).toBe('2\n');
    expect(await codesOf(['rm', '-r', 'tmp/'], ['rm', '-r', ''])).toEqual([1, 2]);
    expect(await store.get('tm')).toBeDefined();
  });

  it('restores an old version of a key from the log archive with `undo --archive`', async () => {
    const logged = new LogArchiveHarness(1e6);
    try {
      for (const value of ['old', 'wrong']) logged.source.write(0, { key: 'archived', value });
      logged.source.write(0, { key: 'session', value: 'x', metadata: createMetadata(1) });
      logged.source.apply(0);
      logged.follow(0);
      await logged.takeRestorePoint();
      await logged.backUp();
      const archive = ['--archive', logged.source.target.description];
      const back = ['undo', 'archived', '--to', '5-1'];
      expect(await codesOf(back, ['undo', 'archived', ...archive])).toEqual([1, 2]);
      const { stdout } = await run(['history', 'archived', ...archive]);
      expect(stdout.toString()).toMatch(/^5-2 .*5 bytes.*\n5-1 .*3 bytes.*\n$/);
      expect(await codeOf(...back, ...archive)).toBe(0);
      expect((await store.get('archived'))?.value).toBe('old');
      expect(await codeOf('undo', 'archived', '--to', '5-2', ...archive)).toBe(0);
      expect((await store.get('archived'))?.value).toBe('wrong');
      const session = ['undo', 'session', '--to', '5-3', ...archive];
      expect((await run(session)).stderr).toContain('--ttl');
      expect(await store.get('session')).toBeUndefined();
      expect(await codeOf(...session, '--ttl', '10m')).toBe(0);
    } finally {
      logged.close();
    }
  });

  it('runs the examples in the CLI reference verbatim', () => {
    const page = readFileSync(path.resolve(import.meta.dirname, '../../../../docs/reference/cli.md'), 'utf8');
    const blocks = [...page.matchAll(/```sh\n([^`]+)```/g)].map(([, block = '']) => block);
    const pasted = blocks.filter((block) => !/^(docker|kubectl)/.test(block));
    expect(pasted.length).toBeGreaterThan(3);
    mkdirSync(path.join(directory, 'notes'));
    // Put `kvorum` on the PATH as `npm link` does. The examples use jq only to extract the version.
    const links = path.join(directory, 'links');
    mkdirSync(links);
    const link = `#!/bin/sh\nexec "${process.execPath}" "${program}" "$@"\n`;
    writeFileSync(path.join(links, 'kvorum'), link, { mode: 0o755 });
    const preamble = `
      PATH="${links}:$PATH"
      npx() { "$@"; }
      jq() { sed 's/.*"version":"\\([^"]*\\)".*/\\1/'; }
    `;
    const outputs = pasted.map((block) => {
      const env = { ...process.env, KVORUM_URL: cluster.workerUrl(0) };
      const options = { cwd: directory, env, encoding: 'utf8' } as const;
      const { status, stdout, stderr } = spawnSync('bash', ['-c', preamble + block], options);
      expect({ block, status, stderr }).toMatchObject({ block, status: 0 });
      return stdout;
    });
    expect(outputs[0]).toContain('hello');
    expect(outputs.join('\n')).toContain('notes/');
  });

  it('exits with 2 for invalid arguments and writes nothing', async () => {
    const wrong = [
      [],
      ['get'],
      ['fetch', 'key'],
      ['get', 'key', 'more'],
      ['get', ''],
      ['get', 'key', '--timeout', 'soon'],
      ['get', 'key', '-o', 'yaml'],
      ['get', 'key', '--endpoint', 'ftp://store'],
      ['put', 'refused'],
      ['put', 'refused', `@${directory}/nothing-there`],
      ['put', 'refused', '@/dev/zero'],
      ['put', 'refused', 'not UTF-8: \ufffd'],
      ['put', 'refused', 'value', '--content-type', 'a\nb'],
      ['put', 'refused', 'value', '--if-absent', '--if-match', '1-1'],
      ['put', 'refused', 'value', '--token', 'secret'],
      ['put', 'refused', 'value', '--ttl', 'soon'],
      // A TTL without a unit is ambiguous: the client uses seconds, and settings use milliseconds.
      ['put', 'refused', 'value', '--ttl', '1800'],
      ['incr', 'refused', 'much'],
      ['txn', `${directory}/nothing-there`],
      ['import', `${directory}/nothing-there`],
      ['watch'],
      ['lock', 'refused'],
    ];
    const rejected = async (args: string[]) => {
      const { code, stdout, stderr } = await run(args);
      expect({ words: args, code, stdout: stdout.toString() }).toEqual({ words: args, code: 2, stdout: '' });
      expect(stderr).not.toBe('');
    };
    await Promise.all(wrong.map(rejected));
    expect(await codeOf('get', 'refused')).toBe(1);
  });

  it('loads neither Kubernetes code nor the launcher for a simple `get`', async () => {
    const environment = { NODE_V8_COVERAGE: path.join(directory, 'loaded') };
    await run(['put', 'key', 'value']);
    expect((await run(['get', 'key'], { environment })).code).toBe(0);
    const loaded = loadedFiles(environment.NODE_V8_COVERAGE);
    expect(loaded.filter((url) => url.endsWith('/cli/commands/keys.js')).length).toBe(1);
    const packages = loaded.flatMap((url) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1] ?? []);
    expect(new Set(packages)).toEqual(new Set(['commander']));
    expect(loaded.filter((url) => url.includes('/cli/local/'))).toEqual([]);
  });

  it('completes an import and a watch through Kubernetes port forwarding while pods are being deleted', async () => {
    const portOf = (ordinal: number) => Number(new URL(cluster.workerUrl(ordinal)).port);
    const kubernetes = await FakeKubernetes.start(portOf);
    const environment = { KUBECONFIG: kubernetes.kubeconfig };
    const rows = 10_000;
    const file = path.join(directory, 'rows');
    writeFileSync(file, exportedRows(rows));
    // Delete the pod that is sending the 4th response chunk, then the 8th, the 16th and so on.
    let parts = 0;
    let next = 4;
    kubernetes.forwarding.isCut = (pod) => {
      parts += 1;
      if (parts < next) return false;
      next *= 2;
      kubernetes.deletePod(pod);
      setTimeout(() => kubernetes.replacePod(pod), 200);
      return true;
    };
    let text = '';
    let child: ChildProcess | undefined;
    const watching = kvorum(['--kube', 'watch', 'rows/', '--initial', '-o', 'json'], {
      environment,
      started(started) {
        child = started;
        started.stdout?.on('data', (chunk: Buffer) => (text += chunk.toString()));
      },
    });
    const lines = (count: number) =>
      until(`${count} changes`, () => {
        const found = text.split('\n').slice(0, -1);
        return found.length >= count ? found : undefined;
      });
    try {
      expect(await lines(1)).toEqual([expect.stringContaining('{"type":"synced","cursor":')]);
      const { code, stderr } = await kvorum(['--kube', 'import', file], { environment });
      expect({ code, stderr }).toMatchObject({ code: 0 });
      const [, ...changes] = await lines(1 + rows);
      const keys = changes.map((line) => (JSON.parse(line) as { key: string }).key);
      expect([keys.length, new Set(keys).size]).toEqual([rows, rows]);
      expect(next).toBeGreaterThan(16);
    } finally {
      child?.kill('SIGINT');
      expect((await watching).code).toBe(130);
      await kubernetes.stop();
    }
  });

  it('suggests reading the log of a killed worker in the output of `status` and `explain`', async () => {
    interface StatusOutput {
      workers: { id: string }[];
      findings: { nextStep: string }[];
    }
    const runJson = async (...args: string[]) => {
      const { code, stdout } = await run([...args, '-o', 'json']);
      if (stdout.length === 0) throw new Error(`${args[0]} exited with code ${code} and no output`);
      return { code, ...(JSON.parse(stdout.toString()) as StatusOutput) };
    };
    expect(await runJson('status', '--controller', cluster.controller)).toMatchObject({
      code: 0,
      workers: [{ id: 'worker-1' }, { id: 'worker-2' }, { id: 'worker-3' }],
      faultTolerance: { current: 'worker', expected: 'worker' },
      findings: [],
    });
    expect((await run(['status'])).stdout.toString()).toContain('backups were not checked');
    expect(await runJson('explain', 'key')).toMatchObject({ code: 0, findings: [] });
    process.kill(await cluster.pidOf('worker-3'), 'SIGKILL');
    const log = [{ nextStep: 'tail -n 20 kvorum-data/logs/worker-3.log' }];
    await until('the failover', async () => (await cluster.status()).workers[2]?.primaries === 0);
    for (const command of [['status'], ['explain', 'key']])
      await until('the findings', async () => (await runJson(...command)).findings.length > 0);
    expect(await runJson('status')).toMatchObject({ code: 0, findings: log });
    expect(await runJson('explain', 'key')).toMatchObject({ code: 0, findings: log });
    process.kill(await cluster.pidOf('worker-2'), 'SIGKILL');
    await until('keys cannot be used', async () => (await codeOf('status')) === 1);
    expect(await codeOf('explain', 'key')).toBe(1);
    expect(await codeOf('get', 'key', '--timeout', '1s')).toBe(3);
  });
});

function loadedFiles(coverage: string): string[] {
  const [file = ''] = readdirSync(coverage);
  const report = JSON.parse(readFileSync(path.join(coverage, file), 'utf8')) as { result: { url: string }[] };
  return report.result.map(({ url }) => url);
}
