/**
 * Transfers money between partitions while real processes are killed and paused, the cluster is scaled, and
 * backups are taken. Every snapshot and every recovery point must have the same total.
 * `KVORUM_TEST_SOAK_SECONDS` sets the minimum duration. A run always includes every kind of fault.
 *
 * @level nightly
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { BackupCatalog, formatTimestamp } from '../../../backup/read/backup-catalog.js';
import { PointInTimeReader } from '../../../backup/read/point-in-time-reader.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { runtimeFetch } from '../../../client/src/transport/fetch.js';
import { connect, list } from '../../../client/src/index.js';
import {
  formatRecoveryPoint,
  findRecoveryPointAtTime,
  type RecoveryPointRef,
} from '../../../core/backup/recovery-window.js';
import { listReadableBackups } from '../../../core/backup/select-recovery-point.js';
import { intentRange } from '../../../core/protocol/model/transaction-records.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { Random } from '../../simulation/random.js';
import { transactionTotals } from '../../support/transaction-metrics.js';
import { Bank, checkTotal, type Accounts } from '../../support/workloads/bank.js';
import { ProcessCluster } from '../harness/cluster.js';
import { currentBuild } from '../harness/manual-cluster.js';
import { faultKinds, SoakCluster } from '../harness/soak-cluster.js';
import { until } from '../../support/until.js';

const durationMs = 1_000 * Number(process.env.KVORUM_TEST_SOAK_SECONDS ?? 15);
/** Moving and backing up the default number of partitions takes too long for a short run. */
const shortRunPartitions = durationMs < 60_000 ? 16 : undefined;
/** Most seconds have no restore point, because every fault interrupts the log archive. */
const minRestorePoints = Math.max(3, durationMs / 30_000);
const prefix = 'accounts/';
const random = new Random(Date.now(), 'transaction-soak');
const started: { stop(): Promise<void> }[] = [];

afterAll(async () => {
  for (const each of started.reverse()) await each.stop();
});

const log = (line: string) =>
  process.stdout.write(`transaction soak test: ${Math.round(process.uptime())} s: ${line}\n`);

/** Scales the cluster up and down again, and injects each kind of fault once while partitions move. */
async function runRound(cluster: SoakCluster, bank: Bank): Promise<void> {
  const startedAtMs = Date.now();
  const kinds = random.shuffled(faultKinds);
  const injectAll = (some: typeof kinds) => async () => {
    for (const kind of some) {
      await cluster.inject(kind);
      await cluster.recovered();
      await cluster.startBackup();
      await bank.waitForProgress();
      log(`recovered from: ${kind}`);
    }
  };
  await cluster.scaleUp(injectAll(kinds.slice(0, 2)));
  await cluster.archived();
  await cluster.scaleDown(injectAll(kinds.slice(2)));
  await cluster.archived();
  await cluster.backUp(startedAtMs);
  await cluster.archived();
  log(`completed a round: ${JSON.stringify(bank.activity)}`);
}

