/**
 * Tests the client-side logic of the data browser: URLs, formatting of keys and values, and permission
 * checks.
 */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { formatRoute, buildBreadcrumbs, parentPrefix, parseRoute } from '../../../ui/data-browser/route.js';
import {
  canWrite,
  isPermitted,
  canList,
  readablePatternsUnder,
  type Rule,
} from '../../../ui/data-browser/permissions.js';
import {
  availableDisplayFormats,
  formatHexDump,
  prettyPrintJson,
  splitKeyForDisplay,
  detectLineEnding,
  elideMiddle,
} from '../../../ui/data-browser/format-value.js';
import { tryDecodeUtf8 } from '../../../client/src/utf8.js';

const text = fc.string({ unit: 'grapheme', maxLength: 40 });

describe('the URL fragment of the data browser', () => {
  it('round-trips', async () => {
    await fc.assert(
      fc.property(text, text, fc.option(text), (prefix, after, chosen) => {
        const key = chosen === '' ? null : chosen;
        expect(parseRoute(formatRoute({ prefix, after, key }))).toEqual({ prefix, after, key });
      }),
    );
  });

  it('selects the parent prefix of the key if it specifies a key but no prefix', () => {
    expect(parseRoute('#key=users%2F42%2Fname')).toEqual({
      prefix: 'users/42/',
      after: '',
      key: 'users/42/name',
    });
    expect(formatRoute({ prefix: 'users/', key: 'users/42' })).toBe('#key=users%2F42');
    expect(parseRoute('')).toEqual({ prefix: '', after: '', key: null });
  });

  it('is displayed as breadcrumbs, one for each parent prefix', () => {
    expect(buildBreadcrumbs('users//42/na')).toEqual([
      { name: 'All keys', prefix: '' },
      { name: 'users/', prefix: 'users/' },
      { name: '/', prefix: 'users//' },
      { name: '42/', prefix: 'users//42/' },
    ]);
    expect(parentPrefix('users')).toBe('');
  });
});

it('elideMiddle shortens a long name in the middle, without splitting characters', () => {
  expect(elideMiddle('short', 5)).toBe('short');
  expect(elideMiddle('🔑🔑🔑-customer-a', 6)).toBe('🔑🔑🔑 … r-a');
});

describe('a value in the data browser', () => {
  it('is pretty-printed if it is JSON, with only its whitespace changed', async () => {
    const document = '{"id":12345678901234567890,"b":[1.0,{"a":"x,\\"{ y"}],"a":{ },"c":[ ]}';
    expect(prettyPrintJson(document)).toBe(
      [
        '{',
        '  "id": 12345678901234567890,',
        '  "b": [',
        '    1.0,',
        '    {',
        '      "a": "x,\\"{ y"',
        '    }',
        '  ],',
        '  "a": {},',
        '  "c": []',
        '}',
      ].join('\n'),
    );
    expect([prettyPrintJson('{"a":'), prettyPrintJson('5'), prettyPrintJson('"text"')]).toEqual([
      null,
      null,
      null,
    ]);
    await fc.assert(
      fc.property(fc.json({ maxDepth: 4 }), (json) => {
        const broken = prettyPrintJson(json);
        if (broken !== null) expect(JSON.parse(broken)).toEqual(JSON.parse(json));
      }),
    );
  });

  it('is shown as JSON, text or hex by default, depending on its content', () => {
    const bytesOf = (value: string) => new TextEncoder().encode(value);
    expect(availableDisplayFormats(tryDecodeUtf8(bytesOf('hello')))).toEqual(['text', 'hex']);
    expect(availableDisplayFormats(tryDecodeUtf8(bytesOf('{"a":1}')))).toEqual(['json', 'text', 'hex']);
    expect(availableDisplayFormats(tryDecodeUtf8(bytesOf('a\0b')))).toEqual(['hex', 'text']);
    expect(availableDisplayFormats(tryDecodeUtf8(Uint8Array.of(0xff, 0xfe)))).toEqual(['hex']);
    expect(formatHexDump(bytesOf('0123456789abcdef\n!'))).toBe(
      '000000  30 31 32 33 34 35 36 37  38 39 61 62 63 64 65 66  0123456789abcdef\n' +
        `000010  0a 21${' '.repeat(45)}.!`,
    );
  });

  it('is editable as text only if its line endings can be preserved', () => {
    expect(['a\nb', 'a\r\nb\r\n', 'a\r\nb\n', 'a\rb'].map(detectLineEnding)).toEqual([
      '\n',
      '\r\n',
      null,
      null,
    ]);
  });
});

it('the data browser shows invisible characters in keys as code points', async () => {
  const shown = (key: string) =>
    splitKeyForDisplay(key)
      .map(({ text: part, isCode }) => (isCode ? `<${part}>` : part))
      .join('');
  expect(shown(' a  b ')).toBe('<U+0020>a  b<U+0020>');
  expect(shown('a\u202eb\u200b\n')).toBe('a<U+202E>b<U+200B><U+000A>');
  expect(shown('naïve/ключ/🔑')).toBe('naïve/ключ/🔑');
  await fc.assert(
    fc.property(text, (key) => expect(splitKeyForDisplay(key).every((part) => part.text !== '')).toBe(true)),
  );
});

describe('the permissions shown in the data browser', () => {
  const rules: Rule[] = [
    { keys: ['shop/*', 'motd'], verbs: ['read', 'write'] },
    { keys: ['shop/tmp/*'], verbs: ['delete'] },
    { keys: ['log/*'], verbs: ['write'] },
  ];

  it('follow the access rules', () => {
    expect([isPermitted(rules, 'read', 'shop/1'), isPermitted(rules, 'read', 'shopping')]).toEqual([
      true,
      false,
    ]);
    expect([isPermitted(rules, 'read', 'motd'), isPermitted(rules, 'read', 'motd2')]).toEqual([true, false]);
    expect([canWrite(rules, 'delete', 'shop/tmp/1'), canWrite(rules, 'delete', 'shop/1')]).toEqual([
      true,
      false,
    ]);
    // A conditional write reveals whether the version is still the latest, so it also needs read permission.
    expect([isPermitted(rules, 'write', 'log/1'), canWrite(rules, 'write', 'log/1')]).toEqual([true, false]);
  });

  it('determine which prefixes can be listed', () => {
    expect([canList(rules, ''), canList(rules, 'shop/'), canList(rules, 'shop/a')]).toEqual([
      false,
      true,
      true,
    ]);
    expect(readablePatternsUnder(rules, '')).toEqual(['motd', 'shop/*']);
    expect(canList([{ keys: ['*'], verbs: ['read'] }], '')).toBe(true);
  });
});
