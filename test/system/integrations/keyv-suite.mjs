// Runs Keyv's adapter test suite. keyv.test.ts copies this file to the project in which the suite is installed.
const [test, suite, { Keyv }, { Keyv: Keyv6 }, { connect }, { KeyvKvorum }] = await Promise.all(
  ['vitest', '@keyv/test-suite', 'keyv', 'keyv6', ...process.env.CLIENT_MODULES.split(',')].map(
    (name) => import(name),
  ),
);

const store = () => new KeyvKvorum(connect().collection('cache/'));

suite.default(test, Keyv, store);
suite.keyvIteratorTests(test, Keyv, store);

test.it('Keyv 6 stores, lists, expires and clears the entries of a namespace', async () => {
  const [one, other] = ['one', 'other'].map((namespace) => new Keyv6({ store: store(), namespace }));
  await one.setMany([{ key: 'a', value: 1, ttl: 60_000 }]);
  await other.set('a', 2);
  const entries = [];
  for await (const entry of one.iterator()) entries.push(entry);
  test.expect(entries).toEqual([['a', 1]]);
  const { headers } = await fetch(`${process.env.KVORUM_URL}/v1/kv/cache/one/a?includeTtl=true`);
  test.expect(Number(headers.get('Kvorum-Expires-In'))).toBeGreaterThan(0);
  test.expect(Number(headers.get('Kvorum-Expires-In'))).toBeLessThanOrEqual(60);
  await one.clear();
  test.expect([await one.has('a'), await other.get('a')]).toEqual([false, 2]);
});
