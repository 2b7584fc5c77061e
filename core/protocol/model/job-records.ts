/** The state of a job, which is stored in the metadata of its key. */
import { isRuleEnabled } from '../../safety-rules.js';
import { decode, encode, optional, safeIntegerCodec, struct, timeCodec } from '../wire/wire.js';
import { retryPolicyCodec, type RetryPolicy } from './retry-policy.js';
import type { RowMetadata } from './row-metadata.js';

export interface JobRecord {
  /** Number of deliveries so far, including the current one. */
  attempts: number;
  /** The retry policy of the current claim, or null if the job is not claimed. */
  policy: RetryPolicy | null;
  /** The log time at which the job entered its state, in milliseconds. */
  since: number;
}

export type JobState = 'ready' | 'delayed' | 'claimed';

/** The entry of a job in the job index. */
export interface IndexedJob {
  state: JobState;
  since: number;
}

/** The number of jobs in each state. `oldestReadyAt` is a log time, or Infinity if no job is ready. */
export type JobSummary = Record<JobState | 'oldestReadyAt', number>;

const recordCodec = struct({
  attempts: safeIntegerCodec,
  policy: optional(retryPolicyCodec),
  since: timeCodec,
});

export const encodeJobRecord = (record: JobRecord): Uint8Array => encode(recordCodec, record);

/** Returns the record of a job, or null for the metadata of any other key. */
export function jobRecordOf(metadata: RowMetadata | undefined): JobRecord | null {
  return metadata === undefined || metadata.job.length === 0 ? null : decode(recordCodec, metadata.job);
}

/** Returns whether a job is claimed or delayed. */
export function isJobUnavailable(metadata: RowMetadata | undefined): metadata is RowMetadata {
  return metadata !== undefined && metadata.releaseAt > 0;
}

export function isJobClaimed(metadata: RowMetadata | undefined): boolean {
  return Boolean(jobRecordOf(metadata)?.policy);
}

export function indexedJobOf(metadata: RowMetadata | undefined): IndexedJob {
  const { policy = null, since = 0 } = jobRecordOf(metadata) ?? {};
  if (policy === null) return { state: isJobUnavailable(metadata) ? 'delayed' : 'ready', since };
  return { state: isRuleEnabled('one-claim-per-job') ? 'claimed' : 'ready', since };
}

/** Returns the remaining delay of a job in milliseconds, or null if it is not delayed. */
export function remainingDelayMs(metadata: RowMetadata | undefined, logTime: number): number | null {
  const isDelayed = isJobUnavailable(metadata) && !isJobClaimed(metadata);
  return isDelayed ? Math.max(0, metadata.releaseAt - logTime) : null;
}
