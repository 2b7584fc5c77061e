/** Minimal server-sent events client that only counts the put events of a watch stream. */
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { receiveBytes } from '../../platform/socket-bytes.js';

const isLive = 'event: synced\n';
const isChange = 'event: put\n';

export class EventConnection {
  private unread = '';
  private isOpen = false;

  private constructor(
    private readonly socket: Socket,
    private readonly opened: () => void,
    private readonly told: (events: number) => void,
  ) {
    receiveBytes(socket, (bytes) => this.take(bytes.toString('latin1')));
  }

  /** Opens a watch stream. Resolves on the `synced` event, after which every change is delivered. */
  static open(url: URL, target: string, told: (events: number) => void): Promise<EventConnection> {
    return new Promise((resolve, reject) => {
      const socket = connect(Number(url.port), url.hostname);
      const connection = new EventConnection(socket, () => resolve(connection), told);
      socket.once('connect', () => socket.write(`GET ${target} HTTP/1.1\r\nHost: ${url.host}\r\n\r\n`));
      socket.on('error', reject);
      socket.on('close', () => reject(new Error('the stream of events has ended')));
    });
  }

  close(): void {
    this.socket.destroy();
  }

  private take(arrived: string): void {
    this.unread += arrived;
    if (!this.isOpen) {
      const liveAt = this.unread.indexOf(isLive);
      if (liveAt < 0) return;
      this.isOpen = true;
      this.unread = this.unread.slice(liveAt + isLive.length);
      this.opened();
    }
    const changes = this.unread.split(isChange).length - 1;
    // Keep a possible partial marker. The tail is too short to contain one that was already counted.
    this.unread = this.unread.slice(1 - isChange.length);
    if (changes > 0) this.told(changes);
  }
}
