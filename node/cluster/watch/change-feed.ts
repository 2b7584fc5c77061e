/**
 * Change feed: long-polls primaries for the committed entries of watched partitions. Keeps one position per
 * partition, regardless of the number of watchers, and resumes from it after a primary change, so there are
 * no gaps.
 */
import { parseEntry, type Checksum, type Entry } from '../../../core/protocol/wire/entry.js';
import {
  changesResponseCodec,
  changesRequestCodec,
  type PartitionChanges,
  type ChangesRequest,
} from '../../../core/protocol/messages/change-feed-message.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import { decode, encode, WireError } from '../../../core/protocol/wire/wire.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { thresholds } from '../../../core/thresholds.js';
import type { PeerRpc } from '../coordinator/peer-rpc.js';
import { routeToPrimary } from '../coordinator/route.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import type { ChangeFeedServer } from './change-feed-server.js';

export const changesRpcKind = 'changes';
/** Long-poll timeout: how long a primary holds a request that has no new changes. */
const waitMs = 2_000;
const answerMs = 1_500;
const retryMs = 50;

export interface ChangeFeedOptions {
  id: WorkerId;
  clock: Clock;
  checksum: Checksum;
  local: LocalReplicas;
  isConnected: (peer: WorkerId) => boolean;
  questions: PeerRpc;
  answers: ChangeFeedServer;
  /** Runs a function once, at the end of the current event loop iteration. */
  defer: (run: () => void) => void;
}

export interface FeedListener {
  /** Receives the next entries of a partition, in order. The feed is complete up to `through`. */
  changes(partition: number, entries: readonly Entry[], through: Version): void;
  /** Called when the entries after the feed's position are no longer available. */
  gone(partition: number): void;
  /** Called before a request is sent to a primary. */
  sending?(): void;
}

interface Fed {
  /** Last delivered position, or null to start at the primary's current position. */
  position: Version | null;
  /** Number of the request in flight, or 0 if there is none. */
  question: number;
  askedWorker: WorkerId;
  retryAt: number;
}

type Group = ChangesRequest['partitions'];

export class ChangeFeed {
  private readonly fed = new Map<number, Fed>();
  private lastQuestion = 0;
  private isPlanned = false;
  private isPaused = false;

  constructor(
    private readonly options: ChangeFeedOptions,
    private readonly listener: FeedListener,
  ) {}

  /** Returns a partition's position: undefined if it is not in the feed, null if not yet known. */
  positionOf(partition: number): Version | null | undefined {
    const fed = this.fed.get(partition);
    return fed === undefined ? undefined : fed.position;
  }

  add(partition: number, position: Version | null): void {
    this.fed.set(partition, { position, question: 0, askedWorker: '', retryAt: 0 });
    this.plan();
  }

  remove(partition: number): void {
    this.fed.delete(partition);
  }

  get size(): number {
    return this.fed.size;
  }

