/**
 * Tests the restore points of a real cluster after a graceful shutdown, target loss and key rotation.
 *
 * @level full
 */
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { request, type IncomingMessage } from 'node:http';
import { getPriority, tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { withBackupEncryption } from '../../../backup/targets/encrypted-target.js';
import { openPointInTime } from '../../support/backup-listing.js';
import { generateAgeKeyPair } from '../../../platform/age-encryption.js';
import { isAlive, longTimeouts, ProcessCluster, sleep } from '../harness/cluster.js';
import { ProcessGroup } from '../harness/process-group.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);

const withinMs = 120_000;
let cluster: ProcessCluster;
let directory: string;
let target: string;
let identities: string[] = [];

const optionsFor = (every: string, ...more: string[]) => [
  ...['--workers', '1', '--partitions', '2', '--backup-target', target],
  ...['--backup-schedule', '0 0 1 1 *', '--log-archive-interval', every, ...more],
];

beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'kvorum-recovery-point-'));
  target = path.join(directory, 'target');
  cluster = await ProcessCluster.start(optionsFor('1s'));
});
afterAll(async () => {
  await cluster.stop();
  await rm(directory, { recursive: true, force: true });
});

async function put(key: string): Promise<boolean> {
  const reply = await fetch(`${cluster.workerUrl(0)}/v1/kv/${key}`, { method: 'PUT', body: 'v' });
  await reply.text();
  return reply.ok;
}

async function replaceTargetWithFile(): Promise<void> {
  await rm(target, { recursive: true });
  await writeFile(target, '');
}

/** Returns the keys at the latest restore point. */
async function restoredKeys(): Promise<string[]> {
  const keyed = withBackupEncryption(new DirectoryTarget(target), { recipients: [], identities });
  const store = await openPointInTime(keyed, { store: '', backup: '' }, path.join(directory, 'work'));
  try {
    const keys: string[] = [];
    for (const partition of [0, 1]) {
      const restored = await store.partition(partition);
      for (const { key } of restored.rows()) keys.push(Buffer.from(key).toString());
      restored.close();
    }
    return keys;
  } finally {
    await store.close();
  }
}

async function becomesRestorable(...keys: string[]): Promise<void> {
  await until(
    `a restore point with ${keys.join()}`,
    async (observe) => {
      const restored = observe(await restoredKeys());
      return keys.every((key) => restored.includes(key));
    },
    withinMs,
  );
}

/** Waits until the log archive has a base backup and no backup is running. */
async function hasBase(): Promise<void> {
  const check = async () => {
    const reply = await fetch(`${cluster.controller}/v1/backups`);
    const { current, recoveryWindow } = (await reply.json()) as Record<string, unknown>;
    return current === null && recoveryWindow !== null ? restoredKeys() : undefined;
  };
  await until('a base backup', check, withinMs);
}

