/**
 * Tests over real sockets that large requests and stalled streams cannot crowd out other clients.
 *
 * @level gate
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterEach, describe, expect, it, jest } from '@jest/globals';
import type { Change } from '../../../node/cluster/watch/change.js';
import type { ApiOptions } from '../../../node/rest/api.js';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import { BulkScheduler } from '../../../node/service/bulk-scheduler.js';
import { compileAccessFilePolicy } from '../../../platform/access/compiled-policy.js';
import { generateToken, hashToken } from '../../../platform/access/static-token.js';
import { readSendQueues } from '../../../platform/socket-send-queues.js';
import { itIf } from '../../support/conditional-tests.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { until } from '../../support/until.js';
import { RunningApi } from './running-api.js';

jest.setTimeout(60_000);

const mebibyte = 1024 * 1024;
const itOnLinux = itIf(existsSync('/proc/net/tcp'));
let running: RunningApi | undefined;
afterEach(async () => {
  await running?.stop();
  running = undefined;
});

async function start(options: Partial<ApiOptions>) {
  const timers = new ManualTimers();
  // The clock is separate, so that running the timers does not make the worker forget a small request.
  const clock = new ManualTimers();
  running = await new RunningApi({}, { timers, clock, ...options }).start();
  return { api: running, timers, clock };
}

describe('next to small requests, a second large write', () => {
  async function queueLargeWrite(firstQuery = '') {
    const token = generateToken();
    const authorizer = new PolicyAuthorizer({
      isInternal: () => false,
      audit: { level: 'none', append: () => undefined },
    });
    const allow = (keys: string) => {
      const subjects = [{ tokenSha256: hashToken(token) }];
      const rules = [{ keys: [keys], verbs: ['read' as const, 'write' as const] }];
      authorizer.adopt(compileAccessFilePolicy([{ name: 'app', subjects, rules, limits: null }]));
    };
    allow('*');
    const { api, timers } = await start({ authorizer });
    const put = (key: string, bytes: number) =>
      api.put(key, Buffer.alloc(bytes), { Authorization: `Bearer ${token}` });
    await put('small', 1);
    api.store.held = [];
    const first = api.fetch(`/v1/kv/first${firstQuery}`, {
      method: 'PUT',
      body: Buffer.alloc(mebibyte),
      headers: { Authorization: `Bearer ${token}`, 'If-None-Match': '*' },
    });
    await until(() => api.store.writes.length === 2);
    const pendingTimers = timers.count;
    const second = put('second', mebibyte);
    await until(() => timers.count > pendingTimers);
    const finishFirst = async () => {
      api.store.release();
      await first;
      timers.advance(1);
    };
    return { store: api.store, put, allow, second, finishFirst };
  }

  it.each(['', '?ttl=60&wait=1'])('waits for the first%s, while a small write does not', async (query) => {
    const { store, put, second, finishFirst } = await queueLargeWrite(query);
    const small = put('overtaking', 1);
    await until(() => store.writes.length === 3);
    await finishFirst();
    expect([(await small).status, (await second).status]).toEqual([201, 201]);
    const keys = store.writes.map(({ key }) => Buffer.from(key).toString());
    expect(keys).toEqual(['small', 'first', 'overtaking', 'second']);
  });

  it('is not applied if its permission is revoked while it waits', async () => {
    const { store, allow, second, finishFirst } = await queueLargeWrite();
    allow('first');
    await finishFirst();
    expect((await second).status).toBe(403);
    expect(store.writes).toHaveLength(2);
  });
});

describe('while the capacity for bulk work is in use', () => {
  const keys = Array.from({ length: 1_500 }, (_, index) => `key/${index}`);

  /** Stores small keys and one large value, then starts a large write that does not complete. */
  async function occupy() {
    const { api, timers } = await start({});
    const row = { version: { epoch: 3, seq: 1 }, contentType: '', value: Buffer.from('v') };
    for (const key of keys) api.store.rows.set(key, row);
    api.store.rows.set('large', { ...row, value: Buffer.alloc(mebibyte / 2) });
    await api.put('small', 'v');
    api.store.held = [];
    const blocker = api.put('blocker', Buffer.alloc(mebibyte));
    await until(() => api.store.writes.length === 2);
    const { held } = api.store;
    api.store.held = null;
    const read = api.store.read.bind(api.store);
    // As on a real primary, a read of the head omits the value.
    api.store.read = (operation, done) =>
      read(operation, (found) =>
        done(
          found.type === 'found' && operation.headOnly
            ? { ...found, row: { ...found.row, value: Buffer.alloc(0) } }
            : found,
        ),
      );
    const idleTimers = timers.count;
    /** Waits until the scheduler has queued a request, which starts its timeout. */
    const untilQueued = () => until(() => timers.count > idleTimers);
    /** Completes the large write, and runs the scheduler until `isDone`. */
    const finish = async (isDone: () => boolean) => {
      for (const respond of held) respond();
      await blocker;
      await until(() => {
        timers.advance(1);
        return isDone();
      });
    };
    return { api, timers, untilQueued, finish };
  }

  const multiplexed = JSON.stringify([{ method: 'GET', query: 'key=large' }]);
  it.each([
    ['listings', 'GET /v1/keys?prefix=key/', '', '"nextAfter"'],
    ['counts', 'GET /v1/keys?prefix=key/&count=true', '', '"count"'],
    ['multiplexed large reads', 'POST /v1/multiplex', multiplexed, '\r\n0\r\n\r\n'],
  ])('a series of %s waits once it is known to be large', async (_name, request, body, responseEnd) => {
    const { api, untilQueued, finish } = await occupy();
    const connection = api.connect();
    const responses = () => connection.received.split(responseEnd).length - 1;
    connection.send(
      `${request} HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`.repeat(3),
    );
    await untilQueued();
    await until(() => responses() >= 1);
    expect(responses()).toBe(1);
    await finish(() => responses() === 3);
  });

  it('a blocking read waits before it fetches a large value, while HEAD does not wait', async () => {
    const { api, finish } = await occupy();
    const response = api.fetch('/v1/kv/large?wait=1');
    await until(() => api.store.reads.length > 0);
    for (let count = 0; count < 3; count += 1) await api.fetch('/v1/kv/large', { method: 'HEAD' });
    expect(api.store.reads.map(({ headOnly }) => headOnly)).toEqual([true, true, true, true]);
    await finish(() => api.store.reads.length === 5);
    expect((await (await response).arrayBuffer()).byteLength).toBe(mebibyte / 2);
  });

  it.each(['/v1/kv/large?wait=1', '/v1/watch?prefix=key/&initial=true'])(
    '%s leaves the queue when its client disconnects',
    async (target) => {
      const submit = jest.spyOn(BulkScheduler.prototype, 'submit');
      const { api, timers, finish } = await occupy();
      const scheduler = submit.mock.contexts[0] as BulkScheduler;
      submit.mockRestore();
      const { connection, serverSocket } = await api.accept();
      connection.send(`GET ${target} HTTP/1.1\r\nHost: a\r\n\r\n`);
      await until(() => api.store.watches.length + api.store.reads.length > 0);
      api.store.watches[0]?.sink.live();
      timers.advance(1);
      await until(() => scheduler.hasBacklog);
      const closed = new Promise((resolve) => serverSocket.once('close', resolve));
      connection.socket.resetAndDestroy();
      await closed;
      const { hasBacklog } = scheduler;
      await finish(() => true);
      expect(hasBacklog).toBe(false);
    },
  );

  it('an export waits after its first page', async () => {
    const { api, untilQueued, finish } = await occupy();
    const connection = api.connect();
    connection.send('GET /v1/export?prefix=key/ HTTP/1.1\r\nHost: a\r\n\r\n');
    await untilQueued();
    await connection.untilReceived('key/0');
    expect(connection.received).not.toContain('"end":true');
    await finish(() => connection.received.includes('"end":true,"rows":1500'));
  });

  it('the initial listing of a watch waits after its first page', async () => {
    const { api, timers, finish } = await occupy();
    const connection = api.connect();
    connection.send('GET /v1/watch?prefix=key/&initial=true HTTP/1.1\r\nHost: a\r\n\r\n');
    await until(() => api.store.watches.length === 1);
    const list = jest.spyOn(api.store, 'list');
    api.store.watches[0]?.sink.live();
    timers.advance(1);
    const events = () => connection.received.split('event: put').length - 1;
    await until(() => events() >= 500);
    expect(list).toHaveBeenCalledTimes(1);
    await finish(() => events() === 1_500);
  });

  it('a large import waits, while a small one does not', async () => {
    const { api, untilQueued, finish } = await occupy();
    const importRows = (count: number) => {
      const rows = keys.slice(0, count).map((key) => `${JSON.stringify({ key, value: 'new' })}\n`);
      return api.fetch('/v1/import?partial=true', { method: 'POST', body: rows.join('') });
    };
    const large = importRows(1_500);
    await untilQueued();
    expect(await (await importRows(10)).json()).toEqual({ rows: 10 });
    expect(api.store.writes).toHaveLength(12);
    await finish(() => api.store.writes.length === 1_512);
    expect(await (await large).json()).toEqual({ rows: 1_500 });
  });
});

