/** The conversion of etcd and Consul dumps. */
import { Readable } from 'node:stream';
import { describe, expect, it } from '@jest/globals';
import { convertDump, InvalidDumpError, type DumpFormat } from '../../../cli/dump-formats.js';

/** Converts a dump that arrives one byte at a time. */
async function convert(format: DumpFormat, dump: string) {
  const input = Readable.from([...Buffer.from(dump)].map((byte) => Buffer.from([byte])));
  const reports: string[] = [];
  let rows = '';
  for await (const chunk of convertDump(input, { format, maxValueBytes: 3 }, (_, text) => reports.push(text)))
    rows += Buffer.from(chunk).toString();
  return { rows, reports };
}

const etcd = '{"header":{"revision":3},"kvs":[{"key":"YQ==","value":"MQ=="},{"key":"Yg=="}],"count":2}';
const consul = '[\n\t{"key": "a", "flags": 0, "value": "MQ=="},\n\t{"key": "b", "flags": 0, "value": ""}\n]';

describe('the conversion of a dump', () => {
  it.each([
    ['etcd', etcd],
    ['consul', consul],
  ] as const)('accepts a complete %s dump, and rejects every truncation', async (format, dump) => {
    const rows = '{"key":"a","valueBase64":"MQ=="}\n{"key":"b","valueBase64":""}\n';
    expect(await convert(format, dump)).toEqual({ rows, reports: [] });
    for (let length = 0; length < dump.length; length += 1)
      await expect(convert(format, dump.slice(0, length))).rejects.toThrow(InvalidDumpError);
  });

  it.each([
    ['etcd', '{"header":{}}'],
    ['consul', '[]'],
  ] as const)('accepts an empty %s dump', async (format, dump) => {
    expect(await convert(format, dump)).toEqual({ rows: '', reports: [] });
  });

  it.each([
    ['etcd', consul],
    ['consul', etcd],
    ['etcd', '{}'],
    ['etcd', etcd + etcd],
    ['etcd', etcd.replace('"count":2', '"more":true,"count":9')],
    ['etcd', etcd.replace('"count":2', '"count":{"toString":1}')],
    ['etcd', etcd.replace('"count":2', '"count":[2]')],
    ['etcd', etcd.replace('MQ==', 'M?==')],
    ['consul', consul.replace('},', '}')],
    ['consul', '[{"key":"a"}]'],
    ['consul', '[null]'],
  ] as const)('rejects malformed %s dump %#', async (format, dump) => {
    await expect(convert(format, dump)).rejects.toThrow(InvalidDumpError);
  });

  it.each([
    ['a\\ufffd', '', 'not UTF-8'],
    ['a\\ud800', '', 'not UTF-8'],
    ['a\\u0000', '', 'zero byte'],
    ['', '', '1 to 1024 bytes'],
    ['a', 'MTIzNA==', 'exceeds 3 bytes'],
  ])('reports and omits the key "%s" with the value "%s"', async (key, value, problem) => {
    const { rows, reports } = await convert('consul', `[{"key":"${key}","value":"${value}"}]`);
    expect([rows, ...reports]).toEqual(['', expect.stringContaining(problem)]);
  });

  it('warns about an etcd dump that has only keys', async () => {
    const { reports } = await convert('etcd', etcd.replace(',"value":"MQ=="', ''));
    expect(reports).toEqual([expect.stringContaining('--keys-only')]);
  });

  it('does not interpret JSON syntax inside a key', async () => {
    const key = '"flags": 5}] \\ufffd \\';
    const rows = `${JSON.stringify({ key, valueBase64: '' })}\n`;
    expect(await convert('consul', JSON.stringify([{ key, value: '' }]))).toEqual({ rows, reports: [] });
  });
});
