/** Tests the encoding of the ring in a ConfigMap: size, round-tripping, and rejection of corrupt data. */
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from '@jest/globals';
import { toPersistedRing } from '../../../core/ring/ring-json.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import {
  decodeRingConfigMapData,
  encodeRingConfigMapData,
  maxUncompressedRingBytes,
} from '../../../operator/kubernetes/ring-store/ring-encoding.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

/** Maximum total size of a ConfigMap, in bytes. */
const objectBytesMax = 1024 * 1024;

/** Builds a ring of worst-case size: long names, full identities, and a learner in every partition. */
function largeRing(partitionCount: number, workerCount: number): RingRecord {
  const store = (index: number) => index.toString(16).padStart(32, 'f');
  const worker = (index: number) => ({
    id: `a-cluster-with-a-long-name-worker-${index}`,
    storeId: store(index),
  });
  const members = Array.from({ length: workerCount }, (_, index) => [
    worker(index).id,
    {
      host: '100.100.100.100',
      peerPort: 7_400,
      clientPort: 8_080,
      zone: 'europe-west1-b',
      node: '',
      state: 'active' as const,
    },
  ]);
  return {
    formatVersion: oldestDataFormat,
    clusterId: 'a-namespace/a-cluster-with-a-long-name',
    version: 123_456,
    epochCounter: 2 ** 33,
    partitionCount,
    replicationFactor: 3,
    members: Object.fromEntries(members) as RingRecord['members'],
    partitions: Array.from({ length: partitionCount }, (_, partition) => {
      const voters = [0, 1, 2].map((offset) => worker((partition + offset) % workerCount));
      const [first = worker(0)] = voters;
      const learners = workerCount > 3 ? [worker((partition + 3) % workerCount)] : [];
      return { epoch: 2 ** 33, attempt: 2 ** 33, primary: { ...first, bootCount: 1_000 }, voters, learners };
    }),
  };
}

describe('the ring configuration in a ConfigMap', () => {
  it.each([
    [1, 3],
    [256, 4],
    [256, 100],
    [1_024, 16],
    [4_096, 100],
  ])('with %i partitions on %i workers round-trips, well within the size limit', (partitions, workers) => {
    const record = largeRing(partitions, workers);
    const notes = { life: 'l', epochsAbove: 0, homes: ['h'], stores: [] };
    const contents = encodeRingConfigMapData({ record, notes });
    expect(JSON.stringify(contents).length).toBeLessThan(objectBytesMax / 2);
    expect(decodeRingConfigMapData(contents)).toEqual({ record, notes });
  });

  it('is stored as plain JSON while it is small', () => {
    const { data } = encodeRingConfigMapData({ record: largeRing(256, 4), notes: null });
    expect(data?.['ring.json']?.length).toBeLessThan(maxUncompressedRingBytes);
    expect(data?.['ring.json']).toContain('"partitionCount":256');
    expect(encodeRingConfigMapData({ record: largeRing(1_024, 16), notes: null }).data).toEqual({});
  });

  const good = JSON.stringify(toPersistedRing(largeRing(2, 3)));
  it('is decoded from valid plain JSON', () => {
    expect(decodeRingConfigMapData({ data: { 'ring.json': good } }).record).toEqual(largeRing(2, 3));
  });

  it.each([
    ['no data', {}],
    [
      'both plain and compressed data',
      { data: { 'ring.json': good }, binaryData: { 'ring.json.gz': gzipSync(good).toString('base64') } },
    ],
    ['invalid JSON', { data: { 'ring.json': good.slice(1) } }],
    [
      'a wrong partition count',
      { data: { 'ring.json': good.replace('"partitionCount":2', '"partitionCount":3') } },
    ],
    ['a negative epoch', { data: { 'ring.json': good.replace('"attempt":8589934592', '"attempt":-1') } }],
    ['an unknown format', { data: { 'ring.json': good.replace('"formatVersion":5', '"formatVersion":99') } }],
    ['an unknown field', { data: { 'ring.json': good.replace('{', '{"more":1,') } }],
    ['invalid gzip data', { binaryData: { 'ring.json.gz': 'AAAA' } }],
  ])('is rejected: %s', (_name, contents) => {
    expect(() => decodeRingConfigMapData(contents)).toThrow();
  });
});
