/**
 * Backups and restore points that are taken at each stage of a cross-partition transaction.
 *
 * @level gate
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import {
  BackupCatalog,
  BackupKeyBatchReader,
  copyRecoveryPoint,
  readArchivedVersions,
} from '../../../backup/index.js';
import type { RestoredRow } from '../../../backup/restore-keys.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { encodeManifest, partialBackupWarning } from '../../../core/backup/manifest.js';
import { defaultLimits } from '../../../core/limits.js';
import {
  commitRecordKey,
  encodeCommitRecord,
  encodeIntent,
  formatAttemptId,
  intentKey,
  type Intent,
} from '../../../core/protocol/model/transaction-records.js';
import { encodeLogEntryChanges } from '../../../core/protocol/wire/log-entry-changes.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { buildLocalStore } from '../../../node/backup/restore/build-local-store.js';
import { present } from '../../simulation/present.js';
import { openPointInTime } from '../../support/backup-listing.js';
import { bytesOf, textOf } from '../local-store/entries.js';
import { LogArchiveHarness } from './log-archive-harness.js';
import { open } from '../local-store/temp-directory.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';

type Change = Intent['changes'][number];

const partitions = [0, 1, 2, 3];
const coordinator = 2;
const attempt = formatAttemptId(coordinator, 5, 1);
/** The log time of the first entry in the harness. */
const logStartMs = 1_700_000_000_000;

/** Returns a hash tag of the partition. */
function tagOf(partition: number): string {
  const tags = Array.from({ length: 50 }, (_, index) => `{${index}}`);
  return tags.find((tag) => partitionOf(bytesOf(tag), partitions.length) === partition) ?? '';
}

const [from, to, fee] = [tagOf(0), tagOf(1), tagOf(coordinator)];

function put(key: string | Uint8Array, value: string | Uint8Array): Change {
  const toBytes = (given: string | Uint8Array) => (typeof given === 'string' ? bytesOf(given) : given);
  return { kind: 'put', created: true, key: toBytes(key), contentType: '', value: toBytes(value) };
}

function remove(key: Uint8Array): Change {
  return { ...put(key, ''), kind: 'delete' };
}

function intentOf(token: Intent['token'], changes: Change[]): Intent {
  return { token, preparedAt: logStartMs, sharedKeys: [], exclusiveKeys: [], changes };
}

/** Both participants write their intent as their second entry. */
const token = { epoch: 5, seq: 2 };
const inOneHour = logStartMs + 3_600_000;
const intents = [
  intentOf(token, [put(from, '89'), remove(bytesOf(`${from}/hold`))]),
  intentOf(token, [
    put(to, '110'),
    { ...put(`${to}/receipt`, 'paid'), metadata: createMetadata(inOneHour) },
    { ...put(`${to}/jobs/0000000000000001`, 'notify'), metadata: createMetadata(0, inOneHour) },
  ]),
];
const record = encodeCommitRecord([0, 1].map((partition) => ({ partition, token })));

const before = {
  [from]: { value: '100' },
  [`${from}/hold`]: { value: '11' },
  [to]: { value: '100' },
  [fee]: { value: '0' },
};
const after = {
  [from]: { value: '89' },
  [to]: { value: '110' },
  [`${to}/receipt`]: { value: 'paid', ttl: expect.closeTo(3_600, 0), expiresAt: expect.any(String) },
  [`${to}/jobs/0000000000000001`]: { value: 'notify', notBefore: expect.any(String) },
  [fee]: { value: '1' },
};

let archive: LogArchiveHarness;

function write(partition: number, ...changes: Change[]): void {
  const value = encodeLogEntryChanges(changes, new Uint8Array(0));
  archive.source.write(partition, { kind: 'changes', key: textOf(changes[0]?.key ?? value), value });
}

const prepare = (partition: number, intent = present(intents[partition])) =>
  write(partition, put(intentKey(attempt), encodeIntent(intent)));
const abort = (partition: number) => write(partition, remove(intentKey(attempt)));
const resolve = (partition: number) =>
  write(partition, ...present(intents[partition]).changes, remove(intentKey(attempt)));

