/** Tests that the work for parsing a request is limited by its structure. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { WatchIndex } from '../../../node/cluster/watch/watch-index.js';
import { parseJson } from '../../../node/rest/json-body.js';
import { parseQuery } from '../../../node/rest/key-path.js';
import { jsonValuesMax } from '../../../node/service/json-validation.js';

const parse = (text: string) => parseJson(Buffer.from(text));

describe('a JSON body', () => {
  it.each([
    ['items', `[${'0,'.repeat(jsonValuesMax)}0]`],
    ['fields', `{${'"a":0,'.repeat(jsonValuesMax)}"a":0}`],
    ['levels', '['.repeat(jsonValuesMax + 1) + ']'.repeat(jsonValuesMax + 1)],
  ])('is rejected if it has too many %s', (_name, text) => {
    expect(() => parse(text)).toThrow('Nothing was applied: the body: it has more than 16384 JSON values');
  });

  it('may have a long value, but not a long field name', () => {
    const long = 'x'.repeat(20_000);
    expect(parse(`{"a":"${long}","b":0}`)).toEqual({ a: long, b: 0 });
    expect(() => parse(`{"${long}" :0}`)).toThrow('a field name is too long');
  });

  it('has the same limit whatever its strings contain', async () => {
    const strings = fc.array(fc.string({ unit: fc.constantFrom('"', '\\', ',', '[', '{', ':') }));
    await fc.assert(
      fc.property(strings, (start) => {
        const items = [...start, ...Array<number>(jsonValuesMax - start.length).fill(0)];
        expect(parse(JSON.stringify(items))).toHaveLength(jsonValuesMax);
        expect(() => parse(JSON.stringify([...items, 0]))).toThrow('JSON values');
      }),
    );
  });

  it('is not parsed to locate invalid UTF-8 if it is large', () => {
    const body = (items: number) => Buffer.from(`[${'0,'.repeat(items)}"\xff"]`, 'latin1');
    expect(() => parseJson(body(3))).toThrow('field [3]: the text is not valid UTF-8');
    expect(() => parseJson(body(100_000))).toThrow('the body: the text is not valid UTF-8');
  });
});

it('a query has a limited number of parameters, and its error does not grow with their names', () => {
  expect(() => parseQuery('a&'.repeat(1_000), [])).toThrow('at most 128 parameters');
  expect(() => parseQuery('a'.repeat(100_000), [])).toThrow(/^.{1,300}$/);
});

it('the watchers of a prefix share one list of matches', () => {
  const index = new WatchIndex<number>();
  for (const watcher of [1, 2]) index.add({ text: 'a', isPrefix: true }, watcher);
  index.add({ text: 'b', isPrefix: false }, 2);
  const matches = index.match(['a1', 'b', 'a2', 'c'], (key) => key);
  expect(matches.get(2)).toEqual([['a1', 'a2'], ['b']]);
  expect(matches.get(1)?.[0]).toBe(matches.get(2)?.[0]);
});
