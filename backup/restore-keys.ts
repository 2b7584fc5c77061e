/**
 * Restores keys from a backup into a running cluster. Both the CLI and the workers use this module, and each
 * supplies its own function for writing the keys.
 *
 * This module must not import the code that reads backup files, because every worker would then load that
 * code.
 */
import { setTimeout as pause } from 'node:timers/promises';
import {
  addKeyRestoreCounts,
  emptyKeyRestoreCounts,
  maxReportedSampleKeys,
  type KeyRestoreCounts,
} from '../core/backup/key-restore-message.js';

/** A restored row, in the format that `/v1/import` accepts. */
export interface RestoredRow {
  key: string;
  value?: string;
  valueBase64?: string;
  contentType?: string;
  /** Remaining TTL in seconds. */
  ttl?: number;
  /** The expiry time in RFC 3339 format, so that the time until the row is written does not extend the TTL. */
  expiresAt?: string;
  /** The time at which a delayed job becomes available, in RFC 3339 format. */
  notBefore?: string;
}

/** One batch of restored rows. */
export interface RestoredRowBatch {
  rows: RestoredRow[];
  /** Number of partitions that are complete after this batch. */
  completedPartitions: number;
  /** Number of keys skipped since the previous batch because they have expired. */
  expired: number;
}

/** Thrown when keys cannot be read from a backup. The message is written for the user. */
export class KeyReaderError extends Error {
  override readonly name = 'KeyReaderError';

  constructor(
    message: string,
    /** Whether the failure is transient, so that a retry may succeed. */
    readonly isTransient: boolean,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/**
 * Example keys that differed between the cluster and the backup, grouped by what the restore did:
 * - `created`: the key was missing and was restored.
 * - `replaced`: the key had a different value, which was overwritten.
 * - `skipped`: the key had a different value, which was left unchanged.
 */
type KeySamples = Record<'created' | 'replaced' | 'skipped', readonly string[]>;

/** The cumulative result of a key restore. */
export interface KeyRestoreTotals {
  counts: KeyRestoreCounts;
  samples: KeySamples;
}

/** The result of writing one batch, as `/v1/import` reports it. */
interface KeyBatchResult extends Record<
  'created' | 'replaced' | 'unchanged' | 'skipped' | 'expired',
  number
> {
  sampleKeys: KeySamples;
}

/**
 * Callbacks through which a restore writes keys from a backup into a running cluster and reports its
 * progress.
 */
export interface KeyRestoreDestination {
  /** Writes a non-empty batch of restored keys to the cluster. */
  write(rows: readonly RestoredRow[]): Promise<KeyBatchResult>;
  /** Called after each batch with the totals so far and the number of completed partitions. */
  onProgress(totals: KeyRestoreTotals, partitionsDone: number): void;
}

/**
 * Writes the batches of backed-up keys from `source` to `sink`, and returns the total counts.
 *
 * To limit the load on the cluster, the function pauses after each batch for as long as that batch took to
 * write.
 */
export async function restoreKeys(
  source: AsyncIterable<RestoredRowBatch>,
  sink: KeyRestoreDestination,
): Promise<KeyRestoreTotals> {
  const samples = { created: [], replaced: [], skipped: [] };
  let totals: KeyRestoreTotals = { counts: emptyKeyRestoreCounts, samples };
  for await (const { rows, completedPartitions, expired } of source) {
    const startedAtMs = performance.now();
    totals = { ...totals, counts: { ...totals.counts, ended: totals.counts.ended + expired } };
    if (rows.length > 0) totals = addBatch(totals, await sink.write(rows));
    sink.onProgress(totals, completedPartitions);
    await pause(performance.now() - startedAtMs);
  }
  return totals;
}

function addBatch(totals: KeyRestoreTotals, batch: KeyBatchResult): KeyRestoreTotals {
  const { created, replaced, unchanged: equal, skipped: kept, expired: ended, sampleKeys } = batch;
  const counts = addKeyRestoreCounts(totals.counts, { created, replaced, equal, kept, ended });
  const samples = { ...totals.samples };
  for (const outcome of ['created', 'replaced', 'skipped'] as const)
    samples[outcome] = [...samples[outcome], ...sampleKeys[outcome]].slice(0, maxReportedSampleKeys);
  return { counts, samples };
}