it('at the connection limit, a connection that was never used is evicted before an older one in use', async () => {
  const { api } = await start({ httpLimits: { connectionsMax: 1 } });
  const used = await api.accept();
  used.connection.send('GET /v1/kv/a HTTP/1.1\r\nHost: a\r\n\r\n');
  await used.connection.untilReceived('404');
  const leaked = await api.accept();
  const newest = await api.accept();
  const sockets = [used, leaked, newest].map(({ serverSocket }) => serverSocket);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, false]);
  for (const socket of sockets) socket.destroy();
});

it('a connection that was never used is closed without a lingering close when its client leaves', async () => {
  const { api } = await start({});
  const { connection, serverSocket } = await api.accept();
  connection.socket.end();
  await until(() => serverSocket.closed);
  expect(serverSocket.writableEnded).toBe(false);
});

// Without a host, the server uses an IPv6 socket if the system supports it.
itOnLinux.each(['127.0.0.1', undefined])(
  'the send queue is measured for a server on host %s',
  async (host) => {
    const server = createServer().listen(0, host);
    await once(server, 'listening');
    const accept = async () => {
      const client = connect((server.address() as AddressInfo).port, '127.0.0.1').pause();
      const [socket] = (await once(server, 'connection')) as [Socket];
      return { client, socket: socket.on('error', () => undefined) };
    };
    const [stalled, idle] = [await accept(), await accept()];
    stalled.socket.write(Buffer.alloc(8 * mebibyte));
    const read = () => readSendQueues([stalled.socket, idle.socket]);
    let queues = await read();
    while (queues.get(stalled.socket)?.isBlocked === false) queues = await read();
    for (const { client, socket } of [stalled, idle]) for (const end of [socket, client]) end.destroy();
    server.close();
    expect(queues.get(stalled.socket)?.bytes).toBeGreaterThan(0);
    expect(queues.has(idle.socket)).toBe(false);
  },
);

