/** The state of a job, which is stored in the metadata of its key. */
import { decode, encode, optional, safeIntegerCodec, struct, u16 } from '../wire/wire.js';
import { retryPolicyCodec, type RetryPolicy } from './retry-policy.js';
import type { RowMetadata } from './row-metadata.js';

export interface JobRecord {
  /** Number of deliveries so far, including the current one. */
  attempts: number;
  /**
   * The queue name length and retry policy that were recorded when a consumer claimed the job. Null if the
   * job is not claimed.
   */
  delivery: JobDelivery | null;
}

/** The parameters of the claim that delivered a job. They decide what happens if the attempt fails. */
export interface JobDelivery {
  /** Length of the queue name, which is a prefix of the job's key. */
  queueBytes: number;
  policy: RetryPolicy;
}

const recordCodec = struct({
  attempts: safeIntegerCodec,
  delivery: optional(struct({ queueBytes: u16, policy: retryPolicyCodec })),
});

export const encodeJobRecord = (record: JobRecord): Uint8Array => encode(recordCodec, record);

/** Returns the state of a job. A job that was never delivered has none stored. */
export function jobRecordOf(metadata: RowMetadata | undefined): JobRecord {
  if (metadata === undefined || metadata.job.length === 0) return { attempts: 0, delivery: null };
  return decode(recordCodec, metadata.job);
}

/** Returns whether a job is claimed or delayed. */
export function isJobUnavailable(metadata: RowMetadata | undefined): metadata is RowMetadata {
  return metadata !== undefined && metadata.releaseAt > 0;
}

/** Returns the remaining delay of a job in milliseconds, or null if it is not delayed. */
export function remainingDelayMs(metadata: RowMetadata | undefined, logTime: number): number | null {
  const isDelayed = isJobUnavailable(metadata) && jobRecordOf(metadata).delivery === null;
  return isDelayed ? Math.max(0, metadata.releaseAt - logTime) : null;
}
