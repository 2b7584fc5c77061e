/** The layout of a queue's keys, as described in the API reference. */

/** The text that follows the queue's prefix in the key of a dead-lettered job, as in `{mails}/~dead/…`. */
export const deadLetterSegment = '~dead/';

/** Returns the key that a dead-lettered job had in its queue, or undefined for any other key. */
export function originalJobKey(key: string): string | undefined {
  const at = key.lastIndexOf(deadLetterSegment);
  const rest = /^(.*)~[\da-z]+-[\da-z]+$/s.exec(key.slice(at + deadLetterSegment.length))?.[1];
  return at < 0 || rest === undefined ? undefined : key.slice(0, at) + rest;
}
