/** Tests the radix tree that finds the watched prefixes of a key. */
import { expect, it, jest } from '@jest/globals';
import * as fc from 'fast-check';
import { PrefixTree } from '../../../node/cluster/watch/prefix-tree.js';
import { WatchIndex } from '../../../node/cluster/watch/watch-index.js';

it('finds exactly the prefixes that were added and not deleted, and frees its nodes', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 5 });
  const steps = fc.array(fc.tuple(fc.boolean(), text, text), { maxLength: 60, size: 'max' });
  const property = fc.property(steps, (list) => {
    const [tree, model] = [new PrefixTree<string>(), new Set<string>()];
    for (const [adds, prefix, key] of list) {
      tree[adds ? 'add' : 'delete'](prefix, prefix);
      model[adds ? 'add' : 'delete'](prefix);
      const found: string[] = [];
      tree.forEachPrefix(key, (values) => found.push(...values));
      expect(found).toEqual([...model].filter((each) => key.startsWith(each)).sort());
    }
    for (const prefix of model) tree.delete(prefix, prefix);
    expect(tree).toEqual(new PrefixTree());
  });
  await fc.assert(property, { numRuns: 500 });
});

it('matching a key does not look it up once for each length of a watched prefix', () => {
  const index = new WatchIndex<number>();
  for (let length = 1; length < 1_000; length += 1)
    index.add({ text: `${'a'.repeat(length)}b`, isPrefix: true }, length);
  const lookups = jest.spyOn(Map.prototype, 'get');
  const matches = index.match(['z'.repeat(1_000)], (key) => key);
  const count = lookups.mock.calls.length;
  lookups.mockRestore();
  expect(matches.size).toBe(0);
  expect(count).toBeLessThan(10);
});
