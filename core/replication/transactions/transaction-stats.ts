/** Statistics of cross-partition transactions. They are read on demand for metrics and never affect a decision. */

/**
 * Reasons why the coordinator partition aborts an attempt.
 *
 * - `conflict`: a key was locked, or a read lock was lost. The transaction restarts.
 * - `large_result`: the values that it reads need a larger memory reservation. The transaction restarts.
 * - `rejected`: a condition or an operation failed, or the result is too large.
 * - `duplicate`: another request has used its idempotency key.
 * - `timeout`: it was not decided in time.
 * - `unavailable`: a primary changed, was unreachable or was handing over its partition.
 * - `overloaded`: a queue or a memory limit was full.
 * - `disk_full`: a partition had too little disk space.
 */
export const transactionAbortReasons = [
  'conflict',
  'large_result',
  'rejected',
  'duplicate',
  'timeout',
  'unavailable',
  'overloaded',
  'disk_full',
] as const;
export type TransactionAbortReason = (typeof transactionAbortReasons)[number];

/** Counters since the start of the process. */
export class TransactionStats {
  /** Transactions that this worker has decided to commit. */
  commits = 0;
  /** Transactions that this worker has completed successfully without changing a key. */
  reads = 0;
  /** Attempts that this worker has aborted, by reason. */
  readonly aborts = Object.fromEntries(transactionAbortReasons.map((reason) => [reason, 0])) as Record<
    TransactionAbortReason,
    number
  >;
  /** Requests of any kind that found a key locked on this worker, and had to wait or restart. */
  conflicts = 0;
  /** Attempts that this worker has started after an earlier attempt of the same request was aborted. */
  restarts = 0;
  /** Inquiries about the outcome of an attempt that this worker has sent as a participant. */
  inquiries = 0;
  /** Intents and commit records that this worker has found when it became a primary. */
  recoveredIntents = 0;
  recoveredRecords = 0;
}

/** The unfinished transactions in the partitions that a worker leads. */
export interface OpenTransactions {
  /** The unresolved intents. `ageMs` is measured in log time, so it continues across a failover. */
  intents: { partition: number; coordinatorPartition: number; ageMs: number }[];
  /** Number of commit records that have not been deleted yet. */
  commitRecords: number;
}
