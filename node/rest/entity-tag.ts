/**
 * Parses conditional request headers, whose entity tags are key versions (RFC 9110 sections 8.8.3 and 13.1).
 *
 * A well-formed tag that is not a valid version is not an error. It matches nothing.
 */
import { KvorumError } from '../../core/errors.js';
import type { Precondition, Version } from '../../core/protocol/model/operation.js';
import { parseVersion, type VersionList } from '../service/key-versions.js';
import { noWriteCondition } from '../service/write.js';

/** Maximum number of tags per header, limited by the peer protocol. */
const tagsMax = 256;
const listItem = /[\s,]*(?:(W\/)?"([\x21\x23-\x7e\x80-\xff]*)"\s*)?(?:,|$)/y;

/**
 * Parses an If-Match or If-None-Match header. If-Match uses strong comparison, so weak tags never match.
 * If-None-Match uses weak comparison, so `W/` is ignored. Throws `malformed-header`.
 */
export function parseEntityTagCondition(name: 'If-Match' | 'If-None-Match', value: string): VersionList {
  if (value.trim() === '*') return { versions: null };
  const versions: Version[] = [];
  let tags = 0;
  listItem.lastIndex = 0;
  while (listItem.lastIndex < value.length) {
    const match = listItem.exec(value);
    if (match === null) throw malformed(name, 'must be * or a list of entity tags such as "486597520-17"');
    const tag = match[2];
    if (tag === undefined) continue;
    tags += 1;
    if (tags > tagsMax) throw malformed(name, `must not list more than ${tagsMax} entity tags`);
    const version = match[1] !== undefined && name === 'If-Match' ? null : parseVersion(tag);
    if (version !== null) versions.push(version);
  }
  if (tags === 0) throw malformed(name, 'must not be empty');
  return { versions };
}

function malformed(name: string, reason: string): KvorumError {
  return new KvorumError('malformed-header', `${name}: ${reason}`);
}

/** Returns the precondition of a write. Throws `malformed-header` if both headers are present. */
export function parseWritePrecondition(ifMatch: string | null, ifNoneMatch: string | null): Precondition {
  if (ifMatch !== null && ifNoneMatch !== null)
    throw new KvorumError('malformed-header', 'If-Match and If-None-Match cannot be combined on a write');
  if (ifMatch !== null) return { type: 'ifMatch', ...parseEntityTagCondition('If-Match', ifMatch) };
  if (ifNoneMatch !== null)
    return { type: 'ifNoneMatch', ...parseEntityTagCondition('If-None-Match', ifNoneMatch) };
  return noWriteCondition;
}