const steps = {
  prepareFirst: () => prepare(0),
  prepareSecond: () => prepare(1),
  decide: () => write(coordinator, put(fee, '1'), put(commitRecordKey(attempt), record)),
  resolveFirst: () => resolve(0),
  resolveSecond: () => resolve(1),
  forget: () => write(coordinator, remove(commitRecordKey(attempt))),
  abortFirst: () => abort(0),
  prepareDuplicate: () => prepare(0, intentOf({ epoch: 5, seq: 4 }, [put(from, '78')])),
};
type Step = keyof typeof steps;

const prepared: Step[] = ['prepareFirst', 'prepareSecond'];
const decided: Step[] = [...prepared, 'decide'];
const halfResolved: Step[] = [...decided, 'resolveFirst'];
const stages: [string, Step[], object][] = [
  ['half prepared', ['prepareFirst'], before],
  ['prepared', prepared, before],
  ['half aborted', [...prepared, 'abortFirst'], before],
  ['decided', decided, after],
  ['half resolved', halfResolved, after],
  ['half resolved and prepared again by a duplicate message', [...halfResolved, 'prepareDuplicate'], after],
  ['resolved but not forgotten', [...halfResolved, 'resolveSecond'], after],
  ['forgotten', [...halfResolved, 'resolveSecond', 'forget'], after],
];

async function backUp(): Promise<void> {
  for (const partition of partitions) archive.source.apply(partition, Infinity, 3);
  await archive.backUp();
}

/** Runs the steps, and creates a full backup of the result. */
async function takeBackup(stage: readonly Step[]): Promise<void> {
  for (const step of stage) steps[step]();
  await backUp();
}

/** Runs the steps, with a full backup after the first, and creates a restore point of the result. */
async function takeRestorePoint(stage: readonly Step[]): Promise<void> {
  archive.follow(...partitions);
  await takeBackup(stage.slice(0, 1));
  for (const step of stage.slice(1)) steps[step]();
  await archive.takeRestorePoint();
}

const pathOf = (name: string) => path.join(archive.source.directory, name);

/** Returns the rows that a key restore would import, by key. */
async function readKeys(prefix = '', target = pathOf('backups')) {
  const selection = { target, store: '', backup: '', atMs: null, isFullRestore: true, prefix };
  const task = { ...selection, verifyFirst: true, skipPartitions: 0, workDirectory: pathOf('work') };
  const reader = await BackupKeyBatchReader.open(task, () => 0);
  const found: Record<string, Omit<RestoredRow, 'key'>> = {};
  for await (const { rows } of reader.batches()) for (const { key, ...row } of rows) found[key] = row;
  await reader.close();
  return found;
}

/** Builds a worker's local store from the latest recovery point, and returns its transaction rows. */
async function restoreTransactionRows() {
  const reader = await openPointInTime(archive.source.target, { store: '', backup: '' }, pathOf('work'));
  const directory = pathOf('restored');
  mkdirSync(directory);
  const plan = { directory, clusterId: 'c', newStoreId: 'b2', limits: defaultLimits };
  await buildLocalStore(
    { ...plan, restoreCommand: { epoch: 900, partitions } },
    (partition) => reader.unresolvedPartition(partition),
    () => undefined,
  );
  await reader.close();
  const store = await open(directory);
  const values = [0, 1, coordinator].map((partition) => {
    const row = store.table.get(
      partition,
      (partition === coordinator ? commitRecordKey : intentKey)(attempt),
    );
    return row === null || row === 'corrupt' ? row : [...row.value];
  });
  await store.close();
  return values;
}

beforeEach(() => {
  archive = new LogArchiveHarness(1 << 20);
  write(0, put(from, '100'), put(`${from}/hold`, '11'));
  write(1, put(to, '100'));
  write(coordinator, put(fee, '0'));
  write(3, remove(bytesOf(tagOf(3))));
});
afterEach(() => {
  enableAllRules();
  archive.close();
});

describe.each([
  ['a full backup', takeBackup],
  ['a restore point', takeRestorePoint],
])('%s', (_name, take) => {
  it.each(stages)('has all or none of a transaction that is %s', async (_stage, stage, expected) => {
    await take(stage);
    expect(await readKeys()).toEqual(expected);
    // With a hash tag as the prefix, only one partition is requested.
    const separately = { ...(await readKeys(from)), ...(await readKeys(to)), ...(await readKeys(fee)) };
    expect(separately).toEqual(expected);
  });

  it('passes intents and commit records unchanged to a restored cluster', async () => {
    await take(halfResolved);
    expect(await restoreTransactionRows()).toEqual([
      null,
      [...encodeIntent(present(intents[1]))],
      [...record],
    ]);
  });

  it('keeps an unresolved transaction when it is copied to another target', async () => {
    await take(decided);
    const catalog = await BackupCatalog.open(archive.source.target);
    await copyRecoveryPoint(catalog, { store: '', backup: '' }, new DirectoryTarget(pathOf('copy')));
    expect(await readKeys('', pathOf('copy'))).toEqual(after);
  });
});

