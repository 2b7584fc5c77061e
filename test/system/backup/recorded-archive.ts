/**
 * A backup target written by a real cluster, with two backups and a log archive, for tests that corrupt
 * copies of it.
 */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { parseRestorePoint } from '../../../core/backup/restore-point.js';
import { listBackups, openPointInTime } from '../../support/backup-listing.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { listRestorePoints } from '../../../backup/read/restore-points.js';
import { openTarget } from '../../../backup/targets/open-target.js';
import type { RecoveryTarget } from '../../../core/backup/select-recovery-point.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

export const fileKinds = [
  ...['manifest', 'partition file', 'tail', 'log segment', 'mark', 'newest mark'],
  ...['older manifest', 'older partition file', 'older log segment', 'older mark', 'pointer'],
] as const;
export type FileKind = (typeof fileKinds)[number];

export interface RecordedArchive {
  folder: string;
  clusterId: string;
  /** The timeline directory within the target. */
  timeline: string;
  /** For each kind: one file, and the latest point that does not depend on it. */
  files: Record<FileKind, { name: string; intactMs: number }>;
  backups: { older: string; newer: string };
  latestMs: number;
}

/** The keys of the latest recovery point. `data/page` was written before, between and after the backups. */
export const latestData = { 'data/first': '1', 'data/page': 'last', 'data/second': '2' };

/** Runs a one-worker cluster that archives into `folder`, and returns it while it is still running. */
export async function startArchiving(directory: string, ...options: string[]): Promise<ProcessCluster> {
  const archiving = [
    '--backup-target',
    directory,
    '--log-archive-interval',
    '1s',
    '--backup-schedule',
    '0 0 1 1 *',
  ];
  const cluster = await ProcessCluster.start([
    ...longTimeouts,
    '--workers',
    '1',
    '--partitions',
    '2',
    ...archiving,
    ...options,
  ]);
  await archived(cluster);
  return cluster;
}

/** Waits until all acknowledged writes are recoveryWindow. */
export async function archived({ controller }: ProcessCluster): Promise<void> {
  const now = Date.now();
  await until(
    'a recovery point',
    async () => {
      const reply = await fetch(`${controller}/v1/backups`);
      const { current, recoveryWindow } = (await reply.json()) as {
        current: unknown;
        recoveryWindow: { toMs: number } | null;
      };
      return current === null && (recoveryWindow?.toMs ?? 0) > now;
    },
    120_000,
  );
}

export async function write(cluster: ProcessCluster, key: string, body: string | null): Promise<void> {
  const url = `${cluster.workerUrl(0)}/v1/kv/${key}`;
  const reply = await fetch(url, body === null ? { method: 'DELETE' } : { method: 'PUT', body });
  if (!reply.ok) throw new Error(`writing ${key}: ${await reply.text()}`);
}

/** Takes a backup under write load, so that it has a tail file. */
async function backUp(cluster: ProcessCluster): Promise<void> {
  const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' };
  const id = await until('a backup to start', async () => {
    const reply = await fetch(`${cluster.controller}/v1/backups`, request);
    return ((await reply.json()) as { id?: string }).id;
  });
  for (let phase = ''; phase !== 'Completed';) {
    await write(cluster, 'load', phase);
    ({ phase } = (await (await fetch(`${cluster.controller}/v1/backups/${id}`)).json()) as { phase: string });
    if (phase === 'Failed' || phase === 'Partial') throw new Error(`the backup is ${phase}`);
  }
}

