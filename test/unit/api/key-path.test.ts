/** Tests the decoding and validation of keys and query strings in request targets. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { parseKey, parseQuery, splitRequestTarget } from '../../../node/rest/key-path.js';

const keyOf = (encoded: string) => parseKey(`/v1/kv/${encoded}`, 1_024).toString('utf8');

describe('a key in a URL path', () => {
  it.each([
    ['a', 'a'],
    ['a/b/../c//d', 'a/b/../c//d'],
    ['..', '..'],
    ['/', '/'],
    ['%2F%2e%2E', '/..'],
    ['a+b', 'a+b'],
    ['%25', '%'],
    ['%2525', '%25'],
    ['%00'.replace('00', '01'), '\u0001'],
    ['%C3%A9\u00c3\u00a9', 'éé'],
    ['{tag}:1', '{tag}:1'],
    ['%F0%9F%98%80', '😀'],
  ])('%j decodes to %j', (encoded, key) => {
    expect(keyOf(encoded)).toBe(key);
  });

  it.each([
    ['', 'empty'],
    ['%', 'hexadecimal'],
    ['a%2', 'hexadecimal'],
    ['%G0', 'hexadecimal'],
    ['%2%31', 'hexadecimal'],
    ['%00', 'zero byte'],
    ['a%00b', 'zero byte'],
    ['%FF', 'not UTF-8'],
    ['%C3', 'not UTF-8'],
    ['%ED%A0%80', 'not UTF-8'],
    ['%C0%AF', 'not UTF-8'],
    ['\u00e9', 'not UTF-8'],
    ['a#b', '#'],
  ])('%j is rejected: %s', (encoded, why) => {
    expect(() => keyOf(encoded)).toThrow(why);
  });

  it.each([
    ['a', 1_025, '1025 bytes'],
    ['%C3%A9', 512, ''],
    ['%C3%A9', 513, 'longer than 1024'],
    ['a', 4_000, 'longer than 1024'],
  ])('of %s repeated %d times is checked against the length limit: %j', (unit, times, why) => {
    if (why === '') expect(keyOf(unit.repeat(times))).toHaveLength(times);
    else expect(() => keyOf(unit.repeat(times))).toThrow(why);
  });

  it('round-trips any text up to the length limit', async () => {
    const key = fc
      .string({ unit: 'binary', minLength: 1, maxLength: 300 })
      .filter((text) => !text.includes('\0') && Buffer.byteLength(text) <= 1_024);
    await fc.assert(fc.property(key, (text) => expect(keyOf(encodeURIComponent(text))).toBe(text)));
  });

  it('always decodes to valid UTF-8 without a zero byte, or is rejected', async () => {
    await fc.assert(
      fc.property(fc.stringMatching(/^(%[0-9a-fA-F]{2}|[a-c%]){1,12}$/), (encoded) => {
        let key: Buffer;
        try {
          key = parseKey(`/v1/kv/${encoded}`, 1_024);
        } catch (error) {
          expect(error).toMatchObject({ code: 'malformed-key' });
          return;
        }
        expect(Buffer.from(key.toString('utf8'))).toEqual(key);
        expect(key.includes(0)).toBe(false);
      }),
    );
  });
});

describe('a request target', () => {
  it.each([
    ['/v1/kv/a?x=1?y', '/v1/kv/a', 'x=1?y'],
    ['/v1/kv/a?', '/v1/kv/a', ''],
    ['http://host:1/v1/kv/a?b', '/v1/kv/a', 'b'],
    ['HTTPS://host', '', ''],
    ['*', '*', ''],
    ['//host/v1', '//host/v1', ''],
  ])('%j is split into path and query', (target, path, query) => {
    expect(splitRequestTarget(target)).toEqual({ path, query });
  });
});

describe('a URL query string', () => {
  it('is decoded into its parameters', () => {
    expect([...parseQuery('a=1+2%2B&&%62=%C3%A9&c', ['a', 'b', 'c'])]).toEqual([
      ['a', '1 2+'],
      ['b', 'é'],
      ['c', ''],
    ]);
  });

  it('reports every unknown parameter', () => {
    expect(() => parseQuery('a=1&ttl=5&x%22=', ['a'])).toThrow(
      'unknown query parameters: "ttl", "x\\""; valid parameters are a',
    );
    expect(() => parseQuery('__proto__=1', [])).toThrow('this request accepts no parameters');
  });

  it.each(['a=1&a=2', 'a=%', 'a=%FF', '%zz=1'])('rejects %j', (query) => {
    expect(() => parseQuery(query, ['a'])).toThrow();
  });
});
