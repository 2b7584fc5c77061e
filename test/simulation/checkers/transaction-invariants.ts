/**
 * Checks transactions against the committed logs: each is complete before it is acknowledged, and the final state,
 * every consistent cut and every restore point contain all of it or nothing.
 */
import { decodeCommitRecord, isCommitRecordKey } from '../../../core/protocol/model/transaction-records.js';
import { decodeLogEntryChanges } from '../../../core/protocol/wire/log-entry-changes.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type { History, Write } from '../../support/workloads/history.js';
import { sharedAccounts } from '../../support/workloads/keys.js';
import type { TransactionRecord } from '../../support/workloads/transaction-history.js';
import { SimulationFailure } from '../scheduler.js';
import type { World } from '../world.js';
import { formatVersion, type Finding } from './history.js';
import {
  checkIntents,
  committedBy,
  completeIntents,
  findIntents,
  type IntentSpan,
  type LoggedChange,
} from './intent-log.js';

/** A committed change, with its key and value as text. */
interface Change extends LoggedChange {
  name: string;
  text: string;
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
    const intents = findIntents(log);
    verdict('intents', checkIntents(log, intents));
    this.countBranches(log, intents);
    if (restoresAll) return;
    verdict('acknowledged transaction', this.checkAcknowledged(log, transactions));
    for (const seqs of this.cuts) {
      const prefix = log.filter(({ partition, version }) => version.seq <= (seqs[partition] ?? 0));
      const completed = completeIntents(prefix).map(withText);
      if (completed.length > 0) this.world.coverage.count('cut with a half-resolved transaction');
      const name = `the cut at ${seqs.join()}`;
      verdict('atomicity', checkAllOrNothing(name, [...prefix, ...completed], transactions));
    }
  }

  private countBranches(log: readonly Change[], intents: readonly IntentSpan[]): void {
    const { coverage } = this.world;
    const isCommitted = committedBy(log);
    for (const span of intents) {
      const isRecovered = span.resolve[0]?.version.epoch !== span.intent.token.epoch;
      const outcome = isCommitted(span) ? 'committed' : 'released';
      coverage.count(`intent ${outcome}${isRecovered ? ' after a failover' : ''}`);
    }
    const epochs = new Map<string, number>();
    for (const { kind, key, name, value, version } of log) {
      if (!isCommitRecordKey(key)) continue;
      if (kind === 'put')
        coverage.count(`commit record with ${decodeCommitRecord(value).length} participants`);
      else if (epochs.get(name) !== version.epoch) coverage.count('commit record deleted after a failover');
      epochs.set(name, version.epoch);
    }
  }

  private committedChanges(): Change[] {
    const { invariants } = this.world;
    const changes: Change[] = [];
    for (const partition of this.commitTimes.keys()) {
      for (const version of invariants.committedVersions(partition)) {
        const entry = this.entries.get(`${partition} ${formatVersion(version)}`);
        for (const change of entry === undefined ? [] : decodeLogEntryChanges(entry))
          changes.push(withText({ ...change, partition }));
      }
    }
    return changes;
  }

  private checkAcknowledged(log: readonly Change[], transactions: UniqueWrites): Finding {
    const first = new Map(log.toReversed().map((change) => [change.text, change]));
    for (const [{ id, outcome, end }, writes] of transactions) {
      for (const { key, value = '' } of writes) {
        const change = first.get(value);
        const committedAt = (change && this.commitTimes[change.partition]?.[change.version.seq]) ?? Infinity;
        if (outcome === 'committed' && committedAt > end)
          return `${id} was acknowledged before its write of ${key} was committed`;
        if (outcome === 'aborted' && change !== undefined) return `${id} was rejected, but wrote ${key}`;
      }
    }
    return undefined;
  }
}

function withText(change: LoggedChange): Change {
  const name = decoder.decode(change.key);
  return { ...change, name, text: name.startsWith('\0') ? '' : decoder.decode(change.value) };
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
  const balances = sharedAccounts.map(
    (account) => changes.findLast((change) => change.name === account)?.text ?? 0,
  );
  const total = balances.reduce<number>((sum, balance) => sum + Number(balance), 0);
  return total === 0 ? undefined : `${name} has the balances ${balances.join()}, whose sum is not zero`;
}
