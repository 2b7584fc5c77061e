/** Tests the JSON form of the ring: round-tripping, and rejection of invalid input. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { decodeRing, encodeRing } from '../../../core/protocol/wire/ring-codec.js';
import { oldestDataFormat, latestDataFormat } from '../../../core/ring/data-format.js';
import {
  formatRing,
  ObsoleteRingError,
  parseRing,
  toPersistedRing,
  RingJsonError,
} from '../../../core/ring/ring-json.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';

const record: RingRecord = {
  formatVersion: oldestDataFormat,
  clusterId: 'c1',
  version: 9,
  epochCounter: 40,
  partitionCount: 2,
  replicationFactor: 2,
  members: { a: { host: '127.0.0.1', peerPort: 1, clientPort: 2, zone: '', node: '', state: 'active' } },
  partitions: [
    {
      epoch: 3,
      attempt: 40,
      primary: { id: 'a', storeId: 's', bootCount: 2 },
      voters: [
        { id: 'a', storeId: 's' },
        { id: 'b', storeId: 't' },
      ],
      learners: [{ id: 'c', storeId: 'u' }],
    },
    { epoch: 0, attempt: 0, primary: { id: '', storeId: '', bootCount: 0 }, voters: [], learners: [] },
  ],
};

function changed(change: (copy: Record<string, unknown> & RingRecord) => void): string {
  const copy = structuredClone(toPersistedRing(record)) as Record<string, unknown> & RingRecord;
  change(copy);
  return JSON.stringify(copy);
}

function partitionOf(copy: RingRecord, index = 0) {
  const found = copy.partitions[index];
  if (found === undefined) throw new Error('no such partition');
  return found;
}

describe('the ring configuration as JSON', () => {
  it('round-trips', () => {
    expect(parseRing(formatRing(record))).toEqual(record);
    expect(formatRing(record).split('\n').length).toBeGreaterThan(10);
  });

  it('can list a worker twice for one partition: as a voter with its old disk and as a learner with its new disk', () => {
    const text = changed((copy) => partitionOf(copy).learners.push({ id: 'b', storeId: 'new' }));
    expect(parseRing(text).partitions[0]?.learners).toContainEqual({ id: 'b', storeId: 'new' });
  });

  it('is written with a formatVersion that is one above its data format', () => {
    expect(JSON.parse(formatRing(record))).toEqual({ ...record, formatVersion: oldestDataFormat + 1 });
  });

  it('preserves the record of a confirmed data loss', () => {
    const accepted = structuredClone(record);
    const left = { id: 'a', storeId: 's' };
    const primary = { id: 'a', storeId: '0a1b-2c3d', bootCount: 0 };
    accepted.partitions[0] = { epoch: 0, attempt: 40, primary, voters: [left], learners: [] };
    expect(parseRing(formatRing(accepted))).toEqual(accepted);
  });

  it.each([1, 2])('rejects document format %d with the upgrade path', (formatVersion) => {
    const parse = () => parseRing(JSON.stringify({ ...record, formatVersion }));
    expect(parse).toThrow(ObsoleteRingError);
    expect(parse).toThrow('kvorum export');
  });

  it('is rejected with upgrade instructions if a peer sends it in data format 1', () => {
    expect(() => decodeRing(encodeRing({ ...record, formatVersion: 1 }))).toThrow('kvorum export');
  });

  it('is rejected if a newer release wrote it in an unknown data format', () => {
    const latest = { ...record, formatVersion: latestDataFormat() };
    expect(parseRing(formatRing(latest))).toEqual(latest);
    const newer = { ...record, formatVersion: latestDataFormat() + 1 };
    expect(() => parseRing(formatRing(newer))).toThrow('a newer release wrote it');
  });

  it('reports the location and cause of a validation error', () => {
    const cases: [string, string | RegExp][] = [
      ['', 'the ring is not valid JSON'],
      ['[]', 'ring is not an object'],
      [
        changed((copy) => Object.assign(copy, { formatVersion: latestDataFormat() + 2, more: 1 })),
        /newer release wrote it/,
      ],
      [
        changed((copy) => Object.assign(copy, { formatVersion: 0 })),
        'formatVersion is not a positive integer',
      ],
      [changed((copy) => Object.assign(copy, { more: 1 })), 'ring has an unknown field more'],
      [changed((copy) => Reflect.deleteProperty(copy, 'members')), 'ring has no field members'],
      [changed((copy) => (copy.version = -1)), /^version is not an integer/],
      [changed((copy) => (copy.clusterId = 'ü')), /^clusterId is not printable/],
      [changed((copy) => copy.partitions.pop()), /does not match partitionCount/],
      [changed((copy) => (copy.partitionCount = 3)), /power of two/],
      [changed((copy) => (partitionOf(copy).attempt = 2)), /attempt is below/],
      [changed((copy) => (copy.epochCounter = 39)), /attempt is above epochCounter/],
      [changed((copy) => (partitionOf(copy).primary.storeId = 'x')), /primary is not among/],
      [changed((copy) => partitionOf(copy).learners.push({ id: 'a', storeId: 's' })), /lists a worker twice/],
      [changed((copy) => partitionOf(copy).voters.push({ id: 'a', storeId: 'q' })), /lists a worker twice/],
      [
        changed((copy) => Object.assign(copy.members.a ?? {}, { state: 'gone' })),
        /members\.a\.state is neither/,
      ],
    ];
    for (const [text, problem] of cases) {
      expect(() => parseRing(text)).toThrow(RingJsonError);
      expect(() => parseRing(text)).toThrow(problem);
    }
  });

  it('throws only RingJsonError for arbitrary JSON', async () => {
    await fc.assert(
      fc.property(fc.json(), (text) => {
        expect(() => parseRing(text)).toThrow(RingJsonError);
      }),
    );
    const paths = fc.constantFrom(...Object.keys(record), 'partitions.0', 'members.a', 'partitions.0.voters');
    await fc.assert(
      fc.property(paths, fc.jsonValue(), (path, value) => {
        const copy = structuredClone(toPersistedRing(record)) as unknown as Record<string, unknown>;
        const names = path.split('.');
        const last = names.pop() ?? '';
        let place = copy;
        for (const name of names) place = place[name] as Record<string, unknown>;
        place[last] = value;
        try {
          parseRing(JSON.stringify(copy));
        } catch (error) {
          expect(error).toBeInstanceOf(RingJsonError);
        }
      }),
    );
  });
});
