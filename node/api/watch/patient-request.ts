/**
 * A request for a key that waits: asked again whenever the key has changed, until its answer is one that the
 * client waits for, or the time is up. Then the last answer is told.
 */
import { keyText } from '../../../core/protocol/entry.js';
import { partitionOf } from '../../../core/ring/hash.js';
import type { Reply } from '../../../platform/http/reply.js';
import type { Clock } from '../../../platform/time/clock.js';
import type { Client } from '../endpoint.js';
import type { Store, Watch, WatchSink } from '../../ports.js';

export interface PatientRequest {
  key: Uint8Array;
  waitMs: number;
  /** Calls back once. */
  ask(done: (reply: Reply) => void): void;
  /** The client would rather wait than have this answer. */
  isWaitedOver(reply: Reply): boolean;
  /** The last answer, and how long the client had waited when it was asked for. */
  respond(reply: Reply, waitedMs: number): void;
}

export class PatientAsking implements WatchSink {
  private readonly begunAt: number;
  private askedAt = 0;
  /** While no question is under way. */
  private reply: Reply | null = null;
  private hasChanged = false;
  private isLast = false;
  private isOver = false;
  private watch: Watch | null = null;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly request: PatientRequest,
    private readonly services: { store: Store; clock: Clock },
    private readonly client: Client,
  ) {
    this.begunAt = services.clock.now();
  }

  start(): void {
    // Permissions can be revoked during the first attempt too.
    this.client.whenBarred(() => this.end());
    this.ask();
  }

  changes(): boolean {
    this.wake();
    return true;
  }

  /** What has changed between the first answer and now was told to nobody. */
  live(): boolean {
    this.wake();
    return true;
  }

  gone(): void {
    this.askLast();
  }

  ended(): void {
    this.askLast();
  }

  private ask(): void {
    this.reply = null;
    this.hasChanged = false;
    this.askedAt = this.services.clock.now();
    this.request.ask((reply) => this.answered(reply));
  }

  private answered(reply: Reply): void {
    this.reply = reply;
    if (this.isLast || !this.request.isWaitedOver(reply)) return this.finish(reply);
    if (this.watch === null) this.begin(reply);
    else if (this.hasChanged) this.wake();
  }

  private begin(reply: Reply): void {
    const { store } = this.services;
    const ring = store.ring();
    if (ring === null) return this.finish(reply);
    const { key, waitMs } = this.request;
    const watched = [{ text: keyText(key), isPrefix: false }];
    const partitions = [partitionOf(key, ring.partitionCount)];
    this.timer = setTimeout(() => this.askLast(), waitMs);
    this.watch = store.watch({ watched, partitions, since: null }, this);
    this.watch.start();
  }

  /** Nothing is asked for a client that has left: it would get a lock that nobody knows of. */
  private wake(): void {
    this.hasChanged = true;
    if (this.reply === null || this.isOver) return;
    if (this.client.isGone) this.finish(this.reply);
    else this.ask();
  }

  /** Repeats the request once more, because a silent watch does not prove that the key is unchanged. */
  private askLast(): void {
    this.isLast = true;
    this.wake();
  }

  /** There is nothing more to wait for. */
  private end(): void {
    this.isLast = true;
    if (this.reply !== null) this.finish(this.reply);
  }

  private finish(reply: Reply): void {
    if (this.isOver) return;
    this.isOver = true;
    clearTimeout(this.timer);
    this.watch?.stop();
    this.request.respond(reply, this.askedAt - this.begunAt);
  }
}