/** Waits until the workers report no intent or commit record. */
async function expectNoneReported(urls: readonly string[]): Promise<void> {
  await until('no intents or commit records in the metrics', async (observe) => {
    const scrapes = await Promise.all(urls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
    const { intents, commitRecords } = observe(transactionTotals(scrapes));
    return intents === 0 && commitRecords === 0;
  });
}

/** Waits until the tables contain three replicas of `accounts` and no other row, which excludes internal rows. */
async function expectOnlyStored(tableFiles: readonly string[], accounts: Accounts): Promise<void> {
  const sql = 'SELECT CAST(key AS TEXT), CAST(value AS TEXT) FROM replicas JOIN rows USING (slot)';
  await until('no intents or commit records in the tables', (observe) => {
    const rows = tableFiles.flatMap((file) => {
      const table = new Database(file, { readonly: true });
      try {
        return table.prepare(sql).raw().all();
      } finally {
        table.close();
      }
    });
    return (
      JSON.stringify(observe(rows.sort())) === JSON.stringify([...accounts, ...accounts, ...accounts].sort())
    );
  });
}

/** Returns the backups and restore points after `afterMs` that can be restored, oldest first. */
async function listRecoveryPoints(target: DirectoryTarget, afterMs: number): Promise<RecoveryPointRef[]> {
  const catalog = await BackupCatalog.open(target);
  const backups = listReadableBackups(catalog.timelines);
  const ranges = await catalog.listLogRanges(catalog.timelines);
  return [
    ...backups.flatMap(({ manifest }) => manifest.mark ?? []),
    ...catalog.timelines.flatMap(({ restorePoints }) => restorePoints),
  ]
    .flatMap(({ wallMs }) => findRecoveryPointAtTime(backups, ranges, wallMs) ?? [])
    .filter(({ wallMs }) => wallMs > afterMs)
    .sort((a, b) => a.wallMs - b.wallMs);
}

/** Reads the accounts at a recovery point, and counts the intents that the reader had to resolve. */
async function readOffline(directory: string, point: RecoveryPointRef, keys: readonly string[]) {
  const { partitionCount } = point.backup.manifest;
  const partitions = [...new Set(keys.map((key) => partitionOf(Buffer.from(key), partitionCount)))];
  const [target, name] = [new DirectoryTarget(directory), formatRecoveryPoint(point)];
  const reader = await PointInTimeReader.open(target, name, `${directory}-work`, { partitions });
  const accounts = new Map<string, string>();
  let intents = 0;
  try {
    for (const partition of partitions) {
      const unresolved = await reader.unresolvedPartition(partition);
      intents += [...unresolved.rows(intentRange)].length;
      unresolved.close();
      const resolved = await reader.partition(partition);
      for (const { key, value } of resolved.rows({ start: Buffer.from(prefix), end: null }))
        accounts.set(Buffer.from(key).toString(), Buffer.from(value).toString());
      resolved.close();
    }
  } finally {
    await reader.close();
  }
  return { point, name, accounts, intents };
}

/** Restores a recovery point into a new cluster, and returns its accounts. */
async function readRestored(directory: string, { wallMs }: RecoveryPointRef): Promise<Accounts> {
  const restore = async (dataDirectory: string) => {
    const options = [
      '--from',
      directory,
      '--at',
      formatTimestamp(Math.ceil(wallMs)),
      '--data-dir',
      dataDirectory,
    ];
    await promisify(execFile)(process.execPath, [
      path.join(currentBuild, 'cli/local/restore.js'),
      ...options,
    ]);
  };
  const cluster = await ProcessCluster.start([], null, restore);
  started.push(cluster);
  const urls = (await cluster.status()).workers.map(({ url }) => url);
  const accounts = new Map<string, string>();
  for await (const { key, value } of list(connect(urls), { prefix })) accounts.set(key, value);
  await expectNoneReported(urls);
  return accounts;
}

it(
  'transfers between partitions stay atomic in snapshots and backups under kills, pauses and scaling',
  async () => {
    const cluster = await SoakCluster.start(random.fork('faults'), shortRunPartitions);
    started.push(cluster);
    await cluster.recovered();
    // The log archive needs a base backup.
    await cluster.backUp(0);
    const network = { endpoints: cluster.workerUrls, fetch: runtimeFetch };
    const bank = new Bank({ ...network, prefix, pauseMs: 20, random: random.fork('bank') });
    started.push(bank);
    await bank.start();
    const openedAtMs = Date.now();
    await cluster.archived();
    do await runRound(cluster, bank);
    while (Date.now() < openedAtMs + durationMs);
    await bank.stop();

    const { accounts: finalAccounts, violations } = await bank.audit();
    expect(violations).toEqual([]);
    expect([...cluster.counts.keys()].sort()).toEqual([...faultKinds, 'scaled down', 'scaled up'].sort());
    await expectNoneReported(cluster.workerUrls);
    await expectOnlyStored(cluster.tableFiles, finalAccounts);
    await cluster.killAll();

    const { backupTarget } = cluster;
    const states = [];
    for (const point of await listRecoveryPoints(new DirectoryTarget(backupTarget), openedAtMs))
      states.push(await readOffline(backupTarget, point, bank.keys));
    const problems = states.map(({ name, accounts }) => ({ name, problem: checkTotal(accounts) }));
    expect(problems.filter(({ problem }) => problem !== undefined)).toEqual([]);
    const restorePoints = states.filter(({ point }) => point.restorePoint !== null);
    const checked = {
      backups: states.length - restorePoints.length,
      distinctRestorePoints: new Set(restorePoints.map(({ accounts }) => [...accounts].join())).size,
      withIntents: states.filter(({ intents }) => intents > 0).length,
    };
    log(JSON.stringify({ ...bank.activity, ...Object.fromEntries(cluster.counts), ...checked }));
    expect(checked.distinctRestorePoints).toBeGreaterThanOrEqual(minRestorePoints);
    expect(checked.backups).toBeGreaterThan(0);
    expect(checked.withIntents).toBeGreaterThan(0);

    // A restored cluster resolves the intents itself, and must reach the same result as the offline reader.
    const busiest = restorePoints.reduce((a, b) => (b.intents > a.intents ? b : a));
    expect(await readRestored(backupTarget, busiest.point)).toEqual(busiest.accounts);
    log(`restored ${busiest.name}, with ${busiest.intents} intents, into a new cluster`);
  },
  2 * durationMs + 600_000,
);
