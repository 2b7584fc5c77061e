/** Tests the API call benchmark against etcd: its etcd messages and the evaluation of its results. */
import { describe, expect, it } from '@jest/globals';
import { callsText, judgeCall } from '../../../bench/calls/present.js';
import type { MeasuredRow } from '../../../bench/calls/run.js';
import { endOfPrefix } from '../../../bench/calls/subject.js';
import {
  countRows,
  encodeKeepAlive,
  encodePage,
  encodePuts,
  encodeWatch,
  hasSucceeded,
  isKeptAlive,
  watchNews,
} from '../../../bench/wire/etcd-call-messages.js';

const hex = (bytes: Buffer) => bytes.toString('hex');

describe('etcd messages', () => {
  it('are encoded as protoc encodes them', () => {
    expect(hex(encodePuts(['k'], Buffer.from('v')))).toBe('12081206' + '0a016b120176');
    expect(hex(encodePage('a', 'b', 1_000))).toBe('0a0161' + '120162' + '18e807' + '4001');
    expect(hex(encodeKeepAlive(300))).toBe('08ac02');
    expect(hex(encodeWatch('a', ''))).toBe('0a03' + '0a0161');
    expect(hex(encodeWatch('a', 'b'))).toBe('0a06' + '0a0161' + '120162');
  });

  it('are decoded from responses', () => {
    expect(hasSucceeded(Buffer.from('0a001001', 'hex'))).toBe(true);
    expect(hasSucceeded(Buffer.from('0a00', 'hex'))).toBe(false);
    expect(countRows(Buffer.from('0a00' + '1200' + '1200' + '2002', 'hex'))).toBe(2);
    expect(isKeptAlive(Buffer.from('0a00' + '1001' + '183c', 'hex'))).toBe(true);
    expect(isKeptAlive(Buffer.from('0a00' + '1001', 'hex'))).toBe(false);
    expect(watchNews(Buffer.from('0a00' + '1801', 'hex'))).toEqual({ isCreated: true, events: 0 });
    expect(watchNews(Buffer.from('0a00' + '5a00' + '5a00', 'hex'))).toEqual({ isCreated: false, events: 2 });
  });

  it('use a range end that covers all keys with the prefix', () => {
    expect(endOfPrefix('page/')).toBe('page0');
  });
});

describe('the result of a call benchmark', () => {
  const figure = (value: number) => ({ value, cpuMicros: value * 2, failed: 0 });
  const figures = (...values: number[]) => values.map(figure);
  const row = (unit: MeasuredRow['unit'], kvorum: number[], etcd: number[]): MeasuredRow => ({
    ...{ what: 'a call', unit, target: 2, failure: null },
    ...{ kvorum: figures(...kvorum), etcd: figures(...etcd) },
  });

  it('has a ratio above 1 when Kvorum is better, for every unit', () => {
    const faster = judgeCall(row('a second', [200, 300, 100], [100, 100, 100]));
    expect(faster).toMatchObject({ ratio: { median: 2, least: 1, most: 3 }, isMet: true });
    expect(faster.cpuRatio?.median).toBeCloseTo(0.5);
    expect(judgeCall(row('ms', [2], [3]))).toMatchObject({ ratio: { median: 1.5 }, isMet: false });
    expect(judgeCall(row('KB of memory', [10], [40]))).toMatchObject({ ratio: { median: 4 }, isMet: true });
  });

  it('misses its target, with the reason, if there is no measurement', () => {
    const failed = { ...row('a second', [], [100]), failure: 'Kvorum: refused' };
    expect(judgeCall(failed)).toMatchObject({ ratio: null, isMet: false });
    expect(callsText([failed])).toContain('a call: Kvorum: refused');
    expect(callsText([failed])).toContain('MISSED');
  });
});
