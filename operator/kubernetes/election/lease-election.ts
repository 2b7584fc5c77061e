/**
 * Leader election among operator replicas, based on a Kubernetes Lease. Each replica measures the Lease's
 * expiry with its own clock. The election only avoids duplicate work and conflicts: the safety of the
 * protocol does not depend on a single active operator.
 *
 *   standby --(the Lease is absent, released or expired, or its holder has exited; the update
 *              succeeds)--> active
 *   active --(another holder is observed, renewals fail for almost the Lease duration, or a standby that
 *             reaches more partitions requests the Lease)--> standby
 *
 * An active operator that cannot renew steps down before the Lease expires, so two operators are never active
 * concurrently as long as their clocks advance at the same rate.
 *
 * Reaching the API server does not prove that an operator reaches the workers. The holder therefore annotates the
 * Lease with the number of partitions that it cannot reach. A standby whose own number has been lower for the Lease
 * duration in total adds a request, and the holder transfers the Lease to it. If the workers are really down, the
 * numbers are equal, and the Lease does not move.
 */
import type { Lease, OwnerReference } from '../api/api-objects.js';
import {
  describeApiFailure,
  isNotFound,
  hasErrorStatus,
  type ApiResponse,
  type ApiContext,
} from '../api/api-transport.js';
import { getObject, saveObject } from '../object-requests.js';
import { formatMicroTime } from '../../timestamps.js';

export interface LeaseElectionOptions extends ApiContext {
  name: string;
  labels: Record<string, string>;
  /**
   * Returns the entry to put in the `ownerReferences` of the leader election Lease, or null to set no owner.
   */
  owner: () => OwnerReference | null;
  identity: string;
  /** Resolves to true if there is evidence that the holder's process has exited. */
  hasExited: (holder: string) => Promise<boolean>;
  /** Calls `ended` at most once, when the holder's process exits. Returns a function that stops watching. */
  watchHolder: (holder: string, ended: () => void) => () => void;
  /** Returns the number of partitions of which this operator reaches no quorum, or null if it has no ring. */
  unreachablePartitions: () => number | null;
  durationMs: number;
  retryMs: number;
  acquired: () => void;
  lost: (reason: string) => void;
  /** Called when another operator is observed as the new holder of the Lease. */
  following: (holder: string) => void;
}

const unreachableAnnotation = 'kvorum.dev/unreachable-partitions';
const successorAnnotation = 'kvorum.dev/requested-by';
/** Rate at which a standby's advantage decays. It is slow, so that a holder with an intermittent fault loses too. */
const advantageDecay = 0.1;

export class LeaseElection {
  /** Whether this operator holds the Lease. */
  isActive = false;
  private stopped = true;
  private renewedAt = 0;
  /** The Lease's latest known resource version, and the time at which it was first observed. */
  private seen = { resourceVersion: '', at: 0 };
  private held: Lease | null = null;
  /** This operator's latest write of the Lease, or null if it has sent none. */
  private lastWrite: Promise<ApiResponse> | null = null;
  private holder = '';
  private readonly cancelTimers: { poll?: () => void; deadline?: () => void } = {};
  private isPolling = false;
  private pollImmediately = false;
  /**
   * The identity of the Lease holder whose process is known to have exited; '' if there is none. Its Lease
   * can be taken over without waiting for expiry.
   */
  private exitedHolder = '';
  private endWatch: () => void = () => undefined;
  /** Time for which this standby has recently reached more partitions than the holder, in milliseconds. */
  private advantageMs = 0;

  constructor(private readonly options: LeaseElectionOptions) {}

  /** Whether another operator was seen to renew the Lease within the last few retry periods. */
  get isRenewedByOther(): boolean {
    const { identity, timers, retryMs } = this.options;
    return this.holder !== '' && this.holder !== identity && timers.now() - this.seen.at < 2.5 * retryMs;
  }

  start(): void {
    if (!this.stopped) return;
    this.stopped = false;
    void this.poll();
    this.checkRenewalDeadline();
  }

