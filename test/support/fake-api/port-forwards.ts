/**
 * Implements `pods/portforward` over WebSocket for the fake API server. Each message starts with its channel
 * number (0 for data, 1 for errors), and the first message on each channel is the port number.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage, Server } from 'node:http';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { podLoopbackPort } from '../../../core/address.js';

export interface Forwarding {
  /** Returns the local port on which a pod listens, or undefined if the pod does not exist. */
  portOf: (pod: string) => number | undefined;
  /** Called before data from the pod is forwarded. Returning true closes the connection instead. */
  isCut?: (pod: string) => boolean;
  /** HTTP status with which to reject the WebSocket upgrade. */
  refusal?: number;
}

const protocol = 'v4.channel.k8s.io';
const webSocketId = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const podPath = /\/pods\/([^/]+)\/portforward\?ports=(\d+)$/;
const opcodes = { binary: 2, close: 8 };

/** Serves port-forward requests on `server`. Returns a function that closes all connections to a pod. */
export function servePortForwards(server: Server, forwarding: Forwarding): (pod: string) => void {
  const open = new Map<Duplex, string>();
  server.on('upgrade', (request: IncomingMessage, socket: Duplex) => {
    socket.on('error', () => undefined);
    const [, pod = '', port = ''] = podPath.exec(request.url ?? '') ?? [];
    const target = Number(port) === podLoopbackPort ? forwarding.portOf(pod) : undefined;
    const status = forwarding.refusal ?? (target === undefined ? 404 : 101);
    const offered = (request.headers['sec-websocket-protocol'] ?? '').split(/, ?/);
    if (status !== 101 || target === undefined || !offered.includes(protocol)) {
      socket.end(`HTTP/1.1 ${status === 101 ? 400 : status} Refused\r\nContent-Length: 0\r\n\r\n`);
      return;
    }
    const key = request.headers['sec-websocket-key'] ?? '';
    const accepted = createHash('sha1')
      .update(key + webSocketId)
      .digest('base64');
    socket.write(
      'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
        `Sec-WebSocket-Accept: ${accepted}\r\nSec-WebSocket-Protocol: ${protocol}\r\n\r\n`,
    );
    const number = Buffer.alloc(2);
    number.writeUInt16LE(Number(port));
    for (const channel of [0, 1]) socket.write(frame(channel, number));
    open.set(socket, pod);
    socket.on('close', () => open.delete(socket));
    pipe(socket, pod, target, forwarding);
  });
  return (pod) => {
    for (const [socket, its] of open) if (its === pod) socket.destroy();
  };
}

function pipe(socket: Duplex, pod: string, port: number, { isCut }: Forwarding): void {
  const inside = connect(port, '127.0.0.1');
  inside.on('error', ({ message }) => socket.write(frame(1, Buffer.from(message))));
  inside.on('close', () => socket.destroy());
  inside.on('data', (chunk: Buffer) => {
    if (isCut?.(pod) === true) inside.destroy();
    else socket.write(frame(0, chunk));
  });
  // An HTTP server's socket would otherwise stay half-open.
  socket.on('end', () => socket.destroy());
  socket.on('close', () => inside.destroy());
  let rest = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    for (let next = unframed(rest); next !== undefined; next = unframed(rest)) {
      rest = next.rest;
      if (next.opcode === opcodes.close) socket.destroy();
      if (next.opcode === opcodes.binary && next.payload[0] === 0) inside.write(next.payload.subarray(1));
    }
  });
}

function frame(channel: number, data: Buffer): Buffer {
  const length = data.length + 1;
  const head = Buffer.alloc(length < 126 ? 2 : 10);
  head[0] = 0x80 | opcodes.binary;
  head[1] = length < 126 ? length : 127;
  if (length >= 126) head.writeBigUInt64BE(BigInt(length), 2);
  return Buffer.concat([head, Buffer.of(channel), data]);
}

interface Unframed {
  opcode: number;
  payload: Buffer<ArrayBuffer>;
  rest: Buffer<ArrayBuffer>;
}

/** Parses and unmasks the first WebSocket frame from a client. Returns undefined if it is incomplete. */
function unframed(bytes: Buffer<ArrayBuffer>): Unframed | undefined {
  if (bytes.length < 2) return undefined;
  const short = (bytes[1] ?? 0) & 0x7f;
  const headBytes = short < 126 ? 2 : short === 126 ? 4 : 10;
  if (bytes.length < headBytes + 4) return undefined;
  const length =
    short < 126 ? short : short === 126 ? bytes.readUInt16BE(2) : Number(bytes.readBigUInt64BE(2));
  const begin = headBytes + 4;
  if (bytes.length < begin + length) return undefined;
  const payload = Buffer.from(bytes.subarray(begin, begin + length));
  for (let index = 0; index < length; index += 1) {
    payload[index] = (payload[index] ?? 0) ^ (bytes[headBytes + (index % 4)] ?? 0);
  }
  return { opcode: (bytes[0] ?? 0) & 0x0f, payload, rest: bytes.subarray(begin + length) };
}
