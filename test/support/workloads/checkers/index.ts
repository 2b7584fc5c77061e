/** All checkers of a workload history. Each is a pure function that returns a violation or undefined. */
import type { Finding } from '../../../simulation/checkers/history.js';
import type { History } from '../history.js';
import { checkAttempts, checkClaims, checkNoLostJob } from './jobs.js';
import { checkExclusion } from './locks.js';
import { checkTransactions } from './transactions.js';
import { checkBoundedLateness, checkNeverDropped, checkNeverEarly } from './ttl.js';
import { checkFinalViews, checkWatchCompleteness, checkWatchFreshness, checkWatchOrder } from './watch.js';
import { checkApplied, checkBalances, checkCounters, checkRangeDeletes, checkRegisters } from './writes.js';

const checkers: Record<string, (history: History, now: number) => Finding> = {
  'client error': ({ unexpectedErrors }) => unexpectedErrors[0],
  'applied field': checkApplied,
  'watch order': checkWatchOrder,
  'watch completeness': checkWatchCompleteness,
  'watch freshness': checkWatchFreshness,
  'watch state': checkFinalViews,
  'TTL early': checkNeverEarly,
  'TTL dropped': checkNeverDropped,
  'TTL late': checkBoundedLateness,
  'lock exclusion': checkExclusion,
  'lost job': checkNoLostJob,
  'job claims': checkClaims,
  'job attempts': checkAttempts,
  counters: checkCounters,
  transactions: checkBalances,
  serializability: checkTransactions,
  'range delete': checkRangeDeletes,
  linearizability: checkRegisters,
};

/** Returns the violations in a history that ends at `now`, at most one per checker. */
export function findViolations(history: History, now: number): { checker: string; reason: string }[] {
  return Object.entries(checkers).flatMap(([checker, check]) => {
    const reason = check(history, now);
    return reason === undefined ? [] : [{ checker, reason }];
  });
}
