/**
 * Streams server-sent events to the viewers of the status page. A viewer first receives a complete snapshot,
 * or the changes since the snapshot ID that it supplied, and then every further change. The number of viewers
 * is limited, and writes respect backpressure. A viewer that stops reading is disconnected; its browser
 * reconnects automatically and resumes.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Timers } from '../ports.js';
import type { StatusSnapshotFeed } from './status-snapshot-feed.js';

export interface SseClientsOptions {
  feed: StatusSnapshotFeed;
  timers: Pick<Timers, 'now'>;
  maxViewers?: number;
  /** How long a viewer may fail to read before it is disconnected, in milliseconds. */
  stuckMs?: number;
}

interface Viewer {
  response: ServerResponse;
  /** ID of the last snapshot sent to the viewer; '' if none. */
  lastId: string;
  stuckSince: number | null;
}

export const defaultMaxSseClients = 32;
const stuckMsDefault = 10_000;
/** Reconnection delay for browsers, sent as the stream's `retry` field. */
const retryMs = 1_000;

export class SseClients {
  private readonly viewers = new Set<Viewer>();
  private readonly maxViewers: number;
  private readonly stuckMs: number;
  private unwatch: (() => void) | null = null;
  /** Number of viewers that were disconnected because they stopped reading. */
  dropped = 0;

  constructor(private readonly options: SseClientsOptions) {
    this.maxViewers = options.maxViewers ?? defaultMaxSseClients;
    this.stuckMs = options.stuckMs ?? stuckMsDefault;
  }

  get count(): number {
    return this.viewers.size;
  }

  /**
   * Starts streaming to a viewer. Returns false, without sending a response, if the viewer limit is reached.
   *
   * @param after - The ID of the snapshot that the viewer already has, or ''.
   */
  accept(request: IncomingMessage, response: ServerResponse, after: string): boolean {
    if (this.viewers.size >= this.maxViewers) return false;
    response.writeHead(200, {
      'Content-Type': 'text/event-stream; charset=utf-8',
      'Cache-Control': 'no-store',
      'X-Accel-Buffering': 'no',
    });
    if (request.method === 'HEAD') {
      response.end();
      return true;
    }
    const viewer: Viewer = { response, lastId: after, stuckSince: null };
    this.viewers.add(viewer);
    request.socket.setNoDelay(true);
    request.socket.setKeepAlive(true, this.stuckMs).setTimeout(0);
    response.on('close', () => this.remove(viewer));
    response.on('drain', () => {
      viewer.stuckSince = null;
      this.send(viewer);
    });
    response.write(`retry: ${retryMs}\n\n`);
    this.unwatch ??= this.options.feed.watch(() => this.viewers.forEach((each) => this.send(each)));
    this.send(viewer);
    return true;
  }

  private remove(viewer: Viewer): void {
    this.viewers.delete(viewer);
    if (this.viewers.size > 0) return;
    this.unwatch?.();
    this.unwatch = null;
  }

  private send(viewer: Viewer): void {
    const { feed, timers } = this.options;
    const { response } = viewer;
    if (response.writableNeedDrain) {
      viewer.stuckSince ??= timers.now();
      if (timers.now() - viewer.stuckSince < this.stuckMs) return;
      this.dropped += 1;
      this.remove(viewer);
      response.destroy();
      return;
    }
    const changes = feed.changesAfter(viewer.lastId);
    if (changes === null) {
      viewer.lastId = feed.latestId;
      response.write(message('state', viewer.lastId, feed.state()));
      return;
    }
    for (const { revision, text } of changes) {
      viewer.lastId = feed.idOf(revision);
      // On backpressure, the remaining changes are sent after the `drain` event.
      if (!response.write(message('change', viewer.lastId, text))) return;
    }
  }
}

function message(event: string, id: string, data: string): string {
  return `id: ${id}\nevent: ${event}\ndata: ${data}\n\n`;
}
