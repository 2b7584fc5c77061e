/**
 * Opens a port-forward connection to a pod through the API server. Unlike `kubectl port-forward`, it opens no
 * local listener, so other local users cannot use it.
 *
 * The library's `PortForward` is not used because it leaves its stream open when the pod dies and does not
 * support backpressure.
 */
import { Duplex } from 'node:stream';
import type { KubeConfig } from '@kubernetes/client-node';
import { WebSocketHandler } from '@kubernetes/client-node/dist/web-socket-handler.js';

export interface PodPort {
  namespace: string;
  pod: string;
  port: number;
}

/** The connection could not be established, so no request was sent. */
export class PodConnectionError extends Error {
  override readonly name = 'PodConnectionError';
  /**
   * The Node.js error code for a refused connection. The Kvorum client treats this code as proof that the
   * request was not sent.
   */
  readonly code = 'ECONNREFUSED';

  constructor(
    message: string,
    /** HTTP status from the API server, or 0 if it did not respond. */
    readonly status: number,
  ) {
    super(message);
  }
}

/** The subset of the WebSocket interface that is used. */
interface FrameSocket {
  send(frame: Uint8Array, done: (error?: Error) => void): void;
  pause(): void;
  resume(): void;
  terminate(): void;
  on(event: 'close', listener: () => void): unknown;
}

const dataChannel = 0;
/** Size in bytes of the port number that Kubernetes sends at the start of each port-forward channel. */
const portBytes = 2;

export async function connectToPod(config: KubeConfig, target: PodPort): Promise<Duplex> {
  const { namespace, pod, port } = target;
  const [encodedNamespace, name] = [namespace, pod].map(encodeURIComponent);
  const path = `/api/v1/namespaces/${encodedNamespace}/pods/${name}/portforward?ports=${port}`;
  const stream = new PodStream();
  // Without these streams, the handler would open this process's stdin.
  const streams = { stdin: stream, stdout: stream, stderr: stream };
  const handler = new WebSocketHandler(config, undefined, streams);
  const handleFrame = (channel: number, data: Buffer) => stream.handleFrame(channel, data);
  try {
    stream.attach((await handler.connect(path, null, handleFrame)) as FrameSocket);
    return stream;
  } catch (error) {
    const { message } = error as { message?: string };
    const reason = message ?? String(error);
    const status = Number(/server response: (\d+)/.exec(reason)?.[1] ?? 0);
    throw new PodConnectionError(`cannot connect to pod ${pod}: ${reason}`, status);
  }
}

class PodStream extends Duplex {
  private socket: FrameSocket | undefined;
  private readonly openedChannels = new Set<number>();

  constructor() {
    super({ allowHalfOpen: false });
    // An idle connection has no other error listener.
    this.on('error', () => undefined);
  }

  attach(socket: FrameSocket): void {
    this.socket = socket;
    socket.on('close', () => this.close());
    if (this.destroyed) socket.terminate();
  }

  /**
   * Handles a frame from the pod. Frames on any channel other than the data channel carry an error message.
   */
  handleFrame(channel: number, data: Buffer): boolean {
    const bytes = this.openedChannels.has(channel) ? data : data.subarray(portBytes);
    this.openedChannels.add(channel);
    if (bytes.length === 0 || this.destroyed) return true;
    if (channel !== dataChannel) this.destroy(new Error(bytes.toString().trim()));
    else if (!this.push(bytes)) this.socket?.pause();
    return true;
  }

  /** Handles the WebSocket closing. Buffered data remains readable. */
  private close(): void {
    if (this.destroyed) return;
    if (this.readableLength > 0) this.push(null);
    else this.destroy(new Error('The connection to the pod was closed'));
  }

  override _read(): void {
    this.socket?.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.socket?.send(Buffer.concat([Buffer.of(dataChannel), chunk]), done);
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.socket?.terminate();
    done(error);
  }

  // No-op socket methods that the HTTP client requires but `Duplex` lacks.
  readonly setKeepAlive = () => this;
  readonly setNoDelay = () => this;
  readonly setTimeout = () => this;
  readonly ref = () => this;
  readonly unref = () => this;
}
