/**
 * The cluster key: the shared secret with which the processes of a cluster authenticate their connections to
 * each other.
 *
 * The key text has one key per line, as 64 hexadecimal digits, and two lines during a rotation. Incoming
 * connections may use either key, and outgoing connections try the first key first. To rotate, add the new
 * key as the first line. Remove the old key once every process has reloaded the text.
 */
import { createHash, randomBytes } from 'node:crypto';

export interface ClusterKey {
  /** A hash that identifies the key without revealing it. */
  identity: string;
  secret: Buffer;
}

/** The cluster key is missing or invalid. The message describes what to fix. */
export class ClusterKeyError extends Error {
  override readonly name = 'ClusterKeyError';
}

const keyBytes = 32;
const maxKeys = 2;
const keyPattern = /^[0-9a-f]{64}$/i;

export class ClusterKeys {
  private text: string | null = null;
  private keys: readonly ClusterKey[] = [];

  /** The keys, with the preferred one first. Empty until the first call to `replace`. */
  get all(): readonly ClusterKey[] {
    return this.keys;
  }

  /**
   * Returns the key for the given connection attempt, counted from 0. Attempts cycle through the keys,
   * because during a key rotation the peer may have only one of them.
   *
   * @throws {@link ClusterKeyError} if no key has been loaded.
   */
  forAttempt(attempt: number): ClusterKey {
    const key = this.keys[attempt % this.keys.length];
    if (key === undefined) throw new ClusterKeyError('the cluster key has not been loaded');
    return key;
  }

  secretOf(identity: string): Buffer | null {
    return this.keys.find((key) => key.identity === identity)?.secret ?? null;
  }

  /**
   * Replaces the keys with those in `text`. Returns whether the text has changed.
   *
   * @param source - Where the text was read from, for the error message.
   * @throws ClusterKeyError if the text is invalid, in which case the keys are unchanged.
   */
  replace(text: string, source: string): boolean {
    if (text === this.text) return false;
    const lines = text.split('\n').map((line) => line.trim());
    const secrets = lines.filter((line) => line !== '');
    if (secrets.length < 1 || secrets.length > maxKeys || !secrets.every((line) => keyPattern.test(line))) {
      throw new ClusterKeyError(`${source} must contain one or two lines of 64 hexadecimal digits`);
    }
    this.text = text;
    this.keys = secrets.map((line) => toClusterKey(Buffer.from(line, 'hex')));
    return true;
  }
}

/** Generates a random key and returns it as a line of text. */
export function generateClusterKey(): string {
  return `${randomBytes(keyBytes).toString('hex')}\n`;
}

function toClusterKey(secret: Buffer): ClusterKey {
  return { identity: createHash('sha256').update(secret).digest('hex').slice(0, 16), secret };
}
