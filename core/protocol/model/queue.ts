/**
 * The keys of a queue. A queue is a key prefix, and its jobs are the keys with that prefix, in key order. Its
 * dead-letter queue is below the same prefix, so it shares the queue's partition, permissions and exports:
 *
 *   QUEUE REST                    a job
 *   QUEUE ~dead/ REST ~ SUFFIX    the same job after its last attempt has failed
 *
 * Claims and attempt counts are stored in the metadata of a job (`job-records.ts`).
 */
import { toKeyString } from '../wire/log-entry.js';
import type { Version } from './operation.js';
import { hasHashTag } from '../../ring/hash.js';

const seqDigits = 16;
/**
 * Matches the end of a job's key: the 16-digit job number and a suffix. The suffix is optional, because
 * stored and exported queues can contain jobs without it.
 */
const jobKeyEnd = /(0\d{15})(?:\.[\da-z-]{1,21})?$/;
/**
 * Maximum length of a queue name, in bytes. It is shorter than the key limit, because job keys
 * are derived from the name.
 */
export const maxQueueNameBytes = 966;
/** Maximum time for which a consumer can claim a job, in seconds. */
export const claimSecondsMax = 86_400;
/** The longest delay of a new job: 365 days. */
export const delaySecondsMax = 365 * 86_400;

const deadLetterSegment = '~dead/';
const deadLetterSuffix = /~[\da-z]+-[\da-z]+$/;

/** Converts a `toKeyString` string back to bytes. */
export function keyStringToBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/**
 * Returns the key of a newly appended job: the queue name, a 16-digit job number and a suffix.
 *
 * The number orders the job. It is the log position of the append, unless the queue contains a job with that
 * or a higher number, which happens after an import or a prefix restore from another cluster. The suffix
 * makes the key unique, because numbers recur after a restore: it is the epoch in base 36, followed by the
 * log position if the number differs from it.
 *
 * @param version - The version of the append.
 * @param lastNumber - An upper bound for the numbers of the queue's jobs; 0 for an empty queue.
 * @example
 * jobKey(queue, { epoch: 495_000_000, seq: 131 }, 0); // {thumbs}/0000000000000131.86pkg0
 */
export function jobKey(queue: Uint8Array, { epoch, seq }: Version, lastNumber: number): Uint8Array {
  const number = Math.max(seq, lastNumber + 1);
  const suffix = epoch.toString(36) + (number === seq ? '' : `-${seq.toString(36)}`);
  return keyStringToBytes(`${numberedKey(toKeyString(queue), number)}.${suffix}`);
}

function numberedKey(queue: string, number: number): string {
  return queue + String(number).padStart(seqDigits, '0');
}

/** Returns the key range of the jobs in `queue` whose job number is `from` or higher. */
export function jobKeyRangeFromNumber(
  queue: Uint8Array,
  from: number,
): { start: Uint8Array; end: Uint8Array } {
  const name = toKeyString(queue);
  return { start: keyStringToBytes(numberedKey(name, from)), end: keyStringToBytes(`${name}1`) };
}

/** Splits the text of a job key into queue name and job number. Returns null for other keys. */
export function parseJobKey(key: string): { queue: string; number: number } | null {
  const found = jobKeyEnd.exec(key);
  return found === null ? null : { queue: key.slice(0, found.index), number: Number(found[1]) };
}

/**
 * Returns whether `key` is a job that consumers of `queue` can claim. Dead-lettered jobs are excluded.
 */
export function belongsToQueue(queue: string, key: string): boolean {
  return key.startsWith(queue) && !key.includes(deadLetterSegment, queue.length);
}

/**
 * Returns the key at which a scan for jobs in `queue` should continue. If `from` is inside the queue's
 * dead-letter key range, the result is the end of that range. Otherwise the result is `from`.
 */
export function skipDeadLetters(queue: string, from: string): string {
  const prefix = queue + deadLetterSegment;
  return from.startsWith(prefix) ? `${prefix}\xff` : from;
}

/**
 * Returns the key under which a failed job is stored in the dead-letter queue. The key ends with the epoch
 * and sequence number of the write that moves the job. This suffix keeps the job from overwriting an earlier
 * dead-lettered job with the same original key.
 */
export function deadLetterKey(job: Uint8Array, queueBytes: number, { epoch, seq }: Version): Uint8Array {
  const text = toKeyString(job);
  const suffix = `~${epoch.toString(36)}-${seq.toString(36)}`;
  return keyStringToBytes(text.slice(0, queueBytes) + deadLetterSegment + text.slice(queueBytes) + suffix);
}

/** Returns the key that a dead-lettered job had in its queue, or null for any other key. */
export function deadLetterToJobKey(deadLetter: Uint8Array): Uint8Array | null {
  const text = toKeyString(deadLetter);
  const [at, suffixAt] = [text.lastIndexOf(deadLetterSegment), text.search(deadLetterSuffix)];
  // The tag must precede the segment, or the two keys could be in different partitions.
  if (at < 0 || suffixAt < 0 || !hasHashTag(deadLetter.subarray(0, at))) return null;
  return keyStringToBytes(text.slice(0, at) + text.slice(at + deadLetterSegment.length, suffixAt));
}
