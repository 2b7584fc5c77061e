/** Client cases for key ranges, watch cursors and mirror notifications. */
import {
  count,
  deleteKeys,
  InvalidRequestError,
  list,
  listKeys,
  mirror,
  watch,
  watchKeys,
} from '@kvorum/client';
import { until } from '../../support/until.js';
import { equal, throws, type ClientCase } from './case-checks.js';

async function keysOf(rows: AsyncIterable<{ key: string }>): Promise<string> {
  const keys = [];
  for await (const { key } of rows) keys.push(key);
  return keys.join(' ');
}

export const rangeCases: readonly ClientCase[] = [
  {
    name: 'lists and counts a range without leaving the collection',
    async run(kv) {
      for (const key of ['m.', 'm/a', 'm/b', 'm/c', 'm/😀', 'm0']) await kv.put(key, '');
      const inner = kv.collection('m/');
      equal(await keysOf(list(inner, { start: 'b' })), 'b c 😀');
      equal(await keysOf(listKeys(inner, { end: 'c', reverse: true })), 'b a');
      equal(await keysOf(list(inner, { limit: 3, pageSize: 2 })), 'a b c');
      equal(await keysOf(list(inner, { after: 'bb', limit: 1 })), 'c');
      equal(await count(inner, { start: 'b', end: 'd' }), 2);
      for (const options of [
        { limit: 0 },
        { start: 'b', end: 'a' },
        { prefix: 'a', end: 'b' },
        { end: 'b', delimiter: '/' },
      ])
        await throws(InvalidRequestError, () => keysOf(listKeys(inner, options)));
    },
  },
  {
    name: 'paginates with a delimiter that overlaps the prefix',
    async run(kv) {
      for (const key of ['n::', 'n::x', 'n::y']) await kv.put(key, '');
      equal(await keysOf(listKeys(kv, { prefix: 'n:', delimiter: '::', pageSize: 1 })), 'n:: n::x n::y');
    },
  },
  {
    name: 'deletes only the selected range, and nothing in a dry run',
    async run(kv) {
      for (const key of ['m/a', 'm/b', 'm/c', 'm0']) await kv.put(key, '');
      const inner = kv.collection('m/');
      for (const options of [{}, { prefix: '' }, { start: '' }, { end: '' }, { all: true, prefix: 'a' }])
        await throws(InvalidRequestError, () => deleteKeys(inner, options));
      equal(await deleteKeys(inner, { all: true, dryRun: true }), 3);
      equal(await deleteKeys(inner, { start: 'b', dryRun: true }), 2);
      equal(await deleteKeys(inner, { start: 'b' }), 2);
      equal(await keysOf(list(kv)), 'm/a m0');
    },
  },
  {
    name: 'resumes a watch from a saved cursor without missing a change',
    async run(kv) {
      const first = watchKeys(kv);
      await first.ready;
      for (const value of ['1', '2']) await kv.put('key', value);
      const second = watch(kv, { since: first.cursor });
      const next = async (changes: typeof second) => {
        const { value: change } = await changes.next();
        return change.type === 'put' ? change.value : change.type;
      };
      equal(await next(second), '1');
      const between = watch(kv, { since: second.cursor });
      equal(await next(second), '2');
      await kv.put('key', '3');
      const repeated = await next(between);
      equal(repeated === '1' ? await next(between) : repeated, '2');
      const third = watch(kv, { since: second.cursor, initial: true });
      equal([await next(third), await next(third)], ['synced', '3']);
      await throws(InvalidRequestError, () => watch(kv, { since: 'nonsense' }).next());
    },
  },
  {
    name: 'reports each change of a mirror with the previous value, even if the callback throws',
    async run(kv) {
      await kv.put('key', '1');
      const stopping = new AbortController();
      const changes: string[] = [];
      let errors = 0;
      const onChange = (key: string, value?: string, previous?: string) => {
        changes.push(`${key}: ${previous} to ${value}`);
        throw new RangeError('failed');
      };
      await mirror(kv, {
        signal: stopping.signal,
        onChange,
        onError: (error) => (errors += Number(error instanceof RangeError)),
      });
      await kv.put('key', '2');
      await kv.delete('key');
      await kv.put('key', '3');
      await until(() => errors === 3).finally(() => stopping.abort());
      equal(changes, ['key: 1 to 2', 'key: 2 to undefined', 'key: undefined to 3']);
    },
  },
];
