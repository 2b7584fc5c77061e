/**
 * The keys of a queue. The key of a job is the queue's name followed by a job ID, so it determines exactly one
 * queue. The dead-letter queue is a queue below the same prefix, and shares the partition, permissions and exports:
 *
 *   QUEUE ID                    a job
 *   QUEUE ~dead/ ID ~ SUFFIX    the same job after its last attempt has failed
 *
 * Claims and attempt counts are stored in the metadata of a job (`job-records.ts`).
 */
import { assert } from '../../assert.js';
import { toKeyString, keyStringToBytes } from '../wire/log-entry.js';
import type { Version } from './operation.js';
import { hasHashTag } from '../../ring/hash.js';

const seqDigits = 16;
/**
 * Matches the start of a job ID: a 16-digit number, which ends the key or is followed by a suffix, `[.~][\w~-]+`.
 * A generated ID has exactly one dot, so no part of the queue's name can be taken for it.
 */
const jobIdStart = /(?:0\d|10)\d{14}(?:[.~].|$)/;
/** Matches a key up to the last character that cannot follow the first character of a suffix. */
const beforeSuffix = /^.*[^\w~-]/s;
const tagged = /^[^{]*\{[^}]+\}/;
/**
 * Maximum length of a queue name, in bytes. It is shorter than the key limit, because job keys
 * are derived from the name.
 */
export const maxQueueNameBytes = 966;
/** Maximum time for which a consumer can claim a job, in seconds. */
export const claimSecondsMax = 86_400;

/**
 * Size limit, in bytes, for a log entry that returns several jobs to their queues. It applies to the total
 * size of the values written. An entry with only one job may be larger.
 */
export const releasedBytesMax = 1024 * 1024;
/** The longest delay of a new job: 365 days. */
export const delaySecondsMax = 365 * 86_400;

const deadLetterSegment = '~dead/';
const deadLetterSuffix = /~[\da-z]+-[\da-z]+$/;

/**
 * Returns the key of a newly appended job: the queue name, a 16-digit job number and a suffix.
 *
 * The number orders the job. It is the log position of the append, unless the queue contains a job with that
 * or a higher number, which happens after an import or a prefix restore from another cluster. The suffix
 * makes the key unique, because numbers recur after a restore: it is the epoch in base 36, followed by the
 * log position if the number differs from it.
 *
 * @param version - The version of the append.
 * @example
 * jobKey(queue, { epoch: 495_000_000, seq: 131 }, 131); // {thumbs}/0000000000000131.86pkg0
 */
export function jobKey(queue: string, { epoch, seq }: Version, number: number): string {
  const suffix = epoch.toString(36) + (number === seq ? '' : `-${seq.toString(36)}`);
  return `${queue}${String(number).padStart(seqDigits, '0')}.${suffix}`;
}

/** Splits the `toKeyString` of a job's key into its queue and ID. Returns null for other keys. */
export function parseJobKey(key: string): { queue: string; id: string } | null {
  if (!key.includes('}') || !tagged.test(key)) return null;
  // A single expression for the ID and its suffix would take quadratic time on a key with many numbers.
  const from = Math.max(0, (beforeSuffix.exec(key)?.[0].length ?? 0) - seqDigits - 1);
  const at = from + key.slice(from).search(jobIdStart);
  return at < from ? null : { queue: key.slice(0, at), id: key.slice(at) };
}

/** Like {@link parseJobKey}, but avoids the conversion for keys that cannot be jobs. */
export function parseJobKeyBytes(key: Uint8Array): ReturnType<typeof parseJobKey> {
  return key.length > seqDigits && hasHashTag(key) ? parseJobKey(toKeyString(key)) : null;
}

/**
 * Returns the number that later jobs must exceed. IDs that start with 1 do not count: they only leave room for new
 * jobs after a client has written the highest number.
 */
export function jobNumberOf(id: string): number {
  return id.startsWith('0') ? Number(id.slice(0, seqDigits)) : 0;
}

export function deadLetterQueueOf(queue: string): string {
  return queue + deadLetterSegment;
}

/**
 * Returns the key under which a failed job is stored in the dead-letter queue. The key ends with the epoch
 * and sequence number of the write that moves the job. This suffix keeps the job from overwriting an earlier
 * dead-lettered job with the same original key.
 */
export function deadLetterKey(job: Uint8Array, { epoch, seq }: Version): Uint8Array {
  const name = parseJobKeyBytes(job);
  assert(name !== null, 'only a job can be dead-lettered');
  const suffix = `~${epoch.toString(36)}-${seq.toString(36)}`;
  return keyStringToBytes(deadLetterQueueOf(name.queue) + name.id + suffix);
}

/** Returns the key that a dead-lettered job had in its queue, or null for any other key. */
export function deadLetterToJobKey(deadLetter: Uint8Array): Uint8Array | null {
  const text = toKeyString(deadLetter);
  const [at, suffixAt] = [text.lastIndexOf(deadLetterSegment), text.search(deadLetterSuffix)];
  // The tag must precede the segment, or the two keys could be in different partitions.
  if (at < 0 || suffixAt < 0 || !hasHashTag(deadLetter.subarray(0, at))) return null;
  return keyStringToBytes(text.slice(0, at) + text.slice(at + deadLetterSegment.length, suffixAt));
}
