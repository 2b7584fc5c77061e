/**
 * Formats and parses key versions (`epoch-seq`), and checks whether a key's version matches a condition such
 * as `If-Match`.
 */
import type { Version } from '../../core/protocol/model/operation.js';

/** Source of an unanchored regular expression that matches a key version in the form `epoch-seq`. */
export const versionPattern = '[1-9][0-9]{0,15}-[1-9][0-9]{0,15}';

/** Returns a version as `epoch-seq`. */
export function formatVersion(version: Version): string {
  return `${version.epoch}-${version.seq}`;
}

/** Parses `epoch-seq`, without quotes. Returns null if the text is not a version. */
export function parseVersion(text: string): Version | null {
  const match = /^([1-9]\d{0,15})-([1-9]\d{0,15})$/.exec(text);
  if (match === null) return null;
  const version = { epoch: Number(match[1]), seq: Number(match[2]) };
  return Number.isSafeInteger(version.epoch) && Number.isSafeInteger(version.seq) ? version : null;
}

/**
 * The key versions in a condition such as `If-Match`. If `versions` is null, any version matches as long as
 * the key exists, like `*` in HTTP.
 */
export interface VersionList {
  versions: Version[] | null;
}

/** Returns whether the current version of a key is in a list. An absent key (null) never is. */
export function matchesVersionList({ versions }: VersionList, current: Version | null): boolean {
  if (current === null) return false;
  return versions?.some(({ epoch, seq }) => epoch === current.epoch && seq === current.seq) ?? true;
}
