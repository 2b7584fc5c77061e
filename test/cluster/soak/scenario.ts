/**
 * Scenario: applications run under random faults on an installation with the default limits, authentication, TLS
 * and scheduled backups. Afterwards the cluster is deleted and restored to a point in time.
 */
import path from 'node:path';
import { build } from 'esbuild';
import { Random } from '../../simulation/random.js';
import { now } from '../../support/workloads/soak.js';
import { ClientPod } from '../client-pod.js';
import { pause, waitFor } from '../commands.js';
import { checkPlacement } from '../placement-check.js';
import { createBackupTarget, type TestBackupTarget } from '../scenarios/backup-target.js';
import { generateRows } from '../scenarios/bulk-transfer.js';
import { jsonValue, removeCluster } from '../scenarios/disaster-recovery.js';
import { recordScenario } from '../scenarios/installation.js';
import type { Row, Trial } from '../trial.js';
import { findExceededLimits, findUnreportedOutage, unreportedMsMax } from './checks.js';
import { FaultSchedule } from './faults.js';
import { Observer } from './observer.js';
import type { RoundPlan, RoundResult } from './round.js';

const roundMs = 600_000;
/** Exceeds the longest delay before a degraded worker rejoins, and before the kubelet restarts a container. */
const recoveryTimeoutMs = 480_000;

export async function soak(trial: Trial): Promise<void> {
  const { kubernetes, installation } = trial;
  await recordScenario(trial, `soak for ${installation.soakMinutes} min`, 'all checks', async (row) => {
    const target = await createBackupTarget(trial);
    const logArchive = { interval: `${installation.disaster.logEverySeconds}s` };
    await install(trial, jsonValue('backup', { ...target, logArchive, schedule: '*/5 * * * *' }));
    const rows = generateRows('kept/', 0, installation.disaster.keys).map(([key, value]) => ({ key, value }));
    const lines = [...rows, { end: true, rows: rows.length }].map((line) => `${JSON.stringify(line)}\n`);
    await kvorum(trial, ['import', '-'], lines.join(''));
    const peaks = await runRounds(trial, row);
    const backups = await kubernetes.get<{ items: { status?: { phase?: string } }[] }>('kvorumbackups');
    const phases = backups.items.map(({ status }) => status?.phase);
    row.remarks.push(`scheduled backups: ${phases.join(', ')}`);
    if (!phases.includes('Completed')) row.problems.push('no scheduled backup has completed');
    for (const [name, bytes] of peaks) row.remarks.push(`peak ${name}: ${Math.round(bytes / 2 ** 20)} MiB`);
    row.problems.push(...findExceededLimits(peaks));
    // The restore would delete the pods whose logs explain a failure.
    if (row.problems.length === 0) await restoreToPointInTime(trial, target, row);
  });
}

async function install(trial: Trial, values: string[]): Promise<void> {
  await trial.helmUpgrade([], undefined, undefined, values);
  await trial.kubernetes.waitUntilSettled(recoveryTimeoutMs);
}

/** Runs the CLI in a worker pod. */
function kvorum({ kubernetes }: Trial, commandArguments: string[], input = ''): Promise<string> {
  const command = ['env', 'KVORUM_URL=http://127.0.0.1:8081', 'kvorum', ...commandArguments];
  return kubernetes.kubectl(['exec', '--stdin', `${kubernetes.release}-worker-0`, '--', ...command], {
    input,
  });
}

async function deployApplications(trial: Trial): Promise<ClientPod> {
  const entryPoints = [path.join(import.meta.dirname, 'main.js')];
  const { outputFiles } = await build({
    entryPoints,
    bundle: true,
    format: 'esm',
    platform: 'node',
    write: false,
  });
  const pod = new ClientPod(trial.kubernetes, 'applications', await trial.selectClientNode());
  await pod.create(trial.installation.image, outputFiles[0]?.text ?? '');
  return pod;
}

