/** Tests that the memory limits of the HTTP server affect the clients that exhaust them. */
import { Socket } from 'node:net';
import { describe, expect, it } from '@jest/globals';
import { BlockedStreamLimiter } from '../../../node/rest/server/blocked-stream-limiter.js';
import { BodyMemoryBudget } from '../../../node/rest/server/body.js';
import { defaultHttpLimits } from '../../../node/rest/server/limits.js';
import { UnsentResponseLimiter } from '../../../node/rest/server/response-writer.js';
import { ManualTimers } from '../../support/manual-timers.js';

const mebibyte = 1024 * 1024;

describe('after one client has filled a memory limit', () => {
  it('other clients can upload until the reserve is used up', () => {
    const budget = new BodyMemoryBudget(defaultHttpLimits);
    budget.reserve('stalled', defaultHttpLimits.bufferedBytesMax, 0);
    expect(() => budget.reserve('stalled', mebibyte, 0)).toThrow('too many request bodies');
    for (let client = 0; client < 8; client += 1) budget.reserve(`other-${client}`, mebibyte, 0);
    expect(() => budget.reserve('last', mebibyte, 0)).toThrow('too many request bodies');
    budget.release('other-0', mebibyte);
    expect(() => budget.reserve('last', mebibyte, 0)).not.toThrow();
  });

  it('other clients receive large responses until the reserve is used up', () => {
    const limiter = new UnsentResponseLimiter(defaultHttpLimits.waitingBytesMax);
    const hold = (client: string, value: number) => {
      const socket = Object.defineProperty(new Socket(), 'writableLength', { value });
      limiter.hold(socket, client);
      return socket;
    };
    const response = { status: 200, headers: [], body: new Uint8Array(mebibyte) };
    const statusFor = (clientName: string) => limiter.admit(response, { mayWrite: true, clientName }).status;
    hold('stalled', 30 * mebibyte);
    expect([statusFor('stalled'), statusFor('other')]).toEqual([504, 200]);
    const socket = hold('second', 6 * mebibyte);
    expect(statusFor('other')).toBe(504);
    socket.emit('drain');
    expect(statusFor('other')).toBe(200);
  });
});

describe('the limit for blocked watch streams', () => {
  function block(writes: Uint8Array[]) {
    const timers = new ManualTimers();
    const limiter = new BlockedStreamLimiter(250, timers);
    const aborted: number[] = [];
    const streams = writes.map((write, index) => {
      const stream = { abort: () => void aborted.push(index) };
      limiter.add(stream, write);
      return stream;
    });
    return { timers, limiter, aborted, streams };
  }
  const pages = (count: number) => Array.from({ length: count }, () => new Uint8Array(100));

  it('resets the oldest streams until the others fit', () => {
    const { timers, aborted } = block(pages(6));
    timers.advance(999);
    expect(aborted).toEqual([]);
    for (let second = 0; second < 5; second += 1) timers.advance(1_000);
    expect(aborted).toEqual([0, 1, 2, 3]);
  });

  it('spares a stream that has drained and is blocked again', () => {
    const { timers, limiter, aborted, streams } = block(pages(3));
    for (const stream of streams.slice(0, 1)) {
      limiter.remove(stream);
      limiter.add(stream, new Uint8Array(100));
    }
    timers.advance(1_000);
    expect(aborted).toEqual([1]);
  });

  it('counts a shared event once', () => {
    const { timers, aborted } = block(new Array<Uint8Array>(10).fill(new Uint8Array(100)));
    timers.advance(5_000);
    expect(aborted).toEqual([]);
  });
});
