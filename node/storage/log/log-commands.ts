/**
 * Executes the commands that modify the replication log, such as appending entries.
 *
 * Commands are validated as part of the transaction that executes them, by the log's only writer. For
 * example, an append must not come from an outdated epoch or leave a gap in the log. A rejected command
 * changes nothing, and does not affect the other commands in the transaction.
 */
import { unreachable } from '../../../core/assert.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  AcknowledgedPosition,
  LogWriterCommand,
  LogWriterResult,
  PeerBootRecord,
} from '../../../core/protocol/messages/log-writer-command.js';
import { localStoreKey } from '../../../core/ring/ring-record.js';
import type { ReplicaRow } from './metadata-row-codecs.js';
import type { EntryIndex } from './entry-index.js';

export interface ReplicaLogState extends ReplicaRow {
  index: EntryIndex;
}

/** The changes that a transaction can make. All are rolled back if it does not commit. */
export interface LogTransaction {
  replica(partition: number): ReplicaLogState | undefined;
  create(partition: number): ReplicaLogState;
  change(replica: ReplicaLogState, fields: Partial<ReplicaRow>): void;
  append(replica: ReplicaLogState, entries: readonly Entry[]): void;
  truncateAfter(replica: ReplicaLogState, seq: number): void;
  trimThrough(replica: ReplicaLogState, seq: number): void;
  /**
   * Removes all entries from a replica's log. The next appended entry must have the sequence number `afterSeq
   * + 1`.
   */
  reset(replica: ReplicaLogState, afterSeq: number): void;
  erase(replica: ReplicaLogState): void;
  saveRing(version: number, bytes: Uint8Array): void;
  saveLeaseDuration(leaseMs: number): void;
  savePeerBoot(run: PeerBootRecord): void;
  saveDeploymentId(deploymentId: string): void;
}

type CommandOf<T extends LogWriterCommand['type']> = Extract<LogWriterCommand, { type: T }>;

const done: LogWriterResult = { status: 'done' };
/**
 * Maximum number of replicas per partition for which the log file stores the last acknowledged log position.
 * Former replicas count too. Beyond the limit, the replicas with the oldest positions are dropped.
 */
const maxAcks = 32;

function rejected(reason: string): LogWriterResult {
  return { status: 'refused', reason };
}

export function executeLogCommand(command: LogWriterCommand, log: LogTransaction): LogWriterResult {
  switch (command.type) {
    case 'append':
      return append(command, log);
    case 'promise':
      return promise(command, log);
    case 'sync':
      return sync(command, log);
    case 'recordCommits':
      return recordCommits(command, log);
    case 'trim':
      return trim(command, log);
    case 'delete':
      return remove(command, log);
    case 'loseLog':
      return loseLog(command, log);
    case 'ring':
      log.saveRing(command.version, command.bytes);
      return done;
    case 'peerBoot':
      log.savePeerBoot(command.run);
      return done;
    case 'lease':
      log.saveLeaseDuration(command.leaseMs);
      return done;
    case 'home':
      log.saveDeploymentId(command.home);
      return done;
    default:
      return unreachable(command);
  }
}

function isBelowPromise(replica: ReplicaLogState | undefined, epoch: number): boolean {
  return replica !== undefined && epoch < replica.promisedEpoch && isRuleEnabled('reject-below-promise');
}

/**
 * Returns whether the entries have consecutive sequence numbers starting at `lastSeq + 1`. If a mutation test
 * has disabled the safety rule `contiguous-prefix`, the numbers only need to increase.
 */
function isContiguous(lastSeq: number, entries: readonly Entry[]): boolean {
  let previous = lastSeq;
  for (const { seq } of entries) {
    if (seq <= previous || (seq > previous + 1 && isRuleEnabled('contiguous-prefix'))) return false;
    previous = seq;
  }
  return true;
}

function promise({ partition, epoch }: CommandOf<'promise'>, log: LogTransaction): LogWriterResult {
  const found = log.replica(partition);
  if (isBelowPromise(found, epoch)) return rejected(`promised ${found?.promisedEpoch ?? 0}`);
  const replica = found ?? log.create(partition);
  if (epoch > replica.promisedEpoch) log.change(replica, { promisedEpoch: epoch });
  return done;
}

function append({ partition, epoch, entries }: CommandOf<'append'>, log: LogTransaction): LogWriterResult {
  const replica = log.replica(partition);
  if (replica === undefined) return rejected('no such replica');
  if (isBelowPromise(replica, epoch)) return rejected(`promised ${replica.promisedEpoch}`);
  if (epoch !== replica.syncedEpoch && isRuleEnabled('append-needs-synced-epoch')) {
    return rejected(`synced in ${replica.syncedEpoch}`);
  }
  if (!isContiguous(replica.index.lastSeq, entries)) return rejected(`log ends at ${replica.index.lastSeq}`);
  log.append(replica, entries);
  return done;
}