/** Runs rounds until the time is up or one of them fails. Returns the peak resource usage. */
async function runRounds(trial: Trial, row: Row): Promise<Observer['peaks']> {
  const { kubernetes, installation, log } = trial;
  const seed = Number(process.env.KVORUM_TEST_SEED ?? 1);
  const pod = await deployApplications(trial);
  const nodes = (await kubernetes.nodeNames()).filter((node) => node !== pod.nodeName);
  const schedule = new FaultSchedule(trial, nodes, new Random(seed, 'faults'));
  const observer = new Observer(kubernetes, pod.podName, schedule.lostNodes);
  const ending = new AbortController();
  const sampling = observer.sampleStatusUntil(ending.signal);
  const url = `https://${kubernetes.release}.${kubernetes.namespace}.svc`;
  const endsAt = now() + 60_000 * installation.soakMinutes;
  try {
    for (let round = 1; now() < endsAt && row.problems.length === 0; round += 1) {
      const roundEndsAt = Math.min(endsAt, now() + roundMs);
      await pod.call('start', { url, seed: seed + round } satisfies RoundPlan);
      do {
        await pod.call('healthy', false);
        await schedule.runNext();
        log(`  ${new Date().toISOString()} recovering`);
        await kubernetes.waitUntilSettled(recoveryTimeoutMs);
        await pod.call('healthy', true);
        await checkPlacement(kubernetes);
        await waitFor('the metrics of all pods', recoveryTimeoutMs, () => observer.samplePods());
      } while (now() < roundEndsAt);
      const result = await pod.call<RoundResult>('finish', {}, roundMs);
      const long = result.outages.filter(({ start, end }) => end - start > unreportedMsMax);
      const outages = `${result.outages.length} outages of a probe key (${long.length} long)`;
      log(`  round ${round}: ${outages}, ${JSON.stringify(result.activity)}`);
      for (const { start, end, error } of long)
        log(`    ${new Date(start).toISOString()} for ${Math.round((end - start) / 1_000)} s: ${error}`);
      row.problems.push(...problemsOf(result, observer));
    }
  } finally {
    ending.abort();
    await sampling;
  }
  return observer.peaks;
}

function problemsOf({ violations, activity, outages, statuses }: RoundResult, observer: Observer): string[] {
  const problems = [...violations, ...observer.crashes];
  for (const [name, count] of Object.entries(activity)) if (count === 0) problems.push(`no ${name}`);
  for (const [source, samples] of Object.entries({
    '/v1/status': statuses,
    KvorumCluster: observer.statuses,
  })) {
    if (!samples.some(({ isHealthy }) => isHealthy)) problems.push(`${source} was never healthy`);
    const outage = findUnreportedOutage(outages, samples);
    if (outage === undefined) continue;
    const period = [outage.start, outage.end].map((time) => new Date(time).toISOString());
    problems.push(`${source} was healthy while writes failed, from ${period.join(' to ')}`);
  }
  return problems;
}

/** Restores the state after the last round, without the changes that follow it. */
async function restoreToPointInTime(trial: Trial, backup: TestBackupTarget, row: Row): Promise<void> {
  const waitForRestorePoint = () => pause(3_000 * trial.installation.disaster.logEverySeconds);
  await waitForRestorePoint();
  const targetTime = new Date().toISOString();
  const expected = await exportRows(trial);
  await kvorum(trial, ['put', 'kept/0', 'too late']);
  await waitForRestorePoint();
  trial.log(`  restoring ${expected.size} keys to ${targetTime}`);
  await removeCluster(trial.kubernetes);
  await install(
    trial,
    jsonValue('restore', { source: backup.target, credentials: backup.credentials, targetTime }),
  );
  const found = await exportRows(trial);
  const wrong = [...expected, ...found].filter((line) => expected.has(line) !== found.has(line));
  if (expected.size <= trial.installation.disaster.keys) row.problems.push('the export is incomplete');
  for (const line of wrong.slice(0, 5))
    row.problems.push(`the restore ${found.has(line) ? 'added' : 'lost'} ${line.slice(0, 200)}`);
}

/** Returns the lines of an export that describe keys, without the versions, which a restore replaces. */
async function exportRows(trial: Trial): Promise<Set<string>> {
  const lines = (await kvorum(trial, ['export'])).split('\n');
  return new Set(
    lines.filter((line) => line.startsWith('{"key"')).map((line) => line.replace(/,"version":"[^"]*"/, '')),
  );
}
