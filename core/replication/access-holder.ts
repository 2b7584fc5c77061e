/**
 * Who may do what, as this worker holds it: the newest document that a controller or a peer has brought. It
 * is on the disk before it counts, and then passed on, so that a right that was taken away comes back with no
 * restart, and with no message that was late.
 *
 *   offered --> on its way to the disk --> held --> told to peers and controllers
 *
 * A disk may come back as an older image of itself. So what was found on it counts only once another process
 * has told what it holds.
 */
import type { AccessCopy } from '../protocol/access-copy.js';
import type { WorkerId } from '../ring/ring-record.js';
import { holds } from '../rules.js';
import type { Context, PeerState } from './state/context.js';

/** The same document is not sent to one peer again within this: its question may have crossed the answer. */
const resendMs = 1_000;

export class AccessHolder {
  private isOn = false;
  private held: AccessCopy | null = null;
  /** Version of the newest that is on the disk, or on its way there. */
  private newest = 0;
  private isCompared = false;
  private readonly sent = new WeakMap<PeerState, { version: number; at: number }>();

  constructor(private readonly context: Context) {}

  /** To be called first, with what was on the disk; a worker for which it is not called takes no document. */
  open(found: AccessCopy | null): void {
    this.isOn = true;
    this.held = found;
    this.newest = found?.version ?? 0;
  }

  offer(copy: AccessCopy, from: 'controller' | 'peer'): void {
    const { context } = this;
    if (!this.isOn) return;
    if (copy.version <= this.newest && holds('access-never-older')) {
      if (from === 'controller') this.compared();
      return;
    }
    if (!context.isPossible(copy.version, this.newest, from)) return;
    this.newest = copy.version;
    // What was read shares memory with its frame.
    const { version, hash } = copy;
    const own = { version, hash, body: copy.body.slice() };
    context.emit({ type: 'keepAccess', copy: own, done: (isGood) => this.kept(own, isGood) });
  }

  /** `isGood`: it is what its hash says. */
  private kept(copy: AccessCopy, isGood: boolean): void {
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

  /** What lay on the disk is as new as what others have. */
  private compared(): void {
    if (this.isCompared) return;
    this.isCompared = true;
    if (this.held !== null) this.context.emit({ type: 'adoptAccess', copy: this.held });
  }

  tick(): void {
    if (this.isCompared || !this.isOn) return;
    const { members } = this.context.ring ?? {};
    // There is nobody who could know better.
    if (members !== undefined && Object.keys(members).length === 1) this.compared();
  }

  /** One that has no document says nothing, and is told by who has one. */
  tellPeer({ run }: PeerState): void {
    if (this.held === null) return;
    this.context.send(run.id, { type: 'accessVersion', version: this.held.version });
  }

  /** A peer says what it holds; 0 if nothing. */
  heard(from: WorkerId, version: number): void {
    const { context, held } = this;
    const peer = context.peers.get(from);
    if (!this.isOn || peer === undefined) return;
    const own = held?.version ?? 0;
    if (version > this.newest) return context.send(from, { type: 'accessVersion', version: own });
    if (peer.isMember && version <= own) this.compared();
    if (held !== null && version < own) this.send(peer, held);
  }

  private send(peer: PeerState, copy: AccessCopy): void {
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
