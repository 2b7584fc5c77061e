/**
 * Validates the messages of cross-partition transactions against the committed logs. A message that is sent too
 * early is a bug that otherwise only a failover at the same moment would expose.
 */
import type { TransactionMessage } from '../../../core/protocol/messages/transaction-message.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import type { AttemptId } from '../../../core/protocol/model/transaction-records.js';
import { formatVersion, type Finding } from './history.js';

/** The true times at which entries were committed. Infinity stands for an entry that never was. */
export interface CommitTimes {
  entry(partition: number, version: Version): number;
  decision(attempt: AttemptId): number;
  /** Returns when the intent that a commit record lists was resolved, or undefined if no record lists one. */
  resolve(attempt: AttemptId, partition: number): number | undefined;
}

export interface SentTransactionMessage {
  at: number;
  message: TransactionMessage;
}

export function checkTransactionMessages(
  sent: readonly SentTransactionMessage[],
  times: CommitTimes,
): Finding {
  /** Whether each prepared part is read-only. */
  const parts = new Map<string, boolean>();
  for (const { at, message } of sent) {
    const { attempt, partition } = message;
    const part = `attempt ${attempt} in partition ${partition}`;
    const when = `at ${at.toFixed(3)}`;
    if (message.type === 'txnPrepare') {
      if (parts.has(part)) return `the ID of ${part} was used again ${when}`;
      parts.set(part, message.isReadOnly);
    } else if (message.type === 'txnVote') {
      if (parts.get(part) === false && times.entry(partition, message.token) > at)
        return `${part} voted ${when}, before its intent ${formatVersion(message.token)} was committed`;
    } else if (message.type === 'txnResolve' && message.token !== null) {
      if (times.decision(attempt) > at)
        return `${part} was resolved ${when}, before its decision was committed`;
    } else if (message.type === 'txnResolve' || message.type === 'txnResolved') {
      const action = message.type === 'txnResolve' ? 'aborted' : 'acknowledged';
      if ((times.resolve(attempt, partition) ?? at) > at)
        return `${part} commits, but was ${action} ${when}, before its resolve was committed`;
    }
  }
  return undefined;
}
