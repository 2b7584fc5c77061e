import { afterEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import type {
  LogWriterCommand,
  LogWriterResult,
} from '../../../core/protocol/messages/log-writer-command.js';
import { decodeEntryContent } from '../../../core/protocol/wire/log-entry.js';
import { checksumOfFields } from '../../../platform/checksum.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { logMigrations } from '../../../node/storage/log/log-schema.js';
import { migrateSchema } from '../../../node/storage/schema-migration.js';
import { append, bytesOf, entries, entry, promise, corruptEntry, sync } from '../local-store/entries.js';
import { sqliteApplicationIds } from '../../../platform/store-header.js';

const identity = { clusterId: 'c', newStoreId: 'a1' };

function open(database = new Database(':memory:')): LogFile {
  return new LogFile(database, identity);
}

function statuses(results: LogWriterResult[]): string[] {
  return results.map(({ status }) => status);
}

function seqs(log: LogFile, partition: number, fromSeq = 1): number[] {
  return log.read(partition, fromSeq, 1e9).map(({ seq }) => seq);
}

function slotCount(database: Database.Database): number {
  return database.prepare<[], number>('SELECT count(*) FROM log').pluck().get() ?? 0;
}

describe('LogFile', () => {
  afterEach(() => enableAllRules());

  const started: LogWriterCommand[] = [promise(1, 5), sync(1, 5), append(1, 5, entries(5, 1, 3))];
  const table: {
    name: string;
    before?: LogWriterCommand[];
    command: LogWriterCommand;
    status: string;
    last: number;
  }[] = [
    { name: 'appends the next entries', command: append(1, 5, entries(5, 4, 5)), status: 'done', last: 5 },
    { name: 'rejects a gap', command: append(1, 5, entries(5, 5, 5)), status: 'refused', last: 3 },
    {
      name: 'rejects a gap inside',
      command: append(1, 5, [entry(5, 4), entry(5, 6)]),
      status: 'refused',
      last: 3,
    },
    { name: 'rejects duplicates', command: append(1, 5, entries(5, 3, 4)), status: 'refused', last: 3 },
    { name: 'rejects another epoch', command: append(1, 6, entries(6, 4, 4)), status: 'refused', last: 3 },
    {
      name: 'rejects an unknown partition',
      command: append(2, 5, entries(5, 1, 1)),
      status: 'refused',
      last: 3,
    },
    {
      name: 'rejects an append below the promise',
      before: [promise(1, 7)],
      command: append(1, 5, entries(5, 4, 4)),
      status: 'refused',
      last: 3,
    },
    { name: 'keeps an equal promise', command: promise(1, 5), status: 'done', last: 3 },
    { name: 'rejects a lower promise', command: promise(1, 4), status: 'refused', last: 3 },
    {
      name: 'truncates in a newer epoch',
      command: sync(1, 6, 1, entries(6, 2, 2)),
      status: 'done',
      last: 2,
    },
    { name: 'does not truncate in the synced epoch', command: sync(1, 5, 1), status: 'refused', last: 3 },
    { name: 'rejects a sync beyond its end', command: sync(1, 6, 4), status: 'refused', last: 3 },
    {
      name: 'rejects a sync below the promise',
      before: [promise(1, 9)],
      command: sync(1, 8, 1),
      status: 'refused',
      last: 3,
    },
    {
      name: 'rejects truncation below the start of the log',
      before: [{ type: 'trim', partition: 1, throughSeq: 2 }],
      command: sync(1, 6, 1),
      status: 'refused',
      last: 3,
    },
    {
      name: 'restarts after a snapshot transfer',
      command: {
        type: 'sync',
        partition: 1,
        epoch: 6,
        cutTo: 40,
        epochStarts: [],
        entries: entries(6, 41, 42),
        snapshot: { number: 3, atSeq: 40 },
      },
      status: 'done',
      last: 42,
    },
    {
      name: 'deletes at the promise',
      command: { type: 'delete', partition: 1, recordEpoch: 5 },
      status: 'done',
      last: 0,
    },
    {
      name: 'rejects a deletion below the promise',
      command: { type: 'delete', partition: 1, recordEpoch: 4 },
      status: 'refused',
      last: 3,
    },
    {
      name: 'erases a replica regardless of its promise',
      command: { type: 'loseLog', partition: 1 },
      status: 'done',
      last: 0,
    },
    { name: 'trims', command: { type: 'trim', partition: 1, throughSeq: 99 }, status: 'done', last: 3 },
  ];
  it.each(table)('$name', ({ before = [], command, status, last }) => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([...started, ...before]);
    expect(statuses(log.commit([command]))).toEqual([status]);
    for (const one of [log, open(database)]) {
      const replica = one.recovered(() => 0).replicas.find(({ partition }) => partition === 1);
      expect(replica?.lastSeq).toBe(last);
    }
  });

  it('executes the remaining commands of a batch after one is rejected', () => {
    const log = open();
    const commands = [...started, append(1, 5, entries(5, 9, 9)), append(1, 5, entries(5, 4, 4))];
    expect(statuses(log.commit(commands))).toEqual(['done', 'done', 'done', 'refused', 'done']);
    expect(seqs(log, 1)).toEqual([1, 2, 3, 4]);
  });

  it('reads back the stored bytes from any position, within the size limit', () => {
    const log = open();
    log.commit([promise(1, 5), sync(1, 5)]);
    for (let seq = 1; seq <= 2_000; seq += 1) {
      log.commit([append(1, 5, [entry(5, seq)])]);
    }
    expect(log.read(1, 1_500, 1e9)[0]?.bytes).toEqual(Buffer.from(entry(5, 1_500).bytes));
    expect(log.read(1, 1_500, 1)).toHaveLength(1);
    const [one] = log.read(1, 7, 1e9);
    const bytes = one?.bytes.length ?? 0;
    expect(log.read(1, 10, bytes * 3 + 30).length).toBeLessThanOrEqual(3);
    expect(log.read(1, 2_001, 1e9)).toEqual([]);
    expect(log.read(2, 1, 1e9)).toEqual([]);
  });

  it('keeps the uncompacted entries after a compaction and reuses the freed space', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([promise(1, 5), sync(1, 5), append(1, 5, entries(5, 1, 1_000))]);
    const slots = slotCount(database);
    log.commit([{ type: 'trim', partition: 1, throughSeq: 600 }]);
    expect(seqs(log, 1, 600)).toEqual([]);
    expect(seqs(log, 1, 601)).toHaveLength(400);
    expect(log.slots.freeCount).toBeGreaterThan(slots / 2);
    const again = open(database);
    expect(again.slots.freeCount).toBe(log.slots.freeCount);
    expect(seqs(again, 1, 601)).toHaveLength(400);
    again.commit([append(1, 5, entries(5, 1_001, 1_500))]);
    expect(slotCount(database)).toBe(slots);
    expect(seqs(again, 1, 601)).toHaveLength(900);
    expect(seqs(open(database), 1, 601)).toHaveLength(900);
  });

  it('rejects a command with an outdated epoch even after the replica of that partition was deleted', () => {
    const database = new Database(':memory:');
    open(database).commit([...started, { type: 'delete', partition: 1, recordEpoch: 5 }]);
    const log = open(database);
    expect(statuses(log.commit([promise(1, 4)]))).toEqual(['refused']);
    expect(log.recovered(() => 0).replicas).toMatchObject([
      { promisedEpoch: 5, syncedEpoch: 0, lastSeq: 0, lostLog: false },
    ]);
  });

  it('wrongly accepts an older epoch for a deleted replica when the safety rule promise-survives-delete is disabled', () => {
    const log = open();
    log.commit(started);
    disableRule('promise-survives-delete');
    log.commit([{ type: 'delete', partition: 1, recordEpoch: 5 }]);
    enableAllRules();
    expect(statuses(log.commit([promise(1, 4)]))).toEqual(['done']);
  });

  it('keeps a replica marked as having lost its log, even after a restart, until the leader resyncs it', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([...started, { type: 'loseLog', partition: 1 }]);
    expect(open(database).recovered(() => 0).replicas[0]).toMatchObject({
      lostLog: true,
      promisedEpoch: 5,
    });
    expect(statuses(log.commit([sync(1, 6, 0, entries(6, 1, 2))]))).toEqual(['done']);
    expect(open(database).recovered(() => 0).replicas[0]).toMatchObject({ lostLog: false, lastSeq: 2 });
  });

  it('recovers the read lease, ring configuration, peer metadata and commit positions after it is reopened', () => {
    const database = new Database(':memory:');
    const log = open(database);
    const run = { id: 'w2', storeId: 'b', bootCount: 3, bootId: 'r' };
    const ack = { id: 'w2', storeId: 'b', epoch: 5, seq: 3 };
    log.commit([
      ...started,
      { type: 'lease', leaseMs: 800 },
      { type: 'lease', leaseMs: 300 },
      { type: 'ring', version: 4, bytes: bytesOf('\0\x02four') },
      { type: 'ring', version: 3, bytes: bytesOf('\0\x02three') },
      { type: 'peerBoot', run },
      { type: 'recordCommits', commits: [{ partition: 1, seq: 2, acks: [ack] }] },
      { type: 'recordCommits', commits: [{ partition: 1, seq: 1, acks: [] }] },
    ]);
    log.recordBoot();
    const recovered = open(database).recovered(() => 2);
    expect(recovered).toMatchObject({ storeId: 'a1', bootCount: 1, leaseMs: 800, peerBoots: [run] });
    expect(Buffer.from(recovered.ring ?? []).toString()).toBe('\0\x02four');
    expect(recovered.replicas).toMatchObject([
      {
        promisedEpoch: 5,
        syncedEpoch: 5,
        commitSeq: 2,
        baseSeq: 0,
        lastSeq: 3,
        acks: [ack],
        epochStarts: [{ epoch: 5, firstSeq: 1 }],
      },
    ]);
    expect(recovered.replicas[0]?.tail.map(({ seq }) => seq)).toEqual([3]);
  });

  it('records only the most recently seen local store IDs of each peer', () => {
    const database = new Database(':memory:');
    const log = open(database);
    const run = (storeId: string, bootCount = 1) => ({
      id: 'w2',
      storeId,
      bootCount,
      bootId: `r${bootCount}`,
    });
    const other = { id: 'w3', storeId: 'x', bootCount: 7, bootId: 'r' };
    const ack = (storeId: string, seq: number) => ({ id: 'w2', storeId, epoch: 5, seq });
    const runs = [other, run('a'), run('b'), run('c'), run('d'), run('a', 2), run('e')];
    log.commit([
      ...started,
      ...runs.map((each): LogWriterCommand => ({ type: 'peerBoot', run: each })),
      { type: 'recordCommits', commits: [{ partition: 1, seq: 2, acks: [ack('a', 3)] }] },
      { type: 'recordCommits', commits: [{ partition: 1, seq: 2, acks: [ack('b', 1)] }] },
    ]);
    const { peerBoots, replicas } = open(database).recovered(() => 2);
    expect(peerBoots).toEqual([other, run('c'), run('d'), run('a', 2), run('e')]);
    expect(replicas[0]?.acks).toEqual([ack('a', 3), ack('b', 1)]);
  });

  it('preserves the recorded boot counts of peers when migrating from an older schema', () => {
    const database = new Database(':memory:');
    migrateSchema(database, sqliteApplicationIds.log, logMigrations.slice(0, 1));
    const run = { id: 'w2', storeId: 'b', bootCount: 3, bootId: 'r' };
    const sum = checksumOfFields([run.id, run.storeId, run.bootCount, run.bootId]);
    database.exec(`INSERT INTO peer_runs VALUES ('w2', 'b', 3, 'r', ${sum})`);
    expect(open(database).recovered(() => 0).peerBoots).toEqual([run]);
  });

  it('computes the log size of each partition at startup', () => {
    const database = new Database(':memory:');
    const log = open(database);
    const kept = entries(5, 2, 3);
    log.commit([...started, { type: 'trim', partition: 1, throughSeq: 1 }, promise(2, 1), sync(2, 1)]);
    const sizes = open(database)
      .recovered(() => 3)
      .replicas.map(({ logBytes }) => logBytes);
    expect(sizes).toEqual([kept.reduce((sum, { bytes }) => sum + bytes.length, 0), 0]);
  });

  it('rolls back a transaction when the disk is full, and continues when space is available', () => {
    const database = new Database(':memory:');
    const log = new LogFile(database, identity);
    log.database.pragma('max_page_count = 40');
    log.commit(started);
    const large = entry(5, 4, { value: 'x'.repeat(300_000) });
    const commands: LogWriterCommand[] = [
      promise(1, 6),
      sync(1, 6, 2, entries(6, 3, 3)),
      promise(9, 1),
      { type: 'trim', partition: 1, throughSeq: 1 },
      append(1, 6, [{ ...large, epoch: 6 }]),
    ];
    expect(new Set(statuses(log.commit(commands)))).toEqual(new Set(['full']));
    expect(seqs(log, 1)).toEqual([1, 2, 3]);
    expect(log.recovered(() => 0).replicas).toMatchObject([{ partition: 1, promisedEpoch: 5, baseSeq: 0 }]);
    expect(statuses(log.commit([append(1, 5, entries(5, 4, 4))]))).toEqual(['done']);
    database.pragma('max_page_count = 100000');
    expect(statuses(log.commit([append(1, 5, [entry(5, 5, { value: 'x'.repeat(300_000) })])]))).toEqual([
      'done',
    ]);
    expect(seqs(open(database), 1)).toEqual([1, 2, 3, 4, 5]);
  });

  it('exposes keys and values through a SQL view', () => {
    const log = open();
    const long = 'k'.repeat(700);
    log.commit([
      promise(1, 5),
      sync(1, 5),
      append(1, 5, [
        entry(5, 1, { key: 'grüße', value: 'hello', idempotencyKey: 'id-1' }),
        entry(5, 2, { key: long, kind: 'delete', created: false, contentType: '' }),
        entry(5, 3, { value: 'v'.repeat(10_000) }),
        entry(5, 4, { value: 'last' }),
      ]),
      promise(3, 5),
      sync(3, 5),
      append(3, 5, [entry(5, 1, { value: 'w'.repeat(5_000) })]),
      promise(2, 5),
      sync(2, 5, 0, [entry(5, 1, { key: 'other' }), entry(5, 2)]),
      { type: 'trim', partition: 2, throughSeq: 1 },
      sync(1, 6, 3, [entry(6, 4, { value: 'instead' })]),
    ]);
    const rows = log.database.prepare('SELECT * FROM entries').all();
    expect(rows).toMatchObject([
      { partition: 1, seq: 1, epoch: 5, kind: 'put', created: 1, key: 'grüße', value: 'hello' },
      { partition: 1, seq: 2, epoch: 5, kind: 'delete', created: 0, key: long, value: null },
      { partition: 1, seq: 3, epoch: 5, key: 'key-3', value: 'v'.repeat(10_000) },
      { partition: 1, seq: 4, epoch: 6, key: 'key-4', value: 'instead' },
      { partition: 2, seq: 2, epoch: 5, key: 'key-2', value: 'value-2' },
      { partition: 3, seq: 1, epoch: 5, key: 'key-1', value: 'w'.repeat(5_000) },
    ]);
    expect(rows[0]).toMatchObject({ content_type: 'text/plain', idempotency_key: 'id-1' });
  });

  it.each([
    ['reject-below-promise', append(1, 5, entries(5, 4, 4)), [promise(1, 7)]],
    ['append-needs-synced-epoch', append(1, 6, entries(6, 4, 4)), []],
    ['contiguous-prefix', append(1, 5, entries(5, 6, 6)), []],
    ['no-truncation-in-synced-epoch', sync(1, 5, 1), []],
    ['delete-at-promise', { type: 'delete', partition: 1, recordEpoch: 4 }, []],
  ] as [Parameters<typeof disableRule>[0], LogWriterCommand, LogWriterCommand[]][])(
    'accepts an otherwise rejected command when the safety rule %s is disabled',
    (rule, command, before) => {
      const database = new Database(':memory:');
      const log = open(database);
      log.commit([...started, ...before]);
      expect(statuses(log.commit([command]))).toEqual(['refused']);
      disableRule(rule);
      expect(statuses(log.commit([command]))).toEqual(['done']);
      const reopened = open(database).recovered(() => 0).replicas[0];
      // The log size is only computed when the file is opened.
      const logBytes = reopened?.logBytes ?? -1;
      expect(reopened).toEqual({ ...log.recovered(() => 0).replicas[0], logBytes });
    },
  );

  it('verifies entries on open and reports the latest corrupt entry', () => {
    const database = new Database(':memory:');
    open(database).commit([...started, promise(2, 5), sync(2, 5, 0, entries(5, 1, 2))]);
    corruptEntry(database, 1, 2);
    expect([...new LogFile(database, { ...identity, verify: true }).corruptSeqs]).toEqual([[1, 2]]);
    expect(() => open(database).read(1, 1, 1e9)).toThrow('corrupt');
  });

  it('preserves the fields of an entry', () => {
    const log = open();
    log.commit([promise(1, 5), sync(1, 5, 0, [entry(5, 1, { key: 'k', value: '' })])]);
    const [read] = log.read(1, 1, 1e9);
    if (read === undefined) throw new Error('not there');
    expect(decodeEntryContent(read)).toMatchObject({ kind: 'put', contentType: 'text/plain', created: true });
  });
});
