/**
 * Static bearer tokens, which an administrator issues to applications. The cluster stores only their hashes.
 */
import { createHash, randomBytes } from 'node:crypto';

const tokenPattern = /^kv_[\w-]{43}$/;

/**
 * Generates a static bearer token from 32 random bytes. Such a token is too random to be guessed, so its hash
 * can safely be stored without a salt.
 */
export function generateToken(): string {
  return `kv_${randomBytes(32).toString('base64url')}`;
}

/** Whether `text` has the format of a static token. */
export function isStaticToken(text: string): boolean {
  return tokenPattern.test(text);
}

/** Returns the token's SHA-256 hash in hexadecimal, as used in `tokenSha256`. */
export function hashToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}
