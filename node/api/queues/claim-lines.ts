/**
 * Clients of this worker that wait for a job, in a line for each queue. The primary is asked for the first of
 * them when jobs come, and for the next when it got one: a hundred who wait cost no more than one.
 */
import { keyText } from '../../../core/protocol/entry.js';
import { partitionOf } from '../../../core/ring/hash.js';
import type { Reply } from '../../../platform/http/reply.js';
import type { Clock } from '../../../platform/time/clock.js';
import type { Store, Watch, WatchSink } from '../../ports.js';
import type { Change } from '../../watch/change.js';
import type { Client } from '../endpoint.js';
import type { ClaimCall } from './claim-call.js';

export interface Waiting {
  call: ClaimCall;
  client: Client;
  /** Calls back once; null: there is no job that nobody holds. */
  ask(done: (reply: Reply | null) => void): void;
  /** The answer, and how long the client had waited when it was asked for. */
  respond(reply: Reply | null, waitedMs: number): void;
}

interface Place extends Waiting {
  begunAt: number;
  askedAt: number;
  isAsking: boolean;
  /** Its time is up: the next answer is the last. */
  isLast: boolean;
  timer: NodeJS.Timeout | undefined;
}

interface Services {
  store: Store;
  clock: Clock;
}

/** Clients that have left are looked for when there are so many, and when as many again have come. */
const sweepMin = 64;

export class ClaimLines {
  private readonly lines = new Map<string, ClaimLine>();

  constructor(private readonly services: Services) {}

  join(waiting: Waiting): void {
    const name = keyText(waiting.call.queue);
    let line = this.lines.get(name);
    if (line === undefined) {
      line = new ClaimLine(waiting.call.queue, this.services, () => this.lines.delete(name));
      this.lines.set(name, line);
    }
    line.join(waiting);
  }
}

class ClaimLine implements WatchSink {
  private places: Place[] = [];
  private watch: Watch | null = null;
  /** Jobs came for which nobody could be asked. */
  private hasMore = false;
  private sweepAt = sweepMin;

  constructor(
    private readonly queue: Uint8Array,
    private readonly services: Services,
    private readonly emptied: () => void,
  ) {}

  join(waiting: Waiting): void {
    const now = this.services.clock.now();
    const place: Place = {
      ...waiting,
      begunAt: now,
      askedAt: now,
      isAsking: false,
      isLast: false,
      timer: undefined,
    };
    place.timer = setTimeout(() => this.askLast(place), waiting.call.waitMs);
    waiting.client.whenBarred(() => this.timeIsUp(place));
    if (this.places.length >= this.sweepAt) this.sweep();
    this.places.push(place);
    this.wake(1);
  }

  changes(changes: readonly Change[]): boolean {
    this.wake(changes.filter(({ kind, isClaimed }) => kind === 'put' && !isClaimed).length);
    return true;
  }

  /** What came between the first answer and now was told to nobody. */
  live(): boolean {
    this.wake(1);
    return true;
  }

  gone(): void {
    this.watch = null;
    this.begin();
  }

  /** Another worker may hear more. */
  ended(): void {
    this.watch = null;
    for (const place of [...this.places]) this.askLast(place);
  }

  /** Asks for the first in the line. */
  private wake(count: number): void {
    let left = count;
    for (const place of [...this.places]) {
      if (left === 0) return;
      if (place.isAsking) continue;
      // It would get a job that nobody does.
      if (place.client.isGone) {
        this.finish(place, null);
        continue;
      }
      this.ask(place);
      left -= 1;
    }
    if (left > 0) this.hasMore = true;
  }

  private ask(place: Place, isLast = false): void {
    place.isLast ||= isLast;
    place.isAsking = true;
    place.askedAt = this.services.clock.now();
    place.ask((reply) => {
      place.isAsking = false;
      if (reply !== null || place.isLast) this.finish(place, reply);
      const mayBeMore = reply !== null || this.hasMore;
      this.hasMore = false;
      if (mayBeMore) this.wake(1);
      if (this.places.length > 0 && this.watch === null) this.begin();
    });
  }

  private begin(): void {
    const ring = this.services.store.ring();
    if (ring === null) return;
    const watched = [{ text: keyText(this.queue), isPrefix: true }];
    const partitions = [partitionOf(this.queue, ring.partitionCount)];
    this.watch = this.services.store.watch({ watched, partitions, since: null }, this);
    this.watch.start();
  }

  /** Claims once more, because a silent watch does not prove that the queue is empty. */
  private askLast(place: Place): void {
    if (!place.isAsking && !place.client.isGone) this.ask(place, true);
    else this.timeIsUp(place);
  }

  private timeIsUp(place: Place): void {
    place.isLast = true;
    if (!place.isAsking) this.finish(place, null);
  }

  private sweep(): void {
    for (const place of this.places.filter(({ client, isAsking }) => client.isGone && !isAsking))
      this.finish(place, null);
    this.sweepAt = Math.max(sweepMin, 2 * this.places.length);
  }

  private finish(place: Place, reply: Reply | null): void {
    const at = this.places.indexOf(place);
    if (at < 0) return;
    this.places.splice(at, 1);
    clearTimeout(place.timer);
    place.respond(reply, place.askedAt - place.begunAt);
    if (this.places.length > 0) return;
    this.watch?.stop();
    this.watch = null;
    this.emptied();
  }
}
