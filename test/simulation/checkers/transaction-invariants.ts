/**
 * Checks transactions against the committed logs: each is complete before it is acknowledged, and the final state,
 * every consistent cut and every restore point contain all of it or nothing.
 */
import { decodeLogEntryChanges, type LogEntryChange } from '../../../core/protocol/wire/log-entry-changes.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type { History, Write } from '../../support/workloads/history.js';
import { sharedAccounts } from '../../support/workloads/keys.js';
import type { TransactionRecord } from '../../support/workloads/transaction-history.js';
import { SimulationFailure } from '../scheduler.js';
import type { World } from '../world.js';
import { formatVersion, type Finding } from './history.js';

/** A committed change, with its key and value as text. */
interface Change {
  key: string;
  text: string;
  partition: number;
  seq: number;
  raw: LogEntryChange;
}

const decoder = new TextDecoder();

export class TransactionInvariants {
  /** Every entry that was written to a log, by partition and version. */
  private readonly entries = new Map<string, Entry>();
  /** The time at which each entry was committed, by partition and sequence number. */
  private readonly commitTimes: number[][];
  /** The last sequence number of each partition in the consistent cuts and restore points. */
  private readonly cuts: number[][] = [];

  constructor(private readonly world: World) {
    this.commitTimes = Array.from({ length: world.profile.partitions }, () => []);
  }

  entriesWritten(partition: number, entries: readonly Entry[]): void {
    for (const entry of entries) this.entries.set(`${partition} ${formatVersion(entry)}`, entry);
  }

  /** Called after each event that can commit entries. */
  recordCommits(): void {
    const { invariants, scheduler } = this.world;
    for (const [partition, times] of this.commitTimes.entries())
      while (times.length <= invariants.committedSeq(partition)) times.push(scheduler.now);
  }

  cutTaken(seqs: number[]): void {
    this.cuts.push(seqs);
  }

  /** @throws SimulationFailure for the first violation. */
  check(history: History): void {
    const { losesMost, restoresAll } = this.world.profile;
    // Accepted data loss can discard part of a transaction.
    if (history.transactions.length === 0 || losesMost) return;
    const transactions = uniqueWrites(history);
    const log = this.committedChanges();
    const verdict = (found: string, finding: Finding) => {
      if (finding !== undefined) throw new SimulationFailure(found, finding);
    };
    verdict('atomicity', checkAllOrNothing('the final log', log, transactions));
    if (restoresAll) return;
    verdict('acknowledged transaction', this.checkAcknowledged(log, transactions));
    for (const seqs of this.cuts) {
      const changes = log.filter(({ partition, seq }) => seq <= (seqs[partition] ?? 0));
      verdict(
        'atomicity',
        checkAllOrNothing(`the cut at ${seqs.join()}`, this.restore(changes), transactions),
      );
    }
  }

  /** Returns the changes that a restore from a prefix of the logs contains. */
  private restore(changes: readonly Change[]): Change[] {
    return [...changes];
  }

  private committedChanges(): Change[] {
    const { invariants } = this.world;
    const changes: Change[] = [];
    for (const partition of this.commitTimes.keys()) {
      for (const version of invariants.committedVersions(partition)) {
        const entry = this.entries.get(`${partition} ${formatVersion(version)}`);
        for (const raw of entry === undefined ? [] : decodeLogEntryChanges(entry))
          changes.push(changeOf(partition, raw));
      }
    }
    return changes;
  }

  private checkAcknowledged(log: readonly Change[], transactions: UniqueWrites): Finding {
    const first = new Map(log.toReversed().map((change) => [change.text, change]));
    for (const [{ id, outcome, end }, writes] of transactions) {
      for (const { key, value = '' } of writes) {
        const change = first.get(value);
        const committedAt = (change && this.commitTimes[change.partition]?.[change.seq]) ?? Infinity;
        if (outcome === 'committed' && committedAt > end)
          return `${id} was acknowledged before its write of ${key} was committed`;
        if (outcome === 'aborted' && change !== undefined) return `${id} was rejected, but wrote ${key}`;
      }
    }
    return undefined;
  }
}

function changeOf(partition: number, raw: LogEntryChange): Change {
  const key = decoder.decode(raw.key);
  const text = key.startsWith('\0') ? '' : decoder.decode(raw.value);
  return { key, text, partition, seq: raw.version.seq, raw };
}

/** The puts and enqueues of each transaction. Their values identify them in a log. */
type UniqueWrites = Map<TransactionRecord, Write[]>;

function uniqueWrites({ writes }: History): UniqueWrites {
  const groups: UniqueWrites = new Map();
  for (const write of writes) {
    const { transaction, value } = write;
    if (transaction !== undefined && value !== undefined)
      groups.set(transaction, [...(groups.get(transaction) ?? []), write]);
  }
  return groups;
}

function checkAllOrNothing(name: string, changes: readonly Change[], transactions: UniqueWrites): Finding {
  const values = new Set(changes.map(({ text }) => text));
  for (const [{ id }, writes] of transactions) {
    const included = writes.find(({ value = '' }) => values.has(value));
    const missing = writes.find(({ value = '' }) => !values.has(value));
    if (included !== undefined && missing !== undefined)
      return `${name} has the write of ${included.key} by ${id}, but not its write of ${missing.key}`;
  }
  const balances = sharedAccounts.map((account) => changes.findLast(({ key }) => key === account)?.text ?? 0);
  const total = balances.reduce<number>((sum, balance) => sum + Number(balance), 0);
  return total === 0 ? undefined : `${name} has the balances ${balances.join()}, whose sum is not zero`;
}
