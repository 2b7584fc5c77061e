/**
 * Tests peer authentication over real sockets: a peer with the cluster key is accepted, any other learns
 * nothing, and connections keep working during key rotation.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import { afterAll, afterEach, describe, expect, it, jest } from '@jest/globals';
import { helloCodec } from '../../../core/protocol/messages/peer-message.js';
import { encode } from '../../../core/protocol/wire/wire.js';
import { preamble } from '../../../platform/stream/frame-parser.js';
import { ClusterKeyError, type ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { FileBackedClusterKeys } from '../../../platform/stream/key-file.js';
import { probeStream } from '../../../platform/stream/stream-probe.js';
import type { ProbeOutcome } from '../../../core/control/control-event.js';
import { closeAll, dial, dialPlaintext, framed, helloOf, host, join, startWorker } from './peer-fixture.js';
import { CertificateDirectory } from '../../support/certificates.js';
import { until } from '../../support/until.js';

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-keys-'));
const [one, two] = ['11'.repeat(32), '22'.repeat(32)];
let files = 0;

function keys(...lines: string[]): FileBackedClusterKeys {
  const file = path.join(directory, `${(files += 1)}.key`);
  writeFileSync(file, `${lines.join('\n')}\n`);
  return new FileBackedClusterKeys(file);
}

function withKeys(...lines: string[]): { keys: ClusterKeys } {
  return { keys: keys(...lines) };
}

/**
 * Returns whether two workers with these keys connect. Checks that the result is the same in both directions.
 */
async function meet(first: { keys: ClusterKeys }, second: { keys: ClusterKeys }): Promise<boolean> {
  const met: boolean[] = [];
  for (const [a, b] of [
    [first, second],
    [second, first],
  ] as const) {
    const [opens, accepts] = [await startWorker('a', a), await startWorker('b', b)];
    join(opens, accepts);
    const isMet = () => opens.inbox.connected.length > 0 && accepts.inbox.connected.length > 0;
    const rejections = [
      'rejected_total{reason="no_cluster_key"}',
      'closed_total{reason="failed"}',
      'closed_total{reason="malformed"}',
    ];
    const rejected = async () => {
      const counts = await Promise.all(
        rejections.map((series) => accepts.count(`peer_connections_${series}`)),
      );
      return counts.reduce((sum, count) => sum + count);
    };
    await until('an outcome', async () => isMet() || (await rejected()) > 2);
    met.push(isMet());
    closeAll();
  }
  expect(met[0]).toBe(met[1]);
  return met[0] ?? false;
}

afterEach(closeAll);
afterAll(() => rmSync(directory, { recursive: true }));

describe('a peer connection with a cluster key', () => {
  it('carries large values intact in both directions', async () => {
    const [a, b] = [await startWorker('a', withKeys(one)), await startWorker('b', withKeys(one))];
    join(a, b);
    await until('the pair', () => a.inbox.connected.length === 1 && b.inbox.connected.length === 1);
    const payload = new Uint8Array(3_000_000).map((_, index) => index % 251);
    a.peers.send('b', { type: 'ring', payload });
    b.peers.send('a', { type: 'ring', payload });
    await until('both', () => a.inbox.messages.length + b.inbox.messages.length === 2);
    for (const { inbox } of [a, b]) {
      const [received] = inbox.messages.map(({ message }) =>
        message.type === 'ring' ? message.payload : null,
      );
      expect(Buffer.compare(received ?? new Uint8Array(0), payload)).toBe(0);
    }
  });

  it('is established between peers that share a key, including during rotation', async () => {
    expect(await meet(withKeys(one), withKeys(one))).toBe(true);
    expect(await meet(withKeys(one), withKeys(two, one))).toBe(true);
    expect(await meet(withKeys(two, one), withKeys(two))).toBe(true);
  });

  it('is rejected if the peer has a different key', async () => {
    expect(await meet(withKeys(one), withKeys(two))).toBe(false);
  });

  it('is rejected if the server has only a certificate, even with NODE_TLS_REJECT_UNAUTHORIZED=0', async () => {
    const certificates = new CertificateDirectory();
    const { tlsCert, tlsKey } = certificates.files;
    const impostor = createServer({ cert: readFileSync(tlsCert), key: readFileSync(tlsKey) }, (socket) => {
      socket.on('error', () => undefined).end();
    });
    await once(impostor.listen(0, host), 'listening');
    const address = JSON.stringify({ host, port: (impostor.address() as AddressInfo).port });
    // Jest gives tests a copy of the environment, so the variable takes effect only in a new process.
    const script = `
      import { dial } from './dist/platform/stream/transport.js';
      dial(${address}, { identity: 'key', secret: Buffer.alloc(32) })
        .on('secureConnect', () => console.log('accepted'))
        .on('error', ({ code }) => console.log(code))
        .resume();`;
    try {
      const env = { NODE_TLS_REJECT_UNAUTHORIZED: '0' };
      const { stdout } = await promisify(execFile)(process.execPath, ['--eval', script], { env });
      expect(stdout).toBe('UNABLE_TO_VERIFY_LEAF_SIGNATURE\n');
    } finally {
      impostor.close();
      certificates.remove();
    }
  });
});

