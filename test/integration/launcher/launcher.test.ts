/**
 * Tests the launcher with real processes: startup, restarts, graceful shutdown and exclusive use of the data
 * directory.
 *
 * @level full
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { freePorts } from '../../system/harness/free-ports.js';
import { isAlive, longTimeouts, ProcessCluster } from '../../system/harness/cluster.js';
import { testKeyText } from '../../support/cluster-keys.js';
import { until } from '../../support/until.js';

jest.setTimeout(180_000);

let directory = '';
const started: ProcessCluster[] = [];

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-launcher-'));
});
afterEach(async () => {
  for (const launcher of started.splice(0)) await launcher.killAll();
  rmSync(directory, { recursive: true, force: true });
});

const small = ['--workers', '3', '--partitions', '8', ...longTimeouts];

async function start(options = small, environment: Record<string, string> = {}) {
  const launcher = await ProcessCluster.spawn(directory, options, environment);
  started.push(launcher);
  return launcher;
}

async function put(launcher: ProcessCluster, worker: number, key: string, value: string): Promise<void> {
  const response = await fetch(`${launcher.workerUrl(worker - 1)}/v1/kv/${key}`, {
    method: 'PUT',
    body: value,
  });
  expect([200, 201]).toContain(response.status);
}

async function get(launcher: ProcessCluster, worker: number, key: string): Promise<string> {
  const response = await fetch(`${launcher.workerUrl(worker - 1)}/v1/kv/${key}`);
  expect(response.status).toBe(200);
  return response.text();
}

describe('the local cluster launcher', () => {
  it('keeps the data of a cluster across a restart, and rejects options that conflict with the existing data', async () => {
    const first = await start();
    const status = await first.settled();
    expect(status.workers.map(({ id }) => id)).toEqual(['worker-1', 'worker-2', 'worker-3']);
    await until('the welcome', () => first.output.includes('/v1/kv/greeting'));
    const page = /Status page: (\S+)/.exec(first.output)?.[1] ?? '';
    expect(await (await fetch(page)).text()).toContain('<title>Kvorum</title>');
    for (let key = 0; key < 20; key += 1) await put(first, 1 + (key % 3), `key-${key}`, `value ${key}`);
    const pids = await first.serverPids();
    expect(pids).toHaveLength(4);
    expect(await first.interrupt('SIGINT')).toBe(0);
    expect(pids.filter(isAlive)).toEqual([]);
    const stops = first.output.split('\n').filter((line) => line.endsWith('pid - stopped'));
    expect(stops.map((line) => line.split(' ')[0])).toEqual([
      'controller',
      ...['worker-1', 'worker-2', 'worker-3'].map(() => expect.stringMatching(/^worker-\d$/)),
    ]);
    expect(readdirSync(directory)).toEqual(
      expect.arrayContaining(['controller', 'worker-1', 'worker-3', 'logs']),
    );

    const second = await start(['--workers', '3'], { KVORUM_RESTART_DELAY: '1s' });
    await second.settled();
    expect((await second.status()).partitions.total).toBe(8);
    for (let key = 0; key < 20; key += 1) {
      expect(await get(second, 1 + ((key + 1) % 3), `key-${key}`)).toBe(`value ${key}`);
    }

    // First the data directory is in use, then the options do not match its cluster.
    const third = await start();
    expect(await third.processes.exited).toBe(2);
    expect(third.errors).toContain('is in use by another launcher (process ');
    expect(await second.interrupt('SIGTERM')).toBe(0);
    const other = await start(['--workers', '3', '--partitions', '16']);
    expect(await other.processes.exited).toBe(2);
    expect(other.errors).toContain('contains a cluster with 8 partitions, which cannot be changed to 16');
    const fewer = await start(['--workers', '2']);
    expect(await fewer.processes.exited).toBe(2);
    expect(fewer.errors).toContain('but --workers is 2');
  });

  it('restarts killed processes, and leaves no orphans when it is killed itself', async () => {
    const launcher = await start([...small, '--restart-delay', '200ms']);
    const before = await launcher.settled();
    await put(launcher, 1, 'kept', 'value');
    const victims = [before.workers[1]?.pid ?? 0, before.controller.pid];
    for (const pid of victims) process.kill(pid, 'SIGKILL');
    await until('new processes', async () => {
      const pids = await launcher.serverPids();
      return pids.length === 4 && !pids.some((pid) => victims.includes(pid));
    });
    await launcher.settled();
    expect(await get(launcher, 2, 'kept')).toBe('value');
    expect(launcher.output).toContain('killed by SIGKILL; restarting');
    const pids = await launcher.serverPids();
    await launcher.interrupt('SIGKILL');
    await until('the end of the children', () => !pids.some(isAlive));
  });

  it('does not restart a killed worker with --no-restart, and the cluster stays available', async () => {
    const launcher = await start([...small, '--no-restart']);
    const before = await launcher.settled();
    const victim = before.workers[2]?.pid ?? 0;
    process.kill(victim, 'SIGKILL');
    await until('the line', () => /worker-3 .*killed by SIGKILL\n/.test(launcher.output));
    await until('a write', async () => {
      const request = { method: 'PUT', body: 'x' };
      return (await fetch(`${launcher.workerUrl(0)}/v1/kv/after`, request)).status < 300;
    });
    expect(await get(launcher, 2, 'after')).toBe('x');
  });

  it('reports which port is in use', async () => {
    const port = await freePorts(4);
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(port + 2, '127.0.0.1', resolve));
    const again = await start([...small, '--peer-port', String(port)]);
    expect(await again.processes.exited).toBe(2);
    expect(again.errors).toContain(
      `127.0.0.1:${port + 2} is in use by another process (needed for worker-2 peer connections)`,
    );
    await new Promise((resolve) => taken.close(resolve));
  });
});

describe('every entry point', () => {
  const root = path.resolve(import.meta.dirname, '../../..');
  const run = (program: string, options: string[], environment: Record<string, string> = {}) =>
    spawnSync(process.execPath, [path.join(root, program), ...options], {
      encoding: 'utf8',
      env: { ...process.env, ...environment },
    });

  const programs: [string, string[]][] = [
    ['cli/local/main.js', []],
    ['node/main.js', ['--id', 'w', '--cluster-id', 'c']],
    ['operator/main.js', ['--cluster-id', 'c', '--workers', 'w@127.0.0.1:1:2']],
  ];

  it.each(programs.slice(1))('%s does not start without a cluster key', (program, options) => {
    const given = [...options, '--data-dir', path.join(directory, 'data')];
    const pod: Record<string, string> = program.startsWith('node')
      ? { KUBERNETES_SERVICE_HOST: '10.0.0.1' }
      : {};
    const { status, stderr } = run(program, given, pod);
    expect([status, stderr]).toEqual([2, expect.stringContaining('--cluster-key-file must be given')]);
  });

  it.each(programs)('%s reports a configuration error once, without a stack trace', (program, required) => {
    const keyFile = path.join(directory, 'key');
    writeFileSync(keyFile, testKeyText);
    const options = required.length === 0 ? [] : [...required, '--cluster-key-file', keyFile];
    const given = [...options, '--data-dir', path.join(directory, 'data')];
    const nowhere = run(program, [...given, '--host', 'no.such.host.invalid']);
    expect(nowhere.status).toBe(2);
    const output = nowhere.stdout + nowhere.stderr;
    expect(output.match(/--host no\.such\.host\.invalid is not an address of this host/g)).toHaveLength(1);
    expect(output).not.toContain('    at ');
    writeFileSync(path.join(directory, 'file'), '');
    const inTheWay = run(program, [...options, '--data-dir', path.join(directory, 'file')]);
    expect(inTheWay.status).toBe(2);
    expect(inTheWay.stdout + inTheWay.stderr).toContain('file cannot be used: the path is not a directory');
  });

  it('rejects more than 64 workers', () => {
    const list = Array.from({ length: 65 }, (_, index) => `w${index}@host${index}:1:2`).join();
    expect(run('operator/main.js', ['--workers', list]).stderr).toContain('must list at most 64 workers');
    expect(run('cli/local/main.js', ['--workers', '65']).stderr).toMatch(/--workers .* 64/);
  });

  it('prints help, and exits with code 2 on invalid options', () => {
    for (const program of ['cli/local/main.js', 'node/main.js', 'operator/main.js']) {
      const help = run(program, ['--help']);
      expect(help.status).toBe(0);
      expect(help.stdout).toContain('--replacement-delay <TIME>');
      const wrong = run(program, ['--heartbeat-interval', '2s'], { KVORUM_READ_LEASE_DURATION: 'long' });
      expect(wrong.status).toBe(2);
      expect(wrong.stderr).toContain(`KVORUM_READ_LEASE_DURATION must be a duration`);
      expect(run(program, ['--heartbeat-interval', '2s', '--data-dir', directory]).stderr).toContain(
        'heartbeatTimeoutMs must be at least twice heartbeatIntervalMs',
      );
      expect(run(program, ['--nonsense']).stderr).toContain(`unknown option '--nonsense'`);
    }
    expect(run('node/main.js', []).stderr).toContain('--id is required');
    expect(run('operator/main.js', []).stderr).toContain('--workers must list at least one worker');
    expect(run('cli/local/main.js', ['--partitions', '100']).stderr).toContain('must be a power of two');
  });
});
