/** Files of release 0.2.0 are readable in every state that it leaves; older files are rejected unchanged. */
import { renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { defaultLimits } from '../../../core/limits.js';
import { quarantineLocalStore } from '../../../node/storage/open-local-store.js';
import { quarantinedFilePath } from '../../../node/storage/quarantine.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableScrubber } from '../../../node/storage/table/table-scrub.js';
import { unquarantine } from '../../../node/storage/unquarantine.js';
import { directoryDigests } from '../../support/directory-digests.js';
import { entry } from './entries.js';
import { createTempDirectory, open, removeTempDirectory } from './temp-directory.js';
import { createOldStore, revertToReplyRows } from './older-schemas.js';

const upgradePath = /predates data format 2.*Run release 0\.2\.0 until the data format is 2/;

describe('a log file from an earlier release', () => {
  const format1 = { schema: 3, ringFormat: 1, hasOwnerTables: true, isKilled: true };
  let directory: string;

  beforeEach(() => {
    directory = createTempDirectory();
  });
  afterEach(() => removeTempDirectory(directory));

  it.each([
    format1,
    { ...format1, isKilled: false },
    { ...format1, ringFormat: null, hasOwnerTables: false },
    { ...format1, schema: 2, ringFormat: null },
  ])('in data format 1 is neither opened nor quarantined: %j', async (state) => {
    await createOldStore(directory, state);
    const before = directoryDigests(directory);
    await expect(open(directory)).rejects.toThrow(upgradePath);
    expect(() => quarantineLocalStore(directory, 'c', 'a')).toThrow(upgradePath);
    expect(directoryDigests(directory)).toEqual(before);
  });

  it('is reported as unsupported rather than corrupt if it uses data format 1 and table.db is missing', async () => {
    await createOldStore(directory, format1);
    rmSync(path.join(directory, 'table.db'));
    await expect(open(directory)).rejects.toMatchObject({ name: 'StoreIdentityMismatchError' });
  });

  it('cannot be restored from quarantine if it uses the obsolete data format 1', async () => {
    await createOldStore(directory, { ...format1, isKilled: false });
    for (const name of ['log.db', 'table.db'] as const)
      renameSync(path.join(directory, name), path.join(directory, `${name}.disowned-1`));
    await (await open(directory)).close();
    const before = directoryDigests(directory);
    expect(() => unquarantine(directory, 1)).toThrow(
      `${quarantinedFilePath(directory, 'log.db', 1)} predates data format 2`,
    );
    expect(directoryDigests(directory)).toEqual(before);
  });

  it('is rejected with upgrade instructions if the ring configuration in it uses the obsolete data format 1', async () => {
    await createOldStore(directory, { ...format1, schema: 4 });
    await expect(open(directory)).rejects.toThrow(upgradePath);
  });

  it('can be opened if it comes from release 0.2.0 and contains no ring configuration yet', async () => {
    await createOldStore(directory, { ...format1, ringFormat: null });
    const store = await open(directory);
    expect(store.recovered).toMatchObject({ storeId: 'a1', bootCount: 2 });
    await store.close();
  });
});

describe('idempotency records that release 0.2.0 stored as rows', () => {
  const options = { newStoreId: 'a1', limits: defaultLimits };
  const keyed = (seq: number) => entry(5, seq, { idempotencyKey: `id-${seq}`, logTime: 5_000 });
  const seqOf = (table: TableFile, seq: number, partition = 1) =>
    table.getIdempotencyRecord(partition, `id-${seq}`)?.version.seq;

  /** Returns a table with records 1 and 2 in partitions 1 and 2. */
  function filledTable(): TableFile {
    const table = new TableFile(new Database(':memory:'), options);
    table.apply([1, 2].map((partition) => ({ partition, entries: [keyed(1), keyed(2)] })));
    return table;
  }

  it('are found after the upgrade, together with later ones', () => {
    const { database } = filledTable();
    revertToReplyRows(database);
    const table = new TableFile(database, options);
    table.apply([{ partition: 1, entries: [keyed(3)] }]);
    expect([1, 2, 3, 4].map((seq) => seqOf(table, seq))).toEqual([1, 2, 3, undefined]);
    expect([seqOf(table, 2, 2), table.replica(1)?.idempotencyCount]).toEqual([2, 3]);
    expect(database.prepare('SELECT * FROM replies').all()).toEqual([]);
  });

  it('survive an upgrade that happens between receiving a snapshot and installing it', () => {
    const copy = filledTable().openSnapshot(1);
    const target = new TableFile(new Database(':memory:'), options);
    target.stage(1, { number: 7, atSeq: copy.atSeq, chunk: 0, ...copy.read(1_000_000) });
    copy.close();
    revertToReplyRows(target.database);
    const table = new TableFile(target.database, options);
    table.installSnapshot(1, 7);
    expect(seqOf(table, 2)).toBe(2);
  });

  it('are still checked for corruption after the upgrade', () => {
    const { database } = filledTable();
    revertToReplyRows(database);
    database.exec(
      'UPDATE replies SET digest = 8 WHERE slot = (SELECT slot FROM replicas WHERE partition = 1)',
    );
    const table = new TableFile(database, options);
    expect(() => seqOf(table, 1)).toThrow('corrupt');
    const scrub = new TableScrubber(database);
    const corrupt = new Set<number | null>();
    while (scrub.rounds === 0) for (const partition of scrub.step(100)) corrupt.add(partition);
    expect([...corrupt]).toEqual([1]);
  });
});