  /** Stops sending requests until {@link resume} is called. Responses in flight are still delivered. */
  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.plan();
  }

  /**
   * Immediately sends new requests for partitions whose primary has changed or that were waiting to retry.
   */
  ringChanged(): void {
    const ring = this.options.local.ring();
    for (const [partition, fed] of this.fed) {
      if (ring?.partitions[partition]?.primary.id !== fed.askedWorker) fed.question = 0;
      fed.retryAt = 0;
    }
    this.plan();
  }

  /** Sends retries that are due. Must be called periodically. */
  tick(): void {
    if (this.fed.size > 0) this.ask();
  }

  /** Defers polling to the end of the event loop iteration, to batch partitions into one request. */
  private plan(): void {
    if (this.isPlanned) return;
    this.isPlanned = true;
    this.options.defer(() => {
      this.isPlanned = false;
      this.ask();
    });
  }

  /** Polls all partitions that have no request in flight, with one request per primary. */
  private ask(): void {
    if (this.isPaused) return;
    for (const [worker, group] of this.groups()) this.askWorker(worker, group);
  }

  private groups(): Map<WorkerId, Group> {
    const { local, id, clock } = this.options;
    const ring = local.ring();
    const groups = new Map<WorkerId, Group>();
    const now = clock.now();
    for (const [partition, fed] of this.fed) {
      const record = ring?.partitions[partition];
      if (fed.question !== 0 || fed.retryAt > now || record === undefined) continue;
      const route = routeToPrimary(this.options, partition, record);
      if (route.type === 'none') {
        fed.retryAt = now + retryMs;
        continue;
      }
      const worker = route.type === 'local' ? id : route.peer;
      const asked = { partition, epoch: record.epoch, after: fed.position };
      const group = groups.get(worker);
      if (group === undefined) groups.set(worker, [asked]);
      else group.push(asked);
    }
    return groups;
  }

  private askWorker(worker: WorkerId, partitions: Group): void {
    const { id, questions, answers } = this.options;
    this.listener.sending?.();
    this.lastQuestion += 1;
    const number = this.lastQuestion;
    for (const { partition } of partitions) {
      const fed = this.fed.get(partition);
      if (fed !== undefined) Object.assign(fed, { question: number, askedWorker: worker });
    }
    const question = { partitions, bytesMax: thresholds.watchReadBytes, waitMs };
    const answered = (parts: readonly PartitionChanges[] | null) => this.answered(number, partitions, parts);
    if (worker === id) return answers.answer(question, answered);
    const body = encode(changesRequestCodec, question);
    questions.ask(worker, changesRpcKind, body, waitMs + answerMs, (answer) =>
      answered(answer instanceof Uint8Array ? decodeParts(answer) : null),
    );
  }

  /** Handles a response. `parts` is null if the request failed. */
  private answered(number: number, asked: Group, parts: readonly PartitionChanges[] | null): void {
    const now = this.options.clock.now();
    const askedFrom = new Map<number, Version | null>();
    for (const { partition, after } of asked) {
      const fed = this.fed.get(partition);
      const isCurrent = fed?.question === number;
      // A superseded request may predate the feed, so its result does not show where the log ends now.
      const isUsable = isCurrent || (after !== null && fed?.position !== null);
      if (isUsable || !isRuleEnabled('feed-without-gaps')) askedFrom.set(partition, after);
      if (!isCurrent) continue;
      fed.question = 0;
      if (parts === null) fed.retryAt = now + retryMs;
    }
    for (const part of parts ?? []) {
      const after = askedFrom.get(part.partition);
      if (after !== undefined) this.take(part, after, now);
    }
    this.plan();
  }

  /** Applies one partition's result. `after` is the requested start position, or null for the latest. */
  private take(
    { partition, state, entries, through }: PartitionChanges,
    after: Version | null,
    now: number,
  ): void {
    const fed = this.fed.get(partition);
    if (fed === undefined) return;
    if (state === 'refused') {
      fed.retryAt = now + retryMs;
      return;
    }
    if (state === 'gone') return this.listener.gone(partition);
    const { position } = fed;
    // Responses can arrive out of order, or belong to a request from before the feed was restarted. Ignore
    // those that would cause a gap or duplicates.
    const isApart =
      position !== null && (after === null || after.seq > position.seq || through.seq <= position.seq);
    if (isApart && isRuleEnabled('feed-without-gaps')) return;
    // Drop entries that were already delivered, for example by a previous primary.
    const fresh = this.parsed(entries).filter(({ seq }) => position !== null && seq > position.seq);
    fed.position = through;
    this.listener.changes(partition, fresh, through);
  }

  private parsed(entries: readonly Uint8Array[]): Entry[] {
    return entries.map((bytes) => parseEntry(bytes, this.options.checksum));
  }
}

function decodeParts(answer: Uint8Array): PartitionChanges[] | null {
  try {
    return decode(changesResponseCodec, answer).parts;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
