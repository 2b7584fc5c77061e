import { expect, it } from '@jest/globals';
import { PartitionLog, type SyncLogToLeaderCommand } from '../../../core/replication/state/partition-log.js';
import { emptyReplica } from './empty-replica.js';
import { entry } from './harness.js';

function logWith(count: number): PartitionLog {
  const log = new PartitionLog(emptyReplica());
  for (let seq = 1; seq <= count; seq += 1) log.append(entry(1, seq));
  return log;
}

function applyAll(log: PartitionLog, throughSeq: number): void {
  log.markDurable(throughSeq);
  log.markCommitted(throughSeq);
  log.startApply(throughSeq);
  log.markApplied(throughSeq);
}

const sync = (
  cutTo: number,
  seqs: number[],
  copy: SyncLogToLeaderCommand['snapshot'] = null,
): SyncLogToLeaderCommand => ({
  type: 'sync',
  partition: 0,
  epoch: 2,
  cutTo,
  epochStarts: [
    { epoch: 1, firstSeq: 1 },
    { epoch: 2, firstSeq: cutTo + 1 },
  ],
  entries: seqs.map((seq) => entry(2, seq)),
  snapshot: copy,
});

const epochsOf = (log: PartitionLog) => log.tail.map(({ epoch }) => epoch);

it('the partition log rejects an entry that would leave a gap', () => {
  const log = logWith(2);
  expect(() => log.append(entry(1, 4))).toThrow('an appended entry must directly follow the log');
  expect(log.lastSeq).toBe(2);
});

it('the partition log never truncates applied entries', () => {
  const log = logWith(3);
  applyAll(log, 2);
  expect(() => log.truncate(1)).toThrow('applied entries must not be truncated');
  log.truncate(2);
  expect(log).toMatchObject({ lastSeq: 2, appliedSeq: 2 });
});

it('the partition log applies only entries that are both committed and durable', () => {
  const log = logWith(3);
  log.markCommitted(3);
  log.markDurable(2);
  expect(log.durableCommitSeq).toBe(2);
  expect(() => log.startApply(3)).toThrow('only committed, durable entries may be applied');
});

it('the partition log reverts to its durable state if a log sync fails', () => {
  const log = logWith(3);
  log.markDurable(3);
  log.sync(sync(1, [2]));
  expect(epochsOf(log)).toEqual([1, 2]);
  log.reset();
  expect(epochsOf(log)).toEqual([1, 1, 1]);
  expect(log).toMatchObject({ syncedEpoch: 1, lastSeq: 3 });
});

it('the partition log keeps all durable entries when it rolls back a failed reconciliation with the leader’s log', () => {
  const log = logWith(3);
  log.markDurable(3);
  log.sync(sync(3, [], { number: 7, atSeq: 3 }));
  log.append(entry(1, 4));
  log.markDurable(4);
  log.reset();
  expect(log.tail.map(({ seq }) => seq)).toEqual([1, 2, 3, 4]);
  expect(log.lastSeq).toBe(4);
});

it('the partition log keeps applied entries in memory until its reconciliation with the leader’s log is on disk', () => {
  const log = logWith(3);
  applyAll(log, 2);
  const command = sync(3, []);
  log.sync(command);
  log.release();
  expect(log.tail).toHaveLength(3);
  log.markSynced(command);
  log.release();
  expect(log.tail).toHaveLength(1);
  expect(log.durable).toMatchObject({ syncedEpoch: 2, lastSeq: 3 });
});

it('the partition log starts at the snapshot position after a snapshot is installed', () => {
  const log = logWith(3);
  const command = sync(9, [10], { number: 7, atSeq: 9 });
  log.sync(command);
  log.markSynced(command);
  log.installSnapshot(9);
  expect(log).toMatchObject({ tailBase: 9, lastSeq: 10, appliedSeq: 9, commitSeq: 9, checkpointedSeq: 0 });
  expect(log.durable.baseSeq).toBe(9);
  expect(log.slice(8)).toBeNull();
  expect(log.slice(9)).toHaveLength(1);
});

it('the partition log lowers the commit position when a new epoch overwrites entries', () => {
  const log = logWith(3);
  log.markCommitted(3);
  log.sync(sync(1, []));
  expect(log.commitSeq).toBe(1);
});

it('the partition log refuses to compact entries beyond the last checkpoint', () => {
  const log = logWith(4);
  applyAll(log, 4);
  log.markCheckpointed(2);
  expect(() => log.trim(3)).toThrow('the log must not be compacted beyond the checkpoint');
  const { bytes } = log;
  log.trim(2);
  expect(log.durable.baseSeq).toBe(2);
  expect(log.bytes).toBe(Math.round(bytes / 2));
  log.revertTrim(2, 0);
  expect(log.durable.baseSeq).toBe(0);
});
