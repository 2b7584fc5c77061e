/**
 * The secret that the processes of one cluster share, so that nobody else can open a stream to them: one or
 * two lines, each of 64 hexadecimal digits. The first is spoken, both are understood: a new key goes on top,
 * and the old one leaves once every process has read the lines again.
 */
import { createHash, randomBytes } from 'node:crypto';

export interface ClusterKey {
  /** Tells which key it is, and nothing about it. */
  identity: string;
  secret: Buffer;
}

/** A person can put it right: the message says how. */
export class ClusterKeyError extends Error {
  override readonly name = 'ClusterKeyError';
}

const keyBytes = 32;
const keysMax = 2;
const keyPattern = /^[0-9a-f]{64}$/i;

export class ClusterKeys {
  private text: string | null = null;
  private keys: readonly ClusterKey[] = [];

  /** The one to speak first; none before the first `replace`. */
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
   * Answers whether that is another text than before; the keys stay as they are if it cannot be used.
   * `source`: what it was read from, for the message.
   * @throws ClusterKeyError
   */
  replace(text: string, source: string): boolean {
    if (text === this.text) return false;
    const lines = text.split('\n').filter((line) => line.trim() !== '');
    const secrets = lines.map((line) => line.trim());
    if (secrets.length < 1 || secrets.length > keysMax || !secrets.every((line) => keyPattern.test(line))) {
      throw new ClusterKeyError(`${source} must hold one or two lines of 64 hexadecimal digits`);
    }
    this.text = text;
    this.keys = secrets.map((line) => keyOf(Buffer.from(line, 'hex')));
    return true;
  }
}

/** A line for a new one. */
export function newKeyLine(): string {
  return `${randomBytes(keyBytes).toString('hex')}\n`;
}

function keyOf(secret: Buffer): ClusterKey {
  return { identity: createHash('sha256').update(secret).digest('hex').slice(0, 16), secret };
}
