/** Builds the replica report in the heartbeats of a `FakeWorker`. */
import type { ReplicaReport } from '../../../core/protocol/messages/control-message.js';
import { isSameReplicaIdentity } from '../../../core/ring/ring-record.js';
import type { FakeWorker } from './fake-worker.js';

export function replicaReportOf(worker: FakeWorker, partition: number): ReplicaReport {
  const { promisedEpoch, syncedEpoch, log, commitSeq } = worker.replica(partition);
  const serving = worker.serves(partition);
  const record = worker.ring?.partitions[partition];
  const others = [...(record?.voters ?? []), ...(record?.learners ?? [])].filter(
    (other) => !isSameReplicaIdentity(other, worker),
  );
  const followers = serving
    ? others.map(({ id, storeId }) => {
        const peer = worker.cluster.workers.get(id);
        const theirs = peer?.storeId === storeId ? peer.replicas.get(partition) : undefined;
        const reached = worker.cluster.joined(worker.id, id);
        return { id, storeId, caughtUp: reached && theirs?.syncedEpoch === syncedEpoch, lag: 0 };
      })
    : [];
  const lastSeq = log.length;
  return {
    partition,
    promisedEpoch,
    syncedEpoch,
    lastSeq,
    commitSeq,
    appliedSeq: commitSeq,
    serving,
    followers,
    copying: false,
    baseSeq: 0,
    epochStarts: [],
    corrupt: worker.corrupt.has(partition),
  };
}
