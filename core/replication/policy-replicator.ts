/**
 * Holds this worker's access policy: the latest version received from a controller or a peer. A policy is
 * persisted before it takes effect or is propagated, so neither a restart nor a delayed message can restore a
 * revoked permission.
 *
 *   offered --> being persisted --> in effect --> announced to peers and controllers
 *
 * A disk may have been rolled back to an earlier state. The policy found on disk at startup therefore takes
 * effect only after another process has reported its own version.
 */
import type { SerializedPolicy } from '../protocol/messages/access-policy-message.js';
import type { WorkerId } from '../ring/ring-record.js';
import { isRuleEnabled } from '../safety-rules.js';
import type { ReplicaContext, PeerState } from './state/replica-context.js';

/**
 * Minimum interval between two sends of the same access policy version to one peer, in milliseconds. It
 * avoids a duplicate when the peer asks for a policy that is already in transit.
 */
const resendMs = 1_000;

/** Persists, activates and propagates the access policy. */
export class PolicyReplicator {
  private isEnabled = false;
  private held: SerializedPolicy | null = null;
  /** Highest version of the access policy that this worker has written, or is writing, to disk. */
  private newest = 0;
  private isCompared = false;
  private readonly sent = new WeakMap<PeerState, { version: number; at: number }>();

  constructor(private readonly context: ReplicaContext) {}

  /**
   * Initializes the replicator with the access policy found on disk, or null if there is none. Policies
   * received before this call are ignored.
   */
  open(found: SerializedPolicy | null): void {
    this.isEnabled = true;
    this.held = found;
    this.newest = found?.version ?? 0;
  }

  offer(policy: SerializedPolicy, from: 'controller' | 'peer'): void {
    const { context } = this;
    if (!this.isEnabled) return;
    if (policy.version <= this.newest && isRuleEnabled('policy-version-monotonic')) {
      if (from === 'controller') this.compared();
      return;
    }
    if (!context.checkEpochRange(policy.version, this.newest, from)) return;
    this.newest = policy.version;
    // Copy the body, because the decoded message shares memory with its frame.
    const { version, hash } = policy;
    const own = { version, hash, body: policy.body.slice() };
    context.emit({
      type: 'persistPolicy',
      policy: own,
      done: (isValid) => this.handlePersisted(own, isValid),
    });
  }

  /** Activates and announces a persisted policy. `isValid` is false if the body does not match its hash. */
  private handlePersisted(policy: SerializedPolicy, isValid: boolean): void {
    if (!isValid) {
      if (this.newest === policy.version) this.newest = this.held?.version ?? 0;
      return;
    }
    this.held = policy;
    this.isCompared = true;
    this.context.emit({ type: 'enforcePolicy', policy });
    for (const peer of this.context.peers.values()) this.announceToPeer(peer);
    for (const controller of this.context.controllers.keys()) this.reportToController(controller);
  }

  /**
   * Activates the access policy that was loaded from disk at startup. That policy may be outdated, so call
   * this only after a controller or another worker has shown that it has no newer version.
   */
  private compared(): void {
    if (this.isCompared) return;
    this.isCompared = true;
    if (this.held !== null) this.context.emit({ type: 'enforcePolicy', policy: this.held });
  }

  tick(): void {
    if (this.isCompared || !this.isEnabled) return;
    const { members } = this.context.ring ?? {};
    // In a single-worker cluster, no peer can have a newer policy.
    if (members !== undefined && Object.keys(members).length === 1) this.compared();
  }

  /**
   * Sends the version number of this worker's access policy to another worker. Does nothing if this worker
   * has no policy yet.
   */
  announceToPeer({ run }: PeerState): void {
    if (this.held === null) return;
    this.context.send(run.id, { type: 'accessVersion', version: this.held.version });
  }

  /** Handles a peer's announcement of its policy version. Version 0 means that the peer has no policy. */
  handleAnnouncement(from: WorkerId, version: number): void {
    const { context, held } = this;
    const peer = context.peers.get(from);
    if (!this.isEnabled || peer === undefined) return;
    const own = held?.version ?? 0;
    if (version > this.newest) return context.send(from, { type: 'accessVersion', version: own });
    if (peer.isMember && version <= own) this.compared();
    if (held !== null && version < own) this.send(peer, held);
  }

  private send(peer: PeerState, policy: SerializedPolicy): void {
    const { now } = this.context;
    const before = this.sent.get(peer);
    if (before?.version === policy.version && now - before.at < resendMs) return;
    this.sent.set(peer, { version: policy.version, at: now });
    this.context.send(peer.run.id, { type: 'access', ...policy });
  }

  reportToController(controller: string): void {
    if (this.held === null) return;
    const { storeId, bootCount } = this.context.self;
    const { version, hash } = this.held;
    this.context.report(controller, { type: 'access', storeId, bootCount, version, hash });
  }
}
