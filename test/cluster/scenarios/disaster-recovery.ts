/**
 * Disaster recovery scenario: the release and all of its volumes are deleted while clients write. A single
 * install restores the cluster from its backup, and the client history determines which data was lost.
 */
import { helm, pause, waitFor } from '../commands.js';
import { historyOf } from '../load-history.js';
import type { Kubernetes } from '../kubernetes.js';
import type { Load, LoadPlan } from '../load.js';
import { checkPlacement } from '../placement-check.js';
import { checkRestoredState } from '../restored-state.js';
import type { HistoryCall } from '../../simulation/checkers/history.js';
import type { Trial } from '../trial.js';
import { createBackupTarget, backUp } from './backup-target.js';
import { waitForUninstall, recordScenario } from './installation.js';
import { generateRows, readRows, storeGeneratedRows } from './bulk-transfer.js';

const installMsMax = 180_000;
const restoreMsMax = 600_000;
/** Time allowed on a busy host for all files of a restore point to reach the backup target. */
const cutMsMax = 15_000;
/** Duration of the writes that are older than the allowed loss window, and therefore must be restored. */
const checkedMs = 5_000;
const afterwardsMs = 4_000;
/** Enough keys that every second of the last minutes is represented by the final write to some key. */
const loadKeys = 500;

export function disasterRecovery(trial: Trial): Promise<void> {
  const { keys, logEverySeconds } = trial.installation.disaster;
  const lossMsMax = logEverySeconds * 1_000 + cutMsMax;
  const promise = `≤ ${logEverySeconds} s lost`;
  return recordScenario(trial, 'total cluster loss and restore', promise, async (row) => {
    const { kubernetes } = trial;
    const target = await createBackupTarget(trial);
    const backup = jsonValue('backup', { ...target, logArchive: { interval: `${logEverySeconds}s` } });
    await trial.helmUpgrade(backup);
    await kubernetes.waitUntilReplicated(installMsMax);
    const load = await trial.loadOnSomeNode();
    const plan = { ...(await trial.plan()), keys: loadKeys };
    const prefix = `load/${plan.name}/`;
    await storeGeneratedRows(trial, `${prefix}kept/`, keys);
    const before = await underWrites(load, plan, async () => {
      await backUp(kubernetes, plan.name);
      await pause(lossMsMax + checkedMs);
      await destroyCluster(kubernetes);
    });
    await waitForUninstall(kubernetes);
    await deleteVolumes(kubernetes);

    const startedAt = performance.now();
    const sinceThenS = () => Math.round((performance.now() - startedAt) / 100) / 10;
    const { target: source, credentials } = target;
    await trial.helmUpgrade([...backup, ...jsonValue('restore', { source, credentials })]);
    await waitFor('the cluster to serve again', restoreMsMax, () => readRows(trial, `${prefix}kept/0`));
    const servedAfterS = sinceThenS();
    const [found, replicatedAfterS] = await Promise.all([
      readRows(trial, prefix),
      kubernetes.waitUntilReplicated(restoreMsMax).then(sinceThenS),
    ]);
    const targets = [await trial.serviceTarget()];
    await load.start({ ...plan, targets, valuePrefix: `${plan.name}-again` });
    await pause(afterwardsMs);
    const after = historyOf(await load.stop());
    const settled = new Map(generateRows(`${prefix}kept/`, 0, keys));
    const { problems, lostMs, lostWrites } = checkRestoredState({ before, settled, found, after, lossMsMax });
    await checkPlacement(kubernetes);
    row.problems.push(...problems);
    row.requests = before.length + after.length;
    row.replicatedAfterS = replicatedAfterS;
    row.isPromiseKept = lostMs <= logEverySeconds * 1_000;
    row.remarks.push(`served again ${servedAfterS} s after helm install started, ${found.length} keys`);
    row.remarks.push(`the writes of the last ${lostMs / 1_000} s were lost (${lostWrites} writes)`);
  });
}

/** Runs `act` under load and returns the client history. */
async function underWrites(load: Load, plan: LoadPlan, act: () => Promise<void>): Promise<HistoryCall[]> {
  await load.start(plan);
  try {
    await act();
  } catch (error) {
    await load.stop(false).catch(() => []);
    throw error;
  }
  return historyOf(await load.stop(false));
}

/** Returns the Helm options that set a field of `cluster`. */
export function jsonValue(field: string, value: object): string[] {
  return ['--set-json', `cluster.${field}=${JSON.stringify(value)}`];
}

/**
 * Deletes the release, its pods and its volumes without a grace period, so that no more data can be archived.
 */
async function destroyCluster(kubernetes: Kubernetes): Promise<void> {
  const { namespace, release } = kubernetes;
  await helm(['uninstall', release, '--namespace', namespace]);
  const selector = `--selector=app.kubernetes.io/instance=${release}`;
  await kubernetes.kubectl(['delete', 'pods', selector, '--grace-period=0', '--force', '--wait=false']);
  await deleteVolumes(kubernetes, '--wait=false');
}

/** Uninstalls the release, if it exists, and deletes the volumes of its workers. */
export async function removeCluster(kubernetes: Kubernetes): Promise<void> {
  const { namespace, release } = kubernetes;
  if ((await helm(['list', '--namespace', namespace, '--short'])).split('\n').includes(release)) {
    await helm(['uninstall', release, '--namespace', namespace]);
    await waitForUninstall(kubernetes);
  }
  await deleteVolumes(kubernetes);
}

/**
 * Deletes the workers' PVCs. Call it again after the pods are gone, because the StatefulSet recreates PVCs as
 * long as it exists.
 */
async function deleteVolumes(kubernetes: Kubernetes, ...options: string[]): Promise<void> {
  const selector = `app.kubernetes.io/instance=${kubernetes.release},app.kubernetes.io/component=worker`;
  await kubernetes.kubectl(['delete', 'pvc', `--selector=${selector}`, '--timeout=90s', ...options]);
}