function sync(command: CommandOf<'sync'>, log: LogTransaction): LogWriterResult {
  const { partition, epoch, cutTo, snapshot, entries } = command;
  const found = log.replica(partition);
  if (isBelowPromise(found, epoch)) return rejected(`promised ${found?.promisedEpoch ?? 0}`);
  const start = snapshot === null ? cutTo : snapshot.atSeq;
  if (found !== undefined && epoch <= found.syncedEpoch && isRuleEnabled('no-truncation-in-synced-epoch')) {
    // A snapshot may replace the table within the same epoch, provided that the log does not become shorter.
    const truncatesNothing = snapshot !== null && start + entries.length >= found.index.lastSeq;
    if (epoch < found.syncedEpoch || !truncatesNothing) return rejected(`synced in ${found.syncedEpoch}`);
  }
  if (!isContiguous(start, entries)) return rejected('entries are not contiguous');
  if (snapshot === null) {
    const lastSeq = found?.index.lastSeq ?? 0;
    if (cutTo > lastSeq && isRuleEnabled('contiguous-prefix')) return rejected(`log ends at ${lastSeq}`);
    if (cutTo < (found?.baseSeq ?? 0)) return rejected(`log starts after ${found?.baseSeq ?? 0}`);
  }
  const replica = found ?? log.create(partition);
  if (snapshot === null) {
    log.truncateAfter(replica, cutTo);
  } else {
    log.reset(replica, snapshot.atSeq);
    const commitSeq = Math.max(replica.commitSeq, snapshot.atSeq);
    log.change(replica, { snapshotNumber: snapshot.number, commitSeq });
  }
  log.append(replica, entries);
  log.change(replica, {
    syncedEpoch: Math.max(epoch, replica.syncedEpoch),
    promisedEpoch: Math.max(epoch, replica.promisedEpoch),
    epochStarts: command.epochStarts,
    lostLog: false,
  });
  return done;
}

function recordCommits({ commits }: CommandOf<'recordCommits'>, log: LogTransaction): LogWriterResult {
  for (const { partition, seq, acks } of commits) {
    const replica = log.replica(partition);
    if (replica === undefined) continue;
    log.change(replica, {
      commitSeq: Math.max(replica.commitSeq, seq),
      acks: acks.length === 0 ? replica.acks : mergeAcks(replica.acks, acks),
    });
  }
  return done;
}

function mergeAcks(
  existing: readonly AcknowledgedPosition[],
  added: readonly AcknowledgedPosition[],
): AcknowledgedPosition[] {
  const byStore = new Map(existing.map((ack) => [localStoreKey(ack), ack]));
  for (const ack of added) byStore.set(localStoreKey(ack), ack);
  const all = [...byStore.values()];
  if (all.length <= maxAcks) return all;
  return all.sort((a, b) => b.epoch - a.epoch || b.seq - a.seq).slice(0, maxAcks);
}

function trim({ partition, throughSeq }: CommandOf<'trim'>, log: LogTransaction): LogWriterResult {
  const replica = log.replica(partition);
  if (replica === undefined) return done;
  const through = Math.min(throughSeq, replica.index.lastSeq);
  if (through > replica.baseSeq) log.trimThrough(replica, through);
  return done;
}

function remove({ partition, recordEpoch }: CommandOf<'delete'>, log: LogTransaction): LogWriterResult {
  const replica = log.replica(partition);
  if (replica === undefined) return done;
  if (replica.promisedEpoch > recordEpoch && isRuleEnabled('delete-at-promise')) {
    return rejected(`promised ${replica.promisedEpoch}`);
  }
  clear(replica, log);
  if (!isRuleEnabled('promise-survives-delete')) log.erase(replica);
  return done;
}

function loseLog({ partition }: CommandOf<'loseLog'>, log: LogTransaction): LogWriterResult {
  const replica = log.replica(partition);
  if (replica === undefined) return done;
  clear(replica, log);
  log.change(replica, { lostLog: true });
  return done;
}

/** Removes a replica's log entries and resets its state, but keeps the highest epoch that it has promised. */
function clear(replica: ReplicaLogState, log: LogTransaction): void {
  log.reset(replica, 0);
  log.change(replica, {
    syncedEpoch: 0,
    epochStarts: [],
    commitSeq: 0,
    snapshotNumber: 0,
    lostLog: false,
    acks: [],
  });
}
