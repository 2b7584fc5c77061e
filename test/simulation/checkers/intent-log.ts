/** Checks the intents and commit records of cross-partition transactions in the committed logs of all partitions. */
import {
  attemptIdOfKey,
  committedIntentToken,
  decodeCommitRecord,
  decodeIntent,
  hasToken,
  isCommitRecordKey,
  isIntentKey,
  type AttemptId,
  type Intent,
} from '../../../core/protocol/model/transaction-records.js';
import type { LogEntryChange } from '../../../core/protocol/wire/log-entry-changes.js';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { formatVersion, type Finding } from './history.js';

/** A committed change. The changes of each partition are kept in log order. */
export interface LoggedChange extends LogEntryChange {
  partition: number;
}

/** The part of a log between the write of an intent and its deletion. */
export interface IntentSpan {
  attempt: AttemptId;
  partition: number;
  intent: Intent;
  /** The changes after the intent and before its resolve entry. */
  during: LoggedChange[];
  /** The changes of the resolve entry; empty if the intent is unresolved. */
  resolve: LoggedChange[];
}

export function findIntents(log: readonly LoggedChange[]): IntentSpan[] {
  return log.flatMap(({ kind, key, value, partition, version }, index) => {
    if (kind !== 'put' || !isIntentKey(key)) return [];
    const attempt = attemptIdOfKey(key);
    const later: LoggedChange[] = [];
    let resolveSeq = Infinity;
    for (let at = index + 1; ; at += 1) {
      const change = log[at];
      if (change?.partition !== partition || change.version.seq > resolveSeq) break;
      if (change.version.seq > version.seq) later.push(change);
      if (isIntentKey(change.key) && attemptIdOfKey(change.key) === attempt) resolveSeq = change.version.seq;
    }
    const during = later.filter((change) => change.version.seq < resolveSeq);
    return { attempt, partition, intent: decodeIntent(value), during, resolve: later.slice(during.length) };
  });
}

/** Returns a predicate that tests whether one of the commit records in `rows` commits an intent. */
export function committedBy(rows: readonly LoggedChange[]): (span: IntentSpan) => boolean {
  const records = new Map(
    rows
      .filter(({ kind, key }) => kind === 'put' && isCommitRecordKey(key))
      .map(({ key, value }) => [attemptIdOfKey(key), decodeCommitRecord(value)]),
  );
  return ({ attempt, partition, intent }) =>
    hasToken(intent, committedIntentToken(records.get(attempt) ?? [], partition));
}

/** Checks that no locked key changes, and that exactly the intents that a commit record lists are applied. */
export function checkIntents(log: readonly LoggedChange[], spans: readonly IntentSpan[]): Finding {
  const decisions = log.filter(({ kind, key }) => kind === 'put' && isCommitRecordKey(key));
  const attempts = decisions.map(({ key }) => attemptIdOfKey(key));
  const repeated = attempts.find((attempt, index) => attempts.indexOf(attempt) < index);
  if (repeated !== undefined) return `attempt ${repeated} was decided twice`;
  const isCommitted = committedBy(decisions);
  for (const span of spans) {
    const { attempt, partition, intent, during, resolve } = span;
    const name = `intent ${formatVersion(intent.token)} of attempt ${attempt} in partition ${partition}`;
    const locked = new Set([...intent.sharedKeys, ...intent.exclusiveKeys].map(toKeyString));
    const exclusive = new Set(intent.exclusiveKeys.map(toKeyString));
    // A shared lock protects the value and the version, and a renewal changes neither.
    const changed = during.find(({ kind, key }) =>
      (kind === 'renew' ? exclusive : locked).has(toKeyString(key)),
    );
    if (changed !== undefined)
      return `entry ${formatVersion(changed.version)} changed ${toKeyString(changed.key)}, which ${name} had locked`;
    const isApplied = resolve.length > 1;
    if (intent.changes.length > 0 && isApplied !== isCommitted(span))
      return `${name} was ${isApplied ? 'applied without' : 'discarded despite'} a commit record`;
  }
  return undefined;
}

/**
 * Returns the changes that a restore adds to a prefix of the logs: those of the unresolved intents whose commit
 * record exists at the end of the prefix.
 */
export function completeIntents(prefix: readonly LoggedChange[]): LoggedChange[] {
  const records = prefix.filter(({ key }) => isCommitRecordKey(key));
  const latest = new Map(records.map((change) => [attemptIdOfKey(change.key), change]));
  return findIntents(prefix)
    .filter(({ resolve }) => resolve.length === 0)
    .filter(committedBy([...latest.values()]))
    .flatMap(({ partition, intent }) =>
      intent.changes.map((change) => ({
        ...change,
        partition,
        version: intent.token,
      })),
    );
}
