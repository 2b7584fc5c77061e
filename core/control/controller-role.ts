/**
 * Decides which controller runs failovers, without depending on the Kubernetes API server.
 *
 * The acting controller answers each heartbeat with a claim, and workers report the recent claims to all
 * controllers. The Lease holder always acts. A standby acts only while most workers report no preferred claim.
 * Safety does not depend on this. It prevents controllers with different views from undoing each other's decisions.
 */
import type { ControllerClaim } from '../protocol/messages/control-message.js';
import type { RingRecord } from '../ring/ring-record.js';
import { isRuleEnabled } from '../safety-rules.js';
import type { ControllerComponents } from './controller-components.js';
import { replicaHostingWorkers } from './ring/membership.js';
import type { WorkerRecord } from './workers/worker-directory.js';

/** Without the ring store, an `exhausted` controller cannot fail over some partitions, and a `blocked` one none. */
const ranks = { blocked: 0, exhausted: 1, standby: 2, leaseHolder: 3 } as const;

export class ControllerRole {
  /** Whether this controller may also change the placement, verify disks and create the ring. */
  hasLease = true;
  private isSubstitute = false;
  private standbyRank: number = ranks.standby;

  constructor(
    private readonly id: string,
    private readonly components: ControllerComponents,
  ) {}

  /** Whether this controller runs failovers and announces degraded workers. */
  get isActing(): boolean {
    return this.hasLease || this.isSubstitute;
  }

  /** Repeats this controller's claim to a worker. A controller with an outdated ring lets its claim expire. */
  claim({ id }: WorkerRecord): void {
    const { requests, updater } = this.components;
    const rank = this.hasLease ? ranks.leaseHolder : this.standbyRank;
    if (this.isActing && updater.trusted) requests.send(id, { type: 'claim', id: this.id, rank });
  }

  /** Decides whether to act. Call it on every tick, and before planning. */
  update(now: number): void {
    const { workers, limits, updater, schedule } = this.components;
    const { record } = updater;
    this.standbyRank = this.assessRank();
    const live = workers.all().filter(({ liveness }) => liveness !== 'dead');
    // The heartbeats of a worker that is reached through a relay are too infrequent to judge its claims.
    const direct = live.filter(({ via }) => via === null);
    const unclaimed = direct.filter(
      ({ claims, peersAt }) =>
        claims !== null &&
        now - peersAt <= limits.heartbeatTimeoutMs &&
        !claims.some((claim) => this.yieldsTo(claim)),
    );
    const wasActing = this.isActing;
    this.isSubstitute = record !== null && 2 * unclaimed.length > direct.length && reachesHalf(record, live);
    if (this.isActing === wasActing) return;
    this.components.logEvent(
      this.isActing ? 'running failovers without the Lease' : 'leaving failovers to another controller',
      {},
    );
    schedule.planImmediately();
  }

  private assessRank(): number {
    const { reserved, updater } = this.components;
    const { record } = updater;
    if (!reserved.isStoreFailing) return ranks.standby;
    if (!updater.trusted || record?.reservation?.owners.includes(this.id) !== true) return ranks.blocked;
    return reserved.remaining(record) === 0 ? ranks.exhausted : ranks.standby;
  }

  /** Returns whether another claim is preferred. Among equal ranks, the incumbent wins, and then the lower ID. */
  private yieldsTo({ id, rank }: ControllerClaim): boolean {
    if (id === this.id || !isRuleEnabled('standby-yields')) return false;
    return rank === this.standbyRank ? !this.isSubstitute || id < this.id : rank > this.standbyRank;
  }
}

/**
 * Returns whether half of all workers are live, or half of those with replicas, because the others may never have
 * started. A controller on the minority side of a network partition would report the majority as failed.
 */
function reachesHalf(record: RingRecord, live: readonly WorkerRecord[]): boolean {
  if (2 * live.length >= Object.keys(record.members).length) return true;
  const hosts = replicaHostingWorkers(record);
  return 2 * live.filter(({ id }) => hosts.has(id)).length >= hosts.size;
}
