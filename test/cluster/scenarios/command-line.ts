/**
 * Scenario: `kubectl kvorum` against a real API server. Runs the documented commands and the client test
 * cases, then deletes pods while writes, a watch and an import use their connections.
 */
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connect, watch, type Collection } from '@kvorum/client';
import { findCluster } from '../../../cli/connection/kubernetes/cluster-discovery.js';
import { clientCases, runCase } from '../../system/client/cases.js';
import { exportedRows } from '../../system/client/exported-rows.js';
import { pause, run } from '../commands.js';
import type { Trial } from '../trial.js';
import { recordScenario } from './installation.js';

const page = 'docs/tutorials/kubernetes-quickstart.md';
const command = 'kubectl kvorum ';
const lanes = 10;
const rows = 10_000;
/**
 * Duration of the writes before the first pod is deleted. `afterwardsMs` applies after the last one is back.
 */
const writingMs = 2_000;
const afterwardsMs = 2_000;
const replicationTimeoutMs = 300_000;

export function kubectlKvorum(trial: Trial): Promise<void> {
  return recordScenario(trial, 'kubectl kvorum', 'nothing lost', async (row) => {
    const { namespace, release } = trial.kubernetes;
    row.remarks.push(`${await pasteLines(namespace, release)} lines of ${page}`);
    const { endpoints, fetch } = await findCluster({ namespace, cluster: release }, 30_000);
    const store = connect(endpoints, { fetch, timeoutMs: 30_000 });
    for (const [number, one] of clientCases.entries()) {
      await runCase(one, store, number).catch((error: unknown) => {
        row.problems.push(`${one.name}: ${String(error)}`);
      });
    }
    const kv = connect(endpoints, { fetch, timeoutMs: 50_000 }).collection(`lanes ${Date.now()}/`);
    const target = ['--kube', '--namespace', namespace, '--cluster', release, '--timeout', '50s'];
    let isOver = false;
    const deletePods = async () => {
      for (const url of endpoints) {
        await trial.kubernetes.deletePod(new URL(url).hostname);
        await trial.kubernetes.waitUntilReplicated(replicationTimeoutMs);
      }
    };
    const { written, lost, untold } = await writeMeanwhile(kv, () =>
      Promise.all([importRows(target, () => isOver), deletePods().finally(() => (isOver = true))]),
    );
    row.remarks.push(`${written} writes, and imports of ${rows} rows, while each pod was deleted`);
    if (lost > 0) row.problems.push(`${lost} of ${written} writes are missing`);
    if (untold > 0) row.problems.push(`${untold} of ${written} writes were not delivered to a watch`);
  });
}

/** Imports the same rows repeatedly until `isOver` returns true, then verifies them. */
async function importRows(target: readonly string[], isOver: () => boolean): Promise<void> {
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-rows-'));
  const file = path.join(directory, 'rows');
  const kvorum = (...args: string[]) => run(process.execPath, ['dist/cli/main.js', ...args, ...target]);
  try {
    await writeFile(file, exportedRows(rows));
    while (!isOver()) await kvorum('import', file);
    await kvorum('verify', file, '--live');
  } finally {
    await rm(directory, { recursive: true });
  }
}

/**
 * Runs the documented commands as a user would, adding only the namespace and the cluster. Returns their
 * count.
 */
async function pasteLines(namespace: string, release: string): Promise<number> {
  const lines = (await readFile(page, 'utf8')).split('\n').filter((line) => line.startsWith(command));
  if (lines.length === 0) throw new Error(`${page} has no lines to paste`);
  const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-bin-'));
  try {
    await symlink(path.resolve('tools/scripts/kubectl-kvorum.mjs'), path.join(directory, 'kubectl-kvorum'));
    const environment = { PATH: `${directory}:${process.env.PATH ?? ''}` };
    const target = `--namespace ${namespace} --cluster ${release} `;
    for (const line of lines) {
      await run('bash', ['-c', line.replace(command, command + target)], { environment });
    }
  } finally {
    await rm(directory, { recursive: true });
  }
  return lines.length;
}

/**
 * Writes continuously while `injectFault` runs; a failed write fails the scenario. Then counts the writes that
 * cannot be read back or that the watch did not deliver.
 */
async function writeMeanwhile(
  kv: Collection<string>,
  injectFault: () => Promise<unknown>,
): Promise<{ written: number; lost: number; untold: number }> {
  let isOver = false;
  let written = 0;
  let lost = 0;
  const summary = new Set<string>();
  const ending = new AbortController();
  const follow = async () => {
    for await (const change of watch(kv, { initial: true, signal: ending.signal }))
      if (change.type === 'put') summary.add(change.key);
  };
  const following = follow().catch(() => undefined);
  const lane = async (_: unknown, number: number) => {
    const keys: string[] = [];
    while (!isOver) {
      const key = `${number}/${keys.length}`;
      await kv.put(key, key);
      keys.push(key);
    }
    written += keys.length;
    for (const key of keys) if ((await kv.get(key))?.value !== key) lost += 1;
  };
  const disturb = async () => {
    await pause(writingMs);
    await injectFault();
    await pause(afterwardsMs);
  };
  await Promise.all([disturb().finally(() => (isOver = true)), ...Array.from({ length: lanes }, lane)]);
  ending.abort();
  await following;
  return { written, lost, untold: written - summary.size };
}
