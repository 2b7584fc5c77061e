/** `/v1/watch`: changes as they are committed, as a stream or one question at a time. */
import { KvorumError } from '../../../core/errors.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { errorReply, problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import { parseCursor } from '../../watch/cursor.js';
import type { Positions } from '../../watch/cursor.js';
import type { Client, Endpoint } from '../endpoint.js';
import type { RequestHead } from '../http/request-head.js';
import type { RangeServices } from '../streaming-services.js';
import type { SplitTarget } from '../key-path.js';
import { LongPoll } from './long-poll.js';
import { parseWatch, partitionsOf } from './watch-call.js';
import type { WatchCall } from './watch-call.js';
import { WatchStream } from './watch-stream.js';

const beatMs = 1_000;
/** In beats. */
const silenceEvery = 10;
const cursorEvery = 60;
const answerWithinBeats = 6;

export class WatchEndpoint implements Endpoint<WatchCall> {
  readonly bodyBytesMax = 0;
  /** With the beat at which each began. */
  private readonly streams = new Map<WatchStream, number>();
  private beats = 0;
  private timer: NodeJS.Timeout | null = null;

  constructor(private readonly services: RangeServices) {}

  bodyTooLarge(): KvorumError {
    return new KvorumError('unexpected-body', 'GET takes no body.');
  }

  accept(head: RequestHead, { query }: SplitTarget): WatchCall {
    return parseWatch(query, head.lastEventId);
  }

  perform(
    method: string,
    call: WatchCall,
    _body: Uint8Array,
    respond: (reply: Reply) => void,
    client: Client,
  ): void {
    const { store, metrics } = this.services;
    const answer = (reply: Reply) => {
      metrics.counted(method, reply.status);
      respond(reply);
    };
    const ring = store.ring();
    if (ring === null) return answer(problemReply('unavailable', 'This worker has not received a ring yet.'));
    try {
      this.begin(call, ring, answer, client);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      answer(errorReply(error));
    }
  }

  private begin(call: WatchCall, ring: RingRecord, respond: (reply: Reply) => void, client: Client): void {
    const { clusterId, partitionCount } = ring;
    const partitions = partitionsOf(call, partitionCount);
    const since = positionsIn(call, ring, partitions);
    const { store } = this.services;
    const options = { store, call, clusterId, partitions, partitionCount, since, respond };
    if (call.waitMs !== null) {
      const poll = new LongPoll(options, call.waitMs);
      client.whenBarred(() => poll.end());
      return poll.start();
    }
    const stream = new WatchStream({ ...options, closed: (closed) => this.closed(closed) });
    this.streams.set(stream, this.beats);
    this.timer ??= setInterval(() => this.beat(), beatMs);
    stream.start();
  }

  private closed(stream: WatchStream): void {
    this.streams.delete(stream);
    if (this.streams.size > 0 || this.timer === null) return;
    clearInterval(this.timer);
    this.timer = null;
  }

  private beat(): void {
    this.beats += 1;
    for (const [stream, begunAt] of [...this.streams]) {
      const age = this.beats - begunAt;
      if (age === answerWithinBeats) stream.expire();
      // Each byte would give it time anew, and the kernel keeps megabytes for a client that takes nothing.
      if (!stream.isTaking) continue;
      stream.tellCursor(age % cursorEvery === 0);
      if (age % silenceEvery === 0) stream.tellSilence();
    }
  }
}

/** Epochs follow the clock, so no log begins with this. */
const neverThere = { epoch: 1, seq: 1 };

function positionsIn(
  { since }: WatchCall,
  { clusterId, partitionCount }: RingRecord,
  partitions: readonly number[],
): Positions | null {
  if (since === '') return null;
  const positions = parseCursor(since, clusterId, partitionCount);
  // As where the history does not reach back: the client is told so, or the state anew.
  if (positions === 'elsewhere') return new Map(partitions.map((partition) => [partition, neverThere]));
  if (positions === null || partitions.some((partition) => !positions.has(partition)))
    throw new KvorumError(
      'malformed-query',
      'The cursor is none, was cut short, or belongs to a watch of other keys.',
    );
  return positions;
}
