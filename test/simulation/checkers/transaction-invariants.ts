/**
 * Checks transactions against the committed logs: each is complete before it is acknowledged, and the final state,
 * every consistent cut and every restore point contain all of it or nothing.
 */
import { isTransactionMessage } from '../../../core/protocol/messages/transaction-message.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import {
  attemptIdOfKey,
  decodeCommitRecord,
  isCommitRecordKey,
} from '../../../core/protocol/model/transaction-records.js';
import { decodeLogEntryChanges } from '../../../core/protocol/wire/log-entry-changes.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type { TransactionStats } from '../../../core/replication/transactions/transaction-stats.js';
import type { History, Write } from '../../support/workloads/history.js';
import { sharedAccounts } from '../../support/workloads/keys.js';
import type { TransactionRecord } from '../../support/workloads/transaction-history.js';
import { SimulationFailure } from '../scheduler.js';
import type { SentMessage } from '../targeted-faults.js';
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
import {
  checkTransactionMessages,
  type CommitTimes,
  type SentTransactionMessage,
} from './transaction-messages.js';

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
  private readonly messages: SentTransactionMessage[] = [];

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

  messageSent(message: SentMessage): void {
    if (!isTransactionMessage(message)) return;
    this.messages.push({ at: this.world.scheduler.now, message });
    this.world.coverage.count(`message: ${message.type}`);
  }

  processEnded({ commits, reads, restarts, aborts }: TransactionStats): void {
    const { coverage } = this.world;
    coverage.count('attempt committed', commits);
    coverage.count('attempt without changes', reads);
    coverage.count('second attempt', restarts);
    for (const [reason, count] of Object.entries(aborts)) coverage.count(`attempt aborted: ${reason}`, count);
  }

  cutTaken(seqs: number[]): void {
    this.cuts.push(seqs);
  }

  /** @throws SimulationFailure for the first violation. */
  check(history: History): void {
    const { losesMost, restoresAll, faultless } = this.world.profile;
    // Accepted data loss can discard part of a transaction.
    if (history.transactions.length === 0 || losesMost) return;
    const transactions = uniqueWrites(history);
    const log = this.committedChanges();
    const verdict = (found: string, finding: Finding) => {
      if (finding !== undefined) throw new SimulationFailure(found, finding);
    };
    if (faultless) verdict('progress', this.checkProgress(history));
    verdict('atomicity', checkAllOrNothing('the final log', log, transactions));
    const intents = findIntents(log);
    verdict('intents', checkIntents(log, intents));
    this.countBranches(log, intents);
    if (restoresAll) return;
    verdict('acknowledged transaction', this.checkAcknowledged(log, transactions));
    verdict('transaction messages', checkTransactionMessages(this.messages, this.timesOf(log, intents)));
    for (const seqs of this.cuts) {
      const prefix = log.filter(({ partition, version }) => version.seq <= (seqs[partition] ?? 0));
      const completed = completeIntents(prefix).map(withText);
      if (completed.length > 0) this.world.coverage.count('cut with a half-resolved transaction');
      const name = `the cut at ${seqs.join()}`;
      verdict('atomicity', checkAllOrNothing(name, [...prefix, ...completed], transactions));
    }
  }

  /** Checks that conflicts alone cause no timeout, and at most one more attempt. */
  private checkProgress({ transactions }: History): Finding {
    const aborts = this.world.nodes.flatMap(({ run }) => run?.worker.stats.transactions.aborts ?? []);
    const total = (reason: 'timeout' | 'conflict') => aborts.reduce((sum, each) => sum + each[reason], 0);
    if (total('timeout') > 0) return `${total('timeout')} attempts timed out without a fault`;
    if (total('conflict') > transactions.length)
      return `${transactions.length} transactions were restarted ${total('conflict')} times`;
    const unknown = transactions.find(({ outcome }) => outcome === 'unknown');
    return unknown && `the outcome of ${unknown.id} is unknown without a fault`;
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
      if (kind === 'put') coverage.count(`commit of ${decodeCommitRecord(value).length + 1} partitions`);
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

  private committedAt(change: { partition: number; version: Version } | undefined): number {
    if (change === undefined || !this.world.invariants.isCommitted(change.partition, change.version))
      return Infinity;
    return this.commitTimes[change.partition]?.[change.version.seq] ?? Infinity;
  }

  private timesOf(log: readonly Change[], intents: readonly IntentSpan[]): CommitTimes {
    const records = log.filter(({ kind, key }) => kind === 'put' && isCommitRecordKey(key));
    const decisions = new Map(records.map((change) => [attemptIdOfKey(change.key), change]));
    const committed = intents.filter(committedBy(records));
    const resolves = new Map(
      committed.map(({ attempt, partition, resolve }) => [
        `${attempt} ${partition}`,
        this.committedAt(resolve[0]),
      ]),
    );
    return {
      entry: (partition, version) => this.committedAt({ partition, version }),
      decision: (attempt) => this.committedAt(decisions.get(attempt)),
      resolve: (attempt, partition) => resolves.get(`${attempt} ${partition}`),
    };
  }

  private checkAcknowledged(log: readonly Change[], transactions: UniqueWrites): Finding {
    const first = new Map(log.toReversed().map((change) => [change.text, change]));
    for (const [{ id, outcome, end }, writes] of transactions) {
      for (const { key, value = '' } of writes) {
        const change = first.get(value);
        const committedAt = this.committedAt(change);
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