/** Returns the process IDs of a worker's log archivers. */
async function archiversOf(pid: number): Promise<number[]> {
  const children = (await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8')).trim().split(' ');
  const archivers: number[] = [];
  for (const child of children) {
    const command = await readFile(`/proc/${child}/cmdline`, 'utf8').catch(() => '');
    if (command.includes('--role=log-archive')) archivers.push(Number(child));
  }
  return archivers;
}

it('log archiving runs at the same CPU priority as the worker', async () => {
  await hasBase();
  const pid = await cluster.pidOf('worker-1');
  expect((await archiversOf(pid)).map((archiver) => getPriority(archiver))).toEqual([getPriority(pid)]);
});

it('on Ctrl-C, a cluster writes a final restore point that includes every acknowledged write', async () => {
  await hasBase();
  await cluster.interrupt();
  // No periodic restore point follows the one at the start.
  await cluster.launch(optionsFor('1h'));
  await hasBase();
  const acknowledged: string[] = [];
  const write = async () => {
    const key = `key-${acknowledged.length}`;
    const isWritten = await put(key).catch(() => false);
    if (isWritten) acknowledged.push(key);
    return isWritten;
  };
  expect(await write()).toBe(true);
  const stopped = cluster.interrupt();
  while (await write());
  expect(await stopped).toBe(0);
  expect(await restoredKeys()).toEqual(expect.arrayContaining(acknowledged));
});

it('Ctrl-C does not reach the log archiver, even while it starts', async () => {
  const log = path.join(cluster.directory, 'logs/controller.log');
  await cluster.launch(optionsFor('1s'));
  expect(await put('archived')).toBe(true);
  await becomesRestorable('archived');
  const [archiver = 0] = await archiversOf(await cluster.pidOf('worker-1'));
  const stat = await readFile(`/proc/${archiver}/stat`, 'utf8');
  const [, , processGroup] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  expect(Number(processGroup)).toBe(archiver);
  expect(await cluster.interrupt()).toBe(0);
  expect(await readFile(log, 'utf8')).not.toContain('exited: SIGINT');
});

it('npm passes SIGTERM to the launcher, and returns its exit code', async () => {
  const place = ['--port', String(cluster.port), '--data-dir', cluster.directory];
  const npm = new ProcessGroup(['npm', 'start', '--', ...place, ...optionsFor('1h')], process.env);
  try {
    await hasBase();
    await until('a write', () => put('through-npm'), withinMs);
    npm.leader.kill('SIGTERM');
    expect(await once(npm.leader, 'exit')).toEqual([0, null]);
    expect(await restoredKeys()).toContain('through-npm');
  } finally {
    await npm.kill();
  }
});

it('the final restore point includes a slow upload that completes during the shutdown', async () => {
  await cluster.launch(optionsFor('1h'));
  await hasBase();
  const headers = { 'Content-Length': 1, Expect: '100-continue' };
  const upload = request(`${cluster.workerUrl(0)}/v1/kv/slow`, { method: 'PUT', headers });
  await once(upload, 'continue');
  const stopped = cluster.interrupt();
  await sleep(6_500);
  const [reply] = (await once(upload.end('v'), 'response')) as [IncomingMessage];
  expect(reply.resume().statusCode).toBe(201);
  expect(await stopped).toBe(0);
  expect(await restoredKeys()).toContain('slow');
});

it('on Ctrl-C, a cluster writes a final restore point although its output is closed', async () => {
  await cluster.launch(optionsFor('1h'));
  await hasBase();
  expect(await put('piped')).toBe(true);
  cluster.processes.leader.stdout.destroy();
  expect(await cluster.interrupt()).toBe(0);
  expect(await restoredKeys()).toContain('piped');
});

it('on Ctrl-C, a cluster waits for a final restore point that a slow worker delays', async () => {
  await cluster.launch(optionsFor('1h', ...longTimeouts));
  await hasBase();
  expect(await put('delayed')).toBe(true);
  const [controller, worker] = [await cluster.controllerPid(), await cluster.pidOf('worker-1')];
  process.kill(controller, 'SIGSTOP');
  cluster.output = '';
  const stopped = cluster.interrupt();
  await until('the launcher to stop the controller', () => /controller .* stopping/.test(cluster.output));
  process.kill(worker, 'SIGSTOP');
  process.kill(controller, 'SIGCONT');
  await sleep(9_000);
  process.kill(worker, 'SIGCONT');
  expect(await stopped).toBe(0);
  expect(await restoredKeys()).toContain('delayed');
});

it('a worker that is down on Ctrl-C is not restarted while the controller stops', async () => {
  await cluster.launch(optionsFor('1h', '--restart-delay', '4s'));
  const [controller, worker] = [await cluster.controllerPid(), await cluster.pidOf('worker-1')];
  process.kill(controller, 'SIGSTOP');
  cluster.output = '';
  process.kill(worker, 'SIGKILL');
  await until('the worker to exit', () => cluster.output.includes('restarting'));
  cluster.output = '';
  const stopped = cluster.interrupt();
  await sleep(5_000);
  process.kill(controller, 'SIGCONT');
  expect(await stopped).toBe(1);
  expect(cluster.output).not.toMatch(/worker-1 .* pid \d/);
});

it('on Ctrl-C, a worker that does not close its API is killed before the controller stops', async () => {
  await cluster.launch(optionsFor('1h'));
  const [controller, worker] = [await cluster.controllerPid(), await cluster.pidOf('worker-1')];
  for (const pid of [controller, worker]) process.kill(pid, 'SIGSTOP');
  const stopped = cluster.interrupt();
  await until('the worker to be killed', () => !isAlive(worker), withinMs);
  expect(isAlive(controller)).toBe(true);
  process.kill(controller, 'SIGCONT');
  expect(await stopped).toBe(1);
});

it('the launcher does not trust a restore point that the controller began before the last writes', async () => {
  await cluster.launch(optionsFor('1h', ...longTimeouts));
  await hasBase();
  const [controller, worker] = [await cluster.controllerPid(), await cluster.pidOf('worker-1')];
  const stopCount = async () =>
    (await readFile(path.join(cluster.directory, 'logs/controller.log'), 'utf8')).split('SIGTERM').length;
  const before = await stopCount();
  // The paused worker keeps the controller's shutdown pending.
  process.kill(worker, 'SIGSTOP');
  process.kill(controller, 'SIGTERM');
  await until('the controller to begin its shutdown', async () => (await stopCount()) > before);
  process.kill(controller, 'SIGSTOP');
  process.kill(worker, 'SIGCONT');
  cluster.output = '';
  const stopped = cluster.interrupt();
  await until('the launcher to stop the controller', () => /controller .* stopping/.test(cluster.output));
  process.kill(controller, 'SIGCONT');
  expect(await stopped).toBe(1);
});

it.each<[string, () => unknown]>([
  ['the controller is down', async () => process.kill(await cluster.controllerPid(), 'SIGKILL')],
  ['the target is not writable', replaceTargetWithFile],
])('on Ctrl-C, the launcher reports a missing final restore point if %s', async (_name, inject) => {
  await cluster.launch(optionsFor('1h', '--no-restart'));
  await hasBase();
  await inject();
  expect(await put('unarchived')).toBe(true);
  expect(await cluster.interrupt()).toBe(1);
  expect(cluster.errors).toContain('the backup may lack the latest writes');
});

it('on Ctrl-C, a cluster completes the base backup that its final restore point needs', async () => {
  await rm(target, { recursive: true });
  await cluster.launch(optionsFor('1h'));
  expect(await put('early')).toBe(true);
  expect(await cluster.interrupt()).toBe(0);
  expect(await restoredKeys()).toContain('early');
});

it('a cluster takes a new base backup when the backup target is emptied', async () => {
  await cluster.launch(optionsFor('1s'));
  expect(await put('before-loss')).toBe(true);
  await becomesRestorable('before-loss');
  await rename(target, path.join(directory, 'unmounted'));
  expect(await put('after-loss')).toBe(true);
  await becomesRestorable('before-loss', 'after-loss');
});

it('a cluster takes a new base backup when only the backup manifests are deleted', async () => {
  await hasBase();
  for (const name of await readdir(target, { recursive: true }))
    if (name.endsWith('manifest.json')) await rm(path.join(target, name));
  expect(await put('after-deletion')).toBe(true);
  await becomesRestorable('before-loss', 'after-deletion');
});

it('after the backup encryption key is rotated, a restore needs only the new private key', async () => {
  for (const key of ['first-key', 'second-key']) {
    const { recipient, identity } = await generateAgeKeyPair();
    await cluster.interrupt();
    await cluster.launch(optionsFor('1s', '--backup-recipients', recipient));
    identities = [identity];
    expect(await put(key)).toBe(true);
    await becomesRestorable('before-loss', key);
    // The next round starts from an encrypted base.
    await until('an encrypted backup', async () => {
      const names = await readdir(target, { recursive: true });
      const encrypted = names.filter((name) => name.includes('backups') && name.endsWith('.age'));
      return encrypted.some((name) => names.includes(path.join(path.dirname(name), 'manifest.json')));
    });
  }
});