export async function recordArchive(directory: string, ...options: string[]): Promise<RecordedArchive> {
  const cluster = await startArchiving(directory, ...options);
  const target = new DirectoryTarget(directory);
  const [base] = await listBackups(target);
  const step = async (changes: Record<string, string | null>) => {
    for (const [key, value] of Object.entries(changes)) await write(cluster, key, value);
    await archived(cluster);
  };
  try {
    await step({ 'data/page': 'first', 'data/first': '1', 'data/deleted': 'x' });
    await step({ 'data/page': 'second' });
    await backUp(cluster);
    await step({ 'data/second': '2' });
    await step({ 'data/page': 'third', 'data/deleted': null });
    await step({ 'data/page': 'last' });
  } finally {
    await cluster.stop();
  }
  // Depending on timing, the schedule takes another backup at startup.
  for (const backup of (await listBackups(target)).slice(1))
    if (backup.directory !== base?.directory)
      rmSync(path.join(directory, backup.directory), { recursive: true });
  return describeArchive(directory);
}

async function describeArchive(directory: string): Promise<RecordedArchive> {
  const target = new DirectoryTarget(directory);
  const [newer, older] = await listBackups(target);
  if (newer === undefined || older === undefined) throw new Error('the archive has fewer than two backups');
  const timeline = path.dirname(path.dirname(newer.directory));
  const restorePoints = (await listRestorePoints(target, timeline)).map((restorePoint, index, all) => ({
    ...restorePoint,
    previousMs: all[index - 1]?.wallMs ?? 0,
    segment: parseRestorePoint(readFileSync(path.join(directory, restorePoint.name), 'utf8'), crc32).files[0]
      ?.name,
  }));
  const withSegment = restorePoints.filter(({ segment }) => segment !== undefined);
  const early = withSegment.find(({ wallMs }) => wallMs > (older.manifest.mark?.wallMs ?? 0));
  const [late, latest] = [withSegment.at(-2), restorePoints.at(-1)];
  if (early === undefined || late === undefined || latest === undefined) throw new Error('marks are missing');
  const fileOf = ({ directory: own, manifest }: typeof newer, kind: string) => {
    const file = manifest.files.find((one) => one.kind === kind);
    if (file === undefined) throw new Error(`${own} has no ${kind} file`);
    return `${own}/${file.name}`;
  };
  const bypassed = (name: string) => ({ name, intactMs: latest.wallMs });
  return {
    ...{ folder: directory, timeline, clusterId: newer.manifest.clusterId, latestMs: latest.wallMs },
    backups: { older: older.manifest.id, newer: newer.manifest.id },
    files: {
      manifest: bypassed(`${newer.directory}/manifest.json`),
      'partition file': bypassed(fileOf(newer, 'partition')),
      tail: bypassed(fileOf(newer, 'tail')),
      'log segment': { name: `${timeline}/log/${late.segment ?? ''}`, intactMs: late.previousMs },
      mark: { name: late.name, intactMs: late.previousMs },
      'newest mark': { name: latest.name, intactMs: latest.previousMs },
      'older manifest': bypassed(`${older.directory}/manifest.json`),
      'older partition file': bypassed(fileOf(older, 'partition')),
      'older log segment': bypassed(`${timeline}/log/${early.segment ?? ''}`),
      'older mark': bypassed(early.name),
      pointer: bypassed(`${timeline}/latest-mark.json`),
    },
  };
}

/** Copies a directory into a new directory in `parent`. */
export function copyOf(directory: string, parent: string): string {
  const copy = mkdtempSync(path.join(parent, 'copy-'));
  cpSync(directory, copy, { recursive: true });
  return copy;
}

export function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' });
}

/** Reads the keys under `data/` as a full restore does. */
export async function restoredData(
  directory: string,
  desired: Partial<RecoveryTarget>,
  workDirectory: string,
): Promise<Record<string, string>> {
  const store = await openPointInTime(
    await openTarget({ folder: directory }),
    { store: '', backup: '', ...desired },
    workDirectory,
  );
  const rows: [string, string][] = [];
  try {
    for (let partition = 0; partition < store.manifest.partitionCount; partition += 1) {
      const part = await store.partition(partition);
      for (const { key, value } of part.rows())
        rows.push([Buffer.from(key).toString(), Buffer.from(value).toString()]);
      part.close();
    }
  } finally {
    await store.close();
  }
  return Object.fromEntries(rows.filter(([key]) => key.startsWith('data/')));
}
