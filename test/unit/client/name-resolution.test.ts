import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { createNodeClient } from '../../../client/src/runtime/node-client.js';
import type { LookupCallback } from '../../../client/src/runtime/node-modules.js';
import { ResponseCollector } from '../../../client/src/transport/exchanges.js';

describe('the Node.js client with a slow resolver', () => {
  const { lookup } = dns;
  const server = createServer((_request, response) => response.writeHead(204, { connection: 'close' }).end());
  const client = createNodeClient(() => '');
  const loopback = [{ address: '127.0.0.1', family: 4 }];
  let lookups: LookupCallback[];

  beforeEach(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    lookups = [];
    Object.assign(dns, {
      lookup: (_host: string, _options: object, done: LookupCallback) => lookups.push(done),
    });
  });

  afterEach(async () => {
    Object.assign(dns, { lookup });
    await once(server.close(), 'close');
  });

  function start(host: string, done: (outcome: string) => void) {
    const url = `http://${host}:${(server.address() as AddressInfo).port}`;
    return client(
      url,
      { method: 'GET', target: '/', headers: {} },
      new ResponseCollector(({ type }) => done(type)),
    );
  }

  const send = (host: string) => new Promise((resolve) => start(host, resolve));

  it('does not queue a lookup for each abandoned attempt', async () => {
    for (let attempt = 0; attempt < 100; attempt++) start('a.test', () => undefined)();
    const outcome = send('a.test');
    expect(lookups).toHaveLength(1);
    lookups[0]?.(null, loopback);
    expect(await outcome).toBe('answer');
  });

  it('reports a failure to all attempts for that name, and caches no result', async () => {
    const first = ['b.test', 'b.test', 'c.test'].map(send);
    await new Promise(setImmediate);
    expect(lookups).toHaveLength(2);
    lookups.shift()?.(new Error('EAI_AGAIN'), []);
    lookups.shift()?.(null, loopback);
    expect(await Promise.all(first)).toEqual(['refused', 'refused', 'answer']);

    const second = ['b.test', 'c.test'].map(send);
    expect(lookups).toHaveLength(2);
    for (const done of lookups) done(null, loopback);
    expect(await Promise.all(second)).toEqual(['answer', 'answer']);
  });
});
