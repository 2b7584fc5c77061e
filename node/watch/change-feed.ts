/**
 * What is committed in the partitions that somebody watches here, asked from their primaries: one feed for
 * each partition, however many watch. It goes on from where it is, whoever is the primary next, so it has no
 * gap.
 */
import { parseEntry } from '../../core/protocol/entry.js';
import type { Checksum, Entry } from '../../core/protocol/entry.js';
import { changesAnswerCodec, changesQuestionCodec } from '../../core/protocol/changes.js';
import type { ChangesPart, ChangesQuestion } from '../../core/protocol/changes.js';
import type { Version } from '../../core/protocol/operation.js';
import { decode, encode, WireError } from '../../core/protocol/wire.js';
import { holds } from '../../core/rules.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import { thresholds } from '../../core/thresholds.js';
import type { Questions } from '../coordinator/questions.js';
import { routeToPrimary } from '../coordinator/route.js';
import type { Clock, LocalReplicas } from '../ports.js';
import type { ChangeAnswers } from './change-answers.js';

export const changesKind = 'changes';
/** A question that finds nothing new is answered after this. */
const waitMs = 2_000;
const answerMs = 1_500;
const retryMs = 50;

export interface ChangeFeedOptions {
  id: WorkerId;
  clock: Clock;
  checksum: Checksum;
  local: LocalReplicas;
  isConnected: (peer: WorkerId) => boolean;
  questions: Questions;
  answers: ChangeAnswers;
  /** Runs a function once, at the end of this turn of the event loop. */
  defer: (run: () => void) => void;
}

export interface FeedListener {
  /** Entries that follow what came before, in order. `through`: all up to there was told. */
  changes(partition: number, entries: readonly Entry[], through: Version): void;
  /** What follows the position is not to be had any more. */
  gone(partition: number): void;
  /** Called before a request is sent to a primary. */
  sending?(): void;
}

interface Fed {
  /** Null: from now on, wherever that is. */
  position: Version | null;
  /** The question that it is asked with; 0 for none. */
  question: number;
  askedWorker: WorkerId;
  retryAt: number;
}

type Group = ChangesQuestion['partitions'];

export class ChangeFeed {
  private readonly fed = new Map<number, Fed>();
  private lastQuestion = 0;
  private isPlanned = false;
  private isPaused = false;

  constructor(
    private readonly options: ChangeFeedOptions,
    private readonly listener: FeedListener,
  ) {}

  /** Undefined if the partition is not fed; null while its position is not known yet. */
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

  /** Primaries may be others now: those are asked at once. */
  ringChanged(): void {
    const ring = this.options.local.ring();
    for (const [partition, fed] of this.fed) {
      if (ring?.partitions[partition]?.primary.id !== fed.askedWorker) fed.question = 0;
      fed.retryAt = 0;
    }
    this.plan();
  }

  /** To be called now and then: some may have to be asked again. */
  tick(): void {
    if (this.fed.size > 0) this.ask();
  }

  /** At the end of this turn, so that one question takes what one turn needs. */
  private plan(): void {
    if (this.isPlanned) return;
    this.isPlanned = true;
    this.options.defer(() => {
      this.isPlanned = false;
      this.ask();
    });
  }

  /** Asks for all partitions that nobody is asked for, one question for each primary. */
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
    const answered = (parts: readonly ChangesPart[] | null) => this.answered(number, partitions, parts);
    if (worker === id) return answers.answer(question, answered);
    const body = encode(changesQuestionCodec, question);
    questions.ask(worker, changesKind, body, waitMs + answerMs, (answer) =>
      answered(answer instanceof Uint8Array ? decodeParts(answer) : null),
    );
  }

  /** `parts`: null if there was no answer. */
  private answered(number: number, asked: Group, parts: readonly ChangesPart[] | null): void {
    const now = this.options.clock.now();
    const askedFrom = new Map<number, Version | null>();
    for (const { partition, after } of asked) {
      const fed = this.fed.get(partition);
      const isCurrent = fed?.question === number;
      // A superseded request may predate the feed, so its result does not show where the log ends now.
      const isUsable = isCurrent || (after !== null && fed?.position !== null);
      if (isUsable || !holds('feed-without-gaps')) askedFrom.set(partition, after);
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

  /** `after`: the position that was asked from; null if it was the newest that was asked for. */
  private take(
    { partition, state, entries, through }: ChangesPart,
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
    // Answers may come in any order, also to questions from before the partition was fed anew: what lies
    // between would be left out, or told twice.
    const isApart =
      position !== null && (after === null || after.seq > position.seq || through.seq <= position.seq);
    if (isApart && holds('feed-without-gaps')) return;
    // What another primary has told already is left out.
    const fresh = this.parsed(entries).filter(({ seq }) => position !== null && seq > position.seq);
    fed.position = through;
    this.listener.changes(partition, fresh, through);
  }

  private parsed(entries: readonly Uint8Array[]): Entry[] {
    return entries.map((bytes) => parseEntry(bytes, this.options.checksum));
  }
}

function decodeParts(answer: Uint8Array): ChangesPart[] | null {
  try {
    return decode(changesAnswerCodec, answer).parts;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
