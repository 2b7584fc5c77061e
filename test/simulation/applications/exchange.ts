/** One HTTP request and its response, on an in-memory connection between an application and a worker. */
import { Duplex } from 'node:stream';
import type { WorkerRun } from '../worker-node.js';
import type { World } from '../world.js';
import type { ClientHost } from './client-host.js';
import { IncomingResponse } from './http-messages.js';

/** The failure that the client sees instead of the response. */
export type ResponseFault = 'reset' | 'silence' | 'bad gateway';

const badGateway = Buffer.from('HTTP/1.1 502 Bad Gateway\r\nContent-Length: 11\r\n\r\nBad Gateway');
/** The size of a congested send buffer, at which the server has to wait for every write. */
const congestedBufferBytes = 1;

export class Exchange {
  /** Settles as `fetch` does. */
  readonly response: Promise<IncomingResponse>;
  /** The worker process that the request is sent to. */
  run: WorkerRun | null = null;
  /** Whether the connection was lost without notice to the client. */
  isSilent = false;
  private readonly incoming = new IncomingResponse();
  private readonly sentAt: number;
  private resolve: (response: IncomingResponse) => void = () => undefined;
  private reject: (error: Error) => void = () => undefined;
  private socket: Duplex | null = null;
  private fault: ResponseFault | null = null;
  private isClosed = false;
  private lastArrival = 0;
  /** Data and events that have reached the machine of the client, in order. */
  private readonly arrived: (() => void)[] = [];

  /** @param onClose - Called once, when the client has the whole response or has given up. */
  constructor(
    private readonly world: World,
    private readonly host: ClientHost,
    private readonly place: string,
    private readonly onClose: (status: number) => void,
  ) {
    this.sentAt = world.scheduler.now;
    this.response = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Delivers the request to a worker process. A `fault` replaces the response. */
  deliver(run: WorkerRun, request: Buffer, fault: ResponseFault | null): void {
    this.run = run;
    this.fault = fault;
    const { api, process } = run;
    const accept = () => {
      this.world.scheduler.expectMicrotasks();
      this.socket = this.createSocket(run);
      api.accept(this.socket);
      // Unlike `push`, this makes the server read the request now, inside its process.
      this.socket.emit('data', request);
      if (this.isClosed) this.socket.push(null);
    };
    process.enter(accept, !this.world.profile.leasesMeetStoppedClocks);
  }

  /** Ends the exchange for the client. The worker may still execute the request. */
  inject(fault: ResponseFault | 'refused'): void {
    if (fault === 'silence') this.isSilent = true;
    else if (fault === 'bad gateway') this.toClient(() => this.receive(badGateway));
    else this.toClient(() => this.abort(networkError(fault === 'reset' ? 'ECONNRESET' : 'ECONNREFUSED')));
  }

  /** Resets the connection, even if it was silent. */
  cut(): void {
    if (this.isSilent) this.host.enter(() => this.abort(networkError('ECONNRESET')));
    else this.inject('reset');
  }

  /** Describes the outcome for the trace. */
  get summary(): string {
    return `sent at ${this.sentAt.toFixed(3)}, ${this.incoming.isComplete ? this.incoming.toString() : 'no response'}`;
  }

  /** Fails the request, or the reading of its body. Must be called inside the application. */
  abort(error: Error): void {
    if (this.isClosed) return;
    this.reject(error);
    this.incoming.fail(error);
    this.close();
  }

  private receive(bytes: Buffer): void {
    if (this.incoming.status === 0) this.host.receiving(this.sentAt);
    this.incoming.push(bytes);
    if (this.incoming.status !== 0) this.resolve(this.incoming);
    if (this.incoming.isComplete) this.close();
  }

  private close(): void {
    this.isClosed = true;
    this.onClose(this.incoming.isComplete ? this.incoming.status : 0);
    const { socket, run } = this;
    run?.process.later(this.world.network.delay(this.host.name, this.place), 'connection closed', () => {
      this.world.scheduler.expectMicrotasks();
      socket?.push(null);
    });
  }

  private toClient(event: () => void): void {
    const { scheduler, network } = this.world;
    this.lastArrival = Math.max(this.lastArrival, scheduler.now + network.delay(this.place, this.host.name));
    this.arrived.push(event);
    scheduler.schedule(this.lastArrival - scheduler.now, 'response', () => {
      if (this.host.isCutOff) this.isSilent = true;
      this.host.enter(() => {
        const next = this.arrived.shift();
        if (!this.isClosed && !this.isSilent) next?.();
      });
    });
  }

  private createSocket({ process }: WorkerRun): Duplex {
    const { scheduler, profile } = this.world;
    const { random } = this.host;
    const isCongested = random.chance(profile.applications.congestionChance);
    const write = (bytes: Buffer, _encoding: string, done: () => void) => {
      scheduler.expectMicrotasks();
      if (!process.alive) return;
      if (this.isClosed) return void socket.destroy();
      if (this.fault === null) this.toClient(() => this.receive(bytes));
      else this.inject(this.fault);
      if (!isCongested) {
        done();
        return;
      }
      process.later(random.between(1, 200), 'send buffer drained', () => {
        scheduler.expectMicrotasks();
        done();
      });
    };
    const socket: Duplex = new Duplex({
      ...(isCongested ? { writableHighWaterMark: congestedBufferBytes } : {}),
      read: () => undefined,
      write,
      destroy: (_error, done) => {
        scheduler.expectMicrotasks();
        if (!this.isClosed) this.inject('reset');
        done(null);
      },
    });
    return Object.assign(socket, {
      setTimeout: () => socket,
      resetAndDestroy: () => socket.destroy(),
      destroySoon: () => socket.end(),
    });
  }
}

function networkError(code: string): Error {
  return new TypeError('fetch failed', { cause: Object.assign(new Error(code), { code }) });
}
