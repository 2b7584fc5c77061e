/**
 * Tests that `watchProcessExit` distinguishes a process that exited from broken connections and from an
 * unreachable one.
 *
 * @level gate
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { watchProcessExit } from '../../../operator/network/process-exit-detector.js';

const host = '127.0.0.1';
const open = new Set<Socket>();
const ends: (() => void)[] = [];

async function listening(port = 0): Promise<Server> {
  const server = createServer((socket) => {
    open.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => open.delete(socket));
  });
  await new Promise<void>((resolve) => server.listen(port, host, resolve));
  ends.push(() => server.close());
  return server;
}

const portOf = (server: Server) => (server.address() as AddressInfo).port;

/** The client sockets that the watch has opened, in order. */
const dialed: Socket[] = [];

beforeEach(() => {
  const record = (message: unknown) => void dialed.push((message as { socket: Socket }).socket);
  dialed.length = 0;
  subscribe('net.client.socket', record);
  ends.push(() => unsubscribe('net.client.socket', record));
});

/** Resolves when both ends have seen the next connection. */
async function connected(server: Server): Promise<void> {
  await new Promise((resolve) => server.once('connection', resolve));
  while (dialed.at(-1)?.connecting === true) await new Promise(setImmediate);
}

/** Resolves when the watch has handled the end of its latest connection. */
function disconnected(): Promise<unknown> {
  return new Promise((resolve) => dialed.at(-1)?.once('close', resolve));
}

function breakAll(): void {
  for (const socket of open) socket.resetAndDestroy();
}

afterEach(() => {
  for (const end of ends.splice(0)) end();
  breakAll();
});

describe('watchProcessExit', () => {
  it('reports that the remote process exited, but does not report a merely broken connection', async () => {
    const server = await listening();
    let reported = 0;
    const first = connected(server);
    const ended = new Promise<void>((resolve) => {
      const stop = watchProcessExit({ host, port: portOf(server) }, () => {
        reported += 1;
        resolve();
      });
      ends.push(stop);
    });
    await first;
    const second = connected(server);
    breakAll();
    await second;
    expect(reported).toBe(0);
    server.close();
    breakAll();
    await ended;
    expect(reported).toBe(1);
  });

  it('does not treat a refused connection as a process exit if it has never connected to that process', async () => {
    const server = await listening();
    const port = portOf(server);
    await new Promise((resolve) => server.close(resolve));
    let reported = 0;
    ends.push(watchProcessExit({ host, port }, () => (reported += 1)));
    // The watch keeps retrying, so it connects to a process that starts later.
    await disconnected();
    const later = await listening(port);
    await connected(later);
    expect(reported).toBe(0);
  });

  it('stops when it is cancelled', async () => {
    const server = await listening();
    let reported = 0;
    const first = connected(server);
    const stop = watchProcessExit({ host, port: portOf(server) }, () => (reported += 1));
    await first;
    stop();
    server.close();
    breakAll();
    await disconnected();
    expect([reported, dialed.length]).toEqual([0, 1]);
  });

  it('does not reconnect in a tight loop when connections close immediately', async () => {
    const server = await listening();
    server.on('connection', (socket: Socket) => socket.destroy());
    // Freezes the clock, so that the connection counts as short-lived even on a slow host.
    const clock = jest.spyOn(performance, 'now').mockReturnValue(0);
    ends.push(() => clock.mockRestore());
    ends.push(watchProcessExit({ host, port: portOf(server) }, () => undefined));
    await disconnected();
    expect(dialed).toHaveLength(1);
  });
});
