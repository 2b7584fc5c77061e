/** The IDs that match the responses of other workers to this worker's requests. */
import { keyStringToBytes } from '../../../core/protocol/wire/log-entry.js';
import { hashBytes } from '../../../core/ring/hash.js';

/**
 * Returns the ID of a process's first request: 52 bits of a hash of its random boot ID. A peer can respond to a
 * request from before a restart, and that response must match no current request. A clock or the boot count would
 * not ensure this, because both can go back.
 */
export function firstRequestId(bootId: string): number {
  const { high, low } = hashBytes(keyStringToBytes(bootId));
  return (high >>> 12) * 2 ** 32 + (low >>> 0);
}
