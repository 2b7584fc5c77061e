/**
 * Tests the identity that a local store records: its owning worker, and the boot history that reveals a stale
 * disk.
 */
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { append, entry, promise, sync } from './entries.js';
import { createTempDirectory, open, removeTempDirectory, submitDone } from './temp-directory.js';
import type { LogWriterCommand } from '../../../core/protocol/messages/log-writer-command.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import type { LocalStore } from '../../../node/storage/open-local-store.js';

const runOf = (worker: string) => ({ boot: { worker, bootId: `run of ${worker}` } });

describe('data directory of another worker', () => {
  let directory: string;

  beforeEach(async () => {
    directory = createTempDirectory('memory');
    const store = await open(directory, runOf('worker-2'));
    await submitDone(store, [promise(0, 5), sync(0, 5), append(0, 5, [entry(5, 1)])]);
    await store.close();
  });

  afterEach(() => {
    enableAllRules();
    removeTempDirectory(directory);
  });

  it('cannot be opened, and the error names the worker that owns it', async () => {
    await expect(open(directory, runOf('worker-1'))).rejects.toThrow('belongs to worker-2, not to worker-1');
    const store = await open(directory, runOf('worker-2'));
    expect(store.recovered.runs.map(({ bootCount }) => bootCount)).toEqual([1, 2]);
    expect(store.recovered.replicas).toMatchObject([{ partition: 0, lastSeq: 1 }]);
    await store.close();
  });

  it('is wrongly accepted when the safety rule store-matches-worker is disabled', async () => {
    disableRule('store-matches-worker');
    const store = await open(directory, runOf('worker-1'));
    expect(store.recovered.bootCount).toBe(2);
    await store.close();
  });
});

describe('the metadata that detects a disk rolled back to an earlier state', () => {
  let directory: string;

  beforeEach(() => {
    directory = createTempDirectory('memory');
  });

  afterEach(() => removeTempDirectory(directory));

  /** Returns the log position before the transactions and after each of them. */
  async function positions(store: LocalStore, ...transactions: LogWriterCommand[][]): Promise<number[]> {
    const found = [store.log.position];
    for (const commands of transactions) {
      await submitDone(store, commands);
      found.push(store.log.position);
    }
    return found;
  }

  it('includes a persistent write counter that increases with every epoch change and log entry', async () => {
    const first = await open(directory, { boot: { worker: 'w', bootId: 'run-1' } });
    const found = await positions(
      first,
      [promise(0, 5)],
      [sync(0, 5)],
      [append(0, 5, [entry(5, 1)])],
      [promise(0, 6), promise(1, 6)],
      [sync(0, 6, 1)],
    );
    expect(found).toEqual([...new Set(found)].sort((a, b) => a - b));
    const reached = found.at(-1);
    await first.close();
    const second = await open(directory, { boot: { worker: 'w', bootId: 'run-2' } });
    expect(second.log.position).toBe(reached);
    expect(second.recovered.runs).toEqual([
      { bootCount: 1, bootId: 'run-1', startPosition: found[0] },
      { bootCount: 2, bootId: 'run-2', startPosition: reached },
    ]);
    await second.close();
  });

  it('includes the deployment ID and a record of the last 64 times the worker started', () => {
    const options = { clusterId: 'c', newStoreId: 'a1' };
    const file = path.join(directory, 'log.db');
    const log = new LogFile(file, options);
    for (let count = 1; count <= 66; count += 1) log.recordBoot({ worker: 'w', bootId: `run-${count}` });
    log.commit([{ type: 'home', home: 'here' }]);
    log.close();
    const again = new LogFile(file, options);
    const { home, runs } = again.recovered(() => 0);
    again.close();
    expect(home).toBe('here');
    expect(runs.map(({ bootCount }) => bootCount)).toEqual(Array.from({ length: 64 }, (_, at) => at + 3));
  });
});
