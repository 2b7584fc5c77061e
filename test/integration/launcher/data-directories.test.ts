/**
 * Tests copied and swapped data directories: no data is lost, and only the owning worker uses a directory.
 *
 * @level gate
 */
import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { longTimeouts, ProcessCluster } from '../../system/harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(240_000);

const workers = ['worker-1', 'worker-2', 'worker-3'];
const small = ['--workers', '3', '--partitions', '8', ...longTimeouts];
const keys = Array.from({ length: 12 }, (_, index) => `key-${index}`);
let directory = '';
const started: ProcessCluster[] = [];

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-launcher-'));
});
afterEach(async () => {
  for (const launcher of started.splice(0)) await launcher.killAll();
  rmSync(directory, { recursive: true, force: true });
});

async function start(name: string): Promise<ProcessCluster> {
  const launcher = await ProcessCluster.spawn(path.join(directory, name), small);
  started.push(launcher);
  return launcher;
}

async function stop(launcher: ProcessCluster): Promise<void> {
  expect(await launcher.interrupt('SIGINT')).toBe(0);
}

async function writeAll(launcher: ProcessCluster, value: string): Promise<void> {
  for (const key of keys) {
    const reply = await fetch(`${launcher.workerUrl(0)}/v1/kv/${key}`, { method: 'PUT', body: value });
    expect([200, 201]).toContain(reply.status);
  }
}

async function readAll(launcher: ProcessCluster): Promise<string[]> {
  const reply = async (key: string) => (await fetch(`${launcher.workerUrl(1)}/v1/kv/${key}`)).text();
  return Promise.all(keys.map(reply));
}

/** Gives each worker the data directory of the next worker, or of the previous one if `by` is -1. */
function rotate(data: string, by: 1 | -1): void {
  for (const worker of workers) renameSync(path.join(data, worker), path.join(data, `${worker}.moved`));
  workers.forEach((worker, at) => {
    const from = workers.at((at + by) % workers.length) ?? '';
    renameSync(path.join(data, `${from}.moved`), path.join(data, worker));
  });
}

/**
 * Copies the data directory of a running cluster. Its processes are paused meanwhile, because they would
 * rename temporary files and modify databases during the copy.
 */
function copyWhilePaused(launcher: ProcessCluster, target: string): void {
  expect(launcher.processes.signal('SIGSTOP')).toBe(true);
  try {
    cpSync(launcher.directory, target, { recursive: true });
  } finally {
    launcher.processes.signal('SIGCONT');
  }
}

function quarantinedFiles(data: string): string[] {
  return workers.flatMap((worker) =>
    readdirSync(path.join(data, worker)).filter((name) => name.includes('disowned')),
  );
}

describe('a data directory', () => {
  it('is rejected by any worker other than the one that it belongs to, but the directories of all workers can be copied to start a separate cluster', async () => {
    const data = path.join(directory, 'kv');
    const first = await start('kv');
    await first.settled();
    await writeAll(first, 'precious');
    await stop(first);
    rotate(data, 1);
    const mixedUp = await start('kv');
    for (const [at, worker] of workers.entries()) {
      const owner = workers.at((at + 1) % workers.length) ?? '';
      const rejection = new RegExp(`${worker} .*refused to start: .*belongs to ${owner}, not to ${worker}`);
      await until(rejection.source, () => rejection.test(mixedUp.output));
    }
    await stop(mixedUp);
    rotate(data, -1);
    const original = await start('kv');
    await original.settled();
    expect(await readAll(original)).toEqual(keys.map(() => 'precious'));
    expect(quarantinedFiles(data)).toEqual([]);

    // The copy is made while the original cluster runs, and must not affect it.
    copyWhilePaused(original, path.join(directory, 'copy'));
    const copy = await start('copy');
    await copy.settled();
    await writeAll(copy, 'copy');
    const pids = await original.serverPids();
    await writeAll(original, 'original again');
    expect(await readAll(copy)).toEqual(keys.map(() => 'copy'));
    expect(await readAll(original)).toEqual(keys.map(() => 'original again'));
    await original.settled();
    expect(await original.serverPids()).toEqual(pids);
    expect(quarantinedFiles(data)).toEqual([]);
  });
});