  /** Stops and releases the Lease, so that another operator need not wait for it to expire. */
  async stop(): Promise<void> {
    this.stopped = true;
    for (const cancel of Object.values(this.cancelTimers)) cancel();
    this.follow('');
    this.isActive = false;
    if (this.lastWrite === null) return;
    // A write that is still in progress, or whose response was lost, may have made this operator the holder.
    await this.lastWrite;
    const response = await getObject(this.options, 'leases', this.options.name, this.timeoutMs());
    const lease = response.type === 'done' ? (response.body as Lease) : null;
    if (lease?.spec?.holderIdentity === this.options.identity)
      await this.put({ ...lease, spec: { ...lease.spec, holderIdentity: '' } });
  }

  private async poll(): Promise<void> {
    this.isPolling = true;
    this.pollImmediately = false;
    try {
      await (this.isActive ? this.renew() : this.tryToAcquire());
    } finally {
      this.isPolling = false;
      this.schedulePoll();
    }
  }

  private schedulePoll(): void {
    const pauseMs = this.pollImmediately ? 0 : this.jitteredRetryMs();
    if (!this.stopped) this.cancelTimers.poll = this.options.timers.after(pauseMs, () => void this.poll());
  }

  private handleHolderExit(holder: string): void {
    if (this.stopped || this.isActive || holder !== this.holder) return;
    this.exitedHolder = holder;
    this.pollImmediately = true;
    if (this.isPolling) return;
    this.cancelTimers.poll?.();
    void this.poll();
  }

  /**
   * Records which operator holds the Lease, and starts watching for that process to exit. '' means that there
   * is no holder.
   */
  private follow(holder: string): void {
    this.endWatch();
    this.endWatch = () => undefined;
    this.exitedHolder = '';
    this.advantageMs = 0;
    this.holder = holder;
    if (holder === '' || holder === this.options.identity) return;
    this.endWatch = this.options.watchHolder(holder, () => this.handleHolderExit(holder));
  }

  /**
   * Returns the interval between Lease requests. It is shortened by 0 to 9%, derived from this operator's
   * identity, so that the operator replicas do not send their requests at the same time.
   */
  private jitteredRetryMs(): number {
    const spread = Buffer.from(this.options.identity).reduce((sum, byte) => sum + byte, 0) % 10;
    return (this.options.retryMs * (100 - spread)) / 100;
  }

  private checkRenewalDeadline(): void {
    const { timers, retryMs, durationMs } = this.options;
    const overdueMs = durationMs - retryMs;
    if (this.isActive && timers.now() - this.renewedAt >= overdueMs) {
      this.resign(`the Lease could not be renewed for ${Math.round(overdueMs / 1_000)} s`);
    }
    if (!this.stopped)
      this.cancelTimers.deadline = timers.after(retryMs / 4, () => this.checkRenewalDeadline());
  }

  private resign(reason: string): void {
    this.isActive = false;
    this.held = null;
    this.seen = { resourceVersion: '', at: this.options.timers.now() };
    this.options.lost(reason);
  }

  private async tryToAcquire(): Promise<void> {
    const { timers, durationMs, identity } = this.options;
    const response = await getObject(this.options, 'leases', this.options.name, this.timeoutMs());
    if (this.stopped) return;
    if (isNotFound(response, this.options.name)) return this.acquire({ metadata: {} }, 0);
    if (response.type !== 'done') return;
    const lease = response.body as Lease;
    const resourceVersion = lease.metadata?.resourceVersion ?? '';
    if (resourceVersion !== this.seen.resourceVersion) this.seen = { resourceVersion, at: timers.now() };
    const holder = lease.spec?.holderIdentity ?? '';
    const leaseMs = Math.max(durationMs, (lease.spec?.leaseDurationSeconds ?? 0) * 1_000);
    const unchangedMs = timers.now() - this.seen.at;
    let free = holder === '' || holder === identity || holder === this.exitedHolder || unchangedMs >= leaseMs;
    if (!free && unchangedMs >= this.options.retryMs / 2) free = await this.mayReplace(holder);
    if (free) return this.acquire(lease, (lease.spec?.leaseTransitions ?? 0) + (holder === identity ? 0 : 1));
    if (holder === this.holder) return this.requestIfBetter(lease);
    this.follow(holder);
    this.options.following(holder);
  }

