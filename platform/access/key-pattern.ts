/** Key patterns in access rules: either an exact key, or a prefix followed by `*`. */
import { Buffer } from 'node:buffer';
import { keyBytesUpperBound } from '../../core/limits.js';
import { singleKeyRange } from '../../core/access/permissions.js';
import { rangeOfPrefix, type KeyRange } from '../../core/protocol/model/key-range.js';

/** Placeholder in a pattern for the namespace of the calling ServiceAccount. */
export const namespacePlaceholder = '{namespace}';
/**
 * Matches a `{namespace}` placeholder that is followed by text that could be part of a namespace name. Such
 * patterns are unsafe: `{namespace}-*`, for example, would give the namespace `shop` access to the keys of
 * `shop-prod`.
 */
const ambiguousPlaceholder = /\{namespace\}(?:[-a-z\d*]|\{namespace\})/;

/**
 * Validates a key pattern of an access rule, such as `shop/*`. Returns '' if the pattern is valid. Otherwise,
 * returns the end of an error sentence, such as "is not valid Unicode".
 */
export function validateKeyPattern(pattern: string): string {
  const star = pattern.indexOf('*');
  if (pattern === '') return `is empty: use '*' to match all keys`;
  if (star >= 0 && star < pattern.length - 1) return `has a * that is not at its end`;
  if (pattern.includes('\0')) return 'contains a zero byte, which keys cannot contain';
  if (ambiguousPlaceholder.test(pattern))
    return `would let one namespace match the keys of another: follow ${namespacePlaceholder} with a delimiter such as /`;
  if (Buffer.from(pattern).toString() !== pattern) return 'is not valid Unicode';
  return Buffer.byteLength(pattern) > keyBytesUpperBound ? `is longer than ${keyBytesUpperBound} bytes` : '';
}

/**
 * Returns the key range of a pattern. Matching is bytewise and case-sensitive: `shop/*` excludes `shopping`.
 */
export function keyPatternRange(pattern: string): KeyRange {
  const isPrefix = pattern.endsWith('*');
  const bytes = Buffer.from(isPrefix ? pattern.slice(0, -1) : pattern);
  return isPrefix ? rangeOfPrefix(bytes) : singleKeyRange(bytes);
}