describe('an unresolved transaction in a backup target', () => {
  it('is not committed by a decision after the selected restore point', async () => {
    await takeRestorePoint(prepared);
    const preparedAt = archive.restorePoints[0]?.wallMs;
    steps.decide();
    const decidedAt = await archive.takeRestorePoint();
    expect((await archive.restored(0, preparedAt))[from]).toBe('1 100');
    expect(await archive.restored(0, decidedAt)).toEqual({ [from]: '2 89' });
  });

  it('appears in the archived history of a key once it is resolved', async () => {
    await takeRestorePoint(halfResolved);
    const catalog = await BackupCatalog.open(archive.source.target);
    const historyOf = async (key: string) => {
      const values: string[] = [];
      for await (const { value } of readArchivedVersions(
        catalog,
        { store: '' },
        bytesOf(key),
        pathOf('work'),
      ))
        values.push(textOf(value));
      return values;
    };
    expect([await historyOf(from), await historyOf(to)]).toEqual([['89', '100'], ['100']]);
  });

  it('is discarded, with a warning, if a partial backup lacks its coordinator partition', async () => {
    await takeBackup(decided);
    const { source } = archive;
    const complete = source.manifest(new Map([0, 1].map((partition) => [partition, 2])), []);
    const manifest = { ...complete, outcome: 'partial' as const, mark: null, dataFormat: oldestDataFormat };
    await source.target.put(`${source.backupDirectory}/manifest.json`, encodeManifest(manifest, crc32));
    const reader = await openPointInTime(source.target, { store: '', backup: complete.id }, pathOf('work'));
    const restored = await reader.partition(1);
    expect([...restored.rows()].map(({ value }) => textOf(value))).toEqual(['100']);
    restored.close();
    await reader.close();
    expect(partialBackupWarning(manifest)).toContain('transactions may be partially applied');
  });

  it('is restored in part when the safety rule restore-keeps-intents is disabled', async () => {
    disableRule('restore-keeps-intents');
    await takeBackup(halfResolved);
    expect(await readKeys()).toMatchObject({ [from]: after[from], [to]: before[to] });
    expect(await restoreTransactionRows()).toEqual([null, null, [...record]]);
  });

  it('is restored in part when the safety rule restore-checks-commit-record is disabled', async () => {
    disableRule('restore-checks-commit-record');
    await takeBackup(['prepareFirst']);
    expect(await readKeys()).toMatchObject({ [from]: after[from], [to]: before[to] });
  });
});

it('a restore applies the latest renewal of each key, unless the key was written since', async () => {
  const tag = tagOf(3);
  const large = 'x'.repeat(20_000);
  const change = (kind: Change['kind'], key: string, ttl: number, value = '') =>
    write(3, { ...put(tag + key, value), kind, metadata: createMetadata(ttl && logStartMs + ttl * 1_000) });
  const expiring = (value: string, ttl: number) => ({
    value,
    ttl: expect.closeTo(ttl, 0),
    expiresAt: expect.any(String),
  });
  archive.follow(...partitions);
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) change('put', key, 10, large);
  change('renew', 'a', 20);
  await backUp();
  for (const key of ['b', 'c', 'd', 'e']) change('renew', key, 30);
  change('put', 'f', 5, 'new');
  await archive.takeRestorePoint();
  change('renew', 'b', 40);
  change('put', 'c', 0, 'new');
  change('put', 'd', 5, 'new');
  change('delete', 'e', 0);
  change('renew', 'f', 50);
  await archive.takeRestorePoint();
  expect(await readKeys(tag)).toEqual({
    [`${tag}a`]: expiring(large, 20),
    [`${tag}b`]: expiring(large, 40),
    [`${tag}c`]: { value: 'new' },
    [`${tag}d`]: expiring('new', 5),
    [`${tag}f`]: expiring('new', 50),
  });
});
