/**
 * Tests the cluster settings that the launcher derives from a data directory when the user specifies none.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import {
  checkRestoreAllowed,
  DataDirectory,
  recordRestoreSource,
  type RequestedClusterTopology,
} from '../../../cli/local/data-directory.js';
import { directoryDigests } from '../../support/directory-digests.js';
import { obsoleteFormatPattern, unpackFixture } from '../../support/release-fixtures.js';

const unspecified: RequestedClusterTopology = { workers: null, partitions: null, replicationFactor: null };
let directory = '';

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-folder-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function opened(desired: Partial<RequestedClusterTopology> = {}) {
  const data = DataDirectory.open(directory, { ...unspecified, ...desired }, 4);
  data.close();
  return { workers: data.workers, ...data.metadata };
}

function makeWorkers(count: number): void {
  for (let number = 1; number <= count; number += 1) mkdirSync(path.join(directory, `worker-${number}`));
}

describe('restoring a backup into a local data directory', () => {
  const makeRing = () => {
    mkdirSync(path.join(directory, 'controller'));
    writeFileSync(path.join(directory, 'controller', 'ring.json'), '{}');
  };

  it('rejects a different backup while a restore is unfinished, and any backup once it has finished', () => {
    recordRestoreSource(directory, 'one');
    makeWorkers(4);
    expect(() => checkRestoreAllowed(directory, 'another')).toThrow('unfinished restore of another backup');
    makeRing();
    expect(() => checkRestoreAllowed(directory, 'one')).not.toThrow();
    const data = DataDirectory.open(directory, unspecified, 4);
    data.markRestored();
    data.close();
    expect(() => checkRestoreAllowed(directory, 'one')).toThrow(
      'already contains a cluster: choose a new directory',
    );
  });
});

describe('opening the data directory of a local cluster', () => {
  it('defaults to four workers, or to the number of existing worker directories if that is higher', () => {
    expect(opened()).toMatchObject({ workers: 4, replicationFactor: 3 });
    makeWorkers(1);
    expect(opened()).toMatchObject({ workers: 4 });
    for (const number of [2, 3, 4, 5, 6]) mkdirSync(path.join(directory, `worker-${number}`));
    expect(opened()).toMatchObject({ workers: 6 });
    expect(opened({ workers: 5 })).toMatchObject({ workers: 5 });
  });

  it('allows the partition count to change only until there is data', () => {
    const { clusterId } = opened({ partitions: 8 });
    expect(opened({ partitions: 16 })).toMatchObject({ partitions: 16, clusterId });
    makeWorkers(3);
    expect(() => opened({ partitions: 8 })).toThrow(
      'contains a cluster with 16 partitions, which cannot be changed to 8',
    );
    expect(opened()).toMatchObject({ partitions: 16 });
  });

  it('rewrites cluster.json only when its content changes', () => {
    const written = () => statSync(path.join(directory, 'cluster.json')).ino;
    opened();
    const first = written();
    opened();
    expect(written()).toBe(first);
    opened({ partitions: 8 });
    expect(written()).not.toBe(first);
  });

  it.each([null, '', '{ "formatVersion'])(
    'recovers its settings from the ring when cluster.json is %j',
    (left) => {
      const { clusterId } = opened({ partitions: 8 });
      makeWorkers(3);
      mkdirSync(path.join(directory, 'controller'));
      const ring = { formatVersion: 5, clusterId, partitionCount: 8, replicationFactor: 3 };
      writeFileSync(path.join(directory, 'controller', 'ring.json'), JSON.stringify({ ring }));
      const note = path.join(directory, 'cluster.json');
      if (left === null) rmSync(note);
      else writeFileSync(note, left);
      expect(opened()).toMatchObject({ clusterId, partitions: 8, replicationFactor: 3 });
      expect(JSON.parse(readFileSync(note, 'utf8'))).toMatchObject({ clusterId });
    },
  );

  it('fails if cluster.json is corrupt and there is no ring configuration', () => {
    writeFileSync(path.join(directory, 'cluster.json'), '');
    expect(() => opened()).toThrow('cluster.json is corrupt: restore the file, or choose another directory');
  });

  it('takes a non-default replication factor from the ring configuration if cluster.json is missing', () => {
    makeWorkers(5);
    mkdirSync(path.join(directory, 'controller'));
    const ring = { formatVersion: 5, clusterId: 'c', partitionCount: 8, replicationFactor: 5 };
    writeFileSync(path.join(directory, 'controller', 'ring.json'), JSON.stringify({ ring }));
    expect(opened()).toMatchObject({ replicationFactor: 5, replicationFactorChosen: true });
  });

  it.each([
    ['cluster.json', { formatVersion: 1, clusterId: 'c', partitions: 256, replicationFactor: 2 }],
    ['controller/ring.json', { ring: { formatVersion: 1 } }],
    ['controller/ring.json', { ring: { formatVersion: 4 } }],
  ])('is rejected unchanged if %s predates data format 4: %j', (name, content) => {
    mkdirSync(path.join(directory, 'controller'));
    writeFileSync(path.join(directory, name), JSON.stringify(content));
    const before = directoryDigests(directory);
    expect(() => opened()).toThrow(obsoleteFormatPattern);
    expect(directoryDigests(directory)).toEqual(before);
  });

  it('is rejected unchanged if only the worker files of an unsupported format remain', () => {
    unpackFixture('data-0.3.0.tar.gz', directory);
    for (const name of ['cluster.json', 'controller'])
      rmSync(path.join(directory, name), { recursive: true });
    const before = directoryDigests(directory);
    expect(() => opened()).toThrow(obsoleteFormatPattern);
    expect(directoryDigests(directory)).toEqual(before);
  });
});
