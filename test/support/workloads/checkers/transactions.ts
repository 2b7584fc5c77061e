/** Checks the transactions of a workload history together with the plain calls on their keys. */
import type { Finding } from '../../../simulation/checkers/history.js';
import { observations, type History, type Write } from '../history.js';
import type { KeyRead, TransactionRecord } from '../transaction-history.js';
import { keyWritesOf } from '../transaction-request.js';
import { checkStrictSerializability } from './serializability.js';

/** Checks that all calls on the keys that transactions have used are strictly serializable. */
export function checkTransactions(history: History): Finding {
  const records = [...history.transactions];
  const keys = new Set(records.flatMap(({ reads, writes }) => [...reads, ...writes].map(({ key }) => key)));
  for (const write of history.writes)
    if (write.transaction === undefined && keys.has(write.key)) records.push(recordOf(write));
  for (const { key, start, end, row } of observations(history)) {
    if (!keys.has(key)) continue;
    const id = `the read of ${key} at ${end.toFixed(3)}`;
    records.push({ id, start, end, outcome: 'committed', reads: [{ key, row }], writes: [] });
  }
  return checkStrictSerializability(records);
}

function recordOf(write: Write): TransactionRecord {
  const { kind, key, start, end, outcome } = write;
  const call = { id: write.value ?? `the ${kind} of ${key} at ${start.toFixed(3)}`, start, end };
  if (outcome === 'absent') return { ...call, outcome: 'committed', reads: [{ key, row: null }], writes: [] };
  return {
    ...call,
    outcome: ({ applied: 'committed', nothing: 'aborted', unknown: 'unknown' } as const)[outcome],
    reads: conditionOf(write),
    writes: keyWritesOf([write]),
  };
}

function conditionOf({ key, condition }: Write): KeyRead[] {
  if (condition === undefined) return [];
  return [{ key, row: condition === 'absent' ? null : { version: condition } }];
}
