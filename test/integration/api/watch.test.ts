/**
 * Tests watch streams and long polls over real sockets. The tests deliver the store's watch events by hand.
 *
 * @level gate
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import type { Change } from '../../../node/cluster/watch/change.js';
import { formatCursor, parseCursor } from '../../../node/cluster/watch/cursor.js';
import { validateResponse, parseProblem } from './openapi-validator.js';
import type { MemoryStore } from './memory-store.js';
import { RunningApi } from './running-api.js';
import { until } from '../../support/until.js';

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi().start();
});
afterAll(() => api.stop());
beforeEach(() => {
  api.store.rows.clear();
  api.store.watches.length = 0;
});

type Watching = MemoryStore['watches'][number];

async function waitForWatch(count = 1): Promise<Watching> {
  await until(() => api.store.watches.length >= count);
  const watching = api.store.watches[count - 1];
  if (watching === undefined) throw new Error('no watch is registered');
  return watching;
}

function change(kind: 'put' | 'delete', key: string, seq: number, value = ''): Change {
  const bytes = { key: Buffer.from(key), value: Buffer.from(value) };
  return { kind, version: { epoch: 3, seq }, created: false, contentType: '', ...bytes };
}

/** Reads server-sent events from a response, one at a time. */
class Events {
  private text = '';
  private readonly reader;

  constructor(readonly response: Response) {
    if (response.body === null) throw new Error('no stream');
    this.reader = response.body.getReader();
  }

  async next(): Promise<{ event: string; id: string | undefined; data: unknown }> {
    for (;;) {
      const end = this.text.indexOf('\n\n');
      if (end < 0) {
        const part = (await this.reader.read()) as { value?: Uint8Array; done: boolean };
        if (part.value === undefined) return { event: 'end', id: undefined, data: undefined };
        this.text += Buffer.from(part.value).toString();
        continue;
      }
      const lines = this.text.slice(0, end).split('\n');
      this.text = this.text.slice(end + 2);
      const field = (name: string) =>
        lines.find((line) => line.startsWith(`${name}: `))?.slice(name.length + 2);
      const event = field('event');
      if (event !== undefined) return { event, id: field('id'), data: JSON.parse(field('data') ?? '') };
    }
  }

  async close(): Promise<void> {
    await this.reader.cancel();
  }
}

async function open(query: string, headers: Record<string, string> = {}): Promise<[Events, Watching]> {
  const already = api.store.watches.length;
  const response = api.fetch(`/v1/watch?${query}`, { headers });
  const watching = await waitForWatch(already + 1);
  watching.sink.live();
  return [new Events(await response), watching];
}

