/** Fixture: an empty cluster snapshot. */
import type { ClusterSnapshot } from '../../../core/status-snapshot/cluster-snapshot.js';

export function emptySnapshot(): ClusterSnapshot {
  return {
    at: 0,
    head: {
      condition: 'starting',
      clusterId: 'cluster',
      controller: 'controller-1',
      active: '',
      ringVersion: 0,
      epochCounter: 0,
      partitionCount: 0,
      replicationFactor: 3,
      message: 'initializing',
      waitingFor: 'the ring store',
      counts: {
        total: 0,
        fullyReplicated: 0,
        underReplicated: 0,
        withoutQuorum: 0,
        lowReplicationFactor: 0,
        moving: 0,
      },
      remainingMs: null,
      heartbeatTimeoutMs: 1_500,
    },
    workers: [],
    ages: [],
    partitions: [],
    works: [],
    latency: { slotMs: 5_000, slotsMax: 120, slots: [] },
    events: [],
  };
}
