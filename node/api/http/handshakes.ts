/** Connections whose clients have begun to speak TLS, until it is their turn to have an answer. */
import type { Socket } from 'node:net';
import type { RequestFaults } from '../../../platform/http/request-faults.js';
import { HandshakeTurns } from '../../../platform/tls/handshake-turns.js';
import { SecuredSocket } from '../../../platform/tls/secured-socket.js';
import type { ClientTls } from './client-tls.js';

export interface HandshakesOptions {
  tls: ClientTls;
  faults: RequestFaults;
  /** From its turn on. */
  withinMs: number;
  /** What is read from it is what the client means. */
  begun: (socket: Socket) => void;
}

/** Before it has an answer a client sends one greeting. */
const unansweredBytesMax = 64 * 1024;

export class Handshakes {
  private readonly turns = new HandshakeTurns();
  private readonly waiting = new Set<Socket>();

  constructor(private readonly options: HandshakesOptions) {}

  get count(): number {
    return this.waiting.size;
  }

  /** `unread`: what came of it so far. */
  begin(socket: Socket, unread: Buffer): void {
    let received = unread;
    const take = (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      if (received.length > unansweredBytesMax) socket.destroy();
    };
    // It has gone elsewhere: an answer to it would cost the next one its turn.
    const leave = () => socket.destroy();
    this.waiting.add(socket);
    socket.on('error', () => undefined);
    const leaveLine = this.turns.take(() => {
      if (!this.waiting.delete(socket)) return;
      socket.off('data', take).off('end', leave);
      socket.pause();
      socket.unshift(received);
      this.answer(socket);
    });
    if (!this.waiting.has(socket)) return;
    socket.on('data', take).once('end', leave);
    socket.once('close', () => {
      this.waiting.delete(socket);
      leaveLine();
    });
  }

  private answer(socket: Socket): void {
    const { tls, faults, withinMs, begun } = this.options;
    const { context } = tls;
    const secretOf = (identity: string) => tls.secretOf(identity);
    try {
      if (context === null) socket.destroy();
      else begun(new SecuredSocket(socket, { context, secretOf, withinMs }));
    } catch (error) {
      faults.contain(error);
      socket.destroy();
    }
  }

  end(): void {
    for (const socket of [...this.waiting]) socket.destroy();
  }
}
