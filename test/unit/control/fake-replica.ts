/** Per-partition state of a `FakeWorker`. */
import type { ReplicaIdentity } from '../../../core/ring/ring-record.js';

/** A fake worker's replica of one partition. */
export interface FakeReplica {
  promisedEpoch: number;
  syncedEpoch: number;
  /** One unique string per log entry. */
  log: string[];
  commitSeq: number;
  /** Expiry time of the read lease granted as a follower. The response to a fence is delayed until then. */
  grantUntil: number;
}

export function newFakeReplica(): FakeReplica {
  return { promisedEpoch: 0, syncedEpoch: 0, log: [], commitSeq: 0, grantUntil: -Infinity };
}

/** State of a `lead` command that the worker has accepted. */
export interface Lead {
  epoch: number;
  voters: ReplicaIdentity[];
  synced: ReplicaIdentity[];
  progress: number;
  requestId: number;
}
