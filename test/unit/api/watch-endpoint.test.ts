/** Tests the keepalives on an idle watch stream, with and without backpressure from the client. */
import { expect, it, jest } from '@jest/globals';
import type { HttpResponse } from '../../../platform/http/response.js';
import { WatchEndpoint } from '../../../node/rest/routes/watch-endpoint.js';
import type { KvBackend, WatchSink } from '../../../node/ports.js';
import { KvService, type KvServiceOptions } from '../../../node/service/kv-service.js';
import { createBudget } from '../../support/memory-budget.js';

const bytes = (text: string) => new TextEncoder().encode(text);

it('a watch stream sends no keepalives to a client that is not reading, so that the connection times out', () => {
  jest.useFakeTimers();
  try {
    const sinks: WatchSink[] = [];
    const positions = new Map([[0, { epoch: 1, seq: 1 }]]);
    const watch = { start: () => undefined, stop: () => undefined, resume: () => undefined };
    const store = {
      ring: () => ({ clusterId: 'test', partitionCount: 1 }),
      watch: (_request: unknown, sink: WatchSink) => {
        sinks.push(sink);
        return { ...watch, positions: () => positions };
      },
    } as unknown as KvBackend;
    const service = new KvService({ store, authorizer: null } as KvServiceOptions);
    const endpoint = new WatchEndpoint({ service, metrics: { count: () => undefined } });
    const watched = [{ text: 'a', isPrefix: false, bytes: bytes('a') }];
    const call = { type: 'watch', watched, hasValues: false, isInitial: false, since: '', waitMs: null };
    let takes = true;
    let written = 0;
    let reply: HttpResponse | null = null;
    const respond = (response: HttpResponse) => {
      reply = response;
      response.source?.begin({
        write: () => {
          written += 1;
          return takes;
        },
        end: () => undefined,
      } as never);
    };
    endpoint.perform(
      call as never,
      { memory: createBudget().open('requests', ''), onRevoked: () => undefined } as never,
      respond,
    );
    const writtenWithin = (ms: number) => {
      written = 0;
      jest.advanceTimersByTime(ms);
      return written;
    };
    sinks[0]?.live();
    expect(reply).toMatchObject({ status: 200 });
    expect(writtenWithin(60_000)).toBeGreaterThan(4);
    takes = false;
    const change = { kind: 'put', version: { epoch: 1, seq: 2 }, created: true, contentType: '' } as const;
    sinks[0]?.changes([{ ...change, key: bytes('a'), value: bytes('') }]);
    expect(writtenWithin(60_000)).toBe(0);
    takes = true;
    (reply as HttpResponse | null)?.source?.drained();
    expect(writtenWithin(60_000)).toBeGreaterThan(4);
  } finally {
    jest.useRealTimers();
  }
});
