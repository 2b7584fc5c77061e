/**
 * Tests which settings the launcher keeps from the previous start, and which it derives again from the worker
 * count.
 */
import { describe, expect, it } from '@jest/globals';
import {
  resolveTopology,
  type ClusterMetadata,
  type DataDirectoryState,
  type RequestedTopology,
} from '../../../cli/local/cluster-metadata.js';
import { StartupError } from '../../../platform/startup-error.js';

function agreed(found: Partial<ClusterMetadata> | null, desired: Partial<RequestedTopology>, hasData = true) {
  const known: ClusterMetadata = {
    formatVersion: 2,
    clusterId: 'c',
    partitions: 32,
    replicationFactor: 3,
    replicationFactorChosen: false,
  };
  const input: DataDirectoryState = {
    directory: 'here',
    found: found === null ? null : { ...known, ...found },
    hasData: found !== null && hasData,
    newId: () => 'new',
  };
  try {
    return resolveTopology(input, { partitions: null, replicationFactor: null, workers: 4, ...desired });
  } catch (error) {
    if (error instanceof StartupError) return error.message;
    throw error;
  }
}

describe('the replication factor of a local cluster', () => {
  it('defaults to the number of workers, up to three', () => {
    const factor = (workers: number) => agreed(null, { workers });
    expect(factor(1)).toMatchObject({ replicationFactor: 1, replicationFactorChosen: false });
    expect(factor(2)).toMatchObject({ replicationFactor: 2, replicationFactorChosen: false });
    expect(factor(9)).toMatchObject({ replicationFactor: 3, replicationFactorChosen: false });
  });

  it('rises to three when there are enough workers, unless the user set it explicitly', () => {
    for (const replicationFactor of [1, 2]) {
      const note = agreed({ replicationFactor }, {});
      expect(note).toMatchObject({ replicationFactor: 3, replicationFactorChosen: false });
    }
  });

  it('keeps an explicit value until the user sets another', () => {
    const chosen = agreed(null, { replicationFactor: 2 });
    expect(chosen).toMatchObject({ replicationFactor: 2, replicationFactorChosen: true });
    expect(agreed(chosen as ClusterMetadata, {})).toEqual(chosen);
    expect(agreed(chosen as ClusterMetadata, { replicationFactor: 0 })).toMatchObject({
      ...{ replicationFactor: 3, replicationFactorChosen: false },
    });
  });

  it('causes a startup error if it exceeds the number of workers', () => {
    expect(agreed({}, { workers: 2 })).toMatch(
      /^the cluster in here requires 3 replicas, but --workers is 2/,
    );
    expect(agreed({}, { replicationFactor: 5 })).toMatch(/^--replication-factor requires 5 replicas/);
    expect(agreed({}, { workers: 2, replicationFactor: 2 })).toMatchObject({ replicationFactor: 2 });
  });
});

describe('the partition count of a local cluster', () => {
  it.each([
    [1, 32],
    [5, 32],
    [6, 64],
    [11, 64],
    [12, 128],
    [22, 128],
    [23, 256],
    [64, 512],
  ])('defaults for %i workers to %i, and stays when workers are added', (workers, partitions) => {
    const created = agreed(null, { workers });
    expect(created).toMatchObject({ partitions });
    expect(agreed(created as ClusterMetadata, { workers: 4 * workers })).toMatchObject({ partitions });
  });

  it('can be changed only as long as the cluster has no data', () => {
    expect(agreed({ partitions: 8 }, {})).toMatchObject({ partitions: 8 });
    expect(agreed({ partitions: 8 }, { partitions: 16 })).toMatch(
      /8 partitions, which cannot be changed to 16/,
    );
    expect(agreed({ partitions: 8 }, { partitions: 16 }, false)).toMatchObject({ partitions: 16 });
    expect(agreed({ partitions: 8 }, {}, false)).toMatchObject({ partitions: 32, clusterId: 'c' });
  });
});
