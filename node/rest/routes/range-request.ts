/** Parses the range and listing options of a multi-key request. Invalid input throws `malformed-query`. */
import { Buffer } from 'node:buffer';
import {
  commonPrefix,
  prefixUpperBound,
  minDataKey,
  rangeBoundAfterKey,
  keyspaceEnd,
  unreadKeyRange,
  rangeOfPrefix,
  type KeyRange,
} from '../../../core/protocol/model/key-range.js';
import { keyBytesUpperBound } from '../../../core/limits.js';
import { pageBytesMax, buildRangeQuery, type RangeQuery } from '../../../core/protocol/model/range-query.js';
import { maxDelimiterBytes } from '../../../core/protocol/messages/range-read.js';
import type { DeleteRangeCommand } from '../../service/operations/delete-range.js';
import type { ListCommand } from '../../service/operations/list.js';
import { malformedQueryError } from '../../service/write.js';
import { parseBooleanParameter, parseConsistency } from '../request-fields.js';

type Parameters = ReadonlyMap<string, string>;

export const maxRowsPerPage = 1_000;
export const rangeParameters = ['prefix', 'start', 'end'];
export const listParameters = [
  ...rangeParameters,
  ...['after', 'limit', 'reverse', 'delimiter', 'values', 'count', 'consistency', 'includeTtl'],
];

export const rangeDeleteParameters = [...rangeParameters, 'all', 'dryRun'];

export type RangeCommand = ListCommand | DeleteRangeCommand;

const noBytes = new Uint8Array(0);

/** Returns the key range selected by `prefix`, or by `start` and `end`, and the prefix common to its keys. */
function parseRange(parameters: Parameters): { range: KeyRange; prefix: Uint8Array } {
  const prefix = parseBytes(parameters, 'prefix');
  const start = parseBytes(parameters, 'start');
  const end = parseBytes(parameters, 'end');
  if (prefix !== null) {
    if (start !== null || end !== null)
      throw malformedQueryError('prefix cannot be combined with start or end');
    return { range: rangeOfPrefix(prefix), prefix };
  }
  const range = { start: start === null || start.length === 0 ? minDataKey : start, end };
  if (end !== null && Buffer.compare(range.start, end) >= 0)
    throw malformedQueryError('start must sort before end');
  return { range, prefix: commonPrefix(range) };
}

export function parseListCommand(parameters: Parameters): ListCommand {
  const query = parseListQuery(parameters);
  return { type: 'list', query, includeTtl: parseBooleanParameter(parameters, 'includeTtl') };
}

export function parseListQuery(parameters: Parameters): RangeQuery {
  const { range, prefix } = parseRange(parameters);
  const isReverse = parseBooleanParameter(parameters, 'reverse');
  const delimiter = parseBytes(parameters, 'delimiter', maxDelimiterBytes) ?? noBytes;
  if (parameters.has('delimiter') && delimiter.length === 0)
    throw malformedQueryError('delimiter must not be empty');
  const isCount = parseBooleanParameter(parameters, 'count');
  if (isCount && [...parameters.keys()].some((name) => pageOnlyParameters.has(name)))
    throw malformedQueryError(`count cannot be combined with ${[...pageOnlyParameters].join(', ')}`);
  const consistency = parseConsistency(parameters);
  // The delimiter applies after an explicit `prefix` only. With `start` and `end`, it applies to the entire
  // key.
  const grouping = { delimiter, prefix: parameters.has('prefix') ? prefix : noBytes };
  const query = { range, isReverse, consistency, ...grouping, limit: parseLimit(parameters) } as const;
  const wanted = isCount ? 'count' : parseBooleanParameter(parameters, 'values') ? 'values' : 'keys';
  return { ...afterRow(query, parseBytes(parameters, 'after')), wanted, bytesMax: pageBytesMax };
}

/**
 * Parses a request to delete a range of keys. With `dryRun=true`, returns a command that only counts the
 * keys.
 *
 * A range that covers all keys is rejected unless `all=true` is given. This guards against accidents, such as
 * `prefix=$NAME` in a script in which the variable is unset.
 */
export function parseRangeDelete(parameters: Parameters): RangeCommand {
  const { range } = parseRange(parameters);
  const isAll = range.end === null && Buffer.compare(range.start, minDataKey) === 0;
  const isConfirmed = parseBooleanParameter(parameters, 'all');
  if (isAll && !isConfirmed)
    throw malformedQueryError('this request would delete every key; specify all=true to confirm');
  if (!isAll && isConfirmed) throw malformedQueryError('all=true cannot be combined with a key range');
  if (!parseBooleanParameter(parameters, 'dryRun')) return { type: 'deleteRange', range };
  return { type: 'list', query: buildRangeQuery(range, maxRowsPerPage, 'count'), includeTtl: false };
}

const pageOnlyParameters = new Set(['after', 'limit', 'reverse', 'delimiter', 'values']);

type Page = Omit<RangeQuery, 'wanted' | 'bytesMax'>;

/**
 * Restricts a key listing to the keys that follow the previous page. `after` is the last item of that page,
 * or null for the first page. If that item is a group of keys such as `dir/` (in a listing with a delimiter),
 * the whole group is skipped.
 */
function afterRow(query: Page, after: Uint8Array | null): Page {
  if (after === null) return query;
  const { range, prefix, delimiter, isReverse } = query;
  const isCommonPrefix =
    delimiter.length > 0 &&
    after.length >= prefix.length + delimiter.length &&
    Buffer.from(after).subarray(-delimiter.length).equals(delimiter);
  const resumeAt = isCommonPrefix ? (prefixUpperBound(after) ?? keyspaceEnd) : rangeBoundAfterKey(after);
  // A common prefix can sort before `start` and still contain keys of the range.
  const inRange =
    Buffer.compare(resumeAt, range.start) > 0 && Buffer.compare(after, range.end ?? keyspaceEnd) < 0;
  if (!inRange)
    throw malformedQueryError('the after parameter is outside the range; use nextAfter of the previous page');
  return { ...query, range: unreadKeyRange(range, isReverse ? after : resumeAt, isReverse) };
}

function parseBytes(parameters: Parameters, name: string, bytesMax = keyBytesUpperBound): Buffer | null {
  const text = parameters.get(name);
  if (text === undefined) return null;
  const bytes = Buffer.from(text);
  if (bytes.length > bytesMax) throw malformedQueryError(`${name} must be at most ${bytesMax} bytes long`);
  if (bytes.includes(0)) throw malformedQueryError(`${name} contains a zero byte`);
  return bytes;
}

function parseLimit(parameters: Parameters): number {
  const text = parameters.get('limit') ?? String(maxRowsPerPage);
  const limit = /^\d{1,4}$/.test(text) ? Number(text) : 0;
  if (limit < 1 || limit > maxRowsPerPage)
    throw malformedQueryError(`limit must be an integer from 1 to ${maxRowsPerPage}`);
  return limit;
}
