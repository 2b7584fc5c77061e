/**
 * What a primary knows of queues: which jobs nobody holds, as the newest entry of its log leaves them. So the
 * oldest of them is found without a look at those in hand before it, nor at those that wait behind it.
 * Memory has the front of a queue alone, and the rest is read when that is empty. Another leader begins with
 * nothing.
 */
import { claimMark, isJobOf, skipDeadLetters } from '../../protocol/queue.js';
import { holds } from '../../rules.js';
import { QueueTails } from './queue-tails.js';

/** With more, the later half is forgotten. */
const knownMax = 512;
const queuesMax = 16;

export class FreeJobs {
  /** The texts of their keys, in order. */
  private free: string[] = [];

  /** `unread`: from this place on jobs were not looked at; null: all were. */
  constructor(
    private readonly queue: string,
    private unread: string | null = queue,
  ) {}

  get first(): string | undefined {
    return this.free[0];
  }

  /** Where to read on before it can be said which is the first, or that there is none; null: it can. */
  get readFrom(): string | null {
    return this.free.length === 0 ? this.unread : null;
  }

  /** `jobs`: in order, all that are free between {@link readFrom} and `unread`. */
  found(jobs: string[], unread: string | null): void {
    this.free = jobs;
    this.unread = unread === null ? null : skipDeadLetters(this.queue, unread);
    this.forgetMany();
  }

  /** An entry puts a key or deletes it. A claim follows the job that it writes anew, so that stays held. */
  wrote(key: string, isDelete: boolean): void {
    const isClaim = key.startsWith(claimMark);
    if (isClaim && (isDelete || !holds('one-holder-for-a-job'))) return;
    const job = isClaim ? key.slice(claimMark.length) : key;
    if (!isJobOf(this.queue, job) || (this.unread !== null && job >= this.unread)) return;
    const at = this.placeOf(job);
    const isKnown = this.free[at] === job;
    const isFree = !isClaim && !isDelete;
    if (isFree && !isKnown) this.free.splice(at, 0, job);
    if (!isFree && isKnown) this.free.splice(at, 1);
    this.forgetMany();
  }

  private forgetMany(): void {
    if (this.free.length <= knownMax) return;
    this.unread = this.free[knownMax / 2] ?? null;
    this.free.length = knownMax / 2;
  }

  /** Of the first that is not before it. */
  private placeOf(job: string): number {
    const { free } = this;
    const last = free.at(-1);
    if (last === undefined || last < job) return free.length;
    let [from, to] = [0, free.length];
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((free[middle] ?? '') < job) from = middle + 1;
      else to = middle;
    }
    return from;
  }
}

/** Those of one partition that somebody has asked for. */
export class Queues {
  readonly tails = new QueueTails();
  private readonly byName = new Map<string, FreeJobs>();

  of(queue: string): FreeJobs {
    const found = this.byName.get(queue) ?? new FreeJobs(queue);
    // The one that was asked for last comes last.
    this.byName.delete(queue);
    this.byName.set(queue, found);
    const [oldest = ''] = this.byName.keys();
    if (this.byName.size > queuesMax) this.byName.delete(oldest);
    return found;
  }

  wrote(key: string, isDelete: boolean): void {
    if (!isDelete) this.tails.observe(key);
    for (const jobs of this.byName.values()) jobs.wrote(key, isDelete);
  }
}
