/**
 * The reference model of listings, range deletes, history, export and watches. It has no pages and no
 * transports: `Session` reduces every page size, SSE and long polling to the same outcome.
 */
import { expect } from '@jest/globals';
import {
  countDefined,
  remainderOf,
  tagOf,
  type Operation,
  type Request,
  type Violations,
} from './messages.js';
import { bytesOf, compareBytes, type Change, type Entry, type ReferenceStore } from './reference-store.js';

const rangeParameters = ['prefix', 'start', 'end'];

function validateRange({ query: { prefix, start = '', end } }: Request): Violations {
  return [
    prefix !== undefined && (start !== '' || end !== undefined) && 400,
    end !== undefined && compareBytes(start, end) >= 0 && 400,
  ];
}

function entriesIn(
  { query: { prefix, start = '', end } }: Request,
  store: ReferenceStore,
): [string, Entry][] {
  const isInRange = (key: string) =>
    compareBytes(key, start) >= 0 && (end === undefined || compareBytes(key, end) < 0);
  return store.list(prefix).filter(([key]) => isInRange(key));
}

const list: Operation = {
  parameters: [
    ...rangeParameters,
    'after',
    'limit',
    'reverse',
    'delimiter',
    'values',
    'count',
    'consistency',
    'includeTtl',
  ],
  validate(request) {
    const { count, limit, reverse, delimiter, values, includeTtl, consistency } = request.query;
    return [
      ...validateRange(request),
      count === 'true' && countDefined(limit, reverse, delimiter, values) > 0 && 400,
      includeTtl === 'true' &&
        (count === 'true' || delimiter !== undefined || consistency === 'eventual') &&
        400,
    ];
  },
  apply(request, store) {
    const { prefix = '', count, reverse, delimiter, values, includeTtl } = request.query;
    const entries = entriesIn(request, store);
    if (count === 'true') return { status: 200, count: entries.length };
    const rows = new Map<string, object>();
    for (const [key, { content, version, ttl }] of entries) {
      const at = delimiter === undefined ? -1 : key.indexOf(delimiter, prefix.length);
      const level = key.slice(0, at + (delimiter?.length ?? 0));
      const expiresIn = remainderOf(includeTtl === 'true' ? ttl : undefined);
      if (at >= 0) rows.set(level, { prefix: level });
      else
        rows.set(key, {
          key,
          version,
          expiresIn,
          ...(values === 'true' ? content : { contentType: content.contentType }),
        });
    }
    return { status: 200, keys: reverse === 'true' ? [...rows.values()].reverse() : [...rows.values()] };
  },
};

const deleteRange: Operation = {
  parameters: [...rangeParameters, 'all', 'dryRun'],
  // Every generated request has a range.
  validate: (request) => [...validateRange(request), request.query.all === 'true' && 400],
  apply(request, store) {
    const keys = entriesIn(request, store).map(([key]) => key);
    if (request.query.dryRun === 'true') return { status: 200, count: keys.length };
    for (const key of keys) store.delete(key);
    return { status: 200, deleted: keys.length, complete: true };
  },
};

const history: Operation = {
  parameters: ['key', 'limit', 'after', 'values', 'includeTtl'],
  apply({ query: { key = '', values, includeTtl } }, store) {
    const versions = store.changesOf(key).map(({ version, content, created, isExpiring }) => {
      if (content === undefined) return { version, deleted: true };
      const bytes = bytesOf(content).length;
      const expiring = includeTtl === 'true' && isExpiring === true ? true : undefined;
      return {
        version,
        created,
        expiring,
        bytes,
        ...(values === 'true' ? content : { contentType: content.contentType }),
      };
    });
    return { status: 200, key, versions: versions.reverse() };
  },
};

const exportKeys: Operation = {
  parameters: [...rangeParameters, 'omitExpiring', 'limit', 'after'],
  validate: validateRange,
  apply(request, store) {
    const rows = entriesIn(request, store).map(([key, { content, version, ttl, hold }]) => {
      const expiresAt = ttl === undefined ? undefined : expect.any(String);
      const isDelayedJob = hold !== undefined && hold.policy === undefined && tagOf(key) !== undefined;
      const notBefore = isDelayedJob ? expect.any(String) : undefined;
      return { key, ...content, version, ttl: remainderOf(ttl), expiresAt, notBefore };
    });
    const omitsExpiring = request.query.omitExpiring === 'true';
    const keys = rows.filter((row) => !omitsExpiring || row.ttl === undefined);
    return { status: 200, keys, omitted: rows.length - keys.length };
  },
};

/** Returns the events for changes. Watches order changes per key only, so events are sorted by key. */
export function eventsOf(changes: Change[], hasValues: boolean): object[] {
  return [...changes]
    .sort((a, b) => compareBytes(a.key, b.key))
    .map(({ key, version, content, expired }) =>
      content === undefined
        ? { key, version, deleted: true, expired }
        : { key, version, ...(hasValues && content) },
    );
}

const watch: Operation = {
  parameters: ['key', 'prefix', 'values', 'initial', 'since', 'wait'],
  validate: ({ query: { key, prefix, initial, wait } }) => [
    countDefined(key, prefix) === 0 && 400,
    initial === 'true' && wait !== undefined && 400,
  ],
  apply({ query: { key, prefix, values, initial, since } }, store) {
    const state = initial === 'true' ? store.list().map(([name, entry]) => ({ key: name, ...entry })) : [];
    // The only generated cursor is the one from before the first step.
    const changes = (since === undefined ? state : store.changes).filter(
      (change) => change.key === key || (prefix !== undefined && change.key.startsWith(prefix)),
    );
    return { status: 200, events: eventsOf(changes, values === 'true') };
  },
};

export const rangeOperations = { list, deleteRange, history, export: exportKeys, watch };
