/**
 * Tests peer connections over real sockets: handshakes, reconnects, limits and malformed input.
 *
 * @level full
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import {
  peerFrameCodec,
  helloCodec,
  type HandshakeHello,
  type PeerMessage,
} from '../../../core/protocol/messages/peer-message.js';
import { encode } from '../../../core/protocol/wire/wire.js';
import { preamble } from '../../../platform/stream/frame-parser.js';
import {
  closeAll,
  dial,
  framed,
  helloOf,
  join,
  members,
  startWorker,
  type StartedWorker,
} from './peer-fixture.js';
import { until } from '../../support/until.js';

afterEach(closeAll);

const ringVersion = (version: number): PeerMessage => ({ type: 'ringVersion', epochSum: 0, version });

function versionsFrom(worker: StartedWorker): number[] {
  return worker.inbox.messages.flatMap(({ message }) =>
    message.type === 'ringVersion' ? [message.version] : [],
  );
}

describe('peer connections', () => {
  it('connect each pair once and deliver messages in order in both directions', async () => {
    const [a, b, c] = [await startWorker('a'), await startWorker('b'), await startWorker('c')];
    join(a, b, c);
    await until('all pairs', () => [a, b, c].every((worker) => worker.inbox.connected.length === 2));
    expect(a.inbox.connected).toContainEqual({ id: 'b', storeId: 'store-b', bootCount: 1, bootId: 'run-1' });
    expect([a.peers.pidOf('b'), b.peers.pidOf('a'), a.peers.pidOf('z')]).toEqual([4_321, 4_321, null]);
    for (let version = 0; version < 500; version += 1) {
      a.peers.send('b', ringVersion(version));
      b.peers.send('a', ringVersion(1_000 + version));
    }
    await until('messages', () => versionsFrom(a).length === 500 && versionsFrom(b).length === 500);
    expect(versionsFrom(b)).toEqual([...Array(500).keys()]);
    expect(versionsFrom(a)).toEqual([...Array(500).keys()].map((version) => version + 1_000));
    expect(await a.count('peer_connections_opened_total')).toBe(2);
    expect(a.inbox.disconnected).toEqual([]);
  });

  it('carry values of every size', async () => {
    const [a, b] = [await startWorker('a'), await startWorker('b')];
    join(a, b);
    await until('the pair', () => a.inbox.connected.length === 1);
    const sizes = [0, 1, 65_535, 65_536, 1_048_576, 3_000_000];
    for (const [id, size] of sizes.entries()) {
      const rest = {
        result: 'found' as const,
        version: null,
        contentType: '',
        valueBytes: size,
        staleMs: null,
        ringVersion: 1,
      };
      const value = new Uint8Array(size).fill(id);
      a.peers.send('b', { type: 'readReply', id, value, reason: 'moved', detail: '', ...rest });
    }
    await until('replies', () => b.inbox.messages.length === sizes.length);
    for (const [index, { message }] of b.inbox.messages.entries()) {
      if (message.type !== 'readReply') throw new Error(message.type);
      expect(message.value.length).toBe(sizes[index]);
      expect(message.value.every((byte) => byte === index)).toBe(true);
    }
  });

  it('let small messages overtake any number of queued large read responses', async () => {
    const queueBytesMax = 4_000_000;
    const [a, b] = [await startWorker('a', { queueBytesMax }), await startWorker('b')];
    join(a, b);
    await until('the pair', () => a.inbox.connected.length === 1);
    const replies = 30;
    const head = { result: 'found' as const, version: null, contentType: '', staleMs: null, ringVersion: 1 };
    const value = new Uint8Array(1_000_000);
    const rest = { ...head, value, valueBytes: value.length, reason: 'moved' as const, detail: '' };
    for (let id = 0; id < replies; id += 1) a.peers.send('b', { type: 'readReply', id, ...rest });
    const load = a.peers.loadOf('b');
    expect(load?.bulkBytes).toBeGreaterThan(queueBytesMax);
    // `queuedBytes` includes the value in flight, so that senders of large log ranges hold back.
    expect(load?.queuedBytes).toBeGreaterThanOrEqual(value.length);
    expect(load?.urgentBytes).toBeLessThan(1_000);
    a.peers.send('b', ringVersion(7));
    await until('all', () => b.inbox.messages.length === replies + 1);
    const place = b.inbox.messages.findIndex(({ message }) => message.type === 'ringVersion');
    expect(place).toBeLessThan(4);
    expect(a.inbox.disconnected).toEqual([]);
  });

  it('stay open when large transaction results exceed the queue limit', async () => {
    const [a, b] = [await startWorker('a', { queueBytesMax: 1_000_000 }), await startWorker('b')];
    join(a, b);
    await until('the pair', () => a.inbox.connected.length === 1);
    const reply = { type: 'transactionReply', result: 'unchanged', reason: 'moved', detail: '' } as const;
    const rest = { version: null, replayed: false, acks: 0, ringVersion: 1, body: new Uint8Array(500_000) };
    for (let id = 0; id < 10; id += 1) a.peers.send('b', { ...reply, ...rest, id });
    await until('the replies', () => b.inbox.messages.length === 10 || a.inbox.disconnected.length > 0);
    expect(a.inbox.disconnected).toEqual([]);
  });

  it('tell a connecting worker how many times it had started when its peer last saw it', async () => {
    const remembered = { storeId: 'store-b', bootCount: 7, bootId: 'run-7' };
    const [a, b] = [await startWorker('a', { seen: remembered }), await startWorker('b')];
    join(a, b);
    await until('a memory', () => b.inbox.messages.length > 0);
    expect(b.inbox.messages[0]).toEqual({ peer: 'a', message: { type: 'remembered', ...remembered } });
  });

  it('reconnect after either side restarts', async () => {
    for (const [stays, returns] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      const stayed = await startWorker(stays);
      const first = await startWorker(returns);
      join(stayed, first);
      await until('the pair', () => stayed.inbox.connected.length === 1);
      first.stop();
      await until('the loss', () => stayed.inbox.disconnected.length === 1);
      const second = await startWorker(returns, { port: first.port, bootCount: 2, bootId: 'run-2' });
      join(second, stayed);
      await until('the return', () => stayed.inbox.connected.length === 2);
      expect(stayed.inbox.connected[1]).toMatchObject({ id: returns, bootCount: 2, bootId: 'run-2' });
      stayed.peers.send(returns, ringVersion(9));
      await until('a message', () => versionsFrom(second).includes(9));
    }
  });

  it('follow a worker to a new address, and disconnect from a non-member', async () => {
    const [a, b, elsewhere] = [await startWorker('a'), await startWorker('b'), await startWorker('b')];
    a.peers.connect(members(b));
    await until('the first', () => b.inbox.connected.length === 1);
    a.peers.connect(members(elsewhere));
    await until('the second', () => elsewhere.inbox.connected.length === 1);
    expect(b.inbox.disconnected).toEqual(['a']);
    a.peers.connect(members());
    await until('nobody', () => elsewhere.inbox.disconnected.length === 1);
  });

  it('close when the send queue exceeds its limit, and then reconnect', async () => {
    const [a, b] = [await startWorker('a', { queueBytesMax: 200_000 }), await startWorker('b')];
    join(a, b);
    await until('the pair', () => a.inbox.connected.length === 1);
    // Nothing is sent until the event loop iteration ends, which simulates a receiver that does not read.
    for (let count = 0; count < 5; count += 1) {
      a.peers.send('b', { type: 'ring', payload: new Uint8Array(100_000) });
    }
    expect(a.inbox.disconnected).toEqual([]);
    await until('the end', () => a.inbox.disconnected.length === 1);
    expect(await a.count('peer_connections_closed_total{reason="queue_full"}')).toBe(1);
    await until('the return', () => a.inbox.connected.length === 2);
    expect(b.inbox.messages).toEqual([]);
  });

  it('stay open while idle, and close when the peer stops sending heartbeats', async () => {
    // Long enough that a busy host is not mistaken for an unresponsive peer.
    const settings = { silentMs: 2_500 };
    const [a, b] = [await startWorker('a', settings), await startWorker('b', settings)];
    join(a, b);
    await until('keepalives', () => b.inbox.keepalives >= 6 && a.inbox.keepalives >= 6);
    expect(b.inbox.messages).toEqual([]);
    expect(a.inbox.disconnected).toEqual([]);
    // A peer that completes the handshake and then sends nothing.
    dial(b.port, preamble('stream'), framed(encode(helloCodec, helloOf({ id: 'a1' }))));
    await until('the silent one', () => b.inbox.connected.some(({ id }) => id === 'a1'));
    await until('its end', () => b.inbox.disconnected.includes('a1'));
    expect(await b.count('peer_connections_closed_total{reason="idle_timeout"}')).toBe(1);
  });

  it('have a longer idle timeout for a controller than for a worker, because a controller is busy right after startup', async () => {
    const worker = await startWorker('m', { silentMs: 600 });
    const greet = (hello: HandshakeHello) =>
      dial(worker.port, preamble('stream'), framed(encode(helloCodec, hello)));
    greet(helloOf({ role: 'controller', id: 'c' }));
    await until('the controller', () => worker.inbox.controllers.length === 1);
    greet(helloOf({ id: 'a' }));
    await until('the end of the worker', () => worker.inbox.disconnected.includes('a'));
    expect(worker.inbox.controllers).toEqual(['c']);
    await until('the end of the controller', () => worker.inbox.controllers.length === 0);
    expect(await worker.count('peer_connections_closed_total{reason="idle_timeout"}')).toBe(2);
  });
});

describe('peer handshakes', () => {
  async function refusedAs(worker: StartedWorker, hello: HandshakeHello, reason: string): Promise<void> {
    const socket = dial(worker.port, preamble('stream'), framed(encode(helloCodec, hello)));
    let responded = 0;
    socket.on('data', (chunk) => (responded += chunk.length));
    await new Promise((resolve) => socket.on('close', resolve));
    expect(await worker.count(`peer_connections_rejected_total{reason="${reason}"}`)).toBe(1);
    expect(responded).toBeGreaterThan(8);
  }

  it('reject a peer with the wrong cluster ID, deployment ID, worker ID or protocol version, and count each reason in a metric', async () => {
    const worker = await startWorker('m');
    await refusedAs(worker, helloOf({ clusterId: 'c2' }), 'cluster_mismatch');
    await refusedAs(worker, helloOf({ id: 'm' }), 'duplicate_id');
    await refusedAs(worker, helloOf({ id: 'z' }), 'wrong_direction');
    await refusedAs(worker, helloOf({ protocolVersions: { min: 90, max: 91 } }), 'version_mismatch');
    await refusedAs(worker, helloOf({ deploymentId: 'clone' }), 'deployment_mismatch');
    expect(worker.inbox.connected).toEqual([]);
  });

  it('let a restarted worker replace its old connection, but reject a connection from its earlier process', async () => {
    const worker = await startWorker('m');
    const greet = (changes: Partial<HandshakeHello>) =>
      dial(worker.port, preamble('stream'), framed(encode(helloCodec, helloOf(changes))));
    greet({ bootCount: 5, bootId: 'five' });
    await until('the first', () => worker.inbox.connected.length === 1);
    await refusedAs(worker, helloOf({ bootCount: 4, bootId: 'four' }), 'stale_boot');
    expect(worker.inbox.disconnected).toEqual([]);
    greet({ bootCount: 6, bootId: 'six' });
    await until('the newer', () => worker.inbox.connected.length === 2);
    expect(worker.inbox.disconnected).toEqual(['a']);
    greet({ bootCount: 1, bootId: 'other', storeId: 'new store' });
    await until('another store', () => worker.inbox.connected.length === 3);
    expect(await worker.count('peer_connections_closed_total{reason="replaced"}')).toBe(2);
  });

  it('discard unread messages from the old connection when a worker reconnects with a different local database', async () => {
    const worker = await startWorker('m');
    const received: { store: string; claimed: string }[] = [];
    worker.inbox.peerMessages = (_peer, messages) => {
      const store = worker.inbox.connected.at(-1)?.storeId ?? '';
      for (const message of messages)
        if (message.type === 'ringVersion') received.push({ store, claimed: `store ${message.version}` });
    };
    for (let store = 1; store <= 10; store += 1) {
      const hello = helloOf({ storeId: `store ${store}`, bootId: `run ${store}` });
      const socket = dial(worker.port, preamble('stream'), framed(encode(helloCodec, hello)));
      // Sends continuously until disconnected, so that data is always in flight when the next connection is
      // accepted.
      const frame = framed(encode(peerFrameCodec, Array<PeerMessage>(50).fill(ringVersion(store))));
      const speak = () => {
        if (socket.destroyed) return;
        socket.write(frame);
        setImmediate(speak);
      };
      speak();
      await until('its words', () => received.at(-1)?.store === `store ${store}`);
    }
    expect(received.filter(({ store, claimed }) => store !== claimed)).toEqual([]);
    expect(await worker.count('peer_connections_closed_total{reason="replaced"}')).toBe(9);
  });

  it('fail when the dialed address belongs to a different worker', async () => {
    const [a, b] = [await startWorker('a'), await startWorker('b')];
    a.peers.connect(members({ id: 'c', port: b.port }));
    await until(
      'a refusal',
      async () => (await a.count('peer_connections_rejected_total{reason="unexpected_id"}')) > 0,
    );
    expect(a.inbox.connected).toEqual([]);
  });
});

describe('invalid peer input', () => {
  it('closes the connection and is counted, without affecting other peers', async () => {
    const [a, b] = [await startWorker('a'), await startWorker('b')];
    join(a, b);
    await until('the pair', () => b.inbox.connected.length === 1);
    const greeting = [preamble('stream'), framed(encode(helloCodec, helloOf({ id: 'a1' })))];
    const noises = [
      [new TextEncoder().encode('GET / HTTP/1.1\r\nHost: x\r\n\r\n')],
      [preamble('stream'), Uint8Array.of(0xff, 0xff, 0xff, 0xff)],
      [preamble('stream'), framed(new Uint8Array(40))],
      [preamble('stream'), framed(new Uint8Array(1))],
      [...greeting, framed(Uint8Array.of(9, 9, 9))],
      [...greeting, framed(Uint8Array.of(0, 0, 0, 1, 250))],
      [...greeting, framed(new Uint8Array(5_000).fill(255))],
    ];
    for (const parts of noises) {
      const socket = dial(b.port, ...parts);
      socket.resume();
      await new Promise((resolve) => socket.on('close', resolve));
    }
    const malformed = await b.count('peer_connections_closed_total{reason="malformed"}');
    const rejected = await b.count('peer_connections_rejected_total{reason="version_mismatch"}');
    expect(malformed + rejected).toBe(noises.length);
    expect(malformed).toBeGreaterThanOrEqual(5);
    expect(b.inbox.disconnected).not.toContain('a');
    a.peers.send('b', ringVersion(3));
    await until('a message', () => versionsFrom(b).includes(3));
  });

  it('closes a connection that sends nothing after a timeout', async () => {
    const worker = await startWorker('m');
    const socket = dial(worker.port);
    socket.resume();
    await new Promise((resolve) => socket.on('close', resolve));
    expect(await worker.count('peer_connections_closed_total{reason="idle_timeout"}')).toBe(1);
  });
});