  private async requestIfBetter(lease: Lease): Promise<void> {
    const { retryMs, durationMs, identity, unreachablePartitions } = this.options;
    const { annotations = {} } = lease.metadata ?? {};
    const lead = Number(annotations[unreachableAnnotation] ?? 0) - (unreachablePartitions() ?? Infinity);
    if (lead > 0) this.advantageMs += retryMs;
    else this.advantageMs = lead < 0 ? 0 : Math.max(0, this.advantageMs - advantageDecay * retryMs);
    if (lead <= 0 || this.advantageMs <= durationMs) return;
    if (this.stopped || successorAnnotation in annotations) return;
    const metadata = { ...lease.metadata, annotations: { ...annotations, [successorAnnotation]: identity } };
    this.lastWrite = saveObject(this.options, 'leases', { ...lease, metadata }, this.timeoutMs());
    const response = await this.lastWrite;
    // A request is not a renewal, so it must not postpone the expiry.
    if (response.type === 'done')
      this.seen.resourceVersion = (response.body as Lease).metadata?.resourceVersion ?? '';
  }

  private async mayReplace(holder: string): Promise<boolean> {
    return (await this.options.hasExited(holder)) && !this.stopped;
  }

  private async acquire(lease: Lease, transitions: number): Promise<void> {
    const sentAt = this.options.timers.now();
    const acquireTime = formatMicroTime(this.options.timers.wall());
    const response = await this.put({ ...lease, spec: { acquireTime, leaseTransitions: transitions } });
    // Another operator won the race. Reset, so that the next poll starts watching the new holder.
    if (response.type === 'refused') this.follow('');
    if (response.type !== 'done' || this.stopped) return;
    this.held = response.body as Lease;
    this.renewedAt = sentAt;
    this.isActive = true;
    this.follow(this.options.identity);
    this.options.acquired();
  }

  private async renew(): Promise<void> {
    if (this.held === null) return;
    const sentAt = this.options.timers.now();
    const response = await this.put(this.held);
    if (this.stopped || !this.isActive) return;
    if (response.type === 'done') {
      this.held = response.body as Lease;
      this.renewedAt = sentAt;
    } else if (hasErrorStatus(response, 404, 409)) {
      await this.reread(describeApiFailure(response));
    }
  }

  /**
   * Rereads the Lease after a failed renewal, and steps down if this operator no longer holds it. A failed
   * renewal alone does not prove that. It may have conflicted with an earlier renewal by this operator, which
   * succeeded although its response was lost, or with a standby's request for the Lease.
   */
  private async reread(problem: string): Promise<void> {
    const { identity } = this.options;
    const response = await getObject(this.options, 'leases', this.options.name, this.timeoutMs());
    if (this.stopped || !this.isActive) return;
    if (response.type !== 'done' && !isNotFound(response, this.options.name)) return;
    const lease = response.type === 'done' ? (response.body as Lease) : null;
    if (lease?.spec?.holderIdentity !== identity) {
      this.resign(`the Lease is held by ${lease?.spec?.holderIdentity ?? 'no operator'}: ${problem}`);
      return;
    }
    this.held = lease;
    const successor = lease.metadata?.annotations?.[successorAnnotation];
    if (successor === undefined) return;
    this.resign(`${successor} reaches the workers of more partitions`);
    const leaseTransitions = (lease.spec.leaseTransitions ?? 0) + 1;
    await this.put({ ...lease, spec: { ...lease.spec, holderIdentity: successor, leaseTransitions } });
  }

  private put(lease: Lease): Promise<ApiResponse> {
    const { namespace, name, labels, identity, durationMs } = this.options;
    const owner = this.options.owner();
    const { resourceVersion } = lease.metadata ?? {};
    const ownerReferences = owner === null ? undefined : [owner];
    const unreachable = this.isActive ? this.options.unreachablePartitions() : null;
    const annotations = unreachable ? { [unreachableAnnotation]: String(unreachable) } : undefined;
    const metadata = { name, namespace, labels, annotations, resourceVersion, ownerReferences };
    const spec = {
      holderIdentity: identity,
      leaseDurationSeconds: Math.max(1, Math.ceil(durationMs / 1_000)),
      ...lease.spec,
      renewTime: formatMicroTime(this.options.timers.wall()),
    };
    const body = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec };
    this.lastWrite = saveObject(this.options, 'leases', body, this.timeoutMs());
    return this.lastWrite;
  }

  private timeoutMs(): number {
    return Math.max(500, this.options.retryMs);
  }
}
