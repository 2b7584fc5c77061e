/**
 * Entry point of the watch subsystem. Wires up local watchers and serves change requests from other workers.
 */
import { changesAnswerCodec, changesQuestionCodec } from '../../core/protocol/changes.js';
import { decode, encode } from '../../core/protocol/wire.js';
import type { Watch, WatchRequest, WatchSink } from '../ports.js';
import { ChangeAnswers } from './change-answers.js';
import { changesKind } from './change-feed.js';
import type { ChangeFeedOptions } from './change-feed.js';
import { WatchHub } from './watch-hub.js';

export class Watches {
  private readonly answers: ChangeAnswers;
  private readonly hub: WatchHub;

  constructor(options: Omit<ChangeFeedOptions, 'answers'>) {
    const { local, clock, defer, questions } = options;
    this.answers = new ChangeAnswers(local, clock, defer);
    this.hub = new WatchHub({ ...options, answers: this.answers });
    questions.answer(changesKind, (body, answer) =>
      this.answers.answer(decode(changesQuestionCodec, body), (parts) =>
        answer(encode(changesAnswerCodec, { parts, ringVersion: local.ring()?.version ?? 0 })),
      ),
    );
  }

  get size(): number {
    return this.hub.size;
  }

  watch(request: WatchRequest, sink: WatchSink): Watch {
    return this.hub.watch(request, sink);
  }

  ringChanged(): void {
    this.hub.ringChanged();
  }

  tick(): void {
    this.answers.tick();
    this.hub.tick();
  }
}
