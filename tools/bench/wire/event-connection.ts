/** Minimal server-sent events client that only counts the put events of a watch stream. */
import { connect, type Socket } from 'node:net';
import { subscribeToSocketData } from '../../../platform/socket-read-buffer.js';

const syncedMarker = 'event: synced\n';
const putMarker = 'event: put\n';

export class EventConnection {
  private unread = '';
  private isOpen = false;

  private constructor(
    private readonly socket: Socket,
    private readonly onOpen: () => void,
    private readonly onEvents: (events: number) => void,
  ) {
    subscribeToSocketData(socket, (bytes) => this.receive(bytes.toString('latin1')));
  }

  /** Opens a watch stream. Resolves on the `synced` event, after which every change is delivered. */
  static open(url: URL, target: string, onEvents: (events: number) => void): Promise<EventConnection> {
    return new Promise((resolve, reject) => {
      const socket = connect(Number(url.port), url.hostname);
      const connection = new EventConnection(socket, () => resolve(connection), onEvents);
      socket.once('connect', () => socket.write(`GET ${target} HTTP/1.1\r\nHost: ${url.host}\r\n\r\n`));
      socket.on('error', reject);
      socket.on('close', () => reject(new Error('the watch stream closed')));
    });
  }

  close(): void {
    this.socket.destroy();
  }

  private receive(text: string): void {
    this.unread += text;
    if (!this.isOpen) {
      const status = /^HTTP\/1\.1 (\d{3})/.exec(this.unread)?.[1] ?? '200';
      if (status !== '200') this.socket.destroy(new Error(`the watch request returned ${status}`));
      const syncedAt = this.unread.indexOf(syncedMarker);
      if (syncedAt < 0) return;
      this.isOpen = true;
      this.unread = this.unread.slice(syncedAt + syncedMarker.length);
      this.onOpen();
    }
    const changes = this.unread.split(putMarker).length - 1;
    // Keep a possible partial marker. The tail is too short to contain one that was already counted.
    this.unread = this.unread.slice(1 - putMarker.length);
    if (changes > 0) this.onEvents(changes);
  }
}
