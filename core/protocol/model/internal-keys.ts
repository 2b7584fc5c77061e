/** Internal keys start with a zero byte, which the key of a client cannot contain. */

/** Returns whether a key is internal bookkeeping, such as an intent, as opposed to user data. */
export function isInternalKey(key: string): boolean {
  return key.charCodeAt(0) === 0;
}

/** A key that never exists. A log entry that only records the current time deletes it. */
export const clockTickPlaceholderKey = Uint8Array.of(0, 0x74);
