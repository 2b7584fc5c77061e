/**
 * Distributes the access policy to all workers. It is sent immediately when it changes, and resent to workers
 * that have not yet reported its version.
 */
import type { SerializedPolicy } from '../protocol/messages/access-policy-message.js';
import type { WorkerRecord } from './workers/worker-directory.js';
import type { ControllerComponents } from './controller-components.js';

export class AccessPolicyPublisher {
  private policy: SerializedPolicy | null = null;

  constructor(private readonly components: ControllerComponents) {}

  /** Sets the policy to distribute. Null stops the distribution. */
  publish(policy: SerializedPolicy | null, now: number): void {
    this.policy = policy;
    for (const worker of this.components.workers.all()) worker.accessSentAt = -Infinity;
    this.tick(now);
  }

  tick(now: number): void {
    const { policy } = this;
    if (policy === null) return;
    for (const worker of this.components.workers.all()) {
      if (!this.isDue(worker, policy, now)) continue;
      worker.accessSentAt = now;
      this.components.requests.send(worker.id, { type: 'access', ...policy });
    }
  }

  /**
   * Returns whether the access policy should be sent to a worker now.
   *
   * A worker that has just started always receives the policy, which confirms that its stored copy is
   * current. After that, the policy is resent periodically for as long as the worker reports an older
   * version.
   */
  private isDue(worker: WorkerRecord, { version }: SerializedPolicy, now: number): boolean {
    const { liveness, bootId, access, accessSentAt } = worker;
    if (liveness === 'dead' || bootId === '') return false;
    if (accessSentAt === -Infinity) return true;
    return (
      (access?.version ?? 0) < version && now - accessSentAt >= 2 * this.components.limits.heartbeatIntervalMs
    );
  }
}
