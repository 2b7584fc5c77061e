/** Tests direct socket writes against real TCP connections. */
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { SocketWriter } from '../../../platform/socket-write.js';

let sender: Socket;
let receiver: Socket;
let output: SocketWriter;

beforeEach(async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  receiver = connect((server.address() as AddressInfo).port, '127.0.0.1');
  [sender] = (await once(server, 'connection')) as [Socket];
  server.close();
  output = new SocketWriter(sender);
});

afterEach(() => {
  sender.destroy();
  receiver.destroy();
});

async function received(): Promise<Buffer> {
  sender.end();
  return Buffer.concat((await receiver.toArray()) as Buffer[]);
}

describe('SocketWriter', () => {
  it('bypasses the stream while the kernel accepts the bytes', async () => {
    expect(output.write('caf\xe9', Uint8Array.of(0, 255))).toBe(true);
    expect(sender.bytesWritten).toBe(0);
    expect((await received()).toString('latin1')).toBe('caf\xe9\x00\xff');
  });

  it('reports backpressure and preserves all bytes when the receiver does not read', async () => {
    const sent: Buffer[] = [];
    const write = (size: number) => {
      const [text, bytes] = [`message ${sent.length}`, Buffer.alloc(size, sent.length)];
      sent.push(Buffer.concat([Buffer.from(text), bytes]));
      return output.write(text, bytes);
    };
    for (let hasCapacity = true; hasCapacity;) hasCapacity = write(10_007);
    for (const size of [1, 100_000, 0, 10_007]) write(size);
    expect((await received()).equals(Buffer.concat(sent))).toBe(true);
  });

  it('does not overtake bytes that are queued in the stream', async () => {
    sender.cork();
    sender.write('first ');
    output.write('second', new Uint8Array(0));
    expect((await received()).toString()).toBe('first second');
  });

  it('does not write to a file that has reused the descriptor of a closed socket', () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-socket-'));
    const file = path.join(directory, 'file');
    sender.destroy();
    // The kernel assigns the lowest free descriptors, which include that of the socket.
    const descriptors = Array.from({ length: 16 }, () => openSync(file, 'a'));
    try {
      expect(output.write('response', new Uint8Array(0))).toBe(false);
      expect(readFileSync(file, 'utf8')).toBe('');
    } finally {
      for (const descriptor of descriptors) closeSync(descriptor);
      rmSync(directory, { recursive: true });
    }
  });
});
