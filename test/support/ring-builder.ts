/** Builds a minimal ring for tests that do not depend on key placement. */
import type { RingRecord, WorkerId } from '../../core/ring/ring-record.js';
import { oldestDataFormat } from '../../core/ring/data-format.js';

/** Returns a ring with one partition and the voters a, b and c. */
export function buildRing(version: number, epoch: number, primary: WorkerId): RingRecord {
  const voters = ['a', 'b', 'c'].map((id) => ({ id, storeId: `store-${id}` }));
  return {
    formatVersion: oldestDataFormat,
    clusterId: 'test',
    version,
    epochCounter: epoch,
    partitionCount: 1,
    replicationFactor: 3,
    members: {},
    partitions: [
      {
        epoch,
        attempt: epoch,
        primary: { id: primary, storeId: `store-${primary}`, bootCount: 1 },
        voters,
        learners: [],
      },
    ],
  };
}
