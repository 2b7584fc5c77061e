/** Scenario: sample applications keep running through an upgrade, scaling and a node power loss. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connect } from '@kvorum/client';
import { findCluster } from '../../../cli/connection/kubernetes/cluster-discovery.js';
import { runApplications } from '../../system/client/applications.js';
import { exportedRows } from '../../system/client/exported-rows.js';
import { run } from '../commands.js';
import type { Trial } from '../trial.js';
import { scaleTo, upgradeWorkers } from './planned-changes.js';
import { recordScenario } from './installation.js';
import { losePower } from './node-loss.js';

const rows = 5_000;

export function applications(trial: Trial): Promise<void> {
  return recordScenario(trial, 'watch, lock, counter, import', 'nothing missed or lost', async (row) => {
    const { kubernetes } = trial;
    const { namespace, release } = kubernetes;
    const { endpoints, fetch } = await findCluster({ namespace, cluster: release }, 30_000);
    const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-rows-'));
    const file = path.join(directory, 'rows');
    await writeFile(file, exportedRows(rows));
    const target = ['--kube', '--namespace', namespace, '--cluster', release, '--timeout', '50s'];
    const done = async (what: string, act: () => Promise<unknown>) => {
      const startedAt = performance.now();
      await act();
      await kubernetes.waitUntilReplicated(300_000);
      row.remarks.push(`${what}: ${Math.round((performance.now() - startedAt) / 1_000)} s`);
    };
    try {
      const { problems, ...counts } = await runApplications({
        store: connect(endpoints, { fetch, timeoutMs: 50_000 }),
        rows,
        importRows: () => run(process.execPath, ['dist/cli/main.js', 'import', file, ...target]),
        injectFault: async () => {
          await done('upgrade', () => upgradeWorkers(trial));
          for (const workers of [6, 4]) await done(`to ${workers} workers`, () => scaleTo(trial, workers));
          await done('power lost', () => losePower(trial));
        },
      });
      row.problems.push(...problems);
      row.remarks.push(`${counts.writes} writes, ${counts.counted} increments, ${counts.imports} imports`);
    } finally {
      await rm(directory, { recursive: true });
    }
  });
}
