/** Graceful shutdown: every client gets a complete response, a refused connection or a transfer error. */
import { once } from 'node:events';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { RunningApi, type RawConnection } from './running-api.js';
import { until } from '../../support/until.js';

let api: RunningApi;

beforeEach(async () => {
  api = await new RunningApi({}, { httpLimits: { lingerMs: 50 } }).start();
});
afterEach(() => api.stop());

const put = 'PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx';

describe('graceful shutdown', () => {
  it('serves connections that are still in the accept queue', async () => {
    api.api.leave();
    const connections = Array.from({ length: 20 }, () => api.connect());
    for (const connection of connections) connection.send(put);
    // The connect calls are made on the next tick, before the server can accept any of them.
    await new Promise((resolve) => process.nextTick(resolve));
    const closed = api.api.close(60_000);
    for (const connection of connections) {
      expect(await connection.untilReceived('\r\n\r\n')).toMatch(/^HTTP\/1\.1 20[01] /);
      connection.socket.end();
    }
    await closed;
  });

  it('serves a request that arrives on an idle connection after the listener has closed', async () => {
    const connection = api.connect();
    await once(api.api.server, 'connection');
    const closed = api.api.close(60_000);
    await until(() => !api.api.server.listening);
    connection.send(put);
    expect(await connection.untilClosed()).toMatch(/^HTTP\/1\.1 201 .*Connection: close/s);
    await closed;
  });
});

describe('an export during shutdown', () => {
  /** Starts an export and withholds its second page. */
  async function startExport(version: string): Promise<RawConnection> {
    const row = { version: { epoch: 3, seq: 1 }, contentType: '', value: Buffer.from('x') };
    for (let number = 0; number < 2_500; number += 1) api.store.rows.set(`k${number}`, row);
    const connection = api.connect();
    connection.send(`GET /v1/export HTTP/${version}\r\nHost: x\r\n\r\n`);
    await connection.untilReceived('"key":"k0"');
    api.store.held = [];
    return connection;
  }

  it('completes if it can before the timeout', async () => {
    const connection = await startExport('1.1');
    const closed = api.api.close(60_000);
    await until(() => !api.api.server.listening);
    api.store.release();
    expect(await connection.untilClosed()).toMatch(/\{"end":true,"rows":2500\}\n\r\n0\r\n\r\n$/);
    await closed;
  });

  it.each(['1.1', '1.0'])(
    'fails with a connection reset for an HTTP/%s client if it cannot complete before the timeout',
    async (version) => {
      const connection = await startExport(version);
      const failed = once(connection.socket, 'error');
      await api.api.close(200);
      expect(await failed).toMatchObject([{ code: 'ECONNRESET' }]);
      expect(connection.received).not.toMatch(/\r\n0\r\n\r\n$/);
    },
  );
});
