/**
 * Tests the status page over real sockets: its static files, its event stream, and its limits on excess or
 * slow viewers.
 *
 * @level gate
 */
import { connect, type AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import type { ClusterSnapshot } from '../../../core/status-snapshot/cluster-snapshot.js';
import { applySnapshotDelta, type SnapshotDelta } from '../../../core/status-snapshot/snapshot-delta.js';
import { EventLog } from '../../../operator/events/event-log.js';
import { StatusSnapshotFeed } from '../../../operator/status-page/status-snapshot-feed.js';
import { SseClients } from '../../../operator/status-page/sse-clients.js';
import { ActivityPoller } from '../../../operator/status-page/activity-poller.js';
import { createStatusServer } from '../../../operator/status-server.js';
import { SystemTimers } from '../../../operator/system-timers.js';
import { createLogger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { until } from '../../support/until.js';
import type { Listener } from '../../../platform/admission/listener.js';

jest.setTimeout(120_000);

const viewersMax = 3;
const timers = new SystemTimers();
const nothingSeen = { safety: () => null, dataBrowser: () => null };
const logger = createLogger({ level: 'silent', format: 'json', fields: {} });

interface Message {
  id: string;
  event: string;
  data: unknown;
}

/** An SSE client that collects the messages of the stream. */
class Viewer {
  readonly messages: Message[] = [];
  private text = '';
  private readonly abort = new AbortController();

  static async open(url: string, headers: Record<string, string> = {}): Promise<Viewer> {
    const viewer = new Viewer();
    const response = await fetch(url, { headers, signal: viewer.abort.signal });
    expect(response.status).toBe(200);
    expect(response.headers.get('content-type')).toBe('text/event-stream; charset=utf-8');
    void viewer.read(response).catch(() => undefined);
    return viewer;
  }

  async until(condition: (messages: Message[]) => boolean): Promise<Message[]> {
    await until('a message', () => condition(this.messages));
    return this.messages;
  }

  close(): void {
    this.abort.abort();
  }

  private async read(response: Response): Promise<void> {
    const decoder = new TextDecoder();
    for await (const chunk of response.body as unknown as AsyncIterable<Uint8Array>) {
      this.text += decoder.decode(chunk, { stream: true });
      const blocks = this.text.split('\n\n');
      this.text = blocks.pop() ?? '';
      for (const block of blocks) {
        const fields = new Map(
          block.split('\n').map((line) => [line.split(': ')[0], line.replace(/^\w+: /, '')]),
        );
        const data = fields.get('data');
        if (data === undefined) continue;
        const [id = '', event = ''] = [fields.get('id'), fields.get('event')];
        this.messages.push({ id, event, data: JSON.parse(data) as unknown });
      }
    }
  }
}

let listener: Listener;
let viewers: SseClients;
let feed: StatusSnapshotFeed;
let log: EventLog;
let url = '';
const open: Viewer[] = [];

beforeEach(async () => {
  log = new EventLog(
    () => timers.wall(),
    () => feed.sendSoon(),
  );
  const source = {
    controller: 'controller-1',
    heartbeatTimeoutMs: 1_500,
    controllerView: () => null,
    active: () => 'controller-1',
    events: () => log.all(),
  };
  const activities = new ActivityPoller(() => Promise.reject(new Error('nobody')), timers);
  feed = new StatusSnapshotFeed({ streamId: 'stream', source, activities, timers });
  viewers = new SseClients({ feed, timers, maxViewers: viewersMax, stuckMs: 2_000 });
  const status = {
    status: () => never(),
    ring: () => null,
    ...nothingSeen,
    pidOf: () => null,
    notReady: () => null,
  };
  listener = createStatusServer({
    id: 'controller-1',
    source: status,
    metrics: new Metrics(),
    logger,
    viewers,
  });
  await new Promise<void>((resolve) => listener.server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(listener.server.address() as AddressInfo).port}`;
});
afterEach(() => {
  for (const viewer of open.splice(0)) viewer.close();
  listener.close();
});

function never(): never {
  throw new Error('not asked for here');
}

async function view(after = '', headers: Record<string, string> = {}): Promise<Viewer> {
  const viewer = await Viewer.open(`${url}/page/stream${after}`, headers);
  open.push(viewer);
  return viewer;
}

function rebuilt(messages: readonly Message[]): ClusterSnapshot {
  const [first, ...rest] = messages;
  expect(first?.event).toBe('state');
  return rest.reduce(
    (snapshot, { data }) => applySnapshotDelta(snapshot, data as SnapshotDelta),
    first?.data as ClusterSnapshot,
  );
}

const texts = (snapshot: ClusterSnapshot) => snapshot.events.map(({ text }) => text);

describe('the static files of the status page', () => {
  it('include the document, its styles, its icon and a script that imports nothing', async () => {
    const document = await (await fetch(`${url}/`)).text();
    const named = [...document.matchAll(/(?:href|src)="(page\/[^"]+)"/g)].map(([, name = '']) => name);
    expect(named).toEqual(['page/icon.svg', 'page/base.css', 'page/live.css', 'page/main.js']);
    for (const name of named) expect([name, (await fetch(`${url}/${name}`)).status]).toEqual([name, 200]);
    const script = await fetch(`${url}/page/main.js`);
    expect(script.headers.get('content-type')).toContain('text/javascript');
    expect(await script.text()).not.toMatch(/^import |sourceMappingURL/m);
    expect(document).not.toMatch(/https?:\/\/|<style|style=|onload=|<script>/);
  });

  it('have a strict Content Security Policy and support ETag revalidation', async () => {
    const response = await fetch(`${url}/`);
    const policy = response.headers.get('content-security-policy') ?? '';
    expect(policy).toContain("default-src 'none'");
    expect(policy).toContain("script-src 'self'");
    expect(policy).not.toContain('unsafe');
    expect(response.headers.get('x-content-type-options')).toBe('nosniff');
    const tag = response.headers.get('etag') ?? '';
    const again = await fetch(`${url}/`, { headers: { 'If-None-Match': `"other", W/${tag}` } });
    expect(again.status).toBe(304);
    expect(await again.text()).toBe('');
    const other = await fetch(`${url}/`, { headers: { 'If-None-Match': '"other"' } });
    expect(other.status).toBe(200);
  });

  it('are the only files that are served', async () => {
    for (const path of ['page', 'page/', 'page/ui/tsconfig.json', 'page/..%2f..%2fpackage.json']) {
      expect([path, (await fetch(`${url}/${path}`)).status]).toEqual([path, 404]);
    }
    const socket = connect((listener.server.address() as AddressInfo).port, '127.0.0.1');
    socket.write('GET /page/../../package.json HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n');
    const reply = await new Promise<string>((resolve) => {
      let text = '';
      socket.on('data', (chunk: Buffer) => (text += chunk.toString()));
      socket.on('close', () => resolve(text));
    });
    expect(reply).toMatch(/^HTTP\/1.1 404 /);
    expect((await fetch(`${url}/`, { method: 'POST' })).status).toBe(405);
    expect((await fetch(`${url}/page/stream`, { method: 'HEAD' })).status).toBe(200);
    expect(viewers.count).toBe(0);
  });
});

describe('the event stream', () => {
  it('starts with a full snapshot and continues with deltas', async () => {
    log.add('Normal', 'R', 'before');
    const viewer = await view();
    await viewer.until((messages) => messages.length > 0);
    log.add('Warning', 'R', 'meanwhile');
    const messages = await viewer.until((all) => texts(rebuilt(all)).includes('meanwhile'));
    expect(texts(rebuilt(messages))).toEqual(['before', 'meanwhile']);
    expect(messages.slice(1).every(({ event }) => event === 'change')).toBe(true);
    expect(new Set(messages.map(({ id }) => id)).size).toBe(messages.length);
  });

  it('resumes from a known event ID in the header or the query, and otherwise sends a full snapshot', async () => {
    // Keeps one viewer connected, so that the feed continues.
    await view();
    const viewer = await view();
    const [first] = await viewer.until((messages) => messages.length > 0);
    viewer.close();
    await until('its end', () => viewers.count === 1);
    log.add('Normal', 'R', 'while disconnected');
    await until('the feed', () => feed.latestId !== first?.id);
    const back = await view('', { 'Last-Event-ID': first?.id ?? '' });
    const requested = await view(`?after=${first?.id ?? ''}`);
    for (const again of [back, requested]) {
      // A delta that only advances the time may arrive first.
      const changes = await again.until((messages) =>
        JSON.stringify(messages).includes('while disconnected'),
      );
      expect(changes.every(({ event }) => event === 'change')).toBe(true);
    }
    back.close();
    requested.close();
    await until('their end', () => viewers.count === 1);
    const outsider = await view('', { 'Last-Event-ID': 'another-7' });
    const [state] = await outsider.until((messages) => messages.length > 0);
    expect(state).toMatchObject({ event: 'state', data: { head: { controller: 'controller-1' } } });
  });

  it('limits the number of viewers', async () => {
    for (let count = 0; count < viewersMax; count += 1) await view();
    const rejected = await fetch(`${url}/page/stream`);
    expect(rejected.status).toBe(429);
    expect(rejected.headers.get('retry-after')).toBe('1');
    open.pop()?.close();
    await until('room', () => viewers.count < viewersMax);
    const viewer = await view();
    await viewer.until((messages) => messages.length > 0);
  });

  it('drops a viewer that stops reading, without affecting others', async () => {
    const reader = await view();
    const stuck = connect((listener.server.address() as AddressInfo).port, '127.0.0.1');
    let closed = false;
    stuck.on('close', () => (closed = true));
    stuck.on('error', () => undefined);
    stuck.write('GET /page/stream HTTP/1.1\r\nHost: localhost\r\n\r\n');
    stuck.pause();
    await until('both viewers', () => viewers.count === 2);
    let written = 0;
    while (viewers.dropped === 0) {
      for (let count = 0; count < 200; count += 1) log.add('Normal', 'R', `${written} `.repeat(60));
      written += 1;
      await new Promise((resolve) => setTimeout(resolve, 20));
      if (written > 2_000) throw new Error('never dropped');
    }
    stuck.resume();
    await until('the end of the stuck viewer', () => closed);
    expect([viewers.dropped, viewers.count]).toEqual([1, 1]);
    log.add('Normal', 'R', 'the last one');
    await reader.until((messages) => texts(rebuilt(messages)).includes('the last one'));
  });
});
