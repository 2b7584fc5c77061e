/** Parses the query of `/v1/watch`. */
import { Buffer } from 'node:buffer';
import { keyBytesUpperBound } from '../../../core/limits.js';
import { toKeyString } from '../../../core/protocol/wire/entry.js';
import { invalidWatchError, type WatchCommand } from '../../service/watch/watch-command.js';
import { parseQueryLists } from '../key-path.js';

const parameters = ['key', 'prefix', 'values', 'initial', 'since', 'wait'];
/** Maximum keys and prefixes per stream. Multiplexing matters because browsers open only six connections. */
const watchedMax = 64;
const waitSecondsMax = 60;

/**
 * @param lastEventId - Takes precedence over `since`, because an `EventSource` reconnects with its original URL.
 * @throws KvorumError if the query is malformed.
 */
export function parseWatch(query: string, lastEventId: string | null): WatchCommand {
  const given = parseQueryLists(query, parameters);
  const watched = [
    ...(given.get('key') ?? []).map((text) => parseTarget(text, false)),
    ...(given.get('prefix') ?? []).map((text) => parseTarget(text, true)),
  ];
  if (watched.length === 0)
    throw invalidWatchError('specify key or prefix; use an empty prefix to watch all keys');
  if (watched.length > watchedMax) throw invalidWatchError(`specify at most ${watchedMax} keys and prefixes`);
  const hasLastId = lastEventId !== null && lastEventId !== '';
  const since = hasLastId ? lastEventId : singleValue(given, 'since');
  return {
    type: 'watch',
    watched,
    hasValues: parseFlag(given, 'values'),
    isInitial: parseFlag(given, 'initial'),
    since,
    waitMs: given.has('wait') ? parseWaitMs(singleValue(given, 'wait')) : null,
  };
}

function parseTarget(text: string, isPrefix: boolean): WatchCommand['watched'][number] {
  const bytes = Buffer.from(text);
  const isMalformed =
    bytes.length > keyBytesUpperBound || bytes.includes(0) || (bytes.length === 0 && !isPrefix);
  if (isMalformed)
    throw invalidWatchError(`a key must be 1 to ${keyBytesUpperBound} bytes long, without zero bytes`);
  return { text: toKeyString(bytes), isPrefix, bytes };
}

function singleValue(given: ReadonlyMap<string, readonly string[]>, name: string): string {
  const [value = '', ...others] = given.get(name) ?? [];
  if (others.length > 0) throw invalidWatchError(`${name} is given more than once`);
  return value;
}

function parseFlag(given: ReadonlyMap<string, readonly string[]>, name: string): boolean {
  const text = singleValue(given, name);
  if (text !== '' && text !== 'true' && text !== 'false')
    throw invalidWatchError(`${name} must be true or false`);
  return text === 'true';
}

/** Parses the `wait` parameter, given in seconds, and returns milliseconds. */
export function parseWaitMs(text: string): number {
  const seconds = /^\d{1,2}$/.test(text) ? Number(text) : Infinity;
  if (seconds > waitSecondsMax)
    throw invalidWatchError(`wait must be a whole number of seconds up to ${waitSecondsMax}`);
  return seconds * 1_000;
}
