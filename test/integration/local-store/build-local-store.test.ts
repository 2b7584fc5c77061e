import { readdirSync, renameSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { defaultLimits } from '../../../core/limits.js';
import {
  decodeTransactionResult,
  encodeTransactionResult,
} from '../../../core/protocol/model/transaction.js';
import {
  buildLocalStore,
  type RestoredPartition,
  type RestoredStorePlan,
} from '../../../node/backup/restore/build-local-store.js';
import { RestoreStagingDirectory } from '../../../node/backup/restore/staging-directory.js';
import { createTempDirectory, open, removeTempDirectory } from './temp-directory.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';

const epoch = 900;
const bytes = (text: string) => new TextEncoder().encode(text);
const row = {
  epoch: 3,
  contentType: 'text/plain',
  metadata: createMetadata(70_000, 68_000, Uint8Array.of(1, 2)),
  checksum: 0,
};
const response = { outcome: 'done' as const, results: [{ type: 'increment' as const, value: 4 }], rows: [] };

function partitionOf(partition: number): RestoredPartition {
  return {
    partition,
    seq: 7,
    logTime: 65_000,
    rows: () => [{ ...row, key: bytes('kept'), seq: 4, value: bytes(`of ${partition}`) }],
    idempotencyRecords: () => [
      {
        ...{ idempotencyKey: 'once', epoch: 3, seq: 5, kind: 'put', created: true },
        ...{ logTime: 64_000, checksum: 0 },
      },
      {
        ...{ idempotencyKey: 'transaction', epoch: 3, seq: 6, kind: 'put', created: true },
        ...{
          logTime: 64_000,
          checksum: 0,
          result: Buffer.from(encodeTransactionResult(response)).toString('latin1'),
        },
      },
    ],
    [Symbol.dispose]: () => undefined,
  };
}

describe('local store built from a backup', () => {
  let directory: string;
  beforeEach(() => {
    directory = createTempDirectory();
  });
  afterEach(() => removeTempDirectory(directory));

  const order = { folder: 'x', epoch, partitions: [2, 5] };
  const begin = (): RestoredStorePlan => {
    const restored = new RestoreStagingDirectory(directory);
    const found = { folder: 'x', partitionCount: 8, highestEpoch: 3, instantMs: 0, endedAtMs: 0 };
    restored.begin({ wanted: '{}', order, found });
    return {
      directory: restored.directory,
      clusterId: 'c',
      newStoreId: 'b2',
      limits: defaultLimits,
      restoreCommand: order,
    };
  };

  it('replaces the worker’s empty local store with the restored data', async () => {
    const empty = await open(directory);
    await empty.close();
    const storeId = await buildLocalStore(
      begin(),
      (partition) => Promise.resolve(partitionOf(partition)),
      () => undefined,
    );
    const restored = new RestoreStagingDirectory(directory);
    restored.complete(storeId);
    expect(restored.installMarked('c', 'w')).toBe(false);
    restored.markForInstall(storeId);
    expect(restored.installMarked('c', 'w')).toBe(true);
    const store = await open(directory);
    expect(store.recovered.storeId).toBe('b2');
    const base = { syncedEpoch: epoch, promisedEpoch: epoch, lastSeq: 7, baseSeq: 7, commitSeq: 7 };
    expect(store.recovered.replicas).toMatchObject([
      { partition: 2, appliedSeq: 7, appliedLogTime: 65_000, ...base },
      { partition: 5, ...base },
    ]);
    expect(store.table.get(5, bytes('kept'))).toMatchObject({
      version: { epoch, seq: 4 },
      value: Buffer.from('of 5'),
      metadata: { expiresAt: 70_000, releaseAt: 68_000, job: Buffer.of(1, 2) },
    });
    expect(store.table.getIdempotencyRecord(2, 'once')).toMatchObject({
      version: { epoch, seq: 5 },
    });
    const record = store.table.getIdempotencyRecord(2, 'transaction');
    const result = record === 'corrupt' ? '' : (record?.result ?? '');
    expect(decodeTransactionResult(Buffer.from(result, 'latin1'))).toEqual(response);
    await store.close();
  });

  it('can still be installed after a second restore has started', async () => {
    await (await open(directory)).close();
    const readOne = (partition: number) => Promise.resolve(partitionOf(partition));
    const first = await buildLocalStore(begin(), readOne, () => undefined);
    const restored = new RestoreStagingDirectory(directory);
    restored.complete(first);
    const { found, wanted } = restored.readStarted() ?? { found: null, wanted: '' };
    if (found === null) throw new Error('nothing was begun');
    restored.begin({ wanted, found, order: { ...order, epoch: epoch + 1 } });
    expect([restored.storeId, restored.completeStoreIds]).toEqual(['', [first]]);
    restored.markForInstall(first);
    expect(restored.installMarked('c', 'w')).toBe(true);
    expect(readdirSync(directory).filter((name) => name.startsWith('restored'))).toEqual([]);
    const store = await open(directory);
    expect(store.recovered.storeId).toBe(first);
    await store.close();
  });

  it('resumes after an interruption', async () => {
    const requested: number[] = [];
    const readOne = (partition: number) => {
      requested.push(partition);
      if (requested.length === 2) return Promise.reject(new Error('killed'));
      return Promise.resolve(partitionOf(partition));
    };
    await expect(buildLocalStore(begin(), readOne, () => undefined)).rejects.toThrow('killed');
    const storeId = await buildLocalStore({ ...begin(), newStoreId: 'another' }, readOne, () => undefined);
    expect([requested, storeId]).toEqual([[2, 5, 5], 'b2']);
  });

  it('fails to build if its WAL cannot be checkpointed', async () => {
    const making = begin();
    const readers: Database.Database[] = [];
    const read = (partition: number) => {
      const reader = new Database(path.join(making.directory, 'table.db'), { readonly: true });
      reader.exec('BEGIN');
      reader.prepare('SELECT count(*) FROM rows').get();
      readers.push(reader);
      return Promise.resolve(partitionOf(partition));
    };
    await expect(buildLocalStore(making, read, () => undefined)).rejects.toThrow('could not be checkpointed');
    for (const reader of readers) reader.close();
    expect(await buildLocalStore(begin(), read, () => undefined)).toBe('b2');
  });

  it('finishes installing at the next start after a crash between the two file renames', async () => {
    await (await open(directory)).close();
    const storeId = await buildLocalStore(
      begin(),
      (partition) => Promise.resolve(partitionOf(partition)),
      () => undefined,
    );
    const restored = new RestoreStagingDirectory(directory);
    restored.complete(storeId);
    restored.markForInstall(storeId);
    for (const name of ['log.db', 'table.db'])
      renameSync(path.join(directory, name), path.join(directory, `${name}.disowned-1`));
    renameSync(path.join(restored.directory, 'table.db'), path.join(directory, 'table.db'));
    expect(restored.installMarked('c', 'w')).toBe(true);
    expect(readdirSync(directory).filter((name) => name.startsWith('restored'))).toEqual([]);
    const store = await open(directory);
    expect(store.recovered.storeId).toBe('b2');
    await store.close();
  });
});