describe('a watch stream', () => {
  it('delivers committed changes, and resumes from an event ID', async () => {
    const [events, { request, sink }] = await open('prefix=users/&key=config&values=true');
    expect(request).toMatchObject({
      watched: [
        { text: 'config', isPrefix: false },
        { text: 'users/', isPrefix: true },
      ],
      since: null,
    });
    expect(events.response.headers.get('Content-Type')).toBe('text/event-stream');
    const { event, id = '' } = await events.next();
    expect(event).toBe('synced');
    sink.changes([change('put', 'users/é', 8, 'Ada'), change('delete', 'config', 9)]);
    expect(await events.next()).toMatchObject({
      event: 'put',
      data: { key: 'users/é', value: 'Ada', version: '3-8' },
    });
    expect(await events.next()).toMatchObject({ event: 'delete', data: { key: 'config', version: '3-9' } });
    await events.close();
    const [again, { request: second }] = await open('prefix=users/', { 'Last-Event-ID': id });
    expect(second.since).toEqual(new Map([[0, { epoch: 3, seq: 7 }]]));
    await again.close();
  });

  it('stops the watch when the client disconnects', async () => {
    const connection = api.connect();
    connection.send('GET /v1/watch?key=a HTTP/1.1\r\nHost: x\r\n\r\n');
    const watching = await waitForWatch();
    watching.sink.live();
    await connection.untilReceived('200');
    connection.socket.destroy();
    // A client may close only its own direction, so the server notices the disconnect when a write fails.
    let seq = 10;
    await until(() => {
      watching.sink.changes([change('put', 'a', (seq += 1))]);
      return watching.isStopped;
    });
  });

  it('with initial=true sends the current values first, and then skips changes that those values already reflect', async () => {
    for (const name of ['a', 'b', 'c']) await api.put(name, `first ${name}`);
    api.store.positions = new Map([[0, { epoch: 3, seq: 0 }]]);
    const [events, watching] = await open('prefix=&initial=true&values=true');
    const seen = [await events.next(), await events.next(), await events.next()];
    expect(seen.map(({ data }) => (data as { value: string }).value)).toEqual([
      'first a',
      'first b',
      'first c',
    ]);
    await until(() => watching.resumed > 0);
    const shown = api.store.rows.get('a')?.version.seq ?? 0;
    watching.sink.changes([change('put', 'a', shown, 'first a'), change('put', 'a', shown + 9, 'second')]);
    watching.sink.live();
    expect(await events.next()).toMatchObject({ event: 'put', data: { value: 'second' } });
    expect((await events.next()).event).toBe('synced');
    // After a history gap, the stream restarts automatically with the current state.
    watching.sink.gone();
    expect((await events.next()).event).toBe('reset');
    (await waitForWatch(2)).sink.live();
    expect(await events.next()).toMatchObject({ event: 'put', data: { key: 'a' } });
    await events.close();
  });

  it('lists each key once if the watched keys and prefixes overlap', async () => {
    for (const name of ['o/a', 'o/b', 'p']) await api.put(name, name);
    const [events] = await open('key=o/a&prefix=o/a&prefix=o/&prefix=o/&prefix=p&initial=true');
    const seen = [await events.next(), await events.next(), await events.next()];
    expect(seen.map(({ data }) => (data as { key: string }).key)).toEqual(['o/a', 'o/b', 'p']);
    await events.close();
  });

  it.each(['since', 'Last-Event-ID'])(
    'with initial=true starts over if the cursor in %s was compacted',
    async (source) => {
      await api.put('a', '1');
      const cursor = formatCursor('test', 1, new Map([[0, { epoch: 3, seq: 1 }]]));
      const response = await Promise.all([
        source === 'since'
          ? api.fetch(`/v1/watch?key=a&initial=true&since=${cursor}`)
          : api.fetch('/v1/watch?key=a&initial=true', { headers: { [source]: cursor } }),
        waitForWatch().then(({ sink }) => sink.gone()),
      ]);
      const events = new Events(response[0]);
      const { event, id = '' } = await events.next();
      expect(event).toBe('reset');
      // A client that is disconnected before `synced` is reset again.
      expect(parseCursor(id, api.store.ring().clusterId, 1)).toBe('elsewhere');
      (await waitForWatch(2)).sink.live();
      expect(await events.next()).toMatchObject({ event: 'put', data: { key: 'a' } });
      await events.close();
    },
  );

  it('reports a gap in the change history to the client and closes', async () => {
    const [events, { sink }] = await open('key=a');
    await events.next();
    sink.gone();
    expect([(await events.next()).event, (await events.next()).event]).toEqual(['gap', 'end']);
  });

  it('returns 410 if the history since the cursor was compacted', async () => {
    const cursor = formatCursor('test', 1, new Map([[0, { epoch: 3, seq: 1 }]]));
    const response = api.fetch(`/v1/watch?key=a&since=${cursor}`);
    (await waitForWatch()).sink.gone();
    expect(await parseProblem('GET', '/v1/watch', await response)).toMatchObject({
      code: 'history-compacted',
    });
  });

  it('applies backpressure for a slow client, and resumes when it reads', async () => {
    const connection = api.connect();
    connection.socket.pause();
    connection.send('GET /v1/watch?key=a&values=true HTTP/1.1\r\nHost: x\r\n\r\n');
    const { sink } = await waitForWatch();
    sink.live();
    const large = 'v'.repeat(1024 * 1024);
    let seq = 10;
    while (sink.changes([change('put', 'a', (seq += 1), large)])) expect(seq).toBeLessThan(60);
    const watching = await waitForWatch();
    expect(watching.resumed).toBe(0);
    connection.socket.resume();
    await until(() => watching.resumed > 0);
    connection.socket.destroy();
  });

  it.each([
    ['', 'specify key or prefix'],
    ['key=', 'bytes'],
    ['key=%00', 'bytes'],
    [Array.from({ length: 65 }, () => 'prefix=a').join('&'), '64'],
    ['key=a&wait=61', 'wait'],
    ['key=a&wait=1&initial=true', 'initial'],
    ['key=a&values=maybe', 'values'],
    ['key=a&since=1.AAAA', 'cursor'],
    ['key=a&since=elsewhere', 'cursor'],
  ])('rejects ?%s', async (query, text) => {
    const problem = await parseProblem('GET', '/v1/watch', await api.fetch(`/v1/watch?${query}`));
    expect(problem).toMatchObject({ status: 400, code: 'malformed-query' });
    expect(problem.detail).toContain(text);
  });
});

describe('a long poll for key changes', () => {
  const json = async (response: Response) =>
    JSON.parse(new TextDecoder().decode(await validateResponse('GET', '/v1/watch', response))) as unknown;

  it('returns the first changes, or none when the wait times out', async () => {
    const requested = api.fetch('/v1/watch?prefix=a&values=true&wait=20');
    const { sink } = await waitForWatch();
    sink.live();
    sink.changes([change('put', 'a', 8, 'x'), change('delete', 'ab', 9)]);
    expect(await json(await requested)).toMatchObject({
      changes: [
        { key: 'a', value: 'x', version: '3-8' },
        { key: 'ab', deleted: true, version: '3-9' },
      ],
    });
    const again = api.fetch('/v1/watch?prefix=a&wait=1');
    (await waitForWatch(2)).sink.live();
    expect(await json(await again)).toMatchObject({ changes: [] });
    const concurrent = api.fetch('/v1/watch?prefix=a&wait=0');
    (await waitForWatch(3)).sink.live();
    expect(await json(await concurrent)).toMatchObject({ changes: [], cursor: expect.any(String) });
  });

  it('returns 503 instead of an empty result when the partition has no quorum', async () => {
    const cursor = formatCursor('test', 1, new Map([[0, { epoch: 3, seq: 1 }]]));
    api.store.rejection = 'noQuorum';
    const { status } = await api.fetch(`/v1/watch?prefix=a&wait=1&since=${cursor}`);
    api.store.rejection = null;
    expect(status).toBe(503);
  });

  it('returns all changes since its cursor in one response', async () => {
    const cursor = formatCursor('test', 1, new Map([[0, { epoch: 3, seq: 1 }]]));
    const requested = api.fetch(`/v1/watch?prefix=a&wait=20&since=${cursor}`);
    const { sink } = await waitForWatch();
    sink.changes([change('put', 'a', 8)]);
    sink.changes([change('put', 'a', 9)]);
    sink.live();
    expect(await json(await requested)).toMatchObject({ changes: [{ version: '3-8' }, { version: '3-9' }] });
  });
});