it('a probe of a peer succeeds only if both sides have at least one cluster key in common', async () => {
  const worker = await startWorker('b', withKeys(two));
  const asker = await startWorker('a', withKeys(one, two));
  const probe = (known: ClusterKeys) =>
    new Promise<ProbeOutcome>((resolve) => {
      const options = { ...asker.options, keys: known, timeoutMs: 1_000 };
      probeStream({ host, port: worker.port }, 'b', options, resolve);
    });
  expect(await probe(asker.options.keys)).toBe('answered');
  expect(await probe(keys(one))).toBe('silent');
});

describe('a worker that requires the cluster key from its peers', () => {
  /** Sends a Hello and returns everything that the worker sends before it closes the connection. */
  async function responseTo(connect: typeof dial, port: number, clusterId: string): Promise<string> {
    const socket = connect(port, preamble('stream'), framed(encode(helloCodec, helloOf({ clusterId }))));
    let received = '';
    socket.on('data', (chunk: Buffer) => (received += chunk.toString('latin1')));
    await until('the end of the connection', () => socket.closed);
    return received;
  }

  it('sends nothing to a peer that connects in plaintext, even if the peer knows the cluster ID', async () => {
    const worker = await startWorker('b');
    expect(await responseTo(dialPlaintext, worker.port, 'c1')).toBe('');
    expect(await worker.count('peer_connections_rejected_total{reason="no_cluster_key"}')).toBe(1);
    expect(worker.inbox.connected).toEqual([]);
  });

  it('keeps its peers and accepts new ones during a flood of incomplete handshakes', async () => {
    // A pause of the host must not close the first connection as idle.
    const start = (id: string) => startWorker(id, { silentMs: 60_000 });
    const [a, b, c] = [await start('a'), await start('b'), await start('c')];
    join(a, c);
    await until('the first peer', () => c.inbox.connected.length === 1);
    const hello = Buffer.from('16030100ff01', 'hex');
    const flood = Array.from({ length: 200 }, () => dialPlaintext(c.port, hello).resume());
    join(a, b, c);
    await until('the end of the flood', () => flood.every(({ closed }) => closed));
    // On a busy host, the new peer can time out a handshake that `c` has already accepted, and then reconnects.
    await until('both peers', () => c.inbox.connected.length - c.inbox.disconnected.length === 2);
    expect(c.inbox.disconnected).not.toContain('a');
  });

  it('does not reveal its cluster ID or local store ID to a peer that has the key but the wrong cluster ID', async () => {
    const worker = await startWorker('b');
    const response = await responseTo(dial, worker.port, 'guessed');
    expect(response).not.toBe('');
    expect(response).not.toMatch(/store-|c1/);
  });
});

it('a worker reloads the cluster key file when it changes, and keeps the previous keys if the file is invalid', () => {
  jest.useFakeTimers();
  const file = path.join(directory, 'changing.key');
  const reported: string[] = [];
  const write = (text: string) => {
    writeFileSync(file, text);
    jest.advanceTimersByTime(20_000);
  };
  writeFileSync(file, one);
  const found = new FileBackedClusterKeys(file);
  const [before] = found.all;
  found.watch(
    (identities) => reported.push(`${identities.length} keys`),
    (reason) => reported.push(reason.replace(file, 'it')),
  );
  write(`${two}\n${one}\n`);
  expect(found.all[1]).toEqual(before);
  write('');
  expect(found.all[1]).toEqual(before);
  expect(reported).toEqual(['2 keys', 'it must contain one or two lines of 64 hexadecimal digits']);
  jest.useRealTimers();
});

it.each([
  ['empty', ''],
  ['three keys', `${one}\n${one}\n${two}\n`],
  ['something else', 'secret\n'],
])('an invalid key file (%s) is rejected with a descriptive error', (_title, text) => {
  const file = path.join(directory, 'bad.key');
  writeFileSync(file, text);
  expect(() => new FileBackedClusterKeys(file)).toThrow(ClusterKeyError);
  expect(() => new FileBackedClusterKeys(path.join(directory, 'none'))).toThrow(/cannot be read/);
});
