/**
 * Tests how the load generator encodes requests to etcd and Redis and decodes their responses.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import {
  countRows,
  decodePutRevision,
  decodeRangeValue,
  decodeWatchResponse,
  encodeKeepAlive,
  encodeList,
  encodePut,
  encodePuts,
  encodeRange,
  encodeWatch,
  hasSucceeded,
  isKeptAlive,
  prefixRangeEnd,
} from '../../../tools/bench/wire/etcd-messages.js';
import { encodeCommand, parseReply } from '../../../tools/bench/wire/resp-connection.js';
import { parseChunks } from '../../../tools/bench/wire/http-connection.js';
import { countByProcess } from '../../../tools/bench/harness/fsync-count.js';

const hex = (bytes: Buffer) => bytes.toString('hex');

describe('the benchmark’s protobuf codec for etcd', () => {
  it('encodes messages exactly as protoc does', () => {
    expect(hex(encodePut(Buffer.from('k'), Buffer.from('value')))).toBe('0a016b120576616c7565');
    expect(hex(encodeRange(Buffer.from('key')))).toBe('0a036b6579');
  });

  it('encodes lengths above 127 as multi-byte varints', () => {
    const message = encodePut(Buffer.from('k'), Buffer.alloc(300, 'v'));
    expect(hex(message.subarray(0, 6))).toBe('0a016b12ac02');
    expect(message.length).toBe(6 + 300);
  });

  it('decodes the value from a range response', () => {
    // RangeResponse { header = 1 {}, kvs = 2 { key = 1, mod_revision = 3, value = 5 }, count = 4 }
    const pair = Buffer.from('0a016b18ac022a0576616c7565', 'hex');
    const found = Buffer.concat([
      Buffer.from('0a00', 'hex'),
      Buffer.of(0x12, pair.length),
      pair,
      Buffer.of(0x20, 1),
    ]);
    expect(decodeRangeValue(found)?.toString()).toBe('value');
    expect(decodeRangeValue(Buffer.from('0a00', 'hex'))).toBeNull();
  });

  it('rejects a put response without a revision', () => {
    expect(decodePutRevision(Buffer.from('0a0418ac0220', 'hex').subarray(0, 5))).toBe(300);
    expect(() => decodePutRevision(Buffer.from('0a00', 'hex'))).toThrow('has no revision');
    expect(() => decodePutRevision(Buffer.alloc(0))).toThrow('has no revision');
  });

  it('encodes transaction, range, lease and watch requests exactly as protoc does', () => {
    expect(hex(encodePuts(['k'], Buffer.from('v')))).toBe('12081206' + '0a016b120176');
    expect(hex(encodeList('a', 'b', 1_000))).toBe('0a0161' + '120162' + '18e807' + '4001');
    expect(hex(encodeKeepAlive(300))).toBe('08ac02');
    expect(hex(encodeWatch('a', ''))).toBe('0a03' + '0a0161');
    expect(hex(encodeWatch('a', 'b'))).toBe('0a06' + '0a0161' + '120162');
  });

  it('decodes transaction, range, lease and watch responses', () => {
    expect(hasSucceeded(Buffer.from('0a001001', 'hex'))).toBe(true);
    expect(hasSucceeded(Buffer.from('0a00', 'hex'))).toBe(false);
    expect(countRows(Buffer.from('0a00' + '1200' + '1200' + '2002', 'hex'))).toBe(2);
    expect(isKeptAlive(Buffer.from('0a00' + '1001' + '183c', 'hex'))).toBe(true);
    expect(isKeptAlive(Buffer.from('0a00' + '1001', 'hex'))).toBe(false);
    expect(decodeWatchResponse(Buffer.from('0a00' + '1801', 'hex'))).toEqual({ isCreated: true, events: 0 });
    expect(decodeWatchResponse(Buffer.from('0a00' + '5a00' + '5a00', 'hex'))).toEqual({
      isCreated: false,
      events: 2,
    });
  });

  it('computes a range end that covers all keys with a prefix', () => {
    expect(prefixRangeEnd('page/')).toBe('page0');
  });
});

describe('Redis protocol', () => {
  it('encodes commands as arrays of bulk strings', () => {
    const command = encodeCommand(['SET', 'k', Buffer.from('v\r\n')]);
    expect(command.toString()).toBe('*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3\r\nv\r\n\r\n');
  });

  it('parses each reply type, and returns null for an incomplete reply', async () => {
    const replies: [string, unknown][] = [
      ['+OK\r\n', 'OK'],
      [':12\r\n', 12],
      ['$-1\r\n', null],
      ['$0\r\n\r\n', Buffer.alloc(0)],
      ['$4\r\na\r\nb\r\n', Buffer.from('a\r\nb')],
      ['-ERR no\r\n', new Error('ERR no')],
    ];
    await fc.assert(
      fc.property(fc.constantFrom(...replies), fc.string(), fc.nat(), ([text, expected], rest, length) => {
        const parsed = parseReply(Buffer.from(text + rest));
        expect(parsed).toEqual({ reply: expected, bytes: text.length });
        expect(parseReply(Buffer.from(text.slice(0, length % text.length)))).toBeNull();
      }),
    );
  });
});

describe('the benchmark’s parser for chunked HTTP responses', () => {
  it('returns the body only once the last chunk has arrived, and does not consume the next response', () => {
    const text = 'head4\r\nab\r\n\r\na\r\n0123456789\r\n0\r\n\r\n';
    const found = parseChunks(Buffer.from(`${text}next`), 4);
    expect(found).toEqual({ body: Buffer.from('ab\r\n0123456789'), end: text.length });
    for (let length = 4; length < text.length; length += 1)
      expect(parseChunks(Buffer.from(text.slice(0, length)), 4)).toBeNull();
  });
});

describe('fsync calls in a system call trace', () => {
  it('are counted per process, and once if the trace splits them over two lines', () => {
    const trace = [
      '11 fdatasync(5) = 0',
      '12 fsync(6 <unfinished ...>',
      '12 <... fsync resumed>) = 0',
      '21 fdatasync(5) = 0',
      '99 fdatasync(5) = 0',
      '11 write(5, "fsync(", 6) = 6',
    ].join('\n');
    const pidByThread = new Map([
      [11, 10],
      [12, 10],
      [21, 20],
    ]);
    expect(countByProcess(trace, pidByThread)).toEqual([2, 1, 1]);
  });
});
