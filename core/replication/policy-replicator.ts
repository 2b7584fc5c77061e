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
 * Minimum interval between two sends of the same policy version to one peer, in milliseconds. The peer's
 * request may have crossed the response.
 */
const resendMs = 1_000;

/** Persists, activates and propagates the access policy. */
export class PolicyReplicator {
  private isOn = false;
  private held: SerializedPolicy | null = null;
  /** Latest policy version that is persisted or being persisted. */
  private newest = 0;
  private isCompared = false;
  private readonly sent = new WeakMap<PeerState, { version: number; at: number }>();

  constructor(private readonly context: ReplicaContext) {}

  /**
   * Initializes the holder with the policy found on disk, or null if there is none. Until this is called, all
   * offered policies are ignored.
   */
  open(found: SerializedPolicy | null): void {
    this.isOn = true;
    this.held = found;
    this.newest = found?.version ?? 0;
  }

  offer(copy: SerializedPolicy, from: 'controller' | 'peer'): void {
    const { context } = this;
    if (!this.isOn) return;
    if (copy.version <= this.newest && isRuleEnabled('policy-version-monotonic')) {
      if (from === 'controller') this.compared();
      return;
    }
    if (!context.isPossible(copy.version, this.newest, from)) return;
    this.newest = copy.version;
    // Copy the body, because the decoded message shares memory with its frame.
    const { version, hash } = copy;
    const own = { version, hash, body: copy.body.slice() };
    context.emit({ type: 'keepAccess', copy: own, done: (isGood) => this.kept(own, isGood) });
  }

  /** Activates and announces a persisted policy. `isGood` is false if the body does not match its hash. */
  private kept(copy: SerializedPolicy, isGood: boolean): void {
    if (!isGood) {
      if (this.newest === copy.version) this.newest = this.held?.version ?? 0;
      return;
    }
    this.held = copy;
    this.isCompared = true;
    this.context.emit({ type: 'adoptAccess', copy });
    for (const peer of this.context.peers.values()) this.tellPeer(peer);
    for (const controller of this.context.controllers.keys()) this.tellController(controller);
  }

  /** Activates the policy found on disk, once it is known that another process has no newer one. */
  private compared(): void {
    if (this.isCompared) return;
    this.isCompared = true;
    if (this.held !== null) this.context.emit({ type: 'adoptAccess', copy: this.held });
  }

  tick(): void {
    if (this.isCompared || !this.isOn) return;
    const { members } = this.context.ring ?? {};
    // In a single-worker cluster, no peer can have a newer policy.
    if (members !== undefined && Object.keys(members).length === 1) this.compared();
  }

  /**
   * Sends the policy version to a peer. A worker without a policy sends nothing and waits for an
   * announcement.
   */
  tellPeer({ run }: PeerState): void {
    if (this.held === null) return;
    this.context.send(run.id, { type: 'accessVersion', version: this.held.version });
  }

  /** Handles a peer's announcement of its policy version. Version 0 means that the peer has no policy. */
  heard(from: WorkerId, version: number): void {
    const { context, held } = this;
    const peer = context.peers.get(from);
    if (!this.isOn || peer === undefined) return;
    const own = held?.version ?? 0;
    if (version > this.newest) return context.send(from, { type: 'accessVersion', version: own });
    if (peer.isMember && version <= own) this.compared();
    if (held !== null && version < own) this.send(peer, held);
  }

  private send(peer: PeerState, copy: SerializedPolicy): void {
    const { now } = this.context;
    const before = this.sent.get(peer);
    if (before?.version === copy.version && now - before.at < resendMs) return;
    this.sent.set(peer, { version: copy.version, at: now });
    this.context.send(peer.run.id, { type: 'access', ...copy });
  }

  tellController(controller: string): void {
    if (this.held === null) return;
    const { storeId, bootCount } = this.context.self;
    const { version, hash } = this.held;
    this.context.report(controller, { type: 'access', storeId, bootCount, version, hash });
  }
}
