/**
 * Tests the availability measurements of the Kubernetes tests on handwritten calls. A measurement bug could
 * hide a real outage.
 */
import { describe, expect, it } from '@jest/globals';
import { checkVersions } from '../simulation/checkers/version-witness.js';
import { historyOf, measure, parseLoadCalls } from './load-history.js';

type Line = [
  kind: string,
  value: string,
  startMs: number,
  endMs: number,
  status: number,
  rest?: Partial<Rest>,
];
interface Rest {
  key: string;
  etag: string;
  body: string;
  idempotencyKey: string;
  isLast: boolean;
}

function callsOf(...lines: Line[]) {
  const text = lines.map(([kind, value, startMs, endMs, status, rest], id) => {
    const { key = 'k', etag = '', body = '', idempotencyKey = '', isLast = true } = rest ?? {};
    return JSON.stringify([id, kind, key, value, startMs, endMs, status, etag, body, idempotencyKey, isLast]);
  });
  return parseLoadCalls(text.join('\n'));
}

describe('availability measurements from the request history of a load test', () => {
  it('count the time from the first failed request to the next successful one as an outage', () => {
    const calls = callsOf(
      ['put', 'a', 0, 5, 201, { etag: '"1-1"' }],
      ['put', 'b', 10, 5_010, 0],
      ['put', 'c', 300, 310, 503],
      ['put', 'd', 900, 910, 200, { etag: '"2-2"' }],
    );
    expect(measure(calls)).toMatchObject({ requests: 4, failed: 2, failedEarly: 1, unavailableMs: 900 });
  });

  it('track outages separately for each key, and for reads and writes', () => {
    const calls = callsOf(
      ['put', 'a', 0, 10, 503],
      ['put', 'b', 20, 30, 200, { key: 'other', etag: '"1-1"' }],
      ['read', '', 40, 50, 404],
      ['put', 'c', 700, 750, 201, { etag: '"1-2"' }],
    );
    expect(measure(calls).unavailableMs).toBe(750);
  });

  it('report an infinite outage for a key that never recovers', () => {
    expect(measure(callsOf(['put', 'a', 0, 10, 503])).unavailableMs).toBe(Infinity);
  });

  it('count a retried request once, using the result of its last attempt', () => {
    const calls = callsOf(
      ['put', 'a', 0, 10, 0, { idempotencyKey: 'i', isLast: false }],
      ['put', 'a', 11, 20, 201, { idempotencyKey: 'i', etag: '"1-1"' }],
    );
    expect(measure(calls)).toMatchObject({ requests: 1, failed: 0, unavailableMs: 0 });
  });

  it('list failure reasons, most frequent first', () => {
    const body = '{"type":"urn:kvorum:no-quorum","title":"x"}';
    const calls = callsOf(
      ['put', 'a', 0, 1, 503, { body }],
      ['put', 'b', 2, 3, 503, { body }],
      ['read', '', 4, 5, 0, { body: 'reset' }],
    );
    expect(measure(calls).failures).toBe('2 × 503 urn:kvorum:no-quorum; 1 × reset');
  });
});

describe('consistency check of a load history', () => {
  const written: Line = ['put', 'a', 0, 10, 201, { etag: '"1-1"' }];

  it('passes when reads return the written value', () => {
    const history = historyOf(callsOf(written, ['read', '', 20, 30, 200, { etag: '"1-1"', body: 'a' }]));
    expect(checkVersions(history)).toBeUndefined();
  });

  it('detects the loss of an acknowledged write', () => {
    expect(checkVersions(historyOf(callsOf(written, ['read', '', 20, 30, 404])))).toContain('absent');
  });

  it('detects a stale read', () => {
    const calls = callsOf(
      written,
      ['put', 'b', 20, 30, 200, { etag: '"1-2"' }],
      ['read', '', 40, 50, 200, { etag: '"1-1"', body: 'a' }],
    );
    expect(checkVersions(historyOf(calls))).toContain('saw 1-1 after 1-2');
  });

  it('accepts that a write that got no response may take effect later', () => {
    const calls = callsOf(
      ['put', 'a', 0, 10, 0],
      ['read', '', 20, 30, 404],
      ['read', '', 40, 50, 200, { etag: '"1-1"', body: 'a' }],
    );
    expect(checkVersions(historyOf(calls))).toBeUndefined();
  });

  it('detects a rejected write that took effect', () => {
    const calls = callsOf(['put', 'a', 0, 10, 503], ['read', '', 20, 30, 200, { etag: '"1-1"', body: 'a' }]);
    expect(checkVersions(historyOf(calls))).toContain('not applied');
  });
});