describe('a watcher that stops reading', () => {
  const value = Buffer.alloc(16 * 1024, 'v');
  const content = { kind: 'put', version: { epoch: 3, seq: 8 }, created: false, contentType: '' } as const;
  const change: Change = { ...content, key: Buffer.from('key'), value };

  /** Sends events to a client that does not read them, until the watch is paused. */
  async function stall(writeMs: number) {
    const { api, timers } = await start({ httpLimits: { sendQueueBytesMax: 64 * 1024, writeMs } });
    const { connection, serverSocket } = await api.accept();
    connection.socket.pause();
    connection.send('GET /v1/watch?key=key&values=true HTTP/1.1\r\nHost: a\r\n\r\n');
    await until(() => api.store.watches.length === 1);
    const [watch] = api.store.watches;
    if (watch === undefined) throw new Error('no watch is registered');
    watch.sink.live();
    let events = 1;
    for (; watch.sink.changes([change]); events += 1) {
      // Keeps pace with the worker's measurements, which read the same table.
      await readSendQueues([serverSocket]);
      await nextIteration();
    }
    return { timers, connection, serverSocket, watch, events };
  }

  itOnLinux('is paused before its socket is full, and resumed without loss when it reads again', async () => {
    const { timers, connection, serverSocket, watch, events } = await stall(60_000);
    expect(serverSocket.writableLength).toBe(0);
    expect(watch.sink.isHeld).toBe(true);
    watch.resumed = 0;
    connection.socket.resume();
    await until(() => {
      timers.advance(1_000);
      return watch.resumed > 0;
    });
    await until(() => connection.received.split('event: put').length - 1 === events);
    expect(watch.sink.changes([change])).toBe(true);
  });

  itOnLinux('is disconnected after the write timeout', async () => {
    const { timers, serverSocket, watch } = await stall(200);
    await until(() => {
      timers.advance(1_000);
      return watch.isStopped;
    });
    expect(serverSocket.destroyed).toBe(true);
  });
});
