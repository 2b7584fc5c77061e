/**
 * Checks each operator action when it happens. Terminating a pod must not leave a partition with fewer than
 * a quorum of in-sync voters, a worker removed from the StatefulSet must have no replicas, and a new ring
 * configuration requires an in-sync majority.
 */
import { isTerminating, type StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import type { Change } from '../../support/fake-api/fake-api-server.js';
import {
  commitQuorumSize,
  includesReplica,
  type ReplicaIdentity,
  type RingRecord,
} from '../../../core/ring/ring-record.js';
import type { ModelCluster } from './model-cluster.js';

export class SafetyChecker {
  readonly violations: string[] = [];
  /** Set while the test itself terminates pods, so that this is not attributed to the operator. */
  suspended = false;
  private ring: RingRecord | null = null;
  private readonly ending = new Set<string>();

  constructor(private readonly cluster: ModelCluster) {
    cluster.api.listen((change) => this.observe(change));
  }

  private observe({ collection, type, object }: Change): void {
    const { name, uid } = object.metadata;
    if (collection === 'api/v1/pods' && isTerminating(object) && !this.ending.has(uid)) {
      this.ending.add(uid);
      if (type === 'MODIFIED' && !this.suspended) this.checkTermination(name);
    }
    if (collection === 'apis/apps/v1/statefulsets' && type !== 'DELETED' && name === 'kv-worker')
      this.checkReplicas(object);
    if (collection === 'api/v1/configmaps') this.checkRing(type === 'DELETED' ? null : this.cluster.ring());
  }

  private checkTermination(pod: string): void {
    const worker = this.cluster.workers.get(pod);
    if (worker?.alive !== true) return;
    this.ring?.partitions.forEach((record, partition) => {
      const level = record.voters.filter((voter) => this.isCaughtUp(voter, partition, record.epoch));
      if (record.epoch === 0 || !level.some(({ id }) => id === pod)) return;
      const left = level.filter(({ id }) => id !== pod && !this.isTerminating(id));
      if (left.length < Math.max(2, commitQuorumSize(record.voters.length)))
        this.report(
          `${pod} was terminated, which leaves ${left.length} in-sync voters in partition ${partition}`,
        );
    });
  }

  private isTerminating(id: string): boolean {
    return this.cluster.pods().some((pod) => pod.metadata.name === id && isTerminating(pod));
  }

  private checkReplicas({ spec }: StatefulSet): void {
    const replicas = spec?.replicas ?? 0;
    for (const { voters, learners } of this.ring?.partitions ?? []) {
      for (const { id } of [...voters, ...learners]) {
        if (Number(id.split('-').at(-1)) >= replicas)
          this.report(`${id} is removed and still holds replicas`);
      }
    }
  }

  private isCaughtUp({ id, storeId }: ReplicaIdentity, partition: number, epoch: number): boolean {
    const worker = this.cluster.workers.get(id);
    if (worker?.alive !== true || worker.storeId !== storeId) return false;
    return (worker.replicas.get(partition)?.syncedEpoch ?? -1) >= epoch;
  }

  private checkRing(next: RingRecord | null): void {
    const before = this.ring;
    this.ring = next;
    if (
      next !== null &&
      before !== null &&
      next.version <= before.version &&
      next.epochCounter < before.epochCounter
    ) {
      this.report('the ring went back');
    }
    next?.partitions.forEach((record, partition) => {
      const former = before?.partitions[partition]?.epoch ?? 0;
      if (record.epoch === former) return;
      if (record.epoch < former) this.report(`the epoch of ${partition} fell`);
      if (!includesReplica(record.voters, record.primary))
        this.report(`the primary of ${partition} is no voter`);
      const level = record.voters.filter((voter) => {
        const worker = this.cluster.workers.get(voter.id);
        const replica = worker?.storeId === voter.storeId ? worker.replicas.get(partition) : undefined;
        return (
          replica !== undefined &&
          replica.syncedEpoch >= record.epoch &&
          this.holdsAll(replica.log, partition)
        );
      });
      if (level.length < commitQuorumSize(record.voters.length))
        this.report(`partition ${partition}: no majority is in sync`);
      if (this.keepsQuorum(before?.partitions[partition]?.voters ?? []) && !this.keepsQuorum(record.voters))
        this.report(`the quorum of partition ${partition} was moved to terminating pods`);
    });
  }

  private keepsQuorum(voters: readonly ReplicaIdentity[]): boolean {
    return voters.filter(({ id }) => !this.isTerminating(id)).length >= commitQuorumSize(voters.length);
  }

  private holdsAll(log: readonly string[], partition: number): boolean {
    return (this.cluster.acknowledged.get(partition) ?? []).every((writeId) => log.includes(writeId));
  }

  private report(violation: string): void {
    this.violations.push(`${Math.round(this.cluster.now)} ms: ${violation}`);
  }
}
