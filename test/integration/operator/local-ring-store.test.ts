/**
 * Tests the file-based ring store: compare-and-swap between controllers, and that a corrupt file is never
 * treated as absent.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { LocalRingStore } from '../../../operator/local/local-ring-store.js';
import { parseWorkerListEntry } from '../../../operator/worker-list.js';
import { ProcessLock } from '../../../platform/process-lock.js';
import type { RingLoadOutcome, RingUpdateOutcome } from '../../../operator/ports.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

let directory = '';
let file = '';

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-ring-'));
  file = path.join(directory, 'ring.json');
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const members = {
  a: { host: 'h', peerPort: 1, clientPort: 2, zone: 'z', node: 'n', state: 'active' as const },
};

function recordOf(version: number): RingRecord {
  const partitions = [
    {
      epoch: 2,
      attempt: 2,
      primary: { id: 'a', storeId: 's', bootCount: 1 },
      voters: [{ id: 'a', storeId: 's' }],
      learners: [],
    },
  ];
  const counts = { epochCounter: 5, partitionCount: 1, replicationFactor: 3 };
  return { formatVersion: oldestDataFormat, clusterId: 'c', version, ...counts, members, partitions };
}

const notes = { life: 'l', epochsAbove: 0, homes: ['h'], stores: [] };

function load(store: LocalRingStore): Promise<RingLoadOutcome> {
  return new Promise((resolve) => store.load(resolve));
}

function swap(
  store: LocalRingStore,
  expected: string | null,
  record: RingRecord,
): Promise<RingUpdateOutcome> {
  return new Promise((resolve) => store.swap(expected, record, notes, resolve));
}

function recordIn(result: RingLoadOutcome): RingRecord {
  if (result.status !== 'loaded') throw new Error(JSON.stringify(result));
  return result.record;
}

function revisionOf(result: RingUpdateOutcome): string {
  if (result.status !== 'swapped') throw new Error(JSON.stringify(result));
  return result.revision;
}

describe('LocalRingStore', () => {
  it('creates, replaces and loads the ring configuration, and replaces it only if the expected revision matches', async () => {
    const store = new LocalRingStore(file, 500);
    expect(await load(store)).toEqual({ status: 'absent' });
    expect(await swap(store, '1-x', recordOf(1))).toEqual({ status: 'conflict' });
    const first = revisionOf(await swap(store, null, recordOf(1)));
    expect(await swap(store, null, recordOf(2))).toEqual({ status: 'conflict' });
    const second = revisionOf(await swap(store, first, recordOf(2)));
    expect(await swap(store, first, recordOf(3))).toEqual({ status: 'conflict' });
    const loaded = { status: 'loaded', record: recordOf(2), notes, revision: second };
    expect(await load(store)).toEqual(loaded);
    expect(await load(new LocalRingStore(file, 500))).toEqual(loaded);
  });

  it('sees writes by another instance, and returns the same object while the ring is unchanged', async () => {
    const [store, other] = [new LocalRingStore(file, 500), new LocalRingStore(file, 500)];
    const first = revisionOf(await swap(store, null, recordOf(1)));
    const [once, again] = [await load(store), await load(store)];
    expect(again).toEqual(once);
    expect(recordIn(again)).toBe(recordIn(once));
    const second = revisionOf(await swap(other, first, recordOf(2)));
    expect(await load(store)).toEqual({ status: 'loaded', record: recordOf(2), notes, revision: second });
  });

  it('fails on a file that is corrupt at any position, and never treats it as absent', async () => {
    const store = new LocalRingStore(file, 500);
    const first = revisionOf(await swap(store, null, recordOf(1)));
    const good = readFileSync(file);
    for (let at = 0; at < good.length; at += 7) {
      const bad = Buffer.from(good);
      bad[at] = (bad[at] ?? 0) ^ 0x04;
      writeFileSync(file, bad);
      const outcome = await load(store);
      // A bit flip in the revision yields a revision that no swap expects, and corrupt notes are dropped.
      if (outcome.status === 'loaded')
        expect(outcome.notes === null || outcome.revision !== first).toBe(true);
      else expect(outcome.status).toBe('failed');
    }
    for (const text of ['', '{}', 'null', good.subarray(0, good.length / 2).toString()]) {
      writeFileSync(file, text);
      expect(await load(store)).toMatchObject({
        status: 'failed',
        reason: expect.stringContaining('cannot be read'),
      });
      expect((await swap(store, null, recordOf(2))).status).toBe('unknown');
      expect(readFileSync(file, 'utf8')).toBe(text);
    }
  });

  it('reports the outcome of an update as unknown while another holder has the file lock, and can update once the lock is free', async () => {
    const store = new LocalRingStore(file, 30);
    const lock = ProcessLock.tryAcquire(`${file}.lock`);
    expect(lock).not.toBe(null);
    expect(await swap(store, null, recordOf(1))).toMatchObject({ status: 'unknown' });
    expect(await load(store)).toMatchObject({ status: 'failed' });
    lock?.release();
    expect((await swap(store, null, recordOf(1))).status).toBe('swapped');
  });

  it('loses no update when two processes race', async () => {
    const script = path.join(import.meta.dirname, 'ring-racer.js');
    const each = 40;
    await swap(new LocalRingStore(file, 500), null, recordOf(0));
    const wins = await Promise.all(
      [1, 2].map(async () => {
        const child = spawn(process.execPath, [script, file, String(each)], {
          stdio: ['ignore', 'pipe', 'inherit'],
        });
        let output = '';
        for await (const chunk of child.stdout) output += String(chunk);
        return JSON.parse(output) as { swapped: number; conflicts: number };
      }),
    );
    expect(wins.map(({ swapped }) => swapped)).toEqual([each, each]);
    const loaded = await load(new LocalRingStore(file, 500));
    expect(loaded).toMatchObject({ status: 'loaded', record: { version: 2 * each } });
  });
});

describe('parseWorkerListEntry', () => {
  it('parses valid worker addresses and rejects invalid ones', () => {
    expect(parseWorkerListEntry('worker-1@127.0.0.1:7501:7401/zone-a')).toMatchObject({
      id: 'worker-1',
      host: '127.0.0.1',
      peerPort: 7501,
      clientPort: 7401,
      zone: 'zone-a',
    });
    expect(parseWorkerListEntry('w@host.local:1:2')).toMatchObject({ host: 'host.local', zone: '' });
    expect(parseWorkerListEntry('w@[::1]:1:2').host).toBe('::1');
    for (const text of ['', 'w', 'w@h', 'w@h:1', 'w@h:1:99999', 'w w@h:1:2', 'w@h:1:2/', 'w@h:1:2:3']) {
      expect(() => parseWorkerListEntry(text)).toThrow(/must contain/);
    }
  });
});
